//! A move that changes which instance is promoted, be it of the clone or of a resource that follows the role.
//!
//! Whether the role stays depends on the promotion scores that the agent sets after the switchover. Beforehand they
//! are taken to follow the role, so that only the configuration refuses a move. The real ones then decide whether the
//! temporary constraint can go.

use super::{has_moved, nodes_of_moved_role};
use crate::commands::cib::current;
use crate::commands::resource::simulate;
use crate::commands::resource::undo_log::UndoEntry;
use crate::run::{Ctx, Done};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_host::unix_seconds;
use rhapsody_procedures::{Instance, View};
use rhapsody_requests::resource::Move;
use rhapsody_status::effects;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// The longest wait for an agent that sets its scores only at a later monitor.
const SCORES_WAIT_MAX: Duration = Duration::from_secs(60);
pub const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The predicted CIB `after` a move, in which the promotion scores have followed each role that has moved. Its
/// primaries have the highest of the present scores, and its other candidates have the lowest.
///
/// An instance with a negative score, or with none, gets no better one. Its agent has not found it fit for promotion,
/// so it may lack data.
pub fn with_expected_scores(before: Cib, after: Cib) -> Cib {
    let now = unix_seconds() as i64;
    let (before, after) = (View::new(before, now), View::new(after, now));
    let mut expected = after.cib.clone();
    for id in switched(&before, &after) {
        let candidates: Vec<(Instance, String)> = after
            .instances()
            .filter(|instance| instance.id == id && instance.score >= 0)
            .filter_map(|instance| score_attribute(&after, &instance).map(|name| (instance, name)))
            .collect();
        let scores = || candidates.iter().map(|(instance, _)| instance.score);
        let Some((lowest, highest)) = scores().min().zip(scores().max()) else { continue };
        for (instance, name) in &candidates {
            set_transient(
                &mut expected,
                instance.node,
                name,
                if instance.promoted { highest } else { lowest },
            );
        }
    }
    expected
}

/// The name of the node attribute that has the instance's promotion score, if there is one.
pub fn score_attribute(view: &View, instance: &Instance) -> Option<String> {
    let resource = &view.cluster.config[instance.primitive];
    let mut names = [&resource.id, &resource.name].into_iter().map(|id| format!("master-{id}"));
    names.find(|name| view.attribute(instance.node, name).is_some())
}

/// The ids of the primitives that are promoted on a node where they were not before.
pub fn switched(before: &View, after: &View) -> BTreeSet<String> {
    promotions(before, after).into_iter().map(|(id, _)| id).collect()
}

/// Each primitive, with the node, that is promoted where it was not before.
pub fn promotions(before: &View, after: &View) -> BTreeSet<(String, String)> {
    let promoted = |view: &View| -> BTreeSet<_> {
        view.instances().filter(|it| it.promoted).map(|it| (it.id.to_owned(), it.node.to_owned())).collect()
    };
    &promoted(after) - &promoted(before)
}

/// A transient attribute overrides a permanent one, so this serves agents that write either.
fn set_transient(cib: &mut Cib, node: &str, name: &str, score: i32) {
    let Some(state) = cib.node_state(node) else { return };
    let attributes =
        cib.child(state, "transient_attributes").unwrap_or_else(|| cib.append(state, "transient_attributes"));
    let block = nvpair::block_mut(cib, attributes, "instance_attributes");
    nvpair::set(cib, block, name, &score.to_string());
}

