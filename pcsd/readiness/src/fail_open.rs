//! Accounts for the health checks that fail open. The scheduler does not know of that, because the agent and pcsd do it.
//! So a failure that loses a service is simulated again, without the obstacles that such checks put up.

use crate::baseline::Baseline;
use crate::checks::{self, fails_open};
use crate::consequences::Consequences;
use crate::services::ResourceOnNode;
use crate::state::Broken;
use rhapsody_cib::{Cib, Element};
use rhapsody_reports::conditions::Kind;

/// How long a check's ban holds up a resource that has no other node.
const BAN_MS: u64 = 10_000;

/// What [`open`] has taken out.
#[derive(Default)]
pub struct Opened {
    notes: Vec<String>,
    /// The checks whose ban of a node was lifted.
    lifted: Vec<ResourceOnNode>,
}

/// A planned stop must not count on a node where a check has failed.
pub fn applies(cib: &Cib, broken: &Broken) -> bool {
    broken.stopping.is_empty() && checks::checks(cib).any(|(_, check)| fails_open(cib, check))
}

/// Takes out the failures of the checks that may have caused the `lost` services. `None` if there are none.
pub fn open(cib: &mut Cib, broken: &mut Broken, lost: &[String]) -> Option<Opened> {
    let mut opened = Opened::default();
    let mut bans: Vec<Element> = Vec::new();
    for (id, check) in checks::checks(cib).filter(|(_, check)| !lost.is_empty() && fails_open(cib, *check)) {
        let service = checks::service_of(cib, check);
        if service.is_some_and(|service| !lost.iter().any(|id| id == service)) {
            continue;
        }
        if let Some((service, index)) = service.zip(broken.resources.iter().position(|it| it.resource == id))
        {
            let node = broken.resources.remove(index).node;
            opened
                .notes
                .push(format!("{service} has no other node, so it runs on {node} although the check fails"));
            continue;
        }
        for state in cib.children_named(cib.status()?, "node_state") {
            let node = cib.attr(state, "uname").unwrap_or_default();
            let found = Vec::from_iter(cib.descendants(state).filter(|element| is_ban(cib, *element, id)));
            if !found.is_empty() && !broken.nodes.contains(node) {
                opened.lifted.push(ResourceOnNode::new(id, node));
                bans.extend(found);
            }
        }
    }
    bans.into_iter().for_each(|ban| cib.remove(ban));
    (!opened.notes.is_empty() || !opened.lifted.is_empty()).then_some(opened)
}

/// Whether the element is a fail count of a ServiceCheck, or the failing result of a NodeCheck.
fn is_ban(cib: &Cib, element: Element, check: &str) -> bool {
    let name = cib.attr(element, "name").unwrap_or_default();
    name.strip_prefix("fail-count-").and_then(|rest| rest.split('#').next()) == Some(check)
        || (name.strip_prefix("passes-") == Some(check) && cib.attr(element, "value") == Some("0"))
}

impl Opened {
    /// Completes the second prediction. `saved` includes the services that only the first one has lost.
    pub fn annotate(self, base: &Baseline, outcome: &mut Consequences, saved: &[String]) {
        let failure = &mut outcome.failure;
        failure.notes.extend(self.notes);
        for recovery in failure.recoveries.iter_mut().filter(|recovery| saved.contains(&recovery.resource)) {
            let Some(check) = self.lifted.iter().find(|check| check.node == recovery.node) else { continue };
            recovery.after_ms = recovery.after_ms.saturating_add(BAN_MS);
            if !base.acknowledged.contains_key(&recovery.resource) {
                let reason = format!("the check {} has failed there", check.resource);
                outcome.conditions.push(Kind::Assumed.says(reason).of(&recovery.resource).on(&recovery.node));
            }
        }
    }
}
