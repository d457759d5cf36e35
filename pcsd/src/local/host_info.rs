//! Describes this host's versions, capabilities and services in the format that pcs's clients expect.

use super::daemons::Daemon;
use crate::app::App;
use rhapsody_engine::{EngineKind, link_addresses};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::{IpAddr, UdpSocket};

/// The ids of pcs's capabilities that are implemented.
pub const CAPABILITIES: &[&str] = &[
    "cluster.create",
    "cluster.destroy",
    "corosync.config.get",
    "corosync.config.set",
    "corosync.link.add-remove-update",
    "node.start-stop-enable-disable",
    "node.start-stop-enable-disable.all",
    "node.start-stop-enable-disable.start-wait",
    "pcmk.cib.get",
    "pcmk.cib.set",
    "pcmk.cib.roles.promoted-unpromoted",
    "pcmk.properties.cluster",
    "pcmk.resource.create",
    "pcmk.resource.delete",
    "pcmk.resource.update",
    "pcmk.resource.group",
    "pcmk.resource.clone",
    "pcmk.resource.promotable",
    "pcmk.resource.enable-disable",
    "pcmk.resource.cleanup",
    "pcmk.resource.refresh",
    "pcmk.stonith.create",
    "pcmk.stonith.delete",
    "pcmk.stonith.fence",
    "pcmk.stonith.confirm",
    "pcs.auth.client",
    "pcs.auth.server",
    "pcs.auth.deauth-client",
    "status.corosync.membership",
    "status.pcmk.xml",
];

/// The most addresses of a new cluster that are looked up.
const LOOKUPS_MAX: usize = 128;

/// The versions of the programs that Rhapsody is compatible with, which it reports as its own.
const PCS_VERSION: [u32; 3] = [0, 11, 5];
const PACEMAKER_VERSION: [u32; 3] = [2, 1, 5];
const COROSYNC_VERSION: [u32; 3] = [3, 1, 7];

fn dotted(version: [u32; 3]) -> String {
    let [major, minor, patch] = version;
    format!("{major}.{minor}.{patch}")
}

/// Builds the response of `get_sw_versions`.
pub fn versions() -> Value {
    json!({
        "rhel": [],
        "pcs": PCS_VERSION,
        "pacemaker": PACEMAKER_VERSION,
        "corosync": COROSYNC_VERSION,
        "rhapsody": env!("CARGO_PKG_VERSION"),
    })
}

/// Builds the response of `check_host`. `addresses` are those of a new cluster; the response lists the ones that this
/// host lacks.
pub async fn check_host(app: &App, addresses: &str) -> Value {
    // Limit the names, because the caller chooses them and each lookup takes a thread.
    let names: Vec<String> = addresses.split_whitespace().take(LOOKUPS_MAX).map(str::to_owned).collect();
    let on_loopback = tokio::task::spawn_blocking(move || link_addresses::names_on_loopback(&names));
    let services = services(app).await;
    json!({
        "services": services,
        "cluster_configuration_exists": configuration_exists(app),
        "cluster_files": cluster_files(app),
    "engines": engines(app),
        "names_on_loopback": on_loopback.await.unwrap_or_default().into_iter().collect::<BTreeMap<_, _>>(),
        "addresses_elsewhere": addresses_elsewhere(addresses),
    })
}

/// The configurations, keys and secrets of this host that a setup would remove.
fn cluster_files(app: &App) -> Vec<String> {
    let paths = &app.paths;
    let all = [
        paths.corosync_conf(),
        paths.corosync_authkey(),
        paths.pacemaker_authkey(),
        paths.cib(),
        paths.pacemaker_cib().join("cib.xml"),
        paths.secrets_index(),
        paths.api_tokens(),
        paths.qdevice_identity(),
        paths.qdevice_nssdb(),
    ];
    let present = all.iter().filter(|path| {
        path.read_dir().map_or_else(|_| path.exists(), |mut entries| entries.next().is_some())
    });
    present.map(|path| path.display().to_string()).collect()
}

/// The state of each service that pcs knows.
async fn services(app: &App) -> Value {
    let running = app.engine().is_running();
    let enabled = app.engine().is_enabled();
    let (remote, sbd, qdevice) = tokio::join!(
        daemon_state(app, Daemon::PacemakerRemote),
        daemon_state(app, Daemon::Sbd),
        daemon_state(app, Daemon::Qdevice)
    );
    // The engine stands for both Pacemaker and Corosync.
    let engine_as = |version| {
        let version = dotted(version);
        json!({"installed": true, "enabled": enabled, "running": running, "version": version})
    };
    json!({
        "pacemaker": engine_as(PACEMAKER_VERSION),
        "pacemaker_remote": remote,
        "corosync": engine_as(COROSYNC_VERSION),
        "pcsd": {"installed": true, "enabled": true, "running": true, "version": dotted(PCS_VERSION)},
        "sbd": sbd,
        "qdevice": qdevice,
        "booth": {"installed": false, "enabled": false, "running": false, "version": null},
    })
}

async fn daemon_state(app: &App, daemon: Daemon) -> Value {
    let mut state = json!(daemon.state(app).await);
    state["version"] = Value::Null;
    state
}

/// Maps each engine to `true`, or to the reason why it cannot run here.
fn engines(app: &App) -> Value {
    let availability = |engine| match app.engines.get(engine).check_installed() {
        Ok(()) => json!(true),
        Err(error) => json!(error.to_string()),
    };
    let engines = [EngineKind::Embedded, EngineKind::Pacemaker];
    engines.into_iter().map(|engine| (engine.to_string(), availability(engine))).collect()
}

fn addresses_elsewhere(addresses: &str) -> Vec<&str> {
    addresses.split_whitespace().filter(|address| is_elsewhere(address)).collect()
}

/// Whether this is a literal address that this host does not have. Names are not looked up.
pub fn is_elsewhere(address: &str) -> bool {
    let bound = address.parse::<IpAddr>().map(|address| UdpSocket::bind((address, 0)));
    matches!(bound, Ok(Err(error)) if error.kind() == ErrorKind::AddrNotAvailable)
}

/// Whether a cluster was set up on this host, so that its corosync.conf or its CIB is on disk.
pub fn configuration_exists(app: &App) -> bool {
    let cib_exists = std::fs::read_dir(app.paths.cib()).is_ok_and(|mut entries| entries.next().is_some());
    app.paths.corosync_conf().exists() || (cib_exists && !rhapsody_host::reset::is_wiped(&app.paths))
}
