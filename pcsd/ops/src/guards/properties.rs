//! The guards of cluster properties, and of values that are not in force.

use super::Change;
use crate::nvset;
use crate::property::set::risk_of_quorum_policy;
use rhapsody_cib::overridden::{self, Overridden};
use rhapsody_cib::{Cib, ClusterOptions, unsupported};
use rhapsody_reports::{Message, messages};

pub(super) fn quorum_ignored(change: &Change<'_>) -> Vec<Message> {
    Vec::from_iter(quorum_risk(change.new).filter(|_| quorum_risk(change.old).is_none()))
}

pub(super) fn without_effect(change: &Change<'_>) -> Vec<Message> {
    change.added(ignored_properties).iter().map(|(name, _)| messages::property_without_effect(name)).collect()
}

pub(super) fn overridden(change: &Change<'_>) -> Vec<Message> {
    overridden::since(change.old, change.new, change.now).iter().map(describe).collect()
}

pub(super) fn sets_watchdog_timeout(change: &Change<'_>) -> bool {
    let is_set =
        |name| change.new.property(name).is_some_and(|value| change.old.property(name) != Some(value));
    ["stonith-watchdog-timeout", "fencing-watchdog-timeout"].into_iter().any(is_set)
}

/// The risk of ignoring quorum, even if a rule limits that to certain times.
fn quorum_risk(cib: &Cib) -> Option<Message> {
    let mut policies = ClusterOptions::possible_values(cib, "no-quorum-policy").into_iter();
    policies.find_map(|policy| risk_of_quorum_policy(cib, Some(&policy.to_ascii_lowercase())))
}

/// The properties, with their values, that only Pacemaker acts on.
fn ignored_properties(cib: &Cib) -> Vec<(String, String)> {
    let sets = cib.crm_config().into_iter().flat_map(|section| cib.children(section));
    let pairs = sets.flat_map(|set| nvset::pairs(cib, set));
    pairs.filter(|(name, value)| unsupported::is_ignored_property(name, value)).collect()
}

fn describe(pair: &Overridden<'_>) -> Message {
    match pair.by_property {
        Some(in_force) => messages::property_overridden(pair.name, pair.by_set, in_force),
        None => messages::setting_overridden(pair.owner, pair.name, pair.by_set),
    }
}
