//! Where things are at run time. `RHAPSODY_ROOT=DIR` moves all of them below DIR.

use std::path::{Path, PathBuf};

/// The table of paths.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Paths {
    root: Option<PathBuf>,
}

impl Paths {
    /// From `RHAPSODY_ROOT`.
    pub fn from_env() -> Paths {
        match std::env::var_os("RHAPSODY_ROOT") {
            Some(root) if !root.is_empty() => Paths::below(root),
            _ => Paths::default(),
        }
    }

    pub fn below(root: impl Into<PathBuf>) -> Paths {
        Paths { root: Some(root.into()) }
    }

    /// The folder everything is moved below, if it is.
    pub fn root(&self) -> Option<&Path> {
        self.root.as_deref()
    }

    /// Not moved: the files of this machine are the ones that count.
    pub fn is_system(&self) -> bool {
        self.root.is_none()
    }

    /// An absolute path, moved below the root.
    pub fn at(&self, absolute: &str) -> PathBuf {
        match &self.root {
            Some(root) => root.join(absolute.trim_start_matches('/')),
            None => PathBuf::from(absolute),
        }
    }

    pub fn corosync_conf(&self) -> PathBuf {
        self.at("/etc/corosync/corosync.conf")
    }
    pub fn corosync_authkey(&self) -> PathBuf {
        self.at("/etc/corosync/authkey")
    }
    /// Who else may speak to Corosync.
    pub fn corosync_uidgid(&self) -> PathBuf {
        self.at("/etc/corosync/uidgid.d")
    }
    /// The certificates of corosync-qdevice.
    pub fn qdevice_nssdb(&self) -> PathBuf {
        self.at("/etc/corosync/qdevice/net/nssdb")
    }
    /// The certificate authority of this node's witness.
    pub fn qdevice_ca(&self) -> PathBuf {
        self.at("/etc/corosync/qdevice/net/ca.pem")
    }
    /// The certificate and key with which the core connects to the witness.
    pub fn qdevice_identity(&self) -> PathBuf {
        self.at("/etc/corosync/qdevice/net/node.pem")
    }
    /// The state of the witness that runs on this host. It is independent of any cluster here.
    pub fn witness(&self) -> PathBuf {
        self.at("/var/lib/rhapsody-witness")
    }
    pub fn witness_ca(&self) -> PathBuf {
        self.witness().join("ca.pem")
    }
    /// Its certificate and key.
    pub fn witness_identity(&self) -> PathBuf {
        self.witness().join("server.pem")
    }
    pub fn witness_socket(&self) -> PathBuf {
        self.at("/run/rhapsody-witness/status.sock")
    }
    /// Its text is `PID START_TIME`.
    pub fn witness_pid(&self) -> PathBuf {
        self.at("/run/rhapsody-witness/witness.pid")
    }
    pub fn pacemaker_authkey(&self) -> PathBuf {
        self.at("/etc/pacemaker/authkey")
    }
    pub fn booth(&self) -> PathBuf {
        self.at("/etc/booth")
    }
    /// Where sbd is configured: Red Hat's file, and Debian's.
    pub fn sbd(&self) -> [PathBuf; 2] {
        ["/etc/sysconfig/sbd", "/etc/default/sbd"].map(|path| self.at(path))
    }
    /// Present: the core arms the watchdog that sbd's configuration names.
    pub fn watchdog_enabled(&self) -> PathBuf {
        self.at("/etc/rhapsody/watchdog-enabled")
    }
    /// What the node process and the feeder share: `lease`, `state`, and the feeder's `pid`.
    pub fn watchdog(&self, name: &str) -> PathBuf {
        self.at("/run/rhapsody/watchdog").join(name)
    }
    /// Variables for agents: Red Hat's file, and Debian's.
    pub fn agent_environment(&self) -> [PathBuf; 2] {
        ["/etc/sysconfig/pacemaker", "/etc/default/pacemaker"].map(|path| self.at(path))
    }
    /// Values of parameters that are `lrm://` in the CIB, as `RESOURCE/PARAMETER`.
    pub fn local_secrets(&self) -> PathBuf {
        self.at("/var/lib/pacemaker/lrm/secrets")
    }
    pub fn pam_service(&self) -> PathBuf {
        self.at("/etc/pam.d/rhapsody")
    }
    /// The site's certificate authorities, which replace pinned certificates.
    pub fn site_authorities(&self) -> PathBuf {
        self.at("/etc/rhapsody/ca.pem")
    }
    pub fn pcsd_toml(&self) -> PathBuf {
        self.at("/etc/rhapsody/pcsd.toml")
    }
    /// The settings of pcs's pcsd: Red Hat's file, and Debian's.
    pub fn pcsd_defaults(&self) -> [PathBuf; 2] {
        ["/etc/sysconfig/pcsd", "/etc/default/pcsd"].map(|path| self.at(path))
    }
    /// What survives a power cut.
    pub fn state(&self) -> PathBuf {
        self.at("/var/lib/rhapsody")
    }
    pub fn cib(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/cib")
    }
    /// An empty file: this host was added to a cluster whose configuration it has yet to get.
    pub fn added(&self) -> PathBuf {
        self.cib().join("added")
    }
    /// corosync.conf as a command has changed it last: one that differs was edited by hand.
    pub fn corosync_conf_changed(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/corosync.conf")
    }
    /// The nodes that found each other, where corosync.conf does not list them.
    pub fn found_nodes(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/nodes.conf")
    }
    /// What resource agents have said of themselves.
    pub fn descriptions(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/agents.json")
    }
    /// Present: the core is to be started at boot.
    pub fn enabled_flag(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/enabled")
    }
    /// pcsd's own state: key, certificate, tokens, known-hosts, permissions, users.
    pub fn pcsd(&self, name: &str) -> PathBuf {
        self.at("/var/lib/rhapsody/pcsd").join(name)
    }
    pub fn known_hosts(&self) -> PathBuf {
        self.pcsd("known-hosts")
    }
    pub fn transitions(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/transitions")
    }
    pub fn log(&self) -> PathBuf {
        self.at("/var/log/rhapsody")
    }
    pub fn journal(&self) -> PathBuf {
        self.at("/var/log/rhapsody/journal.jsonl")
    }
    /// What must not survive a power-off.
    pub fn run(&self) -> PathBuf {
        self.at("/run/rhapsody")
    }
    /// By which the core has known this machine last; it need not be the host name.
    pub fn node_name(&self) -> PathBuf {
        self.run().join("node-name")
    }
    /// The corosync.conf by which the core runs, until it leaves.
    pub fn corosync_conf_in_force(&self) -> PathBuf {
        self.run().join("corosync.conf")
    }
    pub fn core_socket(&self) -> PathBuf {
        self.at("/run/rhapsody/core.sock")
    }
    pub fn executor_socket(&self) -> PathBuf {
        self.at("/run/rhapsody/executor.sock")
    }
    pub fn permit_socket(&self) -> PathBuf {
        self.at("/run/rhapsody/permits.sock")
    }
    pub fn pcsd_socket(&self) -> PathBuf {
        self.at("/run/rhapsody/pcsd.sock")
    }
    /// Locked while an executor runs; its text is `PID START_TIME`.
    pub fn core_lock(&self) -> PathBuf {
        self.at("/run/rhapsody/core.pid")
    }
}
