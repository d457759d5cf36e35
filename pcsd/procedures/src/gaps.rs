//! Records which replicas of the agent `mysql` may have skipped rows.
//!
//! That agent attaches a replica at the position of the latest promotion. A replica that has missed an earlier primary's
//! writes then reaches the same position as a complete one, so only the history tells them apart. The history is in
//! permanent node attributes, because it must outlive a reboot and a stop of the cluster.

mod recorder;

pub use recorder::Recorder;

use crate::{View, records};
use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_readiness::acknowledged;
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_scheduler::Input;
use std::collections::BTreeSet;

const AGENT: &str = "mysql";
/// Each promotion stores its host and position in the cluster property with the primitive's id and this suffix.
pub const PROMOTION_SUFFIX: &str = "_REPL_INFO";
/// With this option in `replication_port`, as in the recipe, MariaDB ignores that position and continues from its own.
const GTID_OPTION: &str = "MASTER_USE_GTID";
/// Why a recorded gap is possible, as a clause about the replica.
pub const REASON: &str = "it was away while a primary could take writes, and another promotion followed";

/// What is known of one replica's past.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct History {
    /// The promotion whose primary has served without the replica, unless the replica has attached to it since.
    pub missed: Option<String>,
    /// The latest promotion that the replica has run under, or was the first to be seen.
    pub present_at: Option<String>,
    /// It stays set, since replication never fills a gap.
    pub has_gap: bool,
}

impl History {
    /// The history after an observation. `promotion` identifies the latest promotion, which may be one of the same node
    /// after a restart. `has_primary` is true from the end of that promotion until the primary fails or is demoted.
    pub fn after(&self, promotion: &str, has_primary: bool, is_running: bool) -> History {
        let missed = match (has_primary, is_running) {
            (true, true) => None,
            (true, false) => Some(promotion.to_owned()),
            // A primary that has failed between two observations may have taken writes all the same.
            (false, false) if self.present_at.as_ref().is_some_and(|last| last != promotion) => {
                Some(promotion.to_owned())
            }
            (false, _) => self.missed.clone().filter(|missed| missed == promotion),
        };
        let present_at = self.present_at.clone().filter(|_| !is_running).or(Some(promotion.to_owned()));
        History { missed, present_at, has_gap: self.has_gap || self.gets_gap(promotion) }
    }

    fn gets_gap(&self, promotion: &str) -> bool {
        self.missed.as_ref().is_some_and(|missed| missed != promotion)
    }

    fn read(cib: &Cib, id: &str, node: &str) -> History {
        History {
            missed: records::get(cib, node, &missed_attribute(id)).map(str::to_owned),
            present_at: records::get(cib, node, &present_attribute(id)).map(str::to_owned),
            has_gap: records::is_on(cib, node, &gap_attribute(id)),
        }
    }

    fn write(&self, cib: &mut Cib, id: &str, node: &str) {
        records::set(cib, node, &missed_attribute(id), self.missed.as_deref().unwrap_or_default());
        records::set(cib, node, &present_attribute(id), self.present_at.as_deref().unwrap_or_default());
        records::set(cib, node, &gap_attribute(id), if self.has_gap { "true" } else { "" });
    }
}

fn missed_attribute(id: &str) -> String {
    format!("rhapsody-missed-{id}")
}

fn present_attribute(id: &str) -> String {
    format!("rhapsody-present-{id}")
}

fn gap_attribute(id: &str) -> String {
    format!("rhapsody-gap-{id}")
}

fn property_sets(cib: &Cib) -> Vec<Element> {
    cib.crm_config().into_iter().flat_map(|all| cib.children_named(all, "cluster_property_set")).collect()
}

fn latest_promotion<'a>(cib: &'a Cib, id: &str) -> Option<&'a str> {
    let name = format!("{id}{PROMOTION_SUFFIX}");
    property_sets(cib).into_iter().find_map(|set| nvpair::get(cib, set, &name))
}

/// Whether there is a gap that the next [`update`] will record.
fn has_new_gap(cib: &Cib, id: &str, node: &str) -> bool {
    latest_promotion(cib, id).is_some_and(|promotion| History::read(cib, id, node).gets_gap(promotion))
}

/// Whether the replica of this primitive on this node may have skipped rows.
pub fn is_possible(cib: &Cib, id: &str, node: &str) -> bool {
    History::read(cib, id, node).has_gap || has_new_gap(cib, id, node)
}

/// The finding about a replica that may have skipped rows, without its sentence.
pub(crate) fn finding(id: &str, node: &str) -> Condition {
    Kind::ReplicaGap.says("").of(id).on(node)
}

/// Whether an administrator has acknowledged the latest gap of this replica, or all gaps.
pub(crate) fn is_acknowledged(cib: &Cib, id: &str, node: &str) -> bool {
    let all = acknowledged::all(cib);
    all.contains_key(Kind::ReplicaGap.check_code())
        || (all.contains_key(&finding(id, node).id()) && !has_new_gap(cib, id, node))
}

