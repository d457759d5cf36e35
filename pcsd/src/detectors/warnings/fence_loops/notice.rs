//! Words the fencing loops, and the bans that version 0.5.0 has stored.

use crate::run::events::fencings::{BOOT_MS, FailedStop, quote};
use rhapsody_cib::{Cib, constraints, secrets};
use rhapsody_engine::node_state;
use rhapsody_ops::plan::FENCING_BAN_PREFIX;
use rhapsody_ops::resource::tree;
use rhapsody_reports::conditions::{Advice, Condition, Kind};

/// A stop that has got its node fenced this often in a row is a loop.
const FENCINGS_MAX: u32 = 2;
/// A new loop is reported this late, because only a DC sends its alert, and the fenced node may have been the DC.
const ELECTION_MS: u64 = 3000;
/// A node that has been a member for this long without the failure has not booted into it.
const PROBED_MS: u64 = 20_000;

impl FailedStop {
    fn is_loop(&self) -> bool {
        self.fencings >= FENCINGS_MAX && !self.has_recovered
    }

    /// Whether the node has stayed without the failure. The journal does not show that for a resource that was banned.
    fn is_over(&self, cib: &Cib, now_ms: u64) -> bool {
        let failure = format!("{}_last_failure_0", self.resource);
        let is_sound = |state| {
            node_state::is_online(cib, state)
                && cib.descendants(state).all(|op| cib.attr(op, "id") != Some(&failure))
        };
        self.returned_ms.is_some_and(|ms| ms + PROBED_MS < now_ms)
            && cib.node_state(&self.node).is_some_and(is_sound)
    }
}

/// A ban with which version 0.5.0 has ended a loop.
struct Ban<'a> {
    id: &'a str,
    resource: &'a str,
    node: &'a str,
}

impl Ban<'_> {
    fn covers(&self, cib: &Cib, stop: &FailedStop) -> bool {
        let top =
            || tree::find(cib, &stop.resource).map(|primitive| tree::id(cib, tree::top(cib, primitive)));
        self.node == stop.node && (self.resource == stop.resource || top().as_deref() == Some(self.resource))
    }
}

fn bans(cib: &Cib) -> impl Iterator<Item = Ban<'_>> {
    let own = constraints::locations(cib).filter(|location| location.id().starts_with(FENCING_BAN_PREFIX));
    own.filter_map(|ban| Some(Ban { id: ban.id(), resource: ban.resource()?, node: ban.node()? }))
}

fn is_banned(cib: &Cib, stop: &FailedStop) -> bool {
    bans(cib).any(|ban| ban.covers(cib, stop))
}

/// A loop or a ban.
pub struct Notice {
    /// It stays the same while the loop goes on.
    pub key: String,
    pub warning: Condition,
}

impl Notice {
    pub fn is_ban(&self) -> bool {
        self.warning.kind == Kind::FencingBan
    }
}

pub fn notices(cib: &Cib, stops: &[FailedStop], now_ms: u64) -> Vec<Notice> {
    let reason = |stop: &FailedStop| quote(&stop.reason, &secrets::hide(&mut cib.clone()));
    let of_ban = |ban: Ban| {
        let Ban { id, resource, node } = ban;
        let cause = match stops.iter().filter(|stop| ban.covers(cib, stop)).max_by_key(|stop| stop.fenced_ms)
        {
            Some(stop) => format!("the stop of {} failed there ({})", stop.resource, reason(stop)),
            None => "its stop failed there".to_owned(),
        };
        let text = format!(
            "{resource} is banned from {node}, which was fenced repeatedly because {cause}. \
             The cluster would not notice a second copy there"
        );
        let repair = Advice::after(
            format!(". Repair it on {node}, and then run"),
            format!("rhapsody constraint delete {id}"),
        );
        Notice {
            key: id.to_owned(),
            warning: Kind::FencingBan.says(text).of(resource).on(node).sequel(repair),
        }
    };
    let of_loop = |stop: &FailedStop| {
        let FailedStop { node, resource, fencings, began_ms, .. } = stop;
        let text = format!(
            "{node} was fenced {fencings} times in a row, because the stop of {resource} fails there ({}). \
             A service that starts on {node} by itself would run twice while the node is kept out",
            reason(stop)
        );
        let disable =
            Advice::after(". If there is none, run", format!("rhapsody cluster disable {node} --wait"));
        let sequel = disable.on("another node").end(format!(", and repair {resource} after the next boot"));
        let warning = Kind::FencingRepeats.says(text).of(resource).on(node).sequel(sequel);
        Notice { key: format!("{resource}@{node}@{began_ms}"), warning }
    };
    let loops = stops.iter().filter(|stop| {
        let age_ms = now_ms.saturating_sub(stop.fenced_ms);
        stop.is_loop()
            && age_ms < BOOT_MS
            && (age_ms >= ELECTION_MS || stop.fencings > FENCINGS_MAX)
            && tree::find(cib, &stop.resource).is_some()
            && !is_banned(cib, stop)
            && !stop.is_over(cib, now_ms)
    });
    bans(cib).map(of_ban).chain(loops.map(of_loop)).collect()
}
