//! Records what a rehearsal has proved, with a fingerprint that changes with the service or the node.

use super::super::view::View;
use super::super::{now, own_name, records};
use crate::app::App;
use crate::auth::User;
use crate::commands::fence_test::probe::boot_id;
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, cib};
use crate::peers;
use rhapsody_agents_catalog::AgentName;
use rhapsody_cib::{Cib, ids};
use rhapsody_host::system;
use rhapsody_readiness::{Candidate, Evidence, proofs};
use rhapsody_rest::{CLUSTER_FINGERPRINTS, Nothing};
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

const NODE_TIMEOUT: Duration = Duration::from_secs(15);
/// The package databases. A package manager writes one of them with each change.
const PACKAGE_DATABASES: [&str; 4] = [
    "/var/lib/dpkg/status",
    "/var/lib/rpm/Packages",
    "/var/lib/rpm/rpmdb.sqlite",
    "/usr/lib/sysimage/rpm/Packages.db",
];
/// The most files in the fingerprint of one service.
const FILES_MAX: usize = 500;
/// The end of the name of a start's fail count.
const FAILED_START_SUFFIX: &str = "#start_0";

/// The fingerprint of each primitive, by its id.
type Fingerprints = BTreeMap<String, String>;

/// Records or withdraws the proofs of these top-level resources. Returns why it could not record them.
pub(super) async fn record(
    ctx: &Ctx,
    node: &str,
    resources: &BTreeSet<String>,
    is_proved: bool,
) -> Done<Option<String>> {
    let view = View::read(ctx).await?;
    let config = &view.cluster.config;
    let services = view.services().filter(|&primitive| resources.contains(view.top(primitive)));
    let primitives: BTreeSet<&str> = services.map(|primitive| config[primitive].name.as_str()).collect();
    let fingerprints = if is_proved { fingerprints_of(ctx, node).await } else { None };
    let edit = |cib: &mut Cib| {
        for id in &primitives {
            let proof = fingerprints
                .as_ref()
                .and_then(|by_id| by_id.get(*id))
                .map(|fingerprint| proofs::value(now(), fingerprint));
            records::set(cib, node, &format!("{}{id}", proofs::ATTRIBUTE_PREFIX), &proof.unwrap_or_default());
        }
        Ok(())
    };
    View::update(ctx, edit).await?;
    let reason = format!(
        "not recorded for 'cluster check': rhapsody-pcsd on {node} is stopped or older than this one"
    );
    Ok((is_proved && fingerprints.is_none()).then_some(reason))
}

/// Withdraws this node's proofs for the resources whose start has failed here. The failure itself is gone after a cleanup.
pub async fn withdraw_refuted(ctx: &Ctx) -> Done {
    if !cib::snapshot(ctx).await?.cib.contains(FAILED_START_SUFFIX) {
        return Ok(());
    }
    let (view, here) = (View::read(ctx).await?, own_name(&ctx.app).await);
    let attributes = refuted(&view, &here);
    if attributes.is_empty() || !view.cluster.observed.quorate {
        return Ok(());
    }
    let edit = |cib: &mut Cib| {
        attributes.iter().for_each(|name| records::set(cib, &here, name, ""));
        Ok(())
    };
    View::update(ctx, edit).await
}

/// The attributes of the node's proofs that a failed start contradicts.
pub(in crate::commands::rolling) fn refuted(view: &View, node: &str) -> Vec<String> {
    let Some(state) = view.node(node) else { return Vec::new() };
    let ids = view.services().map(|primitive| &view.cluster.config[primitive].name);
    ids.filter(|id| state.attr(&format!("fail-count-{id}{FAILED_START_SUFFIX}")).is_some())
        .map(|id| format!("{}{id}", proofs::ATTRIBUTE_PREFIX))
        .filter(|name| records::get(&view.cib, node, name).is_some())
        .collect()
}

