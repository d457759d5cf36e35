//! Names the changed parameters that a refresh adopts for a running, unmanaged resource.
//!
//! The history has only a digest of the start parameters, so their values are looked up in the checkpoints.

use crate::commands::{Ctx, cib};
use rhapsody_api::messages;
use rhapsody_cib::digest::{in_op_digest, op_digest};
use rhapsody_cib::{Cib, RuleContext, nvpair};
use rhapsody_host::unix_seconds;
use rhapsody_ops::resource::tree;
use rhapsody_rest::resource::Refresh;
use rhapsody_status::Status;
use std::collections::{BTreeMap, BTreeSet};

type Parameters = BTreeMap<String, String>;

/// Warns of the parameters that the refresh adopts. Call it before the refresh, which erases the digests.
pub async fn warn(ctx: &Ctx, refresh: &Refresh) {
    let Some(snapshot) = ctx.app.engine().snapshot().await.ok() else { return };
    let Ok(whole) = Cib::parse(&snapshot.cib) else { return };
    let mut pending = started_with_other_parameters(&whole, refresh);
    if pending.is_empty() {
        return;
    }
    let Ok(filtered) = cib::current(ctx).await else { return };
    let engine = ctx.app.engine();
    let checkpoints = engine.checkpoints().unwrap_or_default().into_iter().rev();
    let mut earlier =
        checkpoints.filter_map(|checkpoint| Cib::parse(&engine.checkpoint(checkpoint.number).ok()??).ok());
    while let Some(old) = (!pending.is_empty()).then(|| earlier.next()).flatten() {
        pending.retain(|(id, recorded)| {
            let Some(started) = parameters(&old, id).filter(|values| digest(values) == *recorded) else {
                return true;
            };
            let visible =
                parameters(&filtered, id).filter(|values| parameters(&whole, id).as_ref() == Some(values));
            if let Some(configured) = visible {
                ctx.warning(messages::refresh_adopts_parameters(id, &changed(&started, &configured)));
            }
            false
        });
    }
}

/// The running, unmanaged primitives of this refresh whose recorded digest is not that of their parameters.
fn started_with_other_parameters(cib: &Cib, refresh: &Refresh) -> BTreeSet<(String, String)> {
    let named = refresh.resource.as_deref().and_then(|id| tree::find(cib, id));
    let covered = named.map(|resource| if refresh.strict { resource } else { tree::top(cib, resource) });
    let covered =
        covered.map_or_else(|| tree::primitives(cib), |resource| tree::primitives_in(cib, resource));
    let status = Status::new(cib, unix_seconds() as i64);
    let unmanaged = status.resources.iter().flat_map(|entry| entry.primitives());
    let unmanaged = unmanaged.filter(|resource| {
        !resource.managed && covered.iter().any(|e| cib.attr(*e, "id") == Some(&resource.id))
    });
    let mut mismatches = BTreeSet::new();
    for resource in unmanaged {
        let nodes = resource
            .nodes
            .iter()
            .filter(|active_node| refresh.node.as_ref().is_none_or(|node| *node == active_node.name));
        let records = nodes
            .filter_map(|active_node| cib.node_state(&active_node.name))
            .flat_map(|state| cib.descendants(state));
        let last = format!("{}_last_0", resource.id);
        let recorded =
            records.filter(|e| cib.attr(*e, "id") == Some(&last)).filter_map(|e| cib.attr(e, "op-digest"));
        let configured = parameters(cib, &resource.id).map(|values| digest(&values));
        mismatches.extend(
            recorded
                .filter(|recorded_digest| Some(*recorded_digest) != configured.as_deref())
                .map(|recorded_digest| (resource.id.clone(), recorded_digest.to_owned())),
        );
    }
    mismatches
}

fn parameters(cib: &Cib, id: &str) -> Option<Parameters> {
    let (primitive, context) = (tree::find(cib, id)?, RuleContext::at(unix_seconds() as i64));
    let template = cib.attr(primitive, "template").and_then(|template| tree::any(cib, template));
    let values = template.into_iter().chain([primitive]);
    let values = values.flat_map(|owner| nvpair::resolve(cib, owner, "instance_attributes", &context));
    let counted = values.filter(|(name, _)| in_op_digest(name, false));
    Some(counted.map(|(name, value)| (name.to_string(), value.to_string())).collect())
}

fn digest(parameters: &Parameters) -> String {
    op_digest(parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())))
}

fn changed(old: &Parameters, new: &Parameters) -> Vec<String> {
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    names.into_iter().filter(|name| old.get(*name) != new.get(*name)).cloned().collect()
}
