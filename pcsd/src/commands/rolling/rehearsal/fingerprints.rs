//! The fingerprint of a service on a node. A proof holds until it changes: with the service's definition or files, with
//! the installed packages, or with a reboot.

use crate::app::App;
use crate::auth::User;
use crate::commands::fence_test::probe::boot_id;
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::rolling::{background_ctx, now, own_name};
use crate::commands::{Ctx, Done, cib};
use crate::peers;
use rhapsody_agents_catalog::AgentName;
use rhapsody_cib::{Cib, ids};
use rhapsody_host::system;
use rhapsody_readiness::Candidate;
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

/// The fingerprint of each primitive, by its id.
pub type Fingerprints = BTreeMap<String, String>;

/// Gets the fingerprints of a node. Returns `None` if its pcsd does not provide them.
pub(super) async fn fetch(ctx: &Ctx, node: &str) -> Option<Fingerprints> {
    if node == own_name(&ctx.app).await {
        return local(&background_ctx(&ctx.app), Nothing {}).await.ok();
    }
    let (nodes, user) = ([node.to_owned()], User::superuser());
    let mut responses =
        peers::call_all(&ctx.app, &nodes, CLUSTER_FINGERPRINTS, &Nothing {}, &user, NODE_TIMEOUT).await;
    let (_, response) = responses.pop()?;
    response.ok()
}

/// Computes the fingerprint of each service that may run on this node.
pub async fn local(ctx: &Ctx, _: Nothing) -> Done<Fingerprints> {
    let cib = cib::whole(ctx).await?;
    let here = own_name(&ctx.app).await;
    let app = ctx.app.clone();
    simulate(ctx, move || Ok(compute(&app, &cib, &here))).await
}

fn compute(app: &App, cib: &Cib, node: &str) -> Fingerprints {
    let packages = PACKAGE_DATABASES.map(|path| file_stamp(&app.paths.at(path)));
    let definitions = rhapsody_readiness::definitions(cib);
    let mut fingerprints = Fingerprints::new();
    for candidate in rhapsody_readiness::candidates(cib, node, now()) {
        let operations =
            ids::find(cib, &candidate.id).and_then(|primitive| cib.child(primitive, "operations"));
        let definition = (definitions.get(&candidate.id), operations.map(|element| cib.compact(element)));
        let files: Vec<_> =
            service_files(app, &candidate).into_iter().map(|path| (file_stamp(&path), path)).collect();
        let inputs = serde_json::json!([boot_id(), packages, definition, format!("{files:?}")]);
        fingerprints.insert(candidate.id, rhapsody_cib::digest::md5_hex(inputs.to_string().as_bytes()));
    }
    fingerprints
}

/// The size of a regular file, and the seconds and nanoseconds of its change time.
fn file_stamp(path: &Path) -> Option<(u64, i64, i64)> {
    // Use ctime, which unlike mtime also changes with the owner and the permissions.
    let file = path.metadata().ok().filter(std::fs::Metadata::is_file)?;
    Some((file.len(), file.ctime(), file.ctime_nsec()))
}

/// Lists the agent or the unit, and the configuration (`/etc`) and programs (`/usr`) that the parameters name. Data files
/// are left out because they always change.
fn service_files(app: &App, candidate: &Candidate) -> BTreeSet<PathBuf> {
    let agent = &candidate.agent;
    let name = AgentName::new(&agent.class, agent.provider.as_deref(), &agent.name);
    let mut roots = Vec::from_iter(app.agents.program(&name).map(|(path, _)| path));
    if agent.class == "systemd" {
        let unit = Path::new(system::ADMIN_UNITS).join(planned::unit_name(candidate));
        let drop_ins = PathBuf::from(format!("{}.d", unit.display()));
        roots.extend([drop_ins, unit]);
    }
    let values = candidate.parameters.iter().map(|(_, value)| Path::new(value));
    roots.extend(
        values.filter(|path| path.starts_with("/etc") || path.starts_with("/usr")).map(Path::to_owned),
    );
    with_directory_contents(roots)
}

/// Adds the contents of the directories in `/etc`, recursively, up to [`FILES_MAX`] paths in all.
fn with_directory_contents(mut pending: Vec<PathBuf>) -> BTreeSet<PathBuf> {
    let mut paths = BTreeSet::new();
    while paths.len() < FILES_MAX
        && let Some(path) = pending.pop()
    {
        if path.starts_with("/etc") && !path.is_symlink() {
            // The entries are sorted, so that the limit always keeps the same ones.
            let entries = path.read_dir().into_iter().flatten().flatten();
            pending.extend(entries.map(|entry| entry.path()).collect::<BTreeSet<_>>());
        }
        paths.insert(path);
    }
    paths
}
