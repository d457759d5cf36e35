//! The status section as data, in memory only.
//!
//! Each node is the authority for its own state (operation history and transient attributes). The others have the copy
//! that the view has sequenced. [`render`](super::render) turns it into Pacemaker's XML.

use super::facts::{Facts, Mark};
use super::fencings::Fencings;
use super::shared::Shared;
use super::tickets::Tickets;
use crate::format::is_default;
use crate::ocf::{ExecStatus, LAST_FAILURE_SLOT, LAST_SLOT, OcfCode, Task};
use crate::{Incarnation, NodeId};
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// `op-status` of an operation that has not ended.
pub const PENDING: i32 = -1;
/// `rc-code` of an operation that has not ended.
pub const RC_PENDING: i32 = 193;

/// The CIB's status section, and the fencing history.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    #[serde(rename = "parts")]
    pub nodes: BTreeMap<NodeId, NodeState>,
    pub tickets: Tickets,
    pub fencings: Fencings,
}

/// The status of one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeState {
    pub incarnation: Incarnation,
    /// The first incarnation since the machine booted. Resources that it started may still be running.
    pub born: Incarnation,
    /// The node is in the current view.
    pub member: bool,
    /// The node has not shut down or been fenced, so its absence is a failure. In the XML, `expected` is `member` or
    /// `down`.
    pub expected: bool,
    /// This incarnation has exited for an upgrade and left its resources running. The cluster waits for its return.
    #[serde(rename = "away")]
    pub detached: bool,
    /// This incarnation was fenced, so none of its resources is running.
    pub fenced: bool,
    /// The position of the last change, which decides the newer of two copies.
    pub touched: Mark,
    /// Its resources and attributes.
    pub facts: Shared<Facts>,
}

/// Orders copies of a node's state by incarnation, whether it is fenced, and its last change. The greater one is newer.
pub(crate) type Freshness = (Incarnation, bool, Mark);

/// The operations of one resource on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    pub class: String,
    pub provider: Option<String>,
    /// The agent's `type`, such as `IPaddr2`.
    pub agent: String,
    /// When the resource was stopped for the node's shutdown, in seconds since 1970. It is locked to this node.
    #[serde(default, skip_serializing_if = "is_default")]
    pub shutdown_lock: Option<i64>,
    /// The records by slot, such as `last_0`, `monitor_10000` and `last_failure_0`.
    pub ops: BTreeMap<String, OpRecord>,
}

/// One `lrm_rsc_op`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OpRecord {
    /// The operation key, such as `vip_monitor_10000`.
    pub key: String,
    pub task: Task,
    #[serde(skip_serializing_if = "is_default")]
    pub interval_ms: u64,
    /// `ACTION:TRANSITION:TARGET_RC:UUID`.
    pub transition_key: String,
    /// Orders the finished operations of one node.
    pub call_id: u32,
    pub rc: OcfCode,
    pub status: ExecStatus,
    /// Seconds since 1970.
    pub last_rc_change: i64,
    /// How long the agent ran.
    pub exec_ms: u64,
    /// How long the operation waited before that.
    pub queue_ms: u64,
    /// The `op-digest` of the parameters.
    pub digest: String,
    /// The parameters that a reload cannot change, with their digest.
    #[serde(skip_serializing_if = "is_default")]
    pub restart: Option<Listed>,
    /// The names of the secret parameters, with the digest of all others.
    #[serde(skip_serializing_if = "is_default")]
    pub secure: Option<Listed>,
    /// The source and the target of a live migration.
    #[serde(skip_serializing_if = "is_default")]
    pub migration: Option<(String, String)>,
    /// The explanation of a failure, for display.
    #[serde(skip_serializing_if = "is_default")]
    pub exit_reason: String,
    /// The end of the agent's stderr, if the operation has failed.
    #[serde(skip_serializing_if = "is_default")]
    pub stderr: String,
    /// For a failure: when the one before it happened. That tells a crash loop from two unrelated crashes.
    #[serde(skip_serializing_if = "ShownTime::is_unknown")]
    pub failed_before: ShownTime,
    /// For a stop that a shutdown causes: since when the resource is locked to the node.
    #[serde(skip_serializing_if = "is_default")]
    pub shutdown_lock: Option<i64>,
    /// While this record is pending: the one that it replaced, which is the last certain result.
    #[serde(skip_serializing_if = "is_default")]
    pub previous: Option<Box<OpRecord>>,
}

