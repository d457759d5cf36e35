//! Evaluates the result of a power query: it verifies the device, or shows that a member is off.

use super::{PowerCheck, Query, RESERVE_MS};
use crate::FenceResult;
use crate::coverage::cover;
use crate::fencer::Context;
use crate::fencing::agents::parse_list;
use rhapsody_protocol::EventData;

/// Verifications are repeated, because cables and virtual machines move.
const VERIFY_MS: u64 = 600_000;
/// The delay after a verification without a result. It doubles up to [`VERIFY_MS`].
const RETRY_MS: u64 = 30_000;
/// The exit code with which `status` reports that the machine is off.
const RC_POWERED_OFF: i32 = 2;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Power {
    On,
    Off,
    Unknown,
}

impl PowerCheck {
    /// Ignores results of other calls, and of cancelled queries.
    pub fn handle_result(&mut self, cx: &mut Context, id: u64, result: &FenceResult) {
        self.ending.retain(|_, cancelled| *cancelled != id);
        let Some((device, &query)) = self.running.iter().find(|(_, query)| query.id == id) else { return };
        let (device, now) = (device.clone(), cx.now.mono_ms);
        self.running.remove(&device);
        let is_list = self.watches[&query.target].outlets[&device].needs_list;
        let power = match result {
            FenceResult::Ok { .. } => Power::On,
            FenceResult::Failed { rc: RC_POWERED_OFF, .. } if !is_list => Power::Off,
            _ => Power::Unknown,
        };
        let rate = self.rates.entry(device.clone()).or_default();
        if power == Power::Unknown {
            rate.on_error(now);
        } else {
            rate.on_response(now);
        }
        match (result, query.silence.filter(|since| cx.silent_since(query.target) == Some(*since))) {
            (FenceResult::Ok { stdout }, _) if is_list => self.on_list(cx, &device, stdout),
            (_, Some(silence)) => {
                self.on_silent_member(cx, &device, query, silence, power);
                self.reserved_until.insert(device.clone(), now + RESERVE_MS);
            }
            _ => self.on_running_member(cx, &device, query, power),
        }
    }

    fn on_list(&mut self, cx: &Context, device: &str, stdout: &str) {
        let ports = parse_list(stdout);
        for (target, watch) in &mut self.watches {
            let Some(outlet) = watch.outlets.get_mut(device).filter(|outlet| outlet.needs_list) else {
                continue;
            };
            if ports.contains(&outlet.device.port(&cx.name(*target)).to_ascii_lowercase()) {
                outlet.needs_list = false;
            } else {
                (outlet.trusted, outlet.verify_at) = (Some(false), cx.now.mono_ms + VERIFY_MS);
            }
        }
    }

    /// Handles the result of a verification, or of a query about a silence that has ended meanwhile.
    fn on_running_member(&mut self, cx: &mut Context, device: &str, query: Query, power: Power) {
        let outlet = self.watches.get_mut(&query.target).and_then(|watch| watch.outlets.get_mut(device));
        let Some(outlet) = outlet.filter(|_| cx.is_responsive(query.target)) else { return };
        let (now, node, before) = (cx.now.mono_ms, cx.name(query.target), outlet.trusted);
        if power == Power::Unknown {
            outlet.trusted.get_or_insert(false);
            outlet.verify_at = now + (RETRY_MS << outlet.errors.min(8)).min(VERIFY_MS);
            outlet.errors += 1;
        } else {
            (outlet.trusted, outlet.verify_at, outlet.errors) =
                (Some(power == Power::On), now + VERIFY_MS, 0);
        }
        cover!(WrongPowerStateDistrusted, power == Power::Off);
        if outlet.trusted != before {
            let verdict = if power == Power::On { "is" } else { "is not" };
            let text = format!("{}, and {verdict} used for its power check", power.describe(device, &node));
            let data = EventData::PowerDevice {
                node,
                device: device.to_owned(),
                power: power.as_str().to_owned(),
                trusted: outlet.trusted,
            };
            cx.event(text, data);
        }
    }

    fn on_silent_member(&mut self, cx: &mut Context, device: &str, query: Query, silence: u64, power: Power) {
        let Some(watch) = self.watches.get_mut(&query.target) else { return };
        let (now, node) = (cx.now.mono_ms, cx.name(query.target));
        watch
            .outlets
            .entry(device.to_owned())
            .and_modify(|outlet| outlet.last_result = Some((silence, power == Power::Off)));
        let data = EventData::PowerCheck {
            node: node.clone(),
            device: device.to_owned(),
            power: power.as_str().to_owned(),
            exec_ms: now - query.began.unwrap_or(now),
        };
        cx.event(format!("{node} misses heartbeats; {}", power.describe(device, "it")), data);
        if !watch.is_off(silence) {
            cover!(PowerCheckInconclusive);
            return;
        }
        cover!(PowerOffEndsWait);
        // A stand-in has an incarnation of its own. After the full wait, every node has lost it anyway.
        let stand_in = cx.net().rows.get(&query.target).filter(|row| row.beacon.is_of_stand_in());
        let incarnation = stand_in.map_or(watch.incarnation, |row| row.beacon.incarnation);
        self.off.insert(query.target, (incarnation, now + cx.lost_after_ms()));
        for device in watch.level() {
            self.rates.entry(device.clone()).or_default().refund();
        }
    }
}

impl Power {
    fn as_str(self) -> &'static str {
        match self {
            Power::On => "on",
            Power::Off => "off",
            Power::Unknown => "unknown",
        }
    }

    fn describe(self, device: &str, node: &str) -> String {
        match self {
            Power::Unknown => format!("device {device} reports no power state for {node}"),
            _ => format!("device {device} reports {node} as {}", self.as_str()),
        }
    }
}