/// Whether the history still has the replica as away.
pub(crate) fn is_away(cib: &Cib, id: &str, node: &str) -> bool {
    History::read(cib, id, node).missed.is_some()
}

/// The ids of the primitives whose agent attaches replicas at the latest promotion.
fn tracked(view: &View) -> BTreeSet<&str> {
    let (config, input) = (&view.cluster.config, Input::new(&view.cib, view.now));
    let uses_gtids = |primitive| {
        let parameters = config.parameters(&input, primitive, None);
        parameters.get("replication_port").is_some_and(|port| port.to_uppercase().contains(GTID_OPTION))
    };
    view.services()
        .filter(|&primitive| config[primitive].agent().is_some_and(|agent| agent.name == AGENT))
        .filter(|&primitive| config.is_promotable(primitive) && !uses_gtids(primitive))
        .map(|primitive| config[primitive].name.as_str())
        .collect()
}

/// Whether the instance on this node has failed at about the same time as another one. A monitor finds a crash late, so
/// the replica may have been down at the promotion that the other failure has caused.
fn has_failed_with_another(view: &View, id: &str, node: &str) -> bool {
    let mut own = view.failures().into_iter().filter(|failure| failure.id == id && failure.node == node);
    own.any(|own| has_another_failed_at(view, id, node, own.time))
}

/// Whether a replica has just failed, and has not run under the latest promotion. Its crash may have gone unnoticed
/// while the previous primary took writes.
fn has_failed_before_promotion(view: &View, id: &str, node: &str, old: &History, promotion: &str) -> bool {
    let window_s = view.reattach_time().as_secs() / 2;
    let mut own = view.failures().into_iter().filter(|failure| failure.id == id && failure.node == node);
    old.present_at.as_deref().is_some_and(|last| last != promotion && !is_host_of(last, node))
        && own.any(|own| own.time.abs_diff(view.now) <= window_s)
}

fn is_host_of(promotion: &str, node: &str) -> bool {
    promotion.split('|').next() == Some(node)
}

/// Whether an instance on another node than this one has failed at about this time.
fn has_another_failed_at(view: &View, id: &str, node: &str, time: i64) -> bool {
    let window_s = view.reattach_time().as_secs() / 2;
    let mut others = view.failures().into_iter().filter(|failure| failure.id == id && failure.node != node);
    others.any(|other| other.time.abs_diff(time) <= window_s)
}

/// Returns the CIB with what this view adds to the histories, or `None` if it adds nothing. `has_attached` takes a
/// primitive and a node, and tells whether that replica is known to follow its primary since its return.
pub(crate) fn update(view: &View, has_attached: impl Fn(&str, &str) -> bool) -> Option<Cib> {
    // A change during a split could later replace the configuration of the side that wins.
    let is_unclean = |node: &str| view.node(node).is_some_and(|state| state.is_unclean());
    if !view.cluster.observed.quorate || view.members().any(is_unclean) {
        return None;
    }
    let mut updated = None;
    for id in tracked(view) {
        let Some(promotion) = latest_promotion(&view.cib, id) else { continue };
        let instances: Vec<_> = view.instances().filter(|instance| instance.id == id).collect();
        let has_primary = instances.iter().any(|instance| instance.promoted);
        for node in view.members() {
            let old = History::read(&view.cib, id, node);
            let is_host = is_host_of(promotion, node);
            let is_present = match instances.iter().find(|instance| instance.node == node) {
                Some(instance) => {
                    instance.promoted || !has_primary || old.missed.is_none() || has_attached(id, node)
                }
                // The node that is promoted is its own primary, also while it does not count as running.
                None => is_host && !has_primary,
            };
            let mut new = old.after(promotion, has_primary, is_present);
            // A primary may have come and gone between two observations. Its failure is all that is left of it.
            let has_unseen_primary = old.missed.is_none()
                && new.missed.is_some()
                && new.missed != new.present_at
                && has_another_failed_at(view, id, node, view.now);
            let has_unseen_absence =
                has_unseen_primary || has_failed_before_promotion(view, id, node, &old, promotion);
            new.has_gap |= !is_host && (has_unseen_absence || has_failed_with_another(view, id, node));
            if new == old {
                continue;
            }
            let cib = updated.get_or_insert_with(|| view.cib.clone());
            new.write(cib, id, node);
            // An acknowledgement covers only the gaps that there were when it was given.
            if old.gets_gap(promotion) || has_unseen_absence {
                let name = acknowledged::property(&finding(id, node).id());
                for set in property_sets(cib) {
                    nvpair::remove(cib, set, &name);
                }
            }
        }
    }
    updated
}
