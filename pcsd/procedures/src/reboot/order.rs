//! The order of a rolling reboot. A service that moves to a node that has yet to reboot must move again, so the next
//! node is the one whose drain causes the fewest such moves.
//!
//! In any order, the last old node that can run a service is drained before it is patched. So the service has then run
//! on an updated node, and has passed the gate's watch there.

use crate::gate::Refusal;
use crate::gate::handover::{self, Handover};
use crate::view::{Placement, View, promotion_score_attribute};
use crate::{drain, records};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_readiness::{Site, leaders, outlook};
use rhapsody_requests::rolling::NodeReboot;

/// A node that could not be drained at its point in the order.
#[derive(Debug)]
pub struct RefusedDrain {
    pub node: String,
    pub refusal: Refusal,
}

/// The nodes in their order, and the switchovers that their drains are predicted to cause.
#[derive(Debug)]
pub struct Plan {
    pub steps: Vec<NodeReboot>,
    pub handovers: Vec<Handover>,
}

/// A node that could reboot next.
struct Candidate {
    node: String,
    /// The predicted cluster after the node's drain.
    drained: View,
    /// The number of services that the drain moves to nodes that have yet to reboot.
    repeated_moves: usize,
}

/// Orders the nodes and predicts the moves of each. The node `last` comes last, or else a leader that a check follows.
pub fn plan(
    view: &View,
    site: &Site,
    mut remaining: Vec<String>,
    last: Option<&str>,
    force: bool,
) -> Result<Plan, RefusedDrain> {
    let leader = leaders::followed(&view.cib, &view.cluster).into_iter().flat_map(|it| it.leaders).next();
    let last = last.or(leader.as_deref());
    let mut view = settled(&view.cib, site);
    let (mut steps, mut handovers) = (Vec::new(), Vec::new());
    while let Some(Candidate { node, drained, .. }) = best_candidate(&view, site, &remaining, last) {
        if let Err(refusal) = drain::check(&view, site, &node, force) {
            return Err(RefusedDrain { node, refusal });
        }
        let returned = with_standby(with_swapped_scores(&view, &drained, &node), site, &node, "");
        remaining.retain(|other| *other != node);

        let mut step = NodeReboot { node, moves: describe_moves(&view, &drained) };
        step.moves.extend(describe_moves(&drained, &returned).iter().map(|text| format!("then {text}")));
        steps.push(step);
        handovers.extend(handover::between(&view, &drained));
        view = returned;
    }
    Ok(Plan { steps, handovers })
}

/// Finds the node with the fewest repeated moves. Among equals, it is the one with the fewest services.
fn best_candidate(view: &View, site: &Site, remaining: &[String], last: Option<&str>) -> Option<Candidate> {
    let placements = view.placements();
    let mut nodes: Vec<&String> =
        remaining.iter().filter(|node| remaining.len() == 1 || Some(node.as_str()) != last).collect();
    nodes.sort_by_key(|node| placements.iter().filter(|placement| placement.node == **node).count());

    let mut best: Option<Candidate> = None;
    for node in nodes {
        let drained = with_standby(view.cib.clone(), site, node, "on");
        let arrivals = &drained.placements() - &placements;
        let repeated_moves = arrivals.iter().filter(|arrival| remaining.contains(&arrival.node)).count();
        if best.as_ref().is_none_or(|best| repeated_moves < best.repeated_moves) {
            best = Some(Candidate { node: node.clone(), drained, repeated_moves });
        }
        if repeated_moves == 0 {
            break;
        }
    }
    best
}

/// Predicts the state after the cluster has carried out all pending actions.
fn settled(cib: &Cib, site: &Site) -> View {
    View::new(outlook(cib, site).cib, site.now)
}

/// Predicts the state after the node's `standby` is set to `value`. An empty value removes it.
fn with_standby(mut cib: Cib, site: &Site, node: &str, value: &str) -> View {
    records::set(&mut cib, node, "standby", value);
    settled(&cib, site)
}

/// Swaps the promotion scores of the old and the new primary, as agents do after a switchover.
fn with_swapped_scores(before: &View, drained: &View, node: &str) -> Cib {
    let mut cib = drained.cib.clone();
    for old in before.instances().filter(|instance| instance.promoted && instance.node == node) {
        if let Some(new) = drained.instances().find(|instance| instance.promoted && instance.id == old.id) {
            set_promotion_score(&mut cib, old.node, old.id, new.score);
            set_promotion_score(&mut cib, new.node, old.id, old.score);
        }
    }
    cib
}

fn set_promotion_score(cib: &mut Cib, node: &str, id: &str, score: i32) {
    let Some(state) = cib.node_state(node) else { return };
    let attributes =
        cib.child(state, "transient_attributes").unwrap_or_else(|| cib.append(state, "transient_attributes"));
    let block = nvpair::block_mut(cib, attributes, "instance_attributes");
    nvpair::set(cib, block, &promotion_score_attribute(id), &score.to_string());
}

/// One sentence for each placement that is new in `after`.
fn describe_moves(before: &View, after: &View) -> Vec<String> {
    let describe = |Placement { resource, node, promoted }: Placement| {
        format!("{resource} {} {node}", if promoted { "is promoted on" } else { "moves to" })
    };
    (&after.placements() - &before.placements()).into_iter().map(describe).collect()
}
