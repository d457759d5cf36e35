//! The scheduler's predictions for dry runs of the CLI and the API.

use crate::Status;
use crate::simulation::Text;
use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_scheduler::simulate::{Request, simulate};

/// A copy of the CIB in which the active ones of `resources` have `target-role=Stopped`; `None` if none is active. This
/// predicts the effect of a removal, which first stops a resource and its dependents in the same way.
pub fn with_stopped(cib: &Cib, mut resources: Vec<Element>, now: i64) -> Option<Cib> {
    let status = Status::new(cib, now);
    let id = |resource: Element| cib.attr(resource, "id").unwrap_or_default();
    resources.retain(|resource| status.find(id(*resource)).iter().any(|instance| instance.active));
    let mut copy = (!resources.is_empty()).then(|| cib.clone())?;
    for resource in resources {
        let block = copy.insert(resource, 0, "meta_attributes");
        copy.set_attr(block, "id", &format!("{}-removed", id(resource)));
        // Overrides any other target role.
        copy.set_attr(block, "score", "INFINITY");
        nvpair::set(&mut copy, block, "target-role", "Stopped");
    }
    Some(copy)
}

/// The lines that `rhapsody simulate` prints under "Transition Summary".
pub fn transition_summary(cib: &Cib, request: Request) -> Result<Vec<String>, String> {
    let mut out = Text::default();
    simulate(cib.document(), &Request { plan: true, ..request }, &mut out)?;
    Ok(out
        .text
        .lines()
        .skip_while(|line| *line != "Transition Summary:")
        .skip(1)
        .map(str::to_owned)
        .collect())
}
