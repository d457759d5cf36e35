//! Names the changed parameters that a refresh adopts for a running, unmanaged resource.
//!
//! The history has only a digest of the start parameters, so their values are looked up in the checkpoints.

use crate::commands::cib;
use crate::run::Ctx;
use rhapsody_cib::digest::{in_op_digest, op_digest};
use rhapsody_cib::{Cib, RuleContext, nvpair};
use rhapsody_host::unix_seconds;
use rhapsody_ops::resource::tree;
use rhapsody_procedures::failures::covered_primitives;
use rhapsody_reports::messages;
use rhapsody_requests::resource::Refresh;
use rhapsody_status::Status;
use std::collections::{BTreeMap, BTreeSet};

type Parameters = BTreeMap<String, String>;

/// A running primitive whose parameters have changed since its start.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Outdated {
    id: String,
    /// The digest of the parameters with which it was started.
    started_digest: String,
}

/// Warns of the parameters that the refresh adopts. Call it before the refresh, which erases the digests.
///
/// The warning must not fail the refresh, so it is left out if the CIB cannot be read, or if no checkpoint has the
/// parameters with which the resource was started.
pub async fn warn(ctx: &Ctx, refresh: &Refresh) {
    let Some(snapshot) = ctx.app.engine().snapshot().await.ok() else { return };
    let Ok(whole) = Cib::parse(&snapshot.cib) else { return };
    let mut pending = find_outdated(&whole, refresh);
    if pending.is_empty() {
        return;
    }
    let Ok(visible) = cib::current(ctx).await else { return };
    let engine = ctx.app.engine();
    let newest_first = engine.checkpoints().unwrap_or_default().into_iter().rev();
    let checkpoints =
        newest_first.filter_map(|checkpoint| Cib::parse(&engine.checkpoint(checkpoint.number).ok()??).ok());
    for checkpoint in checkpoints {
        pending.retain(|Outdated { id, started_digest }| {
            let started = parameters(&checkpoint, id).filter(|values| digest(values) == *started_digest);
            let Some(started) = started else { return true };
            // A user whose ACLs hide some of the parameters gets no warning.
            if let Some(configured) = parameters(&visible, id)
                && parameters(&whole, id).as_ref() == Some(&configured)
            {
                ctx.warning(messages::refresh_adopts_parameters(id, &changed_names(&started, &configured)));
            }
            false
        });
        if pending.is_empty() {
            break;
        }
    }
}

/// The running, unmanaged primitives of this refresh whose recorded digest is not that of their parameters.
fn find_outdated(cib: &Cib, refresh: &Refresh) -> BTreeSet<Outdated> {
    let covered = covered_primitives(cib, refresh.resource.as_deref(), refresh.strict);
    let is_covered_node = |name: &str| refresh.node.as_deref().is_none_or(|node| node == name);
    let status = Status::new(cib, unix_seconds() as i64);
    let mut outdated = BTreeSet::new();
    for resource in status.resources.iter().flat_map(|entry| entry.primitives()) {
        let id = &resource.id;
        if resource.managed || !covered.contains(id) {
            continue;
        }
        let configured = parameters(cib, id).map(|values| digest(&values));
        for node in resource.nodes.iter().filter(|node| is_covered_node(&node.name)) {
            for started_digest in recorded_digests(cib, id, &node.name) {
                if configured.as_ref() != Some(&started_digest) {
                    outdated.insert(Outdated { id: id.clone(), started_digest });
                }
            }
        }
    }
    outdated
}

/// The digests in the records of the primitive's last operation on the node.
fn recorded_digests(cib: &Cib, id: &str, node: &str) -> Vec<String> {
    let record_id = format!("{id}_last_0");
    let history = cib.node_state(node).into_iter().flat_map(|state| cib.descendants(state));
    let records = history.filter(|record| cib.attr(*record, "id") == Some(record_id.as_str()));
    records.filter_map(|record| cib.attr(record, "op-digest")).map(str::to_owned).collect()
}

/// The parameters of a primitive and its template that count for the digest of a start.
fn parameters(cib: &Cib, id: &str) -> Option<Parameters> {
    let primitive = tree::find(cib, id)?;
    let template = cib.attr(primitive, "template").and_then(|template| tree::any(cib, template));
    let context = RuleContext::at(unix_seconds() as i64);
    let owners = template.into_iter().chain([primitive]);
    let values = owners.flat_map(|owner| nvpair::resolve(cib, owner, "instance_attributes", &context));
    let is_recurring = false;
    let counted = values.filter(|(name, _)| in_op_digest(name, is_recurring));
    Some(counted.map(|(name, value)| (name.to_string(), value.to_string())).collect())
}

fn digest(parameters: &Parameters) -> String {
    op_digest(parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())))
}

fn changed_names(old: &Parameters, new: &Parameters) -> Vec<String> {
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    names.into_iter().filter(|name| old.get(*name) != new.get(*name)).cloned().collect()
}
