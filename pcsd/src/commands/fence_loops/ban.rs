//! Decides whether a fencing loop is ended by a ban, and words the loops and the bans.

use super::record::{BOOT_MS, FailedStop, LATE_S, quote};
use rhapsody_api::core::{FenceEvent, FenceState};
use rhapsody_cib::{Cib, constraints, ids, secrets};
use rhapsody_engine::node_state;
use rhapsody_ops::plan::FENCING_BAN_PREFIX;
use rhapsody_ops::resource::tree;
use rhapsody_procedures::View;
use rhapsody_status::Warning;

/// A stop that has got its node fenced this often in a row is a loop.
const FENCINGS_MAX: u32 = 2;
/// The client of the fencings that the embedded core orders by itself. Pacemaker's have another.
const CORE: &str = "rhapsody-core";
/// A loop is not reported for this long after a fencing, because its ban may be about to come.
const BAN_MS: u64 = 3000;
/// A node that has been a member for this long without the failure has not booted into it.
const PROBED_MS: u64 = 20_000;
const BAN_CODE: &str = "FENCING_BAN";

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

    /// Whether the journal shows a loop in which the resource has not run on the node.
    pub fn may_be_banned(&self) -> bool {
        self.is_loop() && !self.between.ran_there && !self.between.has_gap
    }
}

/// The resource to ban from the node of `stop`, if any. `history` has the newest fencing first.
pub fn target(stop: &FailedStop, view: &View, history: &[FenceEvent]) -> Option<String> {
    let last = history
        .iter()
        .find(|event| event.target == stop.node && event.action != "on" && event.state != FenceState::Failed);
    let runs_elsewhere =
        view.instances().any(|instance| instance.id == stop.resource && instance.node != stop.node);
    let confirms = |event: &FenceEvent| {
        event.completed.is_some_and(|at| at.unsigned_abs().abs_diff(stop.fenced_ms / 1000) <= LATE_S)
    };
    if !stop.may_be_banned()
        || last.is_none_or(|event| event.client != CORE || (stop.is_unconfirmed && !confirms(event)))
        || !(stop.between.started_elsewhere || runs_elsewhere)
    {
        return None;
    }
    let cib = &view.cib;
    let primitive = tree::find(cib, &stop.resource).filter(|found| !tree::is_stonith(cib, *found))?;
    let top = tree::top(cib, primitive);
    let members: Vec<String> = tree::primitives_in(cib, top).into_iter().map(|e| tree::id(cib, e)).collect();
    // The node is back already. Its next fencing, if there is one, is judged again.
    if members.iter().any(|id| view.is_active_on(id, &stop.node)) {
        return None;
    }
    // A member that is running when the node boots must still be probed, or it would run twice.
    if members.iter().any(|id| stop.found.contains(id)) {
        return (cib.name(top) == "group").then(|| stop.resource.clone());
    }
    Some(tree::id(cib, top))
}

pub fn add(cib: &mut Cib, resource: &str, node: &str) {
    let id = ids::free(cib, &format!("{FENCING_BAN_PREFIX}{resource}-on-{}", ids::sanitized_part(node)));
    let section = cib.constraints_mut();
    let ban = cib.append(section, "rsc_location");
    for (name, value) in [
        ("id", id.as_str()),
        ("rsc", resource),
        ("node", node),
        ("score", "-INFINITY"),
        ("resource-discovery", "never"),
    ] {
        cib.set_attr(ban, name, value);
    }
}

/// A ban that has ended a loop.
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

pub fn is_banned(cib: &Cib, stop: &FailedStop) -> bool {
    bans(cib).any(|ban| ban.covers(cib, stop))
}

/// A ban, or a loop that none has ended.
pub struct Notice {
    /// It stays the same while the loop goes on.
    pub key: String,
    pub warning: Warning,
}

impl Notice {
    pub fn is_ban(&self) -> bool {
        self.warning.code == BAN_CODE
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
             Repair it on {node}, and then run 'rhapsody constraint delete {id}'"
        );
        Notice { key: id.to_owned(), warning: Warning { code: BAN_CODE, text } }
    };
    let of_loop = |stop: &FailedStop| {
        let FailedStop { node, resource, fencings, .. } = stop;
        let text = format!(
            "{node} was fenced {fencings} times in a row, because the stop of {resource} fails there ({}). \
             'rhapsody cluster disable {node}' keeps the node out after its next boot",
            reason(stop)
        );
        Notice { key: format!("{resource}@{node}"), warning: Warning { code: "FENCING_REPEATS", text } }
    };
    let loops = stops.iter().filter(|stop| {
        let age_ms = now_ms.saturating_sub(stop.fenced_ms);
        stop.is_loop()
            && age_ms < BOOT_MS
            && (age_ms >= BAN_MS || stop.fencings > FENCINGS_MAX)
            && tree::find(cib, &stop.resource).is_some()
            && !is_banned(cib, stop)
            && !stop.is_over(cib, now_ms)
    });
    bans(cib).map(of_ban).chain(loops.map(of_loop)).collect()
}
