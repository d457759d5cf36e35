//! Records what a rehearsal has proved, with a fingerprint that changes with the service or the node.

use super::super::view::View;
use super::super::{now, own_name, records};
use crate::app::App;
use crate::auth::User;
use crate::commands::fence_test::probe::boot;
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

const ANSWER_TIME: Duration = Duration::from_secs(15);
/// The package databases. A package manager writes one of them with each change.
const PACKAGE_DATABASES: [&str; 4] = [
    "/var/lib/dpkg/status",
    "/var/lib/rpm/Packages",
    "/var/lib/rpm/rpmdb.sqlite",
    "/usr/lib/sysimage/rpm/Packages.db",
];
/// The most files in the fingerprint of one service.
const FILES_MAX: usize = 500;

/// The fingerprint of each primitive, by its id.
type Fingerprints = BTreeMap<String, String>;

/// Records or withdraws the proofs of these top-level resources. Returns why it could not record them.
pub(super) async fn record(
    ctx: &Ctx,
    node: &str,
    resources: &BTreeSet<String>,
    holds: bool,
) -> Done<Option<String>> {
    let view = View::read(ctx).await?;
    let config = &view.cluster.config;
    let units = view.services().filter(|&unit| resources.contains(view.top(unit)));
    let primitives: BTreeSet<&str> = units.map(|unit| config[unit].name.as_str()).collect();
    let fingerprints = if holds { ask(ctx, node).await } else { None };
    let edit = |cib: &mut Cib| {
        for id in &primitives {
            let proof = fingerprints.as_ref().and_then(|all| all.get(*id)).map(|it| proofs::value(now(), it));
            records::set(cib, node, &format!("{}{id}", proofs::ATTRIBUTE_PREFIX), &proof.unwrap_or_default());
        }
        Ok(())
    };
    View::update(ctx, edit).await?;
    let reason = format!(
        "not recorded for 'cluster check': rhapsody-pcsd on {node} is stopped or older than this one"
    );
    Ok((holds && fingerprints.is_none()).then_some(reason))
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
    let answers = futures_util::future::join_all(nodes.iter().map(|node| ask(ctx, node))).await;
    for (node, answer) in nodes.into_iter().zip(answers) {
        evidence
            .definitions
            .extend(answer.into_iter().flatten().map(|(id, it)| (proofs::key(&id, node), it)));
    }
}

async fn ask(ctx: &Ctx, node: &str) -> Option<Fingerprints> {
    if node == own_name(&ctx.app).await {
        return fingerprints(&super::super::background(&ctx.app), Nothing {}).await.ok();
    }
    let (nodes, user) = ([node.to_owned()], User::superuser());
    let mut answers =
        peers::call_all(&ctx.app, &nodes, CLUSTER_FINGERPRINTS, &Nothing {}, &user, ANSWER_TIME).await;
    answers.pop()?.1.ok()
}

/// Computes the fingerprint of each service that may run on this node.
pub async fn fingerprints(ctx: &Ctx, _: Nothing) -> Done<Fingerprints> {
    let (cib, here, app) = (cib::whole(ctx).await?, own_name(&ctx.app).await, ctx.app.clone());
    simulate(ctx, move || {
        let packages = PACKAGE_DATABASES.map(|path| stamp(&app.paths.at(path)));
        let definitions = rhapsody_readiness::definitions(&cib);
        let of = |candidate: Candidate| {
            let operations =
                ids::find(&cib, &candidate.id).and_then(|primitive| cib.child(primitive, "operations"));
            let definition = (definitions.get(&candidate.id), operations.map(|it| cib.compact(it)));
            let files: Vec<_> =
                files(&app, &candidate).into_iter().map(|path| (stamp(&path), path)).collect();
            let all = serde_json::json!([boot(), packages, definition, format!("{files:?}")]);
            (candidate.id, rhapsody_cib::digest::md5_hex(all.to_string().as_bytes()))
        };
        Ok(rhapsody_readiness::candidates(&cib, &here, now()).into_iter().map(of).collect())
    })
    .await
}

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
    let mut left = Vec::from_iter(app.agents.program(&name).map(|(path, _)| path));
    if agent.class == "systemd" {
        let unit = Path::new(system::ADMIN_UNITS).join(planned::unit_name(candidate));
        left.extend([PathBuf::from(format!("{}.d", unit.display())), unit]);
    }
    let named = candidate.parameters.iter().map(|(_, value)| Path::new(value));
    left.extend(
        named.filter(|path| path.starts_with("/etc") || path.starts_with("/usr")).map(Path::to_owned),
    );
    let mut found = BTreeSet::new();
    while let Some(path) = left.pop().filter(|_| found.len() < FILES_MAX) {
        if path.starts_with("/etc") && !path.is_symlink() {
            let entries = path.read_dir().into_iter().flatten().flatten();
            left.extend(entries.map(|entry| entry.path()).collect::<BTreeSet<_>>());
        }
        found.insert(path);
    }
    found
}
