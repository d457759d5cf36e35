//! The paths of Rhapsody's files at run time. `RHAPSODY_ROOT=DIR` moves all of them below DIR.

use std::path::{Path, PathBuf};

/// The table of paths.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Paths {
    root: Option<PathBuf>,
}

impl Paths {
    /// Takes the root from `RHAPSODY_ROOT`.
    pub fn from_env() -> Paths {
        match std::env::var_os("RHAPSODY_ROOT") {
            Some(root) if !root.is_empty() => Paths::below(root),
            _ => Paths::default(),
        }
    }

    /// The paths moved below `root`.
    pub fn below(root: impl Into<PathBuf>) -> Paths {
        Paths { root: Some(root.into()) }
    }

    /// The directory below which all paths are moved, if there is one.
    pub fn root(&self) -> Option<&Path> {
        self.root.as_deref()
    }

    /// Whether the paths are the system's own, without another root.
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
}

/// Files that Rhapsody shares with Corosync, Pacemaker, sbd, Booth and pcs.
impl Paths {
    pub fn corosync_conf(&self) -> PathBuf {
        self.at("/etc/corosync/corosync.conf")
    }

    /// The key of the links between nodes.
    pub fn corosync_authkey(&self) -> PathBuf {
        self.at("/etc/corosync/authkey")
    }

    /// The files that give other users access to Corosync.
    pub fn corosync_uidgid(&self) -> PathBuf {
        self.at("/etc/corosync/uidgid.d")
    }

    /// The key of the connections to remote nodes.
    pub fn pacemaker_authkey(&self) -> PathBuf {
        self.at("/etc/pacemaker/authkey")
    }

    /// Variables for agents: Red Hat's file, and Debian's.
    pub fn agent_environment(&self) -> [PathBuf; 2] {
        ["/etc/sysconfig/pacemaker", "/etc/default/pacemaker"].map(|path| self.at(path))
    }

    /// Values of parameters that are `lrm://` in the CIB, as `RESOURCE/PARAMETER`.
    pub fn local_secrets(&self) -> PathBuf {
        self.at("/var/lib/pacemaker/lrm/secrets")
    }

    /// The settings of sbd: Red Hat's file, and Debian's.
    pub fn sbd(&self) -> [PathBuf; 2] {
        ["/etc/sysconfig/sbd", "/etc/default/sbd"].map(|path| self.at(path))
    }

    /// The directory of Booth's configurations and keys.
    pub fn booth(&self) -> PathBuf {
        self.at("/etc/booth")
    }

    /// The settings of pcs's pcsd: Red Hat's file, and Debian's.
    pub fn pcsd_defaults(&self) -> [PathBuf; 2] {
        ["/etc/sysconfig/pcsd", "/etc/default/pcsd"].map(|path| self.at(path))
    }
}

/// What `cluster check` knows of the past.
impl Paths {
    /// The last run of each service on this node.
    #[doc(hidden)]
    pub fn service_runs(&self) -> PathBuf {
        self.pcsd("service-runs.json")
    }

    /// The last tested fencing of each node, and the last takeover of each service.
    #[doc(hidden)]
    pub fn takeovers(&self) -> PathBuf {
        self.pcsd("takeovers.json")
    }
}

/// The quorum device: the files of its client on a node, and those of the witness.
impl Paths {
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

    /// The certificate authority of the witness that runs on this host.
    pub fn witness_ca(&self) -> PathBuf {
        self.witness().join("ca.pem")
    }

    /// The witness's certificate and key.
    pub fn witness_identity(&self) -> PathBuf {
        self.witness().join("server.pem")
    }

    /// The socket on which the witness reports its status.
    pub fn witness_socket(&self) -> PathBuf {
        self.at("/run/rhapsody-witness/status.sock")
    }

    /// Contains `PID START_TIME` of the witness.
    pub fn witness_pid(&self) -> PathBuf {
        self.at("/run/rhapsody-witness/witness.pid")
    }
}

/// Rhapsody's own settings.
impl Paths {
    /// If this file exists, the core arms the watchdog that sbd's configuration names.
    pub fn watchdog_enabled(&self) -> PathBuf {
        self.at("/etc/rhapsody/watchdog-enabled")
    }

    /// The PAM rules for logins to pcsd.
    pub fn pam_service(&self) -> PathBuf {
        self.at("/etc/pam.d/rhapsody")
    }