/// A time in seconds since 1970, which decides nothing. So it makes no difference between two records: an older node
/// drops it from its copy, and the owner would otherwise submit the failure again.
#[derive(Debug, Clone, Copy, Default, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ShownTime(pub Option<i64>);

impl ShownTime {
    fn is_unknown(&self) -> bool {
        self.0.is_none()
    }
}

impl PartialEq for ShownTime {
    fn eq(&self, _: &ShownTime) -> bool {
        true
    }
}

/// A list of parameter names in the history's format, and a digest.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listed {
    pub names: String,
    pub digest: String,
}

impl OpRecord {
    pub fn is_pending(&self) -> bool {
        self.status == ExecStatus::Pending
    }

    /// Whether the resource may be active after this operation. Only a successful stop or a monitor shows otherwise.
    pub(crate) fn shows_active(&self) -> bool {
        if self.is_pending() {
            return self.previous.as_deref().map_or(self.task != Task::Monitor, OpRecord::shows_active);
        }
        match self.task {
            Task::Monitor => self.rc.is_active(),
            Task::Stop => self.rc != OcfCode::Success,
            _ => true,
        }
    }

    pub(super) fn shows_promoted(&self) -> bool {
        let last_result = self.previous.as_deref().unwrap_or(self);
        matches!(
            (&last_result.task, last_result.rc),
            (Task::Promote, OcfCode::Success) | (Task::Monitor, OcfCode::Promoted)
        )
    }

    /// Rewrites a finished reload that takes the place of `replaced`. As in Pacemaker, a successful one is recorded as a
    /// start with the new parameters. A promoted instance stays promoted whatever the result, because otherwise a
    /// second one would be promoted beside it.
    fn rewrite_reload(&mut self, resource: &str, replaced: Option<&OpRecord>) {
        let task = if replaced.is_some_and(OpRecord::shows_promoted) {
            Task::Promote
        } else if (self.status, self.rc) == (ExecStatus::Done, OcfCode::Success) {
            Task::Start
        } else {
            return;
        };
        self.key = format!("{resource}_{task}_0");
        self.task = task;
    }

    /// The value of [`previous`](Self::previous) for a pending record that takes the place of this one.
    fn to_previous_of(&self, pending: &OpRecord) -> Box<OpRecord> {
        match &self.previous {
            // A repeated intent keeps the result from before the first one.
            Some(previous) if self.is_pending() && self.key == pending.key => previous.clone(),
            _ => Box::new(OpRecord { previous: None, ..self.clone() }),
        }
    }

    /// Whether this result ends a role. As in Pacemaker, the records of that role's recurring monitors are then erased.
    pub(crate) fn ends_monitors(&self) -> bool {
        let changes_role = matches!(self.task, Task::Stop | Task::Demote | Task::Promote | Task::MigrateTo);
        changes_role && !self.is_pending() && self.rc == OcfCode::Success
    }

    /// Whether the operation has failed. A probe that finds the resource active has not.
    pub fn has_failed(&self) -> bool {
        let is_probe = self.task == Task::Monitor && self.interval_ms == 0;
        let is_conclusive = is_probe
            && self.status == ExecStatus::Done
            && (self.rc.is_active() || self.rc == OcfCode::NotRunning);
        !self.is_pending()
            && !is_conclusive
            && (self.status != ExecStatus::Done || self.rc != self.expected())
    }

    /// [`target_rc`](Self::target_rc) as a code.
    pub(crate) fn expected(&self) -> OcfCode {
        self.target_rc().into()
    }

    /// The expected exit code, from the transition key.
    pub fn target_rc(&self) -> i32 {
        target_rc_in(&self.transition_key)
    }
}

/// The third field of a transition key (`ACTION:TRANSITION:TARGET_RC:UUID`); 0 if it is missing.
pub(super) fn target_rc_in(transition_key: &str) -> i32 {
    transition_key.split(':').nth(2).and_then(|rc| rc.parse().ok()).unwrap_or(0)
}

/// The key under which an operation is stored in the history.
pub fn slot(task: &str, interval_ms: u64) -> String {
    Task::from(task).slot(interval_ms)
}

impl History {
    /// An empty history for this resource.
    pub fn of(resource: &ActionResource) -> History {
        History {
            class: resource.class.clone(),
            provider: resource.provider.clone(),
            agent: resource.agent.clone(),
            shutdown_lock: None,
            ops: BTreeMap::new(),
        }
    }

