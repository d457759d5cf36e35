//! Gives the other nodes a new chance while a service is *stuck*: it runs, and its check has failed open. This only
//! clears what keeps the service off those nodes. The check then sees a way out, and moves it.
//!
//! Failures from before the outage say nothing about the present, and are cleared at once. A node that was tried in this
//! outage may have been repaired too, but only a move can show that. That is left to `resource cleanup`, because each move
//! costs the clients of a service that may still serve them a restart.

use super::plan::{self, Clearing, Service};
use rhapsody_cib::Cib;
use rhapsody_engine::{migration, node_state};
use rhapsody_host::unix_seconds;
use rhapsody_ops::resource::{check, tree};
use rhapsody_readiness::checks;
use rhapsody_story::notice::Notice;
use std::collections::{BTreeMap, BTreeSet};
use tokio::time::Instant;

/// The prefix of the attribute with a check's failures. Where the check has stopped, it marks a node that was tried.
pub const MARK_PREFIX: &str = "#check-failing-";

/// A check that has been down on some node, and has not passed since.
pub struct Survey {
    check: String,
    is_stuck: bool,
    spares: Vec<Spare>,
}

/// A node that failures or a mark keep the service off.
pub struct Spare {
    pub check: String,
    pub node: String,
    pub clearings: Vec<Clearing>,
    /// Identifies the failures, with their times.
    failures: Vec<String>,
    is_marked: bool,
    /// Whether the service is stuck, and could move here after the clearings.
    is_way_out: bool,
}

pub fn surveys(cib: &Cib) -> Vec<Survey> {
    let notices: Vec<Notice> = node_state::all(cib)
        .flat_map(|(node, state)| {
            node_state::attributes(cib, state)
                .filter_map(move |(name, value)| Notice::read(node, name, Some(value)))
        })
        .filter(|notice| !notice.is_of_alert)
        .collect();
    let down: BTreeSet<&str> =
        notices.iter().filter(|notice| notice.is_at_limit).map(|notice| notice.id.as_str()).collect();
    down.into_iter().filter_map(|check| survey(cib, check, &notices)).collect()
}

fn survey(cib: &Cib, check: &str, notices: &[Notice]) -> Option<Survey> {
    let element = tree::find(cib, check).filter(|element| checks::fails_open(cib, *element))?;
    let member = check::service_of(cib, element)?;
    let service = Service::read(cib, tree::top(cib, tree::find(cib, member)?));
    let stuck_on = checks::failing(cib).into_iter().find(|failing| failing.id == check && failing.is_down);
    let stuck_on = stuck_on.map(|failing| failing.node);
    // Nothing is cleared while the cluster still works on the service.
    let pending =
        stuck_on.as_ref().and_then(|_| plan::actions(cib)).filter(|pending| !pending.contains_key(member));
    let spare = |node: &str| {
        let clearings: Vec<Clearing> =
            service.of_all.iter().filter(|clearing| clearing.node == node).cloned().collect();
        let is_marked = notices.iter().any(|notice| notice.id == check && notice.node == node);
        if stuck_on.as_deref() == Some(node) || (clearings.is_empty() && !is_marked) {
            return None;
        }
        let actions = pending
            .as_ref()
            .and_then(|_| plan::actions(&sent_to(plan::cleared(cib, &clearings), member, node)));
        let moving =
            actions.filter(|actions| actions.get(member).is_some_and(|touch| touch.starts + touch.moves > 0));
        Some(Spare {
            check: check.to_owned(),
            node: node.to_owned(),
            failures: clearings.iter().map(|clearing| plan::identify(cib, clearing)).collect(),
            clearings,
            is_marked,
            is_way_out: moving.is_some(),
        })
    };
    let spares = node_state::all(cib).filter_map(|(node, _)| spare(node)).collect();
    Some(Survey { check: check.to_owned(), is_stuck: stuck_on.is_some(), spares })
}

/// The CIB in which `member` has failed on every node but `target`.
fn sent_to(mut cib: Cib, member: &str, target: &str) -> Cib {
    let others: Vec<String> =
        node_state::all(&cib).map(|(node, _)| node.to_owned()).filter(|node| node != target).collect();
    for node in others {
        for (kind, value) in
            [("fail-count", "INFINITY".to_owned()), ("last-failure", unix_seconds().to_string())]
        {
            migration::set_attribute(&mut cib, &node, &format!("{kind}-{member}#forecast_0"), &value);
        }
    }
    cib
}

/// The outages as this pcsd has seen them, by the id of their check.
#[derive(Default)]
pub struct Outages(BTreeMap<String, Outage>);

struct Outage {
    /// The failures that unmarked nodes had when it began.
    old_failures: BTreeSet<String>,
    stuck_since: Option<Instant>,
}

impl Outages {
    /// Returns each node that is to get a new chance, and when.
    pub fn plan(&mut self, surveys: Vec<Survey>, now: Instant) -> Vec<(Instant, Spare)> {
        self.0.retain(|check, _| surveys.iter().any(|survey| survey.check == *check));
        let mut planned = Vec::new();
        for Survey { check, is_stuck, spares } in surveys {
            let outage = self.0.entry(check).or_insert_with(|| {
                let unmarked = spares.iter().filter(|spare| !spare.is_marked);
                let old_failures = unmarked.flat_map(|spare| spare.failures.clone()).collect();
                Outage { old_failures, stuck_since: None }
            });
            if !is_stuck {
                outage.stuck_since = None;
                continue;
            }
            let since = *outage.stuck_since.get_or_insert(now);
            for spare in spares.into_iter().filter(|spare| spare.is_way_out) {
                if !spare.is_marked
                    && spare.failures.iter().all(|failure| outage.old_failures.contains(failure))
                {
                    planned.push((since, spare));
                }
            }
        }
        planned
    }
}