/// Returns the nodes that the resource has reached by a switchover, if it would leave them without the temporary
/// constraints. Before it says so, it gives the agent one round of monitors to set its scores, but no time beyond
/// `deadline`.
pub async fn held_by_constraint(
    ctx: &Ctx,
    params: &Move,
    old: &Cib,
    undo: &UndoEntry,
    deadline: Instant,
) -> Done<Option<BTreeSet<String>>> {
    // The constraint of a move without a target is a ban, which is never kept.
    if params.node.is_none() {
        return Ok(None);
    }
    let began = Instant::now();
    loop {
        let cib = current(ctx).await?;
        let (old, released) = (old.clone(), undo.rolled_back(&cib));
        let params = params.clone();
        let Some(Held { nodes, refresh_time }) = simulate(ctx, move || held(&params, old, released)).await?
        else {
            return Ok(None);
        };
        if Instant::now() >= deadline.min(began + refresh_time.min(SCORES_WAIT_MAX)) {
            return Ok(Some(nodes));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// A resource that only the temporary constraint holds on its new nodes.
struct Held {
    nodes: BTreeSet<String>,
    /// The time within which the agents' monitors renew the scores.
    refresh_time: Duration,
}

/// `released` is the present CIB without the temporary constraints.
fn held(params: &Move, old: Cib, released: Cib) -> Result<Option<Held>, String> {
    let now = unix_seconds() as i64;
    let (before, after) = (View::new(old, now), View::new(released, now));
    let switched = switched(&before, &after);
    if switched.is_empty() || !has_moved(&after.cib, params, &nodes_of_moved_role(&before.cib, params)) {
        return Ok(None);
    }
    let nodes = nodes_of_moved_role(&after.cib, params);
    let settled = Cib::try_from(effects::of(&after.cib, now)?.after).map_err(|error| error.to_string())?;
    if nodes.is_subset(&nodes_of_moved_role(&settled, params)) {
        return Ok(None);
    }
    let instances = after.instances().filter(|instance| switched.contains(instance.id));
    let refresh_time = instances.map(|instance| after.score_refresh_time(instance.primitive)).max();
    Ok(Some(Held { nodes, refresh_time: refresh_time.unwrap_or_default() }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::test_clusters::{DB, WEB, WEB_WITH_DB, cluster, location, set_transient, settled};
    use rhapsody_ops::resource::move_constraints::{self, Placement};

    fn request(id: &str, node: &str) -> Move {
        Move {
            resource_id: id.to_owned(),
            node: Some(node.to_owned()),
            master: id == "db-clone",
            ..Move::default()
        }
    }

    /// The cluster after a move, with the old scores and without the move's constraint.
    fn moved(before: &View, params: &Move) -> Cib {
        let (resource, node) = (params.resource_id.as_str(), params.node.as_deref().unwrap());
        let role = if params.master { "Promoted" } else { "Started" };
        let mut cib =
            settled(before, |cib| _ = Placement { resource, role, node, end: None }.prefer(cib)).cib;
        assert!(nodes_of_moved_role(&cib, params).contains(node));
        let constraint = move_constraints::find(&cib, Some(resource), None)[0];
        cib.remove(constraint);
        cib
    }

    fn is_expected_to_stay(before: &View, params: &Move) -> bool {
        let expected = with_expected_scores(before.cib.clone(), moved(before, params));
        effects::of(&expected, 0).unwrap().touched.is_empty()
    }

    #[test]
    fn the_old_scores_refuse_no_switchover() {
        for node in ["n2", "n3"] {
            assert!(is_expected_to_stay(&cluster(DB, ""), &request("db-clone", node)), "{node}");
        }
        let with_follower = cluster(&[DB, WEB].concat(), WEB_WITH_DB);
        assert!(is_expected_to_stay(&with_follower, &request("web", "n3")));
    }

    #[test]
    fn a_constraint_that_outweighs_the_scores_refuses_a_switchover() {
        let stays = |score: &str| {
            let prefers_n1 =
                format!("<rsc_location id='l' rsc='db-clone' role='Promoted' node='n1' score='{score}'/>");
            is_expected_to_stay(&cluster(DB, &prefers_n1), &request("db-clone", "n2"))
        };
        assert!(stays("5"));
        assert!(!stays("50"));
    }

    #[test]
    fn a_replica_that_its_agent_has_not_found_fit_is_refused() {
        let stays = |score: &str| {
            let before = settled(&cluster(DB, ""), |cib| set_transient(cib, "n2", "master-db", score));
            is_expected_to_stay(&before, &request("db-clone", "n2"))
        };
        assert!(stays("0"));
        assert!(!stays("-1"));
        let without_score = settled(&cluster(DB, ""), |cib| {
            let pair = cib.descendants(cib.root()).find(|pair| cib.attr(*pair, "value") == Some("1000"));
            cib.remove(pair.unwrap());
        });
        assert!(!is_expected_to_stay(&without_score, &request("db-clone", "n2")));
    }

    #[test]
    fn the_real_scores_decide_whether_the_constraint_can_go() {
        let (before, params) = (cluster(DB, ""), request("db-clone", "n2"));
        let mut after = moved(&before, &params);
        let unchanged = held(&params, before.cib.clone(), after.clone()).unwrap().unwrap();
        assert_eq!(Vec::from_iter(unchanged.nodes), ["n2"]);
        assert_eq!(unchanged.refresh_time, Duration::from_secs(8));

        set_transient(&mut after, "n2", "master-db", "1002");
        assert!(held(&params, before.cib.clone(), after.clone()).unwrap().is_none());
        // A move on to a third node is a second switchover too.
        set_transient(&mut after, "n3", "master-db", "2000");
        assert!(held(&params, before.cib.clone(), after).unwrap().is_some());
    }

    #[test]
    fn no_constraint_is_kept_without_a_switchover() {
        let before = cluster(&[DB, WEB].concat(), &location("web", "n1", "500"));
        let params = request("web", "n2");
        assert!(held(&params, before.cib.clone(), moved(&before, &params)).unwrap().is_none());
        assert!(held(&request("db-clone", "n2"), before.cib.clone(), before.cib.clone()).unwrap().is_none());
    }
}
