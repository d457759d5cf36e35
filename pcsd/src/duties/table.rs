//! The table of duties. `docs/reference/unattended.md` is generated from it.

use super::driver::{Steps, steps};
use super::{Wake, observer};
use crate::commands::access::{removed, renewal};
use crate::commands::cluster::node;
use crate::commands::{alerts, log, remote_node, replicas, resource, rolling};
use crate::detectors::state_files;
use crate::detectors::warnings::{apart, fence_loops};
use crate::detectors::{probes, spares};
use crate::local::daemons;
use crate::replication::pcs_files;
use crate::replication::{Kind, Synchronize, digests};
use crate::run::events;
use std::time::Duration;

const QUICK: Duration = Duration::from_secs(60);
/// For a step that may wait for a change of the CIB, or for fence devices.
const SLOW: Duration = Duration::from_secs(300);

pub struct Duty {
    pub id: Id,
    pub name: &'static str,
    pub start: fn() -> Steps,
    pub wakes: &'static [Wake],
    /// A step that takes longer is reported as hanging.
    pub limit: Duration,
    #[cfg(test)]
    pub manual: super::reference::Entry,
}

/// Defines `Id` and `DUTIES` in the same order. The fields in braces are only for the manual.
macro_rules! duties {
    ($($id:ident $name:literal: $work:ty, wakes [$($wake:ident)*], limit $limit:ident, may $may:ident {
        $($field:ident: $text:literal,)*
    })*) => {
        #[derive(Clone, Copy)]
        pub enum Id { $($id),* }

        pub const DUTIES: &[Duty] = &[$(Duty {
            id: Id::$id,
            name: $name,
            start: steps::<$work>,
            wakes: &[$(Wake::$wake),*],
            limit: $limit,
            #[cfg(test)]
            manual: super::reference::Entry { may: super::reference::May::$may, $($field: $text),* },
        }),*];
    };
}