/// Adds the current fingerprints to the evidence, from the nodes that have proofs and responded to the other probes.
pub async fn add_to(ctx: &Ctx, evidence: &mut Evidence) {
    let Ok(cib) = cib::whole(ctx).await else { return };
    let is_proof =
        |pair| cib.attr(pair, "name").is_some_and(|name| name.starts_with(proofs::ATTRIBUTE_PREFIX));
    let has_proofs = |(node, element): &(&str, _)| {
        evidence.nodes.contains_key(*node) && cib.descendants(*element).any(is_proof)
    };
    let nodes: Vec<&str> = records::nodes(&cib).filter(has_proofs).map(|(node, _)| node).collect();
    let responses = futures_util::future::join_all(nodes.iter().map(|node| fingerprints_of(ctx, node))).await;
    for (node, response) in nodes.into_iter().zip(responses) {
        evidence.definitions.extend(
            response.into_iter().flatten().map(|(id, fingerprint)| (proofs::key(&id, node), fingerprint)),
        );
    }
}

async fn fingerprints_of(ctx: &Ctx, node: &str) -> Option<Fingerprints> {
    if node == own_name(&ctx.app).await {
        return fingerprints(&super::super::background(&ctx.app), Nothing {}).await.ok();
    }
    let (nodes, user) = ([node.to_owned()], User::superuser());
    let mut responses =
        peers::call_all(&ctx.app, &nodes, CLUSTER_FINGERPRINTS, &Nothing {}, &user, NODE_TIMEOUT).await;
    responses.pop()?.1.ok()
}

/// Computes the fingerprint of each service that may run on this node.
pub async fn fingerprints(ctx: &Ctx, _: Nothing) -> Done<Fingerprints> {
    let (cib, here, app) = (cib::whole(ctx).await?, own_name(&ctx.app).await, ctx.app.clone());
    simulate(ctx, move || {
        let packages = PACKAGE_DATABASES.map(|path| stamp(&app.paths.at(path)));
        let definitions = rhapsody_readiness::definitions(&cib);
        let fingerprint_of = |candidate: Candidate| {
            let operations =
                ids::find(&cib, &candidate.id).and_then(|primitive| cib.child(primitive, "operations"));
            let definition = (definitions.get(&candidate.id), operations.map(|element| cib.compact(element)));
            let files: Vec<_> =
                files(&app, &candidate).into_iter().map(|path| (stamp(&path), path)).collect();
            let inputs = serde_json::json!([boot_id(), packages, definition, format!("{files:?}")]);
            (candidate.id, rhapsody_cib::digest::md5_hex(inputs.to_string().as_bytes()))
        };
        Ok(rhapsody_readiness::candidates(&cib, &here, now()).into_iter().map(fingerprint_of).collect())
    })
    .await
}

/// The size and change time of a regular file.
fn stamp(path: &Path) -> Option<(u64, i64, i64)> {
    // Use ctime, which unlike mtime also changes with the owner and the permissions.
    let file = path.metadata().ok().filter(std::fs::Metadata::is_file)?;
    Some((file.len(), file.ctime(), file.ctime_nsec()))
}

/// Lists the agent or the unit, and the configuration and programs that the parameters name. Data files are left out
/// because they always change.
fn files(app: &App, candidate: &Candidate) -> BTreeSet<PathBuf> {
    let agent = &candidate.agent;
    let name = AgentName::new(&agent.class, agent.provider.as_deref(), &agent.name);
    let mut pending = Vec::from_iter(app.agents.program(&name).map(|(path, _)| path));
    if agent.class == "systemd" {
        let unit = Path::new(system::ADMIN_UNITS).join(planned::unit_name(candidate));
        pending.extend([PathBuf::from(format!("{}.d", unit.display())), unit]);
    }
    let named = candidate.parameters.iter().map(|(_, value)| Path::new(value));
    pending.extend(
        named.filter(|path| path.starts_with("/etc") || path.starts_with("/usr")).map(Path::to_owned),
    );
    let mut paths = BTreeSet::new();
    while let Some(path) = pending.pop().filter(|_| paths.len() < FILES_MAX) {
        if path.starts_with("/etc") && !path.is_symlink() {
            let entries = path.read_dir().into_iter().flatten().flatten();
            pending.extend(entries.map(|entry| entry.path()).collect::<BTreeSet<_>>());
        }
        paths.insert(path);
    }
    paths
}
