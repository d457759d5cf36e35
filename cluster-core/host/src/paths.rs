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

/// The paths that depend on the distribution or on a name.
impl Paths {
    /// Variables for agents: Red Hat's file, and Debian's.
    pub fn agent_environment(&self) -> [PathBuf; 2] {
        ["/etc/sysconfig/pacemaker", "/etc/default/pacemaker"].map(|path| self.at(path))
    }

    /// The settings of sbd: Red Hat's file, and Debian's.
    pub fn sbd(&self) -> [PathBuf; 2] {
        ["/etc/sysconfig/sbd", "/etc/default/sbd"].map(|path| self.at(path))
    }

    /// A file of pcsd's own state: its key, certificate, tokens, known hosts, permissions or users.
    pub fn pcsd(&self, name: &str) -> PathBuf {
        self.at("/var/lib/rhapsody/pcsd").join(name)
    }

    /// A file that the node process and the watchdog feeder share: `lease`, `state`, or the feeder's `pid`.
    pub fn watchdog(&self, name: &str) -> PathBuf {
        self.watchdog_state().join(name)
    }
}

/// Defines a method of [`Paths`] for each row. `docs/internals/files.md` is generated from the rows and their comments.
macro_rules! table {
    ($($(#[doc = $doc:literal])+ $name:ident = $path:literal $(, $hidden:ident)?;)*) => {
        impl Paths {
            $(
                $(#[doc = $doc])+
                $(#[doc($hidden)])?
                pub fn $name(&self) -> PathBuf {
                    self.at($path)
                }
            )*

            /// Each path with its description.
            pub const TABLE: &[(&str, &str)] = &[$(($path, concat!($($doc),+))),*];
        }
    };
}

table! {
    /// The directory of Booth's configurations and keys.
    booth = "/etc/booth";
    /// The key of the links between nodes.
    corosync_authkey = "/etc/corosync/authkey";
    /// The nodes, links and quorum.
    corosync_conf = "/etc/corosync/corosync.conf";
    /// The certificate authority of this node's witness.
    qdevice_ca = "/etc/corosync/qdevice/net/ca.pem";
    /// The certificate and key with which the core connects to the witness.
    qdevice_identity = "/etc/corosync/qdevice/net/node.pem";
    /// The witness that has spoken TLS to this node, and so gets no connection in plain text.
    qdevice_tls_witness = "/etc/corosync/qdevice/net/tls-witness";
    /// The certificates of corosync-qdevice.
    qdevice_nssdb = "/etc/corosync/qdevice/net/nssdb";
    /// The files that give other users access to Corosync.
    corosync_uidgid = "/etc/corosync/uidgid.d";
    /// The key of the connections to remote nodes.
    pacemaker_authkey = "/etc/pacemaker/authkey";
    /// The PAM rules for logins to pcsd.
    pam_service = "/etc/pam.d/rhapsody";
    /// The site's certificate authorities, which replace pinned certificates.
    site_authorities = "/etc/rhapsody/ca.pem";
    /// The settings of our pcsd.
    pcsd_toml = "/etc/rhapsody/pcsd.toml";
    /// If this file exists, the core arms the watchdog that sbd's configuration names.
    watchdog_enabled = "/etc/rhapsody/watchdog-enabled";
    /// The directory of the state that must not survive a reboot.
    run = "/run/rhapsody";
    /// Exists while the node uses the key that corosync.conf names. Release 0.1.0 does not write it.
    key_is_configured = "/run/rhapsody/authkey-is-configured", hidden;
    /// Contains `PID START_TIME` of the executor, which holds the lock on `core.lock` beside it.
    core_lock = "/run/rhapsody/core.pid";
    /// Why the last start of the core has failed. A start that succeeds removes it.
    core_error = "/run/rhapsody/core.error", hidden;
    /// The socket on which the core serves the CLI and pcsd.
    core_socket = "/run/rhapsody/core.sock";
    /// Whether pcsd is to keep the core running, on a host without systemd.
    core_target_state = "/run/rhapsody/core.wanted", hidden;
    /// The corosync.conf that the core is using. It is removed when the node shuts down.
    corosync_conf_in_force = "/run/rhapsody/corosync.conf";
    /// One file for each unit that has ended by itself, so that its next start is watched.
    ended_units = "/run/rhapsody/ended", hidden;
    /// The units that this boot has held because they require one of the cluster's.
    held_dependents = "/run/rhapsody-hold/dependents.json", hidden;
    /// Shows that the machine has not booted since an engine switch began.
    switch_boot_marker = "/run/rhapsody/engine-switch", hidden;
    /// The changes that are refused during an engine switch.
    switch_guard = "/run/rhapsody/engine-switch-guard", hidden;
    /// The old engine's last attributes and tickets, during a switch.
    switch_last_status = "/run/rhapsody/engine-switch-status.json", hidden;
    /// Running operations, start parameters, and the state for a restarted node process.
    executor = "/run/rhapsody/executor", hidden;
    /// The socket of the executor, the process of the core that runs agents.
    executor_socket = "/run/rhapsody/executor.sock";
    /// The node name that the core last used on this machine. It may differ from the host name.
    node_name = "/run/rhapsody/node-name";
    /// Contains `PID START_TIME` of the node process.
    node_pid = "/run/rhapsody/node.pid", hidden;
    /// The socket on which pcsd serves local clients.
    pcsd_socket = "/run/rhapsody/pcsd.sock";
    /// The socket on which pcsd and the CLI get the core's permission to run an agent outside of a transition.
    permit_socket = "/run/rhapsody/permits.sock";
    /// What each saved CIB had at its last push, so that its next push may undo that.
    pushed_files = "/run/rhapsody/pushed";
    /// The socket of the process that sends the heartbeats of a detached node.
    stand_in_socket = "/run/rhapsody/stand-in/socket", hidden;
    /// Its time is that at which the core last had systemd reload its units.
    units_read = "/run/rhapsody/units-read", hidden;
    /// The lease and the state of the watchdog's feeder.
    watchdog_state = "/run/rhapsody/watchdog", hidden;
    /// The certificates of corosync-qdevice, while they are converted.
    witness_export = "/run/rhapsody/witness-export", hidden;
    /// The socket on which the witness reports its status.
    witness_socket = "/run/rhapsody-witness/status.sock";
    /// Contains `PID START_TIME` of the witness.
    witness_pid = "/run/rhapsody-witness/witness.pid";
    /// The copy of the configuration for other programs, and root's shadow CIBs.
    pacemaker_cib = "/var/lib/pacemaker/cib", hidden;
    /// Values of parameters that are `lrm://` in the CIB, as `RESOURCE/PARAMETER`.
    local_secrets = "/var/lib/pacemaker/lrm/secrets";
    /// The directory of the state that survives a reboot.
    state = "/var/lib/rhapsody";
    /// The last good addresses of each host name. It may be deleted.
    last_addresses = "/var/lib/rhapsody/addresses", hidden;
    /// The address at which each name in corosync.conf has last had a working link. It may be deleted.
    link_addresses = "/var/lib/rhapsody/addresses.json", hidden;
    /// The core's cache of resource agents' metadata. It may be deleted.
    descriptions = "/var/lib/rhapsody/agents.json";
    /// The nodes that have not confirmed the revocation of an API token.
    unconfirmed_revocations = "/var/lib/rhapsody/api-token-revocations.json", hidden;
    /// The hashes of the API tokens.
    api_tokens = "/var/lib/rhapsody/api-tokens.json", hidden;
    /// The configurations that each reset of this node has set aside.
    before_reset = "/var/lib/rhapsody/before-reset", hidden;
    /// The last 100 configurations as `N.xml`, with checksums. `loser-N.xml` has lost against that of another partition.
    cib = "/var/lib/rhapsody/cib";
    /// An empty file that exists if this host was added to a cluster, and has not received its configuration yet.
    added = "/var/lib/rhapsody/cib/added";
    /// The fencing history from before an upgrade from format 0.
    imported_fencings = "/var/lib/rhapsody/cib/fence-history.json", hidden;
    /// Names the newest configuration, so that its loss is noticed.
    newest_checkpoint = "/var/lib/rhapsody/cib/newest", hidden;
    /// The record that `cib.xml` was on the disk when the cluster stopped on this node.
    stop_record = "/var/lib/rhapsody/cib/stopped", hidden;
    /// The units of the running cluster, as this node has learnt them while its own cluster was stopped.
    cluster_units = "/var/lib/rhapsody/cluster-units.json";
    /// The files that `cluster copy` has replaced, with their index.
    copies = "/var/lib/rhapsody/copies", hidden;
    /// The nodes that a `cluster copy` has not reached.
    copy_notes = "/var/lib/rhapsody/copies.json", hidden;
    /// An empty file with which a setup asks the first start for the distribution's default stickiness.
    default_stickiness = "/var/lib/rhapsody/default-stickiness", hidden;
    /// A copy of corosync.conf as a command last wrote it. If the real file differs, it was edited manually.
    corosync_conf_changed = "/var/lib/rhapsody/corosync.conf";
    /// The last intact version of corosync.conf, which has the members while that file is damaged.
    corosync_conf_intact = "/var/lib/rhapsody/corosync.intact";
    /// The version with which corosync.conf was last in force. A reload raises it without changing that file.
    corosync_conf_version = "/var/lib/rhapsody/corosync.version";
    /// If this file exists, the core is started at boot.
    enabled_flag = "/var/lib/rhapsody/enabled";
    /// The name of this node's engine.
    engine_record = "/var/lib/rhapsody/engine", hidden;
    /// The number of the last finished engine switch.
    switch_finished = "/var/lib/rhapsody/engine-switch-finished.json", hidden;
    /// What the embedded engine had stored before a switch to it.
    replaced_embedded_cib = "/var/lib/rhapsody/engine-switch-replaced-embedded.xml", hidden;
    /// What Pacemaker had stored before a switch to it.
    replaced_pacemaker_cib = "/var/lib/rhapsody/engine-switch-replaced-pacemaker.xml", hidden;
    /// The state of an unfinished engine switch.
    switch_state = "/var/lib/rhapsody/engine-switch.json", hidden;
    /// The version of the stored formats. The directories of the logs and of the runtime state have such a file too.
    format_marker = "/var/lib/rhapsody/format", hidden;
    /// The number of the core's last start.
    incarnation = "/var/lib/rhapsody/incarnation", hidden;
    /// The hashes of the join tokens that this node has created.
    join_tokens = "/var/lib/rhapsody/join-tokens.json", hidden;
    /// The discovered nodes, if corosync.conf does not list them.
    found_nodes = "/var/lib/rhapsody/nodes.conf";
    /// A certificate, while NSS's tools import it.
    certificate_scratch = "/var/lib/rhapsody/pcsd/certificate.tmp", hidden;
    /// The sites that `dr` has configured.
    disaster_recovery = "/var/lib/rhapsody/pcsd/disaster-recovery", hidden;
    /// The times up to which the fencing history was cleaned.
    fence_history_marks = "/var/lib/rhapsody/pcsd/fence-history.json", hidden;
    /// Exists while this host joins, so that `cluster start` can name an interrupted join.
    join_unfinished = "/var/lib/rhapsody/pcsd/join-unfinished", hidden;
    /// The address, token and pinned certificate of each host that pcsd can contact.
    known_hosts = "/var/lib/rhapsody/pcsd/known-hosts";
    /// A copy of pcs's known hosts with our pins, for commands that run without the daemon.
    known_hosts_of_pcs = "/var/lib/rhapsody/pcsd/known-hosts.pcs", hidden;
    /// The digests of the files in `/var/lib/pcsd` and of ours, as they were last copied.
    mirror_digests = "/var/lib/rhapsody/pcsd/mirror.json", hidden;
    /// One file for each temporary change of a command that has not been rolled back.
    undo_log = "/var/lib/rhapsody/pcsd/owed", hidden;
    /// The permissions of users and groups.
    permissions = "/var/lib/rhapsody/pcsd/pcs_settings.conf", hidden;
    /// A copy of the permissions, by which their loss is noticed.
    last_permissions = "/var/lib/rhapsody/pcsd/pcs_settings.last", hidden;
    /// The certificate that pcsd serves.
    pcsd_certificate = "/var/lib/rhapsody/pcsd/pcsd.crt", hidden;
    /// Marks a generated certificate that no client has seen.
    certificate_never_served = "/var/lib/rhapsody/pcsd/pcsd.crt.unused", hidden;
    /// The key of pcsd's certificate.
    pcsd_key = "/var/lib/rhapsody/pcsd/pcsd.key", hidden;
    /// The last epoch and records of planned work that this node has seen, by which it recognises restored ones.
    planned_work = "/var/lib/rhapsody/pcsd/planned-work.json", hidden;
    /// It is locked while a rehearsal runs on this node.
    rehearsal_lock = "/var/lib/rhapsody/pcsd/rehearsal.lock", hidden;
    /// The answers to requests with an `Idempotency-Key`.
    idempotency_keys = "/var/lib/rhapsody/pcsd/requests", hidden;
    /// The last run of each service on this node.
    service_runs = "/var/lib/rhapsody/pcsd/service-runs.json", hidden;
    /// Makes pcsd start the cluster once after a rolling reboot. It has the id of the boot in which it was written.
    start_after_reboot = "/var/lib/rhapsody/pcsd/start-after-reboot", hidden;
    /// Whether the synchronization of permissions and known hosts is paused or disabled.
    sync_options = "/var/lib/rhapsody/pcsd/sync-options", hidden;
    /// The last tested fencing of each node, and the last takeover of each service.
    takeovers = "/var/lib/rhapsody/pcsd/takeovers.json", hidden;
    /// The hashes of the tokens of users and hosts.
    login_tokens = "/var/lib/rhapsody/pcsd/tokens.json", hidden;
    /// The hashes of the passwords that `rhapsody-pcsd passwd` has set.
    local_users = "/var/lib/rhapsody/pcsd/users.json", hidden;
    /// The numbered record of an unfinished procedure on files.
    procedure = "/var/lib/rhapsody/procedure.json", hidden;
    /// The removed nodes, and whether the tokens that they had have expired.
    removed_nodes = "/var/lib/rhapsody/removed-nodes.json", hidden;
    /// The last intact version of sbd's settings, by which a file that was cut short is recognised.
    sbd_intact = "/var/lib/rhapsody/sbd.intact";
    /// The versions and checksums of the secret parameters.
    secrets_index = "/var/lib/rhapsody/secrets.json", hidden;
    /// The recent scheduler inputs, as `pe-input-N.bz2`.
    transitions = "/var/lib/rhapsody/transitions";
    /// The unfinished creations of volumes on this node.
    volumes = "/var/lib/rhapsody/volumes.json", hidden;
    /// The state of the witness that runs on this host. It is independent of any cluster here.
    witness = "/var/lib/rhapsody-witness";
    /// The key of the witness's certificate authority.
    witness_ca_key = "/var/lib/rhapsody-witness/ca.key", hidden;
    /// The certificate authority of the witness that runs on this host.
    witness_ca = "/var/lib/rhapsody-witness/ca.pem";
    /// The witness's last decision for each cluster.
    witness_clusters = "/var/lib/rhapsody-witness/clusters", hidden;
    /// If this file exists, pcsd starts the witness at boot.
    witness_enabled = "/var/lib/rhapsody-witness/enabled", hidden;
    /// The witness's certificate and key.
    witness_identity = "/var/lib/rhapsody-witness/server.pem";
    /// The directory of the logs.
    log = "/var/log/rhapsody";
    /// The commands of users, with one line of JSON for each.
    audit_log = "/var/log/rhapsody/audit.jsonl";
    /// The log of the core's processes and of the witness.
    core_log = "/var/log/rhapsody/core.log", hidden;
    /// The journal of events, with one line of JSON for each.
    journal = "/var/log/rhapsody/journal.jsonl";
    /// The requests that lacked a permission.
    refusals_log = "/var/log/rhapsody/refused.jsonl", hidden;
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With `UPDATE` in the environment, rewrites the table instead of checking it.
    #[test]
    fn the_documentation_is_current() {
        const MARKER: &str = "<!-- Written by `make reference` from here on. -->\n";
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/internals/files.md");
        let text = std::fs::read_to_string(path).unwrap();
        let rows: String = Paths::TABLE.iter().map(|(path, doc)| format!("| `{path}` |{doc} |\n")).collect();
        let page =
            format!("{}{MARKER}\n| path | contents |\n|---|---|\n{rows}", text.split_once(MARKER).unwrap().0);
        if std::env::var_os("UPDATE").is_some() {
            std::fs::write(path, page).unwrap();
        } else {
            assert!(text == page, "docs/internals/files.md is out of date; run: make reference");
        }
    }
}
