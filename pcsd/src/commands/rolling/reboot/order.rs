//! The order of a rolling reboot. A service that moves to a node that has yet to reboot must move again, so the next
//! node is the one whose drain causes the fewest such moves.

use super::super::drain::{self, Refusal};
use super::super::records;
use super::super::view::{Place, View};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_readiness::{Site, outlook};
use rhapsody_rest::rolling::NodeReboot;

/// Orders the nodes and predicts the moves of each. The error names the node that could not be drained.
pub fn plan(
    view: &View,
    site: &Site,
    mut remaining: Vec<String>,
    last: Option<&str>,
    force: bool,
) -> Result<Vec<NodeReboot>, (String, Refusal)> {
    let (mut view, mut plan) = (settled(&view.cib, site), Vec::new());
    loop {
        let places = view.places();
        let mut candidates: Vec<&String> =
            remaining.iter().filter(|node| remaining.len() == 1 || Some(node.as_str()) != last).collect();
        candidates.sort_by_key(|node| places.iter().filter(|place| place.node == **node).count());
        let mut best: Option<(usize, String, View)> = None;
        for node in candidates {
            let drained = with_standby(view.cib.clone(), site, node, "on");
            let cost =
                drained.places().difference(&places).filter(|place| remaining.contains(&place.node)).count();
            if best.as_ref().is_none_or(|(lowest, ..)| cost < *lowest) {
                best = Some((cost, node.clone(), drained));
            }
            if cost == 0 {
                break;
            }
        }
        let Some((_, node, drained)) = best else { return Ok(plan) };
        drain::check(&view, site, &node, force).map_err(|refusal| (node.clone(), refusal))?;
        let returned = with_standby(with_new_scores(&view, &drained, &node), site, &node, "");
        let mut step = NodeReboot::default();
        step.moves.extend(drained.places().difference(&places).map(describe));
        step.moves.extend(
            returned.places().difference(&drained.places()).map(|place| format!("then {}", describe(place))),
        );
        remaining.retain(|other| *other != node);
        step.node = node;
        plan.push(step);
        view = returned;
    }
}

/// Predicts the state after the cluster has carried out all pending actions.
fn settled(cib: &Cib, site: &Site) -> View {
    View::new(outlook(cib, site).cib)
}

fn with_standby(mut cib: Cib, site: &Site, node: &str, value: &str) -> View {
    records::set(&mut cib, node, "standby", value);
    settled(&cib, site)
}

/// Swaps the promotion scores of the old and the new primary, as agents do after a switchover.
fn with_new_scores(before: &View, drained: &View, node: &str) -> Cib {
    let mut cib = drained.cib.clone();
    for old in before.instances().filter(|instance| instance.promoted && instance.node == node) {
        let Some(new) = drained.instances().find(|instance| instance.promoted && instance.id == old.id)
        else {
            continue;
        };
        for (node, score) in [(old.node, new.score), (new.node, old.score)] {
            let Some(state) = cib.node_state(node) else { continue };
            let owner = cib
                .child(state, "transient_attributes")
                .unwrap_or_else(|| cib.append(state, "transient_attributes"));
            let block = nvpair::block_mut(&mut cib, owner, "instance_attributes");
            nvpair::set(&mut cib, block, &format!("master-{}", old.id), &score.to_string());
        }
    }
    cib
}

fn describe(Place { resource, node, promoted }: &Place) -> String {
    format!("{resource} {} {node}", if *promoted { "is promoted on" } else { "moves to" })
}
