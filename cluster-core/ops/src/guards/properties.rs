//! The guards of cluster properties, and of values that are not in force.

use super::{Findings, added};
use crate::nvset;
use crate::property::set::risk_of_quorum_policy;
use rhapsody_api::{Message, messages};
use rhapsody_cib::overridden::{self, Overridden};
use rhapsody_cib::{Cib, ClusterOptions, unsupported};

pub(super) fn check(old: &Cib, new: &Cib, now: i64, findings: &mut Findings) {
    findings.warn(quorum_risk(new).filter(|_| quorum_risk(old).is_none()));
    let ignored = added(old, new, ignored_properties);
    findings.warn(ignored.iter().map(|(name, _)| messages::property_without_effect(name)));
    findings.warn(overridden::since(old, new, now).iter().map(describe));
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