    /// The resource that this history belongs to.
    pub fn resource(&self, id: &str) -> ActionResource {
        ActionResource {
            id: id.to_owned(),
            long_id: None,
            class: self.class.clone(),
            provider: self.provider.clone(),
            agent: self.agent.clone(),
        }
    }

    pub(super) fn is_fence_device(&self) -> bool {
        self.class == "stonith"
    }

    /// The last operation that is neither recurring nor a migration.
    pub(crate) fn last_op(&self) -> Option<&OpRecord> {
        self.ops.get(LAST_SLOT)
    }

    /// Whether the history shows the resource as active. A failed probe alone does not.
    pub(crate) fn shows_active(&self) -> bool {
        let recurring = self.ops.values().any(|op| op.interval_ms > 0 && !op.is_pending());
        recurring || self.last_op().is_some_and(OpRecord::shows_active)
    }

    /// Whether the last operation has stopped the resource or found it stopped, and no recurring monitor is recorded.
    pub(crate) fn shows_stopped(&self) -> bool {
        let is_stopped = |op: &OpRecord| {
            matches!((&op.task, op.rc), (Task::Stop, OcfCode::Success) | (Task::Monitor, OcfCode::NotRunning))
        };
        self.last_op().is_some_and(is_stopped)
            && self
                .ops
                .iter()
                .all(|(slot, op)| slot == LAST_FAILURE_SLOT || (op.interval_ms == 0 && !op.is_pending()))
    }

    /// Whether the latest result, apart from those of recurring operations, is a successful stop.
    pub(crate) fn ends_with_stop(&self) -> bool {
        let records = self.ops.values().map(|op| op.previous.as_deref().unwrap_or(op));
        let latest = records.filter(|op| op.interval_ms == 0 && !op.is_pending()).max_by_key(|op| op.call_id);
        latest.is_some_and(|op| op.task == Task::Stop && !op.has_failed())
    }

    /// Whether a probe would restore all of the history, because it has no failure and no lock.
    pub(crate) fn is_dispensable(&self) -> bool {
        self.shutdown_lock.is_none() && !self.ops.values().any(OpRecord::has_failed)
    }

    /// The shutdown lock after an operation. A stop sets it, a probe keeps it, and any other operation ends it.
    fn lock_after(&self, record: &OpRecord) -> Option<i64> {
        match record.task {
            Task::Stop if record.is_pending() => self.shutdown_lock,
            Task::Stop if record.rc == OcfCode::Success => record.shutdown_lock,
            Task::Monitor if record.interval_ms == 0 => self.shutdown_lock,
            _ => None,
        }
    }

    /// Puts the record into its slot, and carries over what still matters of the one that it replaces.
    fn replace_slot(&mut self, resource: &str, mut record: OpRecord) {
        let slot = record.task.slot(record.interval_ms);
        let replaced = self.ops.get(&slot);
        record.previous = None;
        if record.is_pending() {
            record.previous = replaced.map(|replaced| replaced.to_previous_of(&record));
        } else if record.task.is_reload() {
            record.rewrite_reload(resource, replaced);
        }
        self.ops.insert(slot, record);
    }
}

impl NodeState {
    /// Puts an operation into the history. With `failed`, it also becomes the resource's last failure.
    pub fn record(&mut self, resource: &ActionResource, record: OpRecord, failed: bool) {
        let history =
            self.resources.entry(resource.id.clone()).or_insert_with(|| History::of(resource).into());
        history.class.clone_from(&resource.class);
        history.provider.clone_from(&resource.provider);
        history.agent.clone_from(&resource.agent);
        history.shutdown_lock = history.lock_after(&record);
        if failed && !record.task.is_migration() {
            history.ops.insert(LAST_FAILURE_SLOT.to_owned(), record.clone());
        }
        if record.ends_monitors() {
            history.ops.retain(|slot, op| op.interval_ms == 0 || slot == LAST_FAILURE_SLOT);
        }
        history.replace_slot(&resource.id, record);
    }

    /// Erases a resource's history, or one slot. A pending operation stays, since nothing else shows that it runs.
    pub fn forget(&mut self, resource: &str, slot: Option<&str>) {
        let Some(history) = self.resources.get_mut(resource) else { return };
        match slot {
            None => history.ops.retain(|_, op| op.is_pending() && op.interval_ms == 0),
            Some(slot) => {
                history.ops.remove(slot);
            }
        }
        if history.ops.is_empty() && (slot.is_none() || history.shutdown_lock.is_none()) {
            self.resources.remove(resource);
        }
    }

