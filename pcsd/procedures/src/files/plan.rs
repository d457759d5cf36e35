//! The steps of each procedure on files, and what undoes them.

use crate::Claim;
use rhapsody_conf::Conf;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The state of the nodes when a run begins.
#[derive(Debug, Clone, Default)]
pub struct Nodes {
    /// The nodes that have responded.
    pub reached: Vec<String>,
    /// Those on which the cluster runs.
    pub running: Vec<String>,
    /// Those that start the cluster at boot.
    pub enabled: Vec<String>,
}

/// What a step does on each of its nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// Keeps the cluster from starting at boot, with a corosync.conf that the others no longer have.
    Disable,
    Enable,
    /// Unless it is forced, it fails if a resource stays running.
    Stop,
    Start,
    /// Stops as above, and removes all files of the cluster.
    Erase,
    /// Erases a host, and marks it as added to this cluster.
    Reset,
    /// Erases a host whose addition has failed.
    Discard,
    /// Gives new hosts the keys and the permissions, and lets all nodes know each other.
    Equip,
    /// Writes the new corosync.conf, which is derived from the one that the nodes have.
    WriteConf,
    /// Writes it whichever file they have.
    CopyConf,
    RestoreConf,
    WriteKey,
    RestoreKey,
    /// Has the cluster load its files, through the first node that gives a result.
    Reload,
    /// Removes the entries of the leaving nodes from the CIB, in the same way.
    Forget,
    /// Installs the certificates for a new quorum device.
    PrepareDevice,
    /// Starts, restarts or removes its client.
    ActivateDevice,
    /// Gives new hosts its certificate.
    CertifyForDevice,
    RemoveWatchdogTimeout,
    ZeroWatchdogTimeout,
    WriteSbd,
    EnableSbd,
    DisableSbd,
    /// Installs the files of a backup.
    Restore,
}

/// How a step is taken back.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Undo {
    /// It leaves no difference between the nodes that matters.
    Needless,
    /// The files of the members agree even if this fails.
    Optional(Action),
    Required(Action),
    Impossible,
}

impl Action {
    pub(super) fn undo(self, kind: Claim) -> Undo {
        use Action::*;
        match self {
            Disable => Undo::Optional(Enable),
            Stop => Undo::Optional(Start),
            Reset => Undo::Optional(Discard),
            WriteConf => Undo::Required(RestoreConf),
            WriteKey => Undo::Required(RestoreKey),
            CopyConf | WriteSbd | EnableSbd if kind == Claim::Addition => Undo::Needless,
            Equip | PrepareDevice | CertifyForDevice | RemoveWatchdogTimeout | ZeroWatchdogTimeout => {
                Undo::Needless
            }
            Erase | CopyConf | Reload | Forget | ActivateDevice | WriteSbd | EnableSbd | DisableSbd
            | Restore => Undo::Impossible,
            Enable | Start | Discard | RestoreConf | RestoreKey => Undo::Impossible,
        }
    }

    /// The words that follow "at the step of".
    pub(super) fn describe(self) -> &'static str {
        use Action::*;
        match self {
            Disable | Stop => "stopping",
            Enable | Start => "starting",
            Erase | Reset | Discard => "erasing",
            Equip => "sending the keys to",
            WriteConf | CopyConf | RestoreConf => "writing corosync.conf on",
            WriteKey | RestoreKey => "writing the authkey on",
            Reload => "reloading",
            Forget => "changing the CIB of",
            PrepareDevice | ActivateDevice | CertifyForDevice => "setting up the quorum device on",
            RemoveWatchdogTimeout | ZeroWatchdogTimeout | WriteSbd | EnableSbd | DisableSbd => {
                "changing sbd on"
            }
            Restore => "restoring",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Step {
    pub action: Action,
    /// A run leaves out those that it has not reached.
    pub nodes: Vec<String>,
}

/// The steps of a procedure, and what they write.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Plan {
    pub(super) steps: Vec<Step>,
    /// The text of corosync.conf before and after the change.
    pub before: String,
    pub after: String,
    /// sbd's configuration for each node.
    pub sbd_files: BTreeMap<String, String>,
    /// The new key, or the backup. Neither is recorded, so a repeated command brings its own.
    #[serde(skip)]
    pub content: Arc<[u8]>,
    /// The key that it replaces.
    #[serde(skip)]
    pub previous_key: Option<Arc<[u8]>>,
}

fn names(conf: &Conf) -> Vec<String> {
    conf.settings().nodes.into_iter().map(|node| node.name).collect()
}

impl Plan {
    fn between(before: &Conf, after: &Conf) -> Plan {
        Plan { before: before.tidy(), after: after.tidy(), ..Plan::default() }
    }

