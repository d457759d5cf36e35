//! Predicts fencing in which the target resets itself: by its watchdog alone, or after a poison pill on an sbd disk.

use super::attempt::{Attempt, problem};
use crate::quorum::ADD_WITNESS_FIX;
use crate::watchdogs::Watchdog;
use rhapsody_cib::{ClusterOptions, sbd};
use rhapsody_fencing::agents::Agent;
use rhapsody_fencing::devices::Device;
use rhapsody_reports::conditions::{Condition, quote};
use rhapsody_watchdog::{Announcement, majority, timing};

impl Attempt<'_> {
    /// The time until the target's watchdog is known to have reset it, or the reason why it would not. If nothing is
    /// known about that watchdog, it is assumed to work within `stonith-watchdog-timeout`.
    pub(super) fn watchdog_wait_ms(&self) -> Result<u64, Condition> {
        let base = self.base;
        let Some(configured_ms) = sbd::watchdog_wait_ms(&base.cib, base.site.now) else {
            let fix = "rhapsody property set stonith-watchdog-timeout=-1";
            return Err(problem("stonith-watchdog-timeout is not set", fix));
        };
        let Some(Watchdog { armed, .. }) = self.target_watchdog()? else { return Ok(configured_ms) };
        if !base.is_embedded {
            // 0 stands for a negative `stonith-watchdog-timeout`, which Pacemaker derives from the watchdog's.
            return Ok(if configured_ms > 0 { configured_ms } else { timing::msgwait_ms(armed.timeout_s) });
        }
        self.check_reset_without_quorum(armed)?;
        // The target may stay quorate for as long as the witness's vote is valid.
        let lease_ms =
            base.votes.witness().map_or(0, |witness| witness.lease_ms.max(base.votes.corosync().token_ms));
        Ok(configured_ms.max(timing::wait_ms(armed.timeout_s) + lease_ms))
    }

    /// The target's watchdog, or `None` if nothing is known about it. It is a problem if it is known not to be armed.
    fn target_watchdog(&self) -> Result<Option<&Watchdog>, Condition> {
        match self.base.watchdogs.get(self.target) {
            None if self.base.watchdogs.is_unarmed(self.target) => {
                Err(problem("its watchdog is not armed", "rhapsody stonith sbd enable"))
            }
            watchdog => Ok(watchdog),
        }
    }

    /// Checks that the embedded engine would stop feeding the watchdog of a target that is cut off. It would go on if
    /// the target has sbd disks to read, or can carry on alone because of `two_node` or `no-quorum-policy=ignore`.
    fn check_reset_without_quorum(&self, armed: &Announcement) -> Result<(), Condition> {
        let base = self.base;
        if !armed.is_diskless() {
            let text = "its watchdog is fed while it can read its sbd disks";
            return Err(problem(text, "rhapsody stonith create ID fence_sbd devices=DISK"));
        }
        let ignores_quorum =
            ClusterOptions::at(&base.cib, base.site.now).choice("no-quorum-policy") == "ignore";
        // Without corosync.conf, `two_node` is only assumed.
        let is_two_node = base.site.corosync.is_some() && base.votes.options().is_two_node();
        if ignores_quorum || is_two_node {
            let text = "a watchdog does not fence with two_node or no-quorum-policy=ignore";
            return Err(problem(text, ADD_WITNESS_FIX));
        }
        Ok(())
    }

    /// The time for an sbd poison pill to take effect; 0 if the device is not sbd, or the target's watchdog is unknown.
    ///
    /// Fails if the pill would not work: the target's watchdog is not armed or has no disks, no member can write to
    /// enough disks, or the device writes to a slot that the target does not read.
    pub(super) fn pill_wait_ms(&self, device: &Device) -> Result<u64, Condition> {
        let parameters = device.params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let Some(sbd::Device { disks, .. }) = sbd::Device::new(&device.id, &device.agent, parameters) else {
            return Ok(0);
        };
        let Some(Watchdog { armed, .. }) = self.target_watchdog()? else { return Ok(0) };
        if armed.is_diskless() || !self.members.iter().any(|node| self.can_write_pill(node, &disks, armed)) {
            let text = format!("too few sbd disks of the fence device {} can be used", device.id);
            return Err(problem(text, "rhapsody stonith sbd status --full"));
        }
        check_slot(device, self.target, &armed.slot)?;
        let timeout_s = armed.timeout_s;
        Ok(if self.base.is_embedded {
            timing::pill_wait_ms(timeout_s)
        } else {
            timing::msgwait_ms(timeout_s)
        })
    }

    /// Whether `node` reaches a majority of the device's disks, which is assumed if nothing is known about its disks.
    /// A device that names no disks uses those of sbd's own configuration.
    fn can_write_pill(&self, node: &str, device_disks: &[String], target: &Announcement) -> bool {
        let Some(watchdog) = self.base.watchdogs.get(node) else { return true };
        let failed = &self.broken.disks;
        if device_disks.is_empty() {
            return watchdog.readable_disks(failed) >= majority(target.disks);
        }
        let is_usable = |disk: &&String| watchdog.can_read(disk, failed);
        device_disks.iter().filter(is_usable).count() >= majority(device_disks.len())
    }
}

/// Checks that the device writes the pill for `target` into the slot that the target reads.
fn check_slot(device: &Device, target: &str, read_slot: &str) -> Result<(), Condition> {
    let input = device.call("status", Some(target), &Agent::default());
    let Some(written_slot) = input.get("plug").or(input.get("port")) else { return Ok(()) };
    if read_slot.eq_ignore_ascii_case(written_slot) {
        return Ok(());
    }
    let (id, map) = (&device.id, host_map_with(device, target, read_slot));
    Err(problem(
        format!("it reads the sbd slot '{read_slot}', and {id} writes to '{written_slot}'"),
        format!("rhapsody stonith update {id} pcmk_host_map={}", quote(&map)),
    ))
}

/// The device's `pcmk_host_map`, with `slot` for the target and the entries of the other nodes unchanged.
fn host_map_with(device: &Device, target: &str, slot: &str) -> String {
    let is_of_other_node =
        |entry: &&str| entry.split([':', '=']).next().is_some_and(|host| !host.is_empty() && host != target);
    let entries = device.param("pcmk_host_map").unwrap_or_default().split([';', ' ', '\t']);
    let mut entries: Vec<String> = entries.filter(is_of_other_node).map(str::to_owned).collect();
    entries.push(format!("{target}:{slot}"));
    entries.join(";")
}
