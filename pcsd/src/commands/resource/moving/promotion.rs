//! An agent's objections to a switchover: a score that marks a replica as unfit, and a promotion that fails.

use super::switchover::{POLL_INTERVAL, score_attribute};
use crate::commands::cib::current;
use crate::commands::resource::{Roles, nodes_in_roles};
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_engine::node_state;
use rhapsody_procedures::{Instance, View};
use rhapsody_reports::{Message, messages};
use rhapsody_requests::resource::Move;
use std::collections::BTreeSet;

/// The refusal of a move of `id`, if the agent has found none of the replicas that `is_target` selects fit for
/// promotion. It names no override, because such a replica may lack data. It has the code of `general`.
pub fn unfit_refusal(
    general: &Message,
    id: &str,
    view: &View,
    is_target: impl Fn(&Instance) -> bool,
) -> Option<Message> {
    let has_score = |instance: &Instance| score_attribute(view, instance).is_some();
    let objection = |replica: Instance| {
        let Instance { id, node, score, .. } = replica;
        if has_score(&replica) {
            return (score < 0).then(|| format!("'{id}' has the promotion score {score} on node '{node}'"));
        }
        // A missing score says nothing if the agent sets none at all.
        let sets_scores = view.instances().any(|other| other.id == id && has_score(&other));
        sets_scores.then(|| format!("'{id}' has no promotion score on node '{node}'"))
    };
    let replicas = view.instances().filter(|instance| !instance.promoted && is_target(instance));
    let objections: Vec<String> = replicas.map(objection).collect::<Option<_>>()?;
    let reason = Some(objections.join(", and ")).filter(|reason| !reason.is_empty())?;
    let text = format!(
        "Resource '{id}' was not moved, because {reason}. Its agent has not found that replica fit for promotion, \
         so it may lack data. Check the replication, and try again when the agent has raised the score"
    );
    Some(reworded(general.clone(), text, &reason))
}

/// A particular case of a general message, whose code and payload it keeps.
fn reworded(general: Message, text: String, reason: &str) -> Message {
    let mut message = messages::with_reason(general, reason);
    message.message = text;
    message
}

/// Waits until the promotion of one of the `primitives` fails, and returns the error for the move.
///
/// The cluster repeats a failed promotion for as long as the move's constraint exists, so it never becomes idle.
pub async fn failure(ctx: &Ctx, params: &Move, old: &Cib, primitives: &BTreeSet<String>) -> Done<Message> {
    if primitives.is_empty() {
        return std::future::pending().await;
    }
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let (id, cib) = (&params.resource_id, current(ctx).await?);
        if let Some((primitive, node)) = new_failure(old, &cib, primitives) {
            let reason = format!("the promotion of '{primitive}' failed on node '{node}'");
            let text = format!(
                "The move of resource '{id}' was given up, because {reason}. Check with 'rhapsody status' that \
                 another node takes the role; after the repair, run 'rhapsody resource cleanup {primitive}'"
            );
            let nodes = nodes_in_roles(&cib, id, Roles::of_move(params.master));
            return Ok(reworded(messages::resource_move_did_not_succeed(id, &nodes), text, &reason));
        }
    }
}

/// The primitive and the node of a failed promotion that `old` does not have yet.
fn new_failure(old: &Cib, new: &Cib, primitives: &BTreeSet<String>) -> Option<(String, String)> {
    let known = failure_records(old);
    let mut added = failure_records(new).into_iter().filter(|record| !known.contains(record));
    added.find(|record| primitives.contains(&record.primitive)).map(|record| (record.primitive, record.node))
}

/// A node attribute about failed promotions. Unlike the history, it outlasts the recovery.
#[derive(PartialEq)]
struct FailureRecord {
    primitive: String,
    node: String,
    /// The count, or the time of the last failure.
    value: String,
}

fn failure_records(cib: &Cib) -> Vec<FailureRecord> {
    let mut records = Vec::new();
    for state in cib.child(cib.root(), "status").into_iter().flat_map(|status| cib.children(status)) {
        let Some(node) = cib.attr(state, "uname") else { continue };
        records.extend(node_state::attributes(cib, state).filter_map(|(name, value)| {
            let operation = name.strip_prefix("fail-count-").or(name.strip_prefix("last-failure-"))?;
            let primitive = operation.strip_suffix("#promote_0")?.split(':').next()?.to_owned();
            let record = FailureRecord { primitive, node: node.to_owned(), value: value.to_owned() };
            Some(record).filter(|record| !matches!(record.value.as_str(), "" | "0"))
        }));
    }
    records
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::test_clusters::{DB, cluster, edited, set_transient};

    #[test]
    fn only_a_new_failure_of_an_awaited_promotion_ends_a_move() {
        let old = edited(&cluster(DB, ""), |cib| {
            set_transient(cib, "n2", "fail-count-db#promote_0", "1");
            set_transient(cib, "n2", "last-failure-db#promote_0", "1700000000");
        });
        let after = |name: &str, value: &str| {
            let new = edited(&old, |cib| set_transient(cib, "n2", name, value));
            new_failure(&old.cib, &new.cib, &BTreeSet::from(["db".to_owned()]))
        };
        let failed = Some(("db".to_owned(), "n2".to_owned()));
        assert_eq!(after("fail-count-db#promote_0", "2"), failed);
        assert_eq!(after("fail-count-db:1#promote_0", "2"), failed);
        assert_eq!(after("last-failure-db#promote_0", "1700000009"), failed);
        assert_eq!(after("fail-count-db#promote_0", "1"), None);
        assert_eq!(after("fail-count-db#promote_0", "0"), None);
        assert_eq!(after("fail-count-db#monitor_7000", "2"), None);
        assert_eq!(after("fail-count-other#promote_0", "2"), None);
    }

    #[test]
    fn a_refusal_names_the_score_of_an_unfit_replica_and_no_override() {
        let refusal = |score: &str, targets: &[&str]| {
            let view = edited(&cluster(DB, ""), |cib| set_transient(cib, "n2", "master-db", score));
            let general = messages::resource_move_autoclean_simulation_failure("db-clone");
            unfit_refusal(&general, "db-clone", &view, |it| targets.contains(&it.node)).map(|it| it.message)
        };
        let text = refusal("-1", &["n2"]).unwrap();
        assert!(text.contains("'db' has the promotion score -1 on node 'n2'"), "{text}");
        assert!(!text.contains("move-with-constraint"), "{text}");
        assert_eq!(refusal("0", &["n2"]), None);
        assert_eq!(refusal("-1", &["n2", "n3"]), None);
        assert_eq!(refusal("-1", &[]), None);
    }
}