duties! {
    PlannedWork "planned-work": rolling::PlannedWork, wakes [Cib], limit SLOW, may Reboot {
        does: "It finishes or undoes an interrupted drain, return or rehearsal, and takes the steps of a rolling \
            reboot. It ends a standby or maintenance at its end time. It also learns whether an unfinished \
            change or copy of files has ended. It removes the constraints of a rolling restart or a release whose \
            command has gone. \
            A maintenance ends only if nothing would be stopped, started or fenced. To know that, its node \
            runs each monitor once. Otherwise the maintenance is overdue, and stays until you end it. The \
            status and the alerts say so.",
        cause: "A command has left a record of [planned work](../patching.md).",
        runs_on: "Any node with quorum, 10 s after the command could have. A node reboots only itself, and ends only \
            its own maintenance.",
        off: "Give no `--until`, and end a rolling reboot with `cluster reboot cancel`.",
        without_pcsd: "The other nodes take over. A rolling reboot stops when it reaches this node, and this node's \
            maintenance becomes overdue.",
    }
    RetryStart "retry-start": resource::retry::RetryStart, wakes [Cib], limit SLOW, may MoveServices {
        does: "It clears failures as `resource cleanup` does, so that a service is started again. \
            The tries are 10 to 45 s apart, so a service can stay down for that long after its backend has \
            returned.",
        cause: "Failed starts or [checks](../health-checks.md) keep the service off every node. It needs \
            `retry-start=true`, which `create-service` sets, or a check with `fail_open=true`.",
        runs_on: "The DC, and the other nodes 4 s later.",
        off: "Set `retry-start=false` on the resource, and `fail_open=false` on its checks.",
        without_pcsd: "The other nodes take over. Without any pcsd, the service stays stopped until a cleanup.",
    }
    StartDependents "start-dependents": crate::commands::units::boot_hold::dependents::StartDependents, wakes [Cib], limit SLOW, may MoveServices {
        does: "It starts a unit that [the boot has held](../own-service.md#enabled-units) because the unit requires one \
            of the cluster's. It tries once after each start of the required unit.",
        cause: "All of the cluster's units that the held unit requires run on this node.",
        runs_on: "That node.",
        off: "Disable the dependent unit. That takes effect at the next boot.",
        without_pcsd: "The dependent unit stays stopped until pcsd is back.",
    }
    StopOutsideCopy "stop-outside-copy": crate::commands::units::boot_hold::second_copies::StopSecondCopies, wakes [Cib], limit SLOW, may MoveServices {
        does: "It stops [a second copy of a unit](../own-service.md#a-second-copy-on-a-stopped-node) on a node whose \
            cluster is stopped, together with the unit's socket or timer.",
        cause: "An enabled or triggered unit runs on this node, and a node with quorum shows its resource as running \
            elsewhere and managed. The units are inspected every 2 s.",
        runs_on: "The stopped node.",
        off: "Set `early-monitor=false` or `multiple-active`, or unmanage the resource.",
        without_pcsd: "The second copy runs until the cluster or pcsd starts on that node.",
    }
    RollBack "roll-back": resource::undo_log::RollBack, wakes [], limit QUICK, may ChangeCib {
        does: "It removes the temporary constraint of a command. The scheduler may then move the resource back. \
            It also clears the failures of a replaced agent, if pcsd has ended before that had stopped.",
        cause: "A `resource move`, a `relocate run` or the replacement of an agent was interrupted. \
            The tries last ten minutes.",
        runs_on: "The node that ran the command.",
        off: "It has no switch.",
        without_pcsd: "The constraint and the failures stay. On the embedded engine, the DC removes the \
            constraint if the node has left.",
    }
    StoreStartState "store-start-state": rolling::start_state::StoreStartState, wakes [Cib], limit SLOW, may ChangeCib {
        does: "It makes the node's start state permanent, as Pacemaker does by itself.",
        cause: "The node joins with `PCMK_node_start_state`, on the embedded engine.",
        runs_on: "That node.",
        off: "Remove the variable.",
        without_pcsd: "The start state remains a transient attribute.",
    }
    TrackReplicas "track-replicas": replicas::history::TrackReplicas, wakes [Cib], limit SLOW, may ChangeCib {
        does: "It records in node attributes which [replica](../replicas.md) has missed a promotion. It queries a \
            replica that returns.",
        cause: "An instance of the agent `mysql` without GTIDs changes its role.",
        runs_on: "Each node.",
        off: "It has no switch.",
        without_pcsd: "The other nodes take over. Without any pcsd, a missed promotion can go unnoticed.",
    }
    StartCore "start-core": node::SuperviseCore, wakes [], limit QUICK, may StartDaemons {
        does: "It starts an enabled cluster at boot, and starts the core again after a crash.",
        cause: "A boot or a crash, on a host without systemd.",
        runs_on: "Each node, also without quorum.",
        off: "`cluster disable` prevents the start at boot.",
        without_pcsd: "A core that has crashed stays down.",
    }
    StartWitness "start-witness": daemons::witness::Supervise, wakes [], limit QUICK, may StartDaemons {
        does: "It starts an enabled [witness](../witness.md) at boot, and again after a crash.",
        cause: "A boot or a crash, on a host without systemd.",
        runs_on: "The witness's host.",
        off: "`qdevice disable net` prevents the start at boot.",
        without_pcsd: "A witness that has crashed stays down.",
    }
    StartAfterReboot "start-after-reboot": rolling::machine::StartAfterReboot, wakes [], limit SLOW, may StartDaemons {
        does: "It starts the cluster once, even if that is not enabled at boot.",
        cause: "The node has rebooted itself in a [rolling reboot](../patching.md).",
        runs_on: "That node, also without quorum.",
        off: "Start no rolling reboot.",
        without_pcsd: "The node stays out unless the cluster is enabled, and the rolling reboot stops at its timeout.",
    }
    SendAlerts "send-alerts": alerts::watch::SendAlerts, wakes [Cib], limit SLOW, may Report {
        does: "It sends the [messages](../monitoring.md) about failovers, outages and readiness. It also reports \
            alert programs that cannot be executed.",
        cause: "Such an event, while the program `webhook` or `mail` is configured. The programs are inspected \
            each minute.",
        runs_on: "The DC sends. Each node inspects its programs.",
        off: "Delete the alert.",
        without_pcsd: "If it is the DC's pcsd, these messages are not sent, and those in its queue are lost.",
    }
    CheckReadiness "check-readiness": probes::monitor::CheckReadiness, wakes [], limit SLOW, may Report {
        does: "It renews the result of [`cluster check`](../readiness.md). Its probes query the nodes, replicas \
            and fence devices. \
            They do not call the agents' validation.",
        cause: "The CIB has been unchanged for 5 s, or it has kept changing for 20 s and the cluster is idle. \
            The probes run every 15 minutes, and every 2 while they find a \
            problem on a node. They also run when a node returns whose fence device had failed while it was down. \
            Each node queries its MySQL or MariaDB replica every 20 s, and probes when an error \
            comes or goes.",
        runs_on: "The DC probes. Each node predicts. In a large cluster, a node takes the DC's prediction if both have \
            the same inputs.",
        off: "Maintenance mode stops the probes.",
        without_pcsd: "If it is the DC's pcsd, the results of the probes expire after an hour.",
    }
    WatchMirrors "watch-mirrors": crate::commands::volume::watch::WatchMirrors, wakes [Cib], limit QUICK, may Report {
        does: "It reads DRBD's configuration and state on the nodes that run a [mirror](../volumes.md), for the \
            status, the check, the metrics and the alerts. It also tells the other nodes of an unfinished creation.",
        cause: "The CIB has a resource of DRBD's agent, or this node has an unfinished creation. It then runs every \
            10 s, and after a change of the CIB.",
        runs_on: "Each node.",
        off: "It has no switch.",
        without_pcsd: "The other nodes report this node's copy as unknown.",
    }
    RecordRuns "record-runs": spares::recorder::RecordRuns, wakes [Cib], limit SLOW, may WriteOwnFiles {
        does: "It records which services have run on this node, with the files that they use, and the outcome of \
            each takeover.",
        cause: "A service has started, stopped or failed, or a node was fenced.",
        runs_on: "Each node. A remote node records its runs only when it is probed.",
        off: "It has no switch.",
        without_pcsd: "`cluster check` does not learn of a run that ends meanwhile.",
    }
    LearnUnits "learn-units": crate::commands::units::learning::LearnUnits, wakes [Cib Digests], limit QUICK, may WriteOwnFiles {
        does: "It asks the running nodes which units the cluster has, so that the next boot \
            [holds the right ones](../own-service.md#enabled-units). It never changes the stored configuration.",
        cause: "The cluster is stopped on this node. One running node is asked for its version each second, and all \
            nodes every 10 s.",
        runs_on: "Each node with systemd.",
        off: "It has no switch.",
        without_pcsd: "The next boot holds the units that this node knew last.",
    }
    CheckFiles "check-files": state_files::CheckFiles, wakes [Digests], limit QUICK, may WriteOwnFiles {
        does: "It looks for damaged files, and reports them to the other nodes. It keeps the last intact \
            corosync.conf and settings of sbd, and restores a damaged `tokens.json`. \
            It also keeps a copy of [the site's limits on pcsd](../packages.md#a-purge-of-pcs). \
            Damaged secrets, API tokens, permissions and known hosts are fetched from another node. The \
            damaged file is kept with `.replaced-` in its name. If a node cannot store a change of these, the \
            status names it until it has caught up.",
        cause: "A file's size or times have changed, which is checked every 5 s. All files are read every 5 \
            minutes.",
        runs_on: "Each node.",
        off: "It has no switch.",
        without_pcsd: "This node's damaged files are not reported.",
    }
    SyncSecrets "sync-secrets": Synchronize<{ Kind::Secrets as usize }>, wakes [Digests], limit QUICK, may WriteOwnFiles {
        does: "It fetches newer secret parameters, and restores damaged ones. A node that was removed deletes its \
            secrets.",
        cause: "pcsd starts, or a node's secrets have changed.",
        runs_on: "Each node.",
        off: "It has no switch.",
        without_pcsd: "This node keeps its old secrets.",
    }
    SendSecrets "send-secrets": remote_node::delivery::SendSecrets, wakes [Cib Digests], limit SLOW, may WriteOwnFiles {
        does: "It sends [remote and guest nodes](../engines.md#secrets-on-remote-nodes) the secrets that they need, and removes the others.",
        cause: "The secrets or a node's needs have changed, and every 15 s. A silent node is asked until it answers.",
        runs_on: "Each cluster node, on the Pacemaker engine.",
        off: "It has no switch.",
        without_pcsd: "The other nodes take over. A remote node without a pcsd gets no secrets.",
    }
    SyncTokens "sync-tokens": Synchronize<{ Kind::Tokens as usize }>, wakes [Digests], limit QUICK, may WriteOwnFiles {
        does: "It exchanges API tokens and their revocations.",
        cause: "pcsd starts, or a node's tokens have changed.",
        runs_on: "Each node.",
        off: "It has no switch.",
        without_pcsd: "The node catches up when pcsd starts.",
    }
    SyncPermissions "sync-permissions": Synchronize<{ Kind::Permissions as usize }>, wakes [Digests], limit QUICK, may WriteOwnFiles {
        does: "It exchanges the permissions of users and groups.",
        cause: "pcsd starts, or a node's permissions have changed.",
        runs_on: "Each node.",
        off: "Send `sync_thread_disable` to `/remote/set_sync_options`.",
        without_pcsd: "The node catches up when pcsd starts.",
    }
    SyncHosts "sync-hosts": Synchronize<{ Kind::Hosts as usize }>, wakes [Digests], limit QUICK, may WriteOwnFiles {
        does: "It exchanges the known hosts.",
        cause: "pcsd starts, or a node's known hosts have changed.",
        runs_on: "Each node.",
        off: "Send `sync_thread_disable` to `/remote/set_sync_options`.",
        without_pcsd: "The node catches up when pcsd starts.",
    }
    RenewTokens "renew-tokens": renewal::RenewTokens, wakes [], limit SLOW, may WriteOwnFiles {
        does: "It renews this host's tokens for the other hosts. \
            pcsd also replaces an [expired token](growth.md#tokens-and-keys) when a node proves the cluster's key.",
        cause: "Half of a token's lifetime has passed, which is checked each hour.",
        runs_on: "Each host.",
        off: "It has no switch.",
        without_pcsd: "This host renews no token.",
    }
    ExpireTokens "expire-tokens": removed::ExpireTokens, wakes [], limit SLOW, may WriteOwnFiles {
        does: "It replaces the token with which the other nodes reach this one, and lets the former one expire. \
            It also tells the nodes that have missed a [removal](../security.md#a-removed-node).",
        cause: "A node has been removed, or the key that a removed node has kept has been changed.",
        runs_on: "Each node, once all nodes that answer have this release.",
        off: "It has no switch.",
        without_pcsd: "The node catches up when pcsd starts.",
    }
    MirrorFiles "mirror-files": pcs_files::MirrorFiles, wakes [], limit QUICK, may WriteOwnFiles {
        does: "It copies changes between our files and those in `/var/lib/pcsd`, and serves a replaced \
            certificate. Beside Debian's pcs, it also copies the checkpoints.",
        cause: "One of those files has changed.",
        runs_on: "Each host.",
        off: "It has no switch.",
        without_pcsd: "The node catches up when pcsd starts.",
    }
    Observe "observe": observer::Observe, wakes [], limit QUICK, may Observe {
        does: "It follows the CIB for the other duties.",
        cause: "An event of the engine, and every 5 s.",
        runs_on: "Each cluster node. A [remote node](../engines.md#commands-on-a-remote-node) reads the CIB only when it is asked.",
        off: "It has no switch.",
        without_pcsd: "Nothing else changes.",
    }
    FollowEvents "follow-events": events::FollowEvents, wakes [Cib], limit QUICK, may Observe {
        does: "It reads the journal and the engine's events, for the API, the console and the alerts.",
        cause: "The first of those needs them, or the journal has more than 1 MiB.",
        runs_on: "Each node.",
        off: "It has no switch.",
        without_pcsd: "The node catches up when pcsd starts.",
    }
    IndexLogs "index-logs": log::index::IndexLogs, wakes [], limit SLOW, may Observe {
        does: "It notes in memory what each part of the journal and of the audit log has, so that a query reads only the \
            parts that it needs.",
        cause: "pcsd starts. It reads the new parts each minute.",
        runs_on: "Each host.",
        off: "It has no switch.",
        without_pcsd: "The node catches up when pcsd starts.",
    }
    WatchFencings "watch-fencings": fence_loops::WatchFencings, wakes [Cib], limit SLOW, may Observe {
        does: "It has the journal read, so that the status can name a node that is \
            [fenced again and again](../fencing.md#a-node-is-fenced-again-and-again).",
        cause: "The first fencing.",
        runs_on: "Each node.",
        off: "It has no switch.",
        without_pcsd: "The other nodes name the loop.",
    }
    AskAbsent "ask-absent": apart::AskAbsentNodes, wakes [Cib], limit QUICK, may Observe {
        does: "It asks absent nodes whether they run the cluster, so that the status can name a closed port. \
            It also tries the port of each offline remote node, and compares its key.",
        cause: "A node is no member. It is asked every 10 s.",
        runs_on: "Each node.",
        off: "It has no switch.",
        without_pcsd: "Nothing else changes.",
    }
    FollowPeers "follow-peers": digests::FollowPeers, wakes [Digests], limit QUICK, may Observe {
        does: "It keeps one request open to each other pcsd, which answers when its records or its damaged files \
            change.",
        cause: "The host is a node.",
        runs_on: "Each node.",
        off: "It has no switch.",
        without_pcsd: "The other nodes try their exchanges with this one every 10 s.",
    }
}
