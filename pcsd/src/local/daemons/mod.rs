//! The auxiliary daemons of this host: their services, files and certificates.
//!
//! Only this module knows which programs provide a quorum device, a watchdog or a remote node. It never
//! connects to another host: validation and distribution are in `commands`.

mod authority;
pub mod node_certificates;
mod nss;
pub mod qdevice;
pub mod qnetd;
pub mod sbd;
pub mod tool;
pub mod witness;

use crate::app::App;
use anyhow::{Result, bail};
use rhapsody_engine::Feature;
use rhapsody_host::Paths;
use rhapsody_reports::Message;
use rhapsody_requests::daemons::{ServiceAction, ServiceState};

/// A daemon that pcsd controls besides the engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Daemon {
    /// The client of the quorum device, on every node.
    Qdevice,
    /// corosync-qnetd, the server of the quorum device, on a host outside the cluster.
    Qnetd,
    /// Rhapsody's own server of the quorum device.
    Witness,
    /// Fencing by a watchdog and by shared disks.
    Sbd,
    /// The executor on a remote or guest node.
    PacemakerRemote,
}

impl Daemon {
    /// The name of its unit.
    pub fn name(self) -> &'static str {
        match self {
            Daemon::Qdevice => "corosync-qdevice",
            Daemon::Qnetd => "corosync-qnetd",
            Daemon::Witness => "rhapsody-witness",
            Daemon::Sbd => "sbd",
            Daemon::PacemakerRemote => "pacemaker_remote",
        }
    }

    pub fn is_installed(self, app: &App) -> bool {
        match self {
            // It is a mode of `rhapsody-core`.
            Daemon::Witness => true,
            Daemon::PacemakerRemote => tool::find(&app.paths, "pacemaker-remoted").is_ok(),
            Daemon::Qdevice | Daemon::Qnetd | Daemon::Sbd => tool::find(&app.paths, self.name()).is_ok(),
        }
    }

    /// Fails with the reason if this node's engine cannot use the daemon.
    pub fn supported(self, app: &App) -> Result<(), Message> {
        let feature = match self {
            Daemon::Qnetd | Daemon::Witness => return Ok(()),
            Daemon::Qdevice => Feature::QuorumDevice,
            Daemon::Sbd => Feature::WatchdogFencing,
            Daemon::PacemakerRemote => Feature::RemoteNodes,
        };
        app.engine().capabilities().require(feature).map_err(|error| error.message())
    }

    /// Whether the daemon is installed, enabled and running. For sbd, this includes the built-in one.
    pub async fn state(self, app: &App) -> ServiceState {
        let unit = self.unit_state(app).await;
        if self == Daemon::Sbd && sbd::is_built_in(app) {
            sbd::built_in_state(&app.paths, unit)
        } else {
            unit
        }
    }

    async fn unit_state(self, app: &App) -> ServiceState {
        if !self.is_installed(app) {
            return ServiceState::default();
        }
        let arguments = ["show", "--property=UnitFileState,ActiveState", self.name()];
        let shown = tool::run(&app.paths, "systemctl", &arguments).await.unwrap_or_default();
        let has = |property: &str| shown.lines().any(|line| line == property);
        ServiceState {
            installed: true,
            enabled: has("UnitFileState=enabled"),
            running: has("ActiveState=active"),
        }
    }

    /// Runs an action on the daemon's service. Stopping or disabling one that is not installed succeeds.
    ///
    /// The built-in sbd has no service of its own: `Enable` enables it, and every other action disables it.
    pub async fn control(self, app: &App, mut action: ServiceAction) -> Result<()> {
        if self == Daemon::Sbd && sbd::is_built_in(app) {
            sbd::enable_built_in(&app.paths, action == ServiceAction::Enable)?;
            // Disable the sbd daemon in any case, because it would compete for the watchdog.
            action = ServiceAction::Disable;
        }
        let turns_on = matches!(action, ServiceAction::Start | ServiceAction::Enable);
        if turns_on
            && self.depends_on_engine(app)
            && let Err(refusal) = self.supported(app)
        {
            bail!(refusal.message);
        }
        if self == Daemon::Witness && !witness::has_unit(&app.paths) {
            let result = witness::control(&app.paths, action).await;
            app.duties.wake(crate::duties::Id::StartWitness);
            return result;
        }
        // The built-in client runs whenever the core does.
        if self == Daemon::Qdevice && turns_on && qdevice::is_built_in(app) {
            return Ok(());
        }
        match self.unit_obstacle(app) {
            None => control_unit(&app.paths, self.name(), action).await,
            Some(reason) if turns_on => bail!(reason),
            Some(_) => Ok(()),
        }
    }

    /// Whether the engine must support the daemon before it is started or enabled. That applies to sbd and the quorum
    /// device client, which run on cluster nodes, and only once this host is a node, because it has no engine before.
    fn depends_on_engine(self, app: &App) -> bool {
        matches!(self, Daemon::Qdevice | Daemon::Sbd) && app.paths.corosync_conf().exists()
    }

    /// Returns the reason, if the daemon's unit cannot be controlled on this host.
    fn unit_obstacle(self, app: &App) -> Option<&'static str> {
        if !self.is_installed(app) {
            Some("it is not installed on this host")
        } else if !app.paths.at(rhapsody_host::system::RUNTIME_UNITS).is_dir() {
            Some("systemd is not running on this host")
        } else {
            None
        }
    }
}

/// Runs an action on a unit with `systemctl`.
async fn control_unit(paths: &Paths, unit: &str, action: ServiceAction) -> Result<()> {
    match action {
        ServiceAction::Start => {
            // Packages start their daemon before it is configured, which uses up its start limit.
            reset_failed(paths, unit).await;
            tool::run(paths, "systemctl", &["start", unit]).await?;
        }
        ServiceAction::Stop | ServiceAction::Kill => {
            if action == ServiceAction::Kill {
                // This fails if nothing runs. The stop keeps systemd from restarting the daemon.
                let _ = tool::run(paths, "systemctl", &["kill", "--signal=KILL", unit]).await;
            }
            tool::run(paths, "systemctl", &["stop", unit]).await?;
            // The quorum device client sometimes ends as a failed unit, and the host would stay degraded.
            reset_failed(paths, unit).await;
        }
        ServiceAction::Enable | ServiceAction::Disable => {
            let (verb, _) = action.words();
            tool::run(paths, "systemctl", &[verb, unit]).await?;
            if paths.is_system() {
                rhapsody_engine::systemd::sync_enabled().await?;
            }
        }
    }
    Ok(())
}

async fn reset_failed(paths: &Paths, unit: &str) {
    let _ = tool::run(paths, "systemctl", &["reset-failed", unit]).await;
}

/// Stops and disables the daemons, and removes the cluster's certificates, on a host that leaves the cluster.
pub async fn leave_cluster(app: &App) -> Result<()> {
    if Daemon::Qdevice.supported(app).is_ok() {
        Daemon::Qdevice.control(app, ServiceAction::Stop).await?;
    }
    sbd::enable_built_in(&app.paths, false)?;
    if rhapsody_watchdog::sysconfig::is_enabled_by_unit(&app.paths) {
        Daemon::Sbd.control(app, ServiceAction::Disable).await?;
    }
    for daemon in [Daemon::Qdevice, Daemon::Sbd] {
        if app.engine().capabilities().external_daemons && daemon.state(app).await.enabled {
            daemon.control(app, ServiceAction::Disable).await?;
        }
    }
    qdevice::destroy(&app.paths).await
}