    /// Adopts the shutdown locks of an earlier incarnation, except for resources that have a history in this one.
    pub(crate) fn inherit_locks(&mut self, earlier: &NodeState) {
        for (id, history) in &earlier.resources {
            if history.shutdown_lock.is_some() {
                let only_lock = || Shared::from(History { ops: BTreeMap::new(), ..History::clone(history) });
                self.resources.entry(id.clone()).or_insert_with(only_lock);
            }
        }
    }

    /// Sets a transient attribute. `None` deletes it.
    pub fn set_attribute(&mut self, name: &str, value: Option<&str>) {
        match value {
            Some(value) => self.attributes.insert(name.to_owned(), value.to_owned()),
            None => self.attributes.remove(name),
        };
    }

    /// The operations that have begun and not ended, each with its resource.
    pub fn pending(&self) -> impl Iterator<Item = (&String, &OpRecord)> {
        self.resources.iter().flat_map(|(id, history)| {
            history.ops.values().filter(|op| op.is_pending()).map(move |op| (id, op))
        })
    }

    /// Whether a resource other than a fence device is active.
    pub(crate) fn has_active_service(&self) -> bool {
        self.resources.values().any(|history| !history.is_fence_device() && history.shows_active())
    }

    /// The key by which the newer of two copies is chosen.
    pub(crate) fn freshness(&self) -> Freshness {
        (self.incarnation, self.fenced, self.touched)
    }
}

impl Status {
    /// Merges another node's copy into this one. The newer state of each node wins.
    pub fn merge(&mut self, other: &Status) {
        for (id, state) in &other.nodes {
            let newer = self.nodes.get(id).is_none_or(|local| state.freshness() > local.freshness());
            if newer {
                self.nodes.insert(*id, state.clone());
            }
        }
        self.tickets.merge(&other.tickets);
        self.fencings.merge(&other.fencings);
    }

