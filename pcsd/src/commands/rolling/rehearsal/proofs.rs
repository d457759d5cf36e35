//! The proofs of rehearsals. Each is a node attribute with the time at which a primitive ran on that node, and its
//! fingerprint at that time.

use super::fingerprints::{self, Fingerprints};
use crate::commands::rolling::view::View;
use crate::commands::rolling::{now, own_name, records, update_cib};
use crate::commands::{Ctx, Done, cib};
use rhapsody_cib::{Cib, Element};
use rhapsody_readiness::{Evidence, proofs};
use std::collections::BTreeSet;

/// The attribute that counts the failed starts of a resource is `fail-count-ID#start_0`.
const FAILED_START_SUFFIX: &str = "#start_0";

/// Records that these top-level resources have run on the node.
///
/// A proof needs the node's fingerprints. If those cannot be fetched, the earlier proofs are removed, and the result is
/// an explanation for the user.
pub(super) async fn record(ctx: &Ctx, node: &str, resources: &BTreeSet<String>) -> Done<Option<String>> {
    let Some(fingerprints) = fingerprints::fetch(ctx, node).await else {
        withdraw(ctx, node, resources).await?;
        return Ok(Some(format!(
            "not recorded for 'cluster check': rhapsody-pcsd on {node} has not provided the state of its files; \
             it may be stopped or older than this one"
        )));
    };
    replace_proofs(ctx, node, resources, &fingerprints).await?;
    Ok(None)
}

/// Removes the node's proofs of these top-level resources.
pub(super) async fn withdraw(ctx: &Ctx, node: &str, resources: &BTreeSet<String>) -> Done {
    replace_proofs(ctx, node, resources, &Fingerprints::new()).await
}

/// Gives each primitive of these top-level resources a new proof, or none if it has no fingerprint.
async fn replace_proofs(
    ctx: &Ctx,
    node: &str,
    resources: &BTreeSet<String>,
    fingerprints: &Fingerprints,
) -> Done {
    let view = View::read(ctx).await?;
    let config = &view.cluster.config;
    let services = view.services().filter(|&primitive| resources.contains(view.top_level_id(primitive)));
    let primitives: BTreeSet<&str> = services.map(|primitive| config[primitive].name.as_str()).collect();
    let edit = |cib: &mut Cib| {
        for &id in &primitives {
            // An empty value removes the attribute.
            let proof =
                fingerprints.get(id).map(|fingerprint| proofs::value(now(), fingerprint)).unwrap_or_default();
            records::set(cib, node, &proof_attribute(id), &proof);
        }
        Ok(())
    };
    update_cib(ctx, edit).await
}

/// Withdraws this node's proofs for the resources whose start has failed here. Otherwise they would count again as soon
/// as a cleanup has erased the failure.
pub async fn withdraw_refuted(ctx: &Ctx) -> Done {
    // Search the text first, to avoid parsing a CIB without a failed start.
    if !cib::snapshot(ctx).await?.cib.contains(FAILED_START_SUFFIX) {
        return Ok(());
    }
    let (view, here) = (View::read(ctx).await?, own_name(&ctx.app).await);
    let attributes = refuted_attributes(&view, &here);
    if attributes.is_empty() || !view.cluster.observed.quorate {
        return Ok(());
    }
    let edit = |cib: &mut Cib| {
        attributes.iter().for_each(|name| records::set(cib, &here, name, ""));
        Ok(())
    };
    update_cib(ctx, edit).await
}

/// The attributes of the node's proofs that a failed start contradicts.
pub(in crate::commands::rolling) fn refuted_attributes(view: &View, node: &str) -> Vec<String> {
    let Some(state) = view.node(node) else { return Vec::new() };
    let ids = view.services().map(|primitive| &view.cluster.config[primitive].name);
    ids.filter(|id| state.attr(&format!("fail-count-{id}{FAILED_START_SUFFIX}")).is_some())
        .map(|id| proof_attribute(id))
        .filter(|name| records::get(&view.cib, node, name).is_some())
        .collect()
}

/// Adds the current fingerprints to the evidence, from the nodes that have proofs and responded to the other probes.
pub async fn add_to(ctx: &Ctx, evidence: &mut Evidence) {
    let Ok(cib) = cib::whole(ctx).await else { return };
    let nodes: Vec<&str> = records::nodes(&cib)
        .filter(|(node, element)| evidence.nodes.contains_key(*node) && has_proofs(&cib, *element))
        .map(|(node, _)| node)
        .collect();
    let responses =
        futures_util::future::join_all(nodes.iter().map(|node| fingerprints::fetch(ctx, node))).await;
    for (node, response) in nodes.into_iter().zip(responses) {
        for (id, fingerprint) in response.unwrap_or_default() {
            evidence.definitions.insert(proofs::key(&id, node), fingerprint);
        }
    }
}

fn has_proofs(cib: &Cib, node: Element) -> bool {
    let mut names = cib.descendants(node).filter_map(|element| cib.attr(element, "name"));
    names.any(|name| name.starts_with(proofs::ATTRIBUTE_PREFIX))
}

/// The name of the node attribute with the proof of a primitive.
fn proof_attribute(id: &str) -> String {
    format!("{}{id}", proofs::ATTRIBUTE_PREFIX)
}