    /// The site's certificate authorities, which replace pinned certificates.
    pub fn site_authorities(&self) -> PathBuf {
        self.at("/etc/rhapsody/ca.pem")
    }

    /// The settings of our pcsd.
    pub fn pcsd_toml(&self) -> PathBuf {
        self.at("/etc/rhapsody/pcsd.toml")
    }
}

/// Persistent state and logs.
impl Paths {
    /// The directory of the state that survives a reboot.
    pub fn state(&self) -> PathBuf {
        self.at("/var/lib/rhapsody")
    }

    /// The directory of the stored CIB and its checkpoints.
    pub fn cib(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/cib")
    }

    /// An empty file that exists if this host was added to a cluster, and has not received its configuration yet.
    pub fn added(&self) -> PathBuf {
        self.cib().join("added")
    }

    /// A copy of corosync.conf as a command last wrote it. If the real file differs, it was edited manually.
    pub fn corosync_conf_changed(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/corosync.conf")
    }

    /// The version with which corosync.conf was last in force. A reload raises it without changing that file.
    pub fn corosync_conf_version(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/corosync.version")
    }

    /// The last intact version of corosync.conf, which has the members while that file is damaged.
    pub fn corosync_conf_intact(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/corosync.intact")
    }

    /// The last intact version of sbd's settings, by which a file that was cut short is recognised.
    pub fn sbd_intact(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/sbd.intact")
    }

    /// The discovered nodes, if corosync.conf does not list them.
    pub fn found_nodes(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/nodes.conf")
    }

    /// The core's cache of resource agents' metadata.
    pub fn descriptions(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/agents.json")
    }

    /// If this file exists, the core is started at boot.
    pub fn enabled_flag(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/enabled")
    }

    /// A file of pcsd's own state: its key, certificate, tokens, known hosts, permissions or users.
    pub fn pcsd(&self, name: &str) -> PathBuf {
        self.at("/var/lib/rhapsody/pcsd").join(name)
    }

    /// See [`known_hosts`](crate::known_hosts).
    pub fn known_hosts(&self) -> PathBuf {
        self.pcsd("known-hosts")
    }

    /// The directory of the stored scheduler inputs.
    pub fn transitions(&self) -> PathBuf {
        self.at("/var/lib/rhapsody/transitions")
    }

    /// The directory of the logs.
    pub fn log(&self) -> PathBuf {
        self.at("/var/log/rhapsody")
    }

    /// The journal of events, with one line of JSON for each.
    pub fn journal(&self) -> PathBuf {
        self.at("/var/log/rhapsody/journal.jsonl")
    }

    /// The commands of users, with one line of JSON for each.
    pub fn audit_log(&self) -> PathBuf {
        self.at("/var/log/rhapsody/audit.jsonl")
    }
}

/// Runtime state and sockets.
impl Paths {
    /// The directory of the state that must not survive a reboot.
    pub fn run(&self) -> PathBuf {
        self.at("/run/rhapsody")
    }

    /// The node name that the core last used on this machine. It may differ from the host name.
    pub fn node_name(&self) -> PathBuf {
        self.run().join("node-name")
    }

    /// The corosync.conf that the core is using. It is removed when the node shuts down.
    pub fn corosync_conf_in_force(&self) -> PathBuf {
        self.run().join("corosync.conf")
    }

    /// A file that the node process and the watchdog feeder share: `lease`, `state`, or the feeder's `pid`.
    pub fn watchdog(&self, name: &str) -> PathBuf {
        self.at("/run/rhapsody/watchdog").join(name)
    }

    /// The socket on which the core serves the CLI and pcsd.
    pub fn core_socket(&self) -> PathBuf {
        self.at("/run/rhapsody/core.sock")
    }

    /// The socket of the executor, the process of the core that runs agents.
    pub fn executor_socket(&self) -> PathBuf {
        self.at("/run/rhapsody/executor.sock")
    }

    /// The socket on which pcsd and the CLI get the core's permission to run an agent outside of a transition.
    pub fn permit_socket(&self) -> PathBuf {
        self.at("/run/rhapsody/permits.sock")
    }

    /// The socket on which pcsd serves local clients.
    pub fn pcsd_socket(&self) -> PathBuf {
        self.at("/run/rhapsody/pcsd.sock")
    }

    /// The core's lock file. It contains `PID START_TIME` of the executor, which holds the lock.
    pub fn core_lock(&self) -> PathBuf {
        self.at("/run/rhapsody/core.pid")
    }
}