    fn then(mut self, action: Action, nodes: &[String]) -> Plan {
        if !nodes.is_empty() {
            self.steps.push(Step { action, nodes: nodes.to_vec() });
        }
        self
    }

    /// A change of corosync.conf that keeps the nodes.
    pub fn conf(before: &Conf, after: &Conf) -> Plan {
        use rhapsody_ops::quorum::config::device;
        let nodes = names(before);
        let of_device = if device(before) == device(after) { &[] } else { nodes.as_slice() };
        Plan::between(before, after)
            .then(Action::PrepareDevice, of_device)
            .then(Action::WriteConf, &nodes)
            .then(Action::Reload, &nodes)
            .then(Action::ActivateDevice, of_device)
    }

    /// The same for a new name of a node, which takes effect at the next start.
    pub fn renaming(before: &Conf, after: &Conf) -> Plan {
        Plan::between(before, after).then(Action::WriteConf, &names(before))
    }

    /// Sends this file to all of its nodes.
    pub fn copy(conf: &Conf) -> Plan {
        let nodes = names(conf);
        Plan::between(conf, conf).then(Action::CopyConf, &nodes).then(Action::Reload, &nodes)
    }

    /// The members reload before the new nodes start, so that they expect their votes.
    pub fn addition(before: &Conf, after: &Conf, sbd_files: BTreeMap<String, String>) -> Plan {
        let members = names(before);
        let new: Vec<String> = names(after).into_iter().filter(|name| !members.contains(name)).collect();
        Plan::equipping(before, after, &new, sbd_files)
            .then(Action::WriteConf, &members)
            .then(Action::Reload, &members)
    }

    /// Gives the files to `new` hosts that take the names of nodes. It counts as an addition.
    pub fn replacement(conf: &Conf, new: &[String], sbd_files: BTreeMap<String, String>) -> Plan {
        Plan::equipping(conf, conf, new, sbd_files)
    }

    fn equipping(before: &Conf, after: &Conf, new: &[String], sbd_files: BTreeMap<String, String>) -> Plan {
        let with_device = if after.settings().quorum.device.is_some() { new } else { &[] };
        let with_sbd: Vec<String> = sbd_files.keys().cloned().collect();
        Plan { sbd_files, ..Plan::between(before, after) }
            .then(Action::Reset, new)
            .then(Action::Equip, &names(after))
            .then(Action::CopyConf, new)
            .then(Action::CertifyForDevice, with_device)
            .then(Action::WriteSbd, &with_sbd)
            .then(Action::EnableSbd, &with_sbd)
    }

    /// The nodes are erased last. But an `older` pcsd checks that no resource stays running only when it erases its node.
    pub fn removal(before: &Conf, after: &Conf, older: &[String]) -> Plan {
        let staying = names(after);
        let leaving = names(before).into_iter().filter(|name| !staying.contains(name));
        let (older, leaving): (Vec<String>, Vec<String>) = leaving.partition(|name| older.contains(name));
        Plan::between(before, after)
            .then(Action::Disable, &leaving)
            .then(Action::Stop, &leaving)
            .then(Action::Erase, &older)
            .then(Action::WriteConf, &staying)
            .then(Action::Reload, &staying)
            .then(Action::Forget, &staying)
            .then(Action::Erase, &leaving)
    }

    /// The running nodes change to the key with the reload.
    pub fn key(nodes: &[String], key: Vec<u8>, previous: Option<Vec<u8>>) -> Plan {
        Plan { content: key.into(), previous_key: previous.map(Arc::from), ..Plan::default() }
            .then(Action::WriteKey, nodes)
            .then(Action::Reload, nodes)
    }

    /// With `removes_timeout`, the property `stonith-watchdog-timeout` is removed first.
    pub fn sbd_on(sbd_files: BTreeMap<String, String>, removes_timeout: bool) -> Plan {
        let nodes: Vec<String> = sbd_files.keys().cloned().collect();
        Plan { sbd_files, ..Plan::default() }
            .then(Action::RemoveWatchdogTimeout, if removes_timeout { &nodes } else { &[] })
            .then(Action::WriteSbd, &nodes)
            .then(Action::EnableSbd, &nodes)
    }

    pub fn sbd_off(nodes: &[String]) -> Plan {
        Plan::default().then(Action::ZeroWatchdogTimeout, nodes).then(Action::DisableSbd, nodes)
    }

    pub fn restore(nodes: &[String], backup: Vec<u8>) -> Plan {
        Plan { content: backup.into(), ..Plan::default() }.then(Action::Restore, nodes)
    }
}