    /// Marks an incarnation as fenced. Returns false if it already was, or the node has a later one.
    pub fn fence(&mut self, node: NodeId, incarnation: Incarnation, touched: Mark) -> bool {
        let state = self.nodes.entry(node).or_default();
        if state.incarnation > incarnation || (state.fenced && state.incarnation == incarnation) {
            return false;
        }
        *state = NodeState { incarnation, fenced: true, touched, ..NodeState::default() };
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::membership::view::ViewId;
    use crate::ocf::OcfCode::{Error, NotRunning, Promoted, Success};

    fn resource(id: &str) -> ActionResource {
        ActionResource {
            id: id.into(),
            long_id: None,
            class: "ocf".into(),
            provider: Some("heartbeat".into()),
            agent: "Dummy".into(),
        }
    }

    /// A finished operation of the resource `a`.
    fn op(task: &str, interval_ms: u64, rc: OcfCode) -> OpRecord {
        OpRecord {
            task: task.into(),
            interval_ms,
            rc,
            key: format!("a_{task}_{interval_ms}"),
            ..OpRecord::default()
        }
    }

    #[test]
    fn stop_erases_monitors_but_not_the_last_failure() {
        let mut state = NodeState::default();
        state.record(&resource("a"), op("start", 0, Success), false);
        state.record(&resource("a"), op("monitor", 10_000, NotRunning), true);
        state.record(&resource("a"), op("stop", 0, Success), false);
        let slots: Vec<&String> = state.resources["a"].ops.keys().collect();
        assert_eq!(slots, ["last_0", "last_failure_0"]);
        assert_eq!(state.resources["a"].ops["last_0"].task.as_str(), "stop");
    }

    #[test]
    fn a_reload_is_kept_as_a_start_with_its_parameters() {
        let mut state = NodeState::default();
        state.record(&resource("a"), OpRecord { digest: "red".into(), ..op("start", 0, Success) }, false);
        state.record(
            &resource("a"),
            OpRecord { digest: "blue".into(), ..op("reload-agent", 0, Success) },
            false,
        );
        let last = &state.resources["a"].ops["last_0"];
        assert_eq!(
            (last.key.as_str(), last.task.as_str(), last.digest.as_str()),
            ("a_start_0", "start", "blue")
        );
        state.record(&resource("a"), op("reload-agent", 0, Error), true);
        assert_eq!(state.resources["a"].ops["last_0"].task.as_str(), "reload-agent");
    }

    #[test]
    fn a_shutdown_lock_lasts_until_the_resource_is_used_again() {
        let stop = OpRecord { shutdown_lock: Some(1000), ..op("stop", 0, Success) };
        let pending = OpRecord { status: ExecStatus::Pending, rc: OcfCode::Pending, ..stop.clone() };
        let failed = OpRecord { rc: Error, ..stop.clone() };
        let steps = [
            (op("start", 0, Success), None),
            (pending, None),
            (failed, None),
            (stop.clone(), Some(1000)),
            (op("monitor", 0, NotRunning), Some(1000)),
            (OpRecord { status: ExecStatus::Pending, rc: OcfCode::Pending, ..op("start", 0, Success) }, None),
            (stop, Some(1000)),
            (op("stop", 0, Success), None),
        ];
        let mut state = NodeState::default();
        for (record, expected) in steps {
            state.record(&resource("a"), record.clone(), false);
            assert_eq!(state.resources["a"].shutdown_lock, expected, "{record:?}");
        }
    }

    #[test]
    fn a_lock_is_erased_with_the_whole_history_but_not_with_a_slot() {
        let mut state = NodeState::default();
        let stop = OpRecord { shutdown_lock: Some(1000), ..op("stop", 0, Success) };
        state.record(&resource("a"), stop, false);
        state.forget("a", Some("last_0"));
        assert_eq!(state.resources["a"].shutdown_lock, Some(1000));
        state.forget("a", None);
        assert!(state.resources.is_empty());
    }

    #[test]
    fn the_newer_state_of_a_node_wins() {
        let state = |incarnation, fenced, counter| NodeState {
            incarnation,
            fenced,
            touched: (ViewId { counter, proposer: 1 }, 0),
            ..NodeState::default()
        };
        let cases = [
            (state(1, false, 9), state(2, false, 1), true),
            (state(2, true, 1), state(2, false, 9), false),
            (state(2, false, 9), state(2, true, 1), true),
            (state(2, true, 1), state(3, false, 1), true),
            (state(2, false, 3), state(2, false, 4), true),
        ];
        for (local, other, is_newer) in cases {
            let mut status = Status { nodes: BTreeMap::from([(7, local.clone())]), ..Status::default() };
            status.merge(&Status { nodes: BTreeMap::from([(7, other.clone())]), ..Status::default() });
            assert_eq!(status.nodes[&7], if is_newer { other } else { local });
        }
    }

    #[test]
    fn fencing_spares_a_later_incarnation() {
        let nodes = BTreeMap::from([(1, NodeState { incarnation: 5, ..NodeState::default() })]);
        let mut status = Status { nodes, ..Status::default() };
        status.fence(1, 4, Default::default());
        assert!(!status.nodes[&1].fenced);
        status.fence(1, 5, Default::default());
        assert!(status.nodes[&1].fenced);
    }

    #[test]
    fn a_failed_probe_does_not_show_the_resource_as_active() {
        let op = |task: &str, rc| op(task, 0, rc);
        let pending = |task: &str, previous: Option<OpRecord>| OpRecord {
            status: ExecStatus::Pending,
            previous: previous.map(Box::new),
            ..op(task, OcfCode::Pending)
        };
        for (op, active) in [
            (op("monitor", Error), false),
            (op("monitor", NotRunning), false),
            (op("monitor", Success), true),
            (op("start", Success), true),
            (op("start", Error), true),
            (op("stop", Success), false),
            (op("stop", Error), true),
            (pending("stop", Some(op("monitor", Error))), false),
            (pending("stop", Some(op("start", Success))), true),
            (pending("start", None), true),
        ] {
            assert_eq!(op.shows_active(), active, "{op:?}");
        }
    }

    #[test]
    fn a_reload_leaves_an_instance_promoted() {
        let cases = [
            (op("promote", 0, Success), Success),
            (op("monitor", 0, Promoted), Success),
            (op("promote", 0, Success), Error),
        ];
        for (before, rc) in cases {
            let (mut state, reload) = (NodeState::default(), op("reload-agent", 0, rc));
            for record in [before, OpRecord { status: ExecStatus::Pending, ..reload.clone() }, reload] {
                state.record(&resource("a"), record, false);
            }
            assert_eq!(state.resources["a"].ops["last_0"].key, "a_promote_0");
        }
    }
}
