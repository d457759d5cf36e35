//! Folds one history into the state of its primitive on its node.

use super::migration::{self, MigrationEffects};
use super::record::execution;
use super::{BanCause, ChoreKind, FailCount, NodeState, Pending, Record, Verdict, rc};
use crate::Input;
use crate::config::{Config, NodeIdx, OnFail, ResourceIdx, Role, Task};

/// The primitive and node of a history. For an anonymous clone, `primitive` is any instance, as all are configured
/// alike.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub input: &'a Input<'a>,
    pub config: &'a Config,
    pub nodes: &'a [NodeState],
    pub primitive: ResourceIdx,
    pub node: NodeIdx,
    /// The id of the `<lrm_resource>`.
    pub id: &'a str,
}

/// The state of a primitive on one node, according to one history.
#[derive(Debug, Default)]
pub(super) struct HistoryState {
    pub role: Role,
    /// The most severe response that an unresolved failure requires, and the latest such failure.
    pub failure: Option<(OnFail, Record)>,
    pub failure_ignored: bool,
    pub role_limit: Option<Role>,
    pub pending: Option<Pending>,
    /// A stop has failed in a way that trying again would not cure.
    pub stop_failed_hard: bool,
    /// A failure shows that the connection to the node is gone.
    pub disconnected: bool,
    /// A node of `None` stands for all nodes.
    pub bans: Vec<(Option<NodeIdx>, BanCause)>,
    pub migration_effects: MigrationEffects,
}

/// Corrects the verdicts that depend on the primitive and not only on the entry.
pub(super) fn review(subject: Subject, records: &mut [Record]) {
    let Subject { input, config, primitive, .. } = subject;
    for record in records {
        record.result = match record.result {
            // An administrator may stop a resource that the cluster does not manage.
            Verdict::Failed
                if !config[primitive].managed
                    && record.rc == rc::NOT_RUNNING
                    && record.has_exited(input.doc) =>
            {
                Verdict::Done
            }
            // All replicas have the same image, so no other would do better.
            Verdict::Unavailable
                if config[primitive].instance.is_some() && config.bundle_of(primitive).is_some() =>
            {
                Verdict::Failed
            }
            verdict => verdict,
        };
    }
}

/// Marks the failures that have expired, and returns the cleanups that they need.
pub(super) fn expire(
    subject: Subject,
    records: &mut [Record],
    timeout_s: i64,
    count: Option<FailCount>,
) -> Vec<ChoreKind> {
    let Subject { input, config, primitive, .. } = subject;
    let mut cleanups = Vec::new();
    if timeout_s == 0 || count.is_some_and(|count| count.effective > 0) {
        return cleanups;
    }
    let (resource, node_state) = (&config[primitive], &subject.nodes[subject.node.index()]);
    let reconnects = resource.reconnect_interval_ms > 0;
    // A broken connection must not be forgotten before its node has been fenced.
    let awaits_fencing = reconnects
        && config.settings.fencing
        && resource.connects.is_some_and(|node| !subject.nodes[node.index()].was_fenced);
    for record in records {
        let is_monitor = record.task == Task::Monitor && record.interval_ms > 0;
        if record.time == 0
            || input.now < record.time.saturating_add(timeout_s)
            || (awaits_fencing && is_monitor)
        {
            continue;
        }
        let is_counted = count.is_some_and(|count| count.recorded > 0);
        if (is_counted || (reconnects && record.is_last_failure))
            && !cleanups.contains(&ChoreKind::ClearFailures)
        {
            cleanups.push(ChoreKind::ClearFailures);
        }
        // A missing agent does not reappear over time, so this failure does not expire.
        let is_lasting =
            record.result == Verdict::Failed && record.execution(input.doc) == execution::NOT_INSTALLED;
        if matches!(record.result, Verdict::Failed | Verdict::Unavailable) && !is_lasting {
            record.result = Verdict::Expired;
            let restart = ChoreKind::RestartMonitor { interval_ms: record.interval_ms };
            if record.interval_ms > 0
                && node_state.online
                && !node_state.is_unclean()
                && !cleanups.contains(&restart)
            {
                cleanups.push(restart);
            }
        }
    }
    cleanups
}

/// Applies the records of a history in order, and returns the resulting state.
pub(super) fn replay(subject: Subject, records: &[Record]) -> HistoryState {
    let mut replayed = HistoryState::default();
    for record in records.iter().filter(|record| record.task != Task::Notify) {
        match record.result {
            Verdict::Cancelled | Verdict::Expired => {}
            Verdict::Pending => replayed.apply_pending(subject, record),
            Verdict::Done => replayed.apply_success(subject, record, records),
            Verdict::Failed => replayed.apply_failure(subject, record, records),
            Verdict::Unavailable => {
                replayed.role = Role::Stopped;
                replayed.failure = None;
                replayed.bans.push((Some(subject.node), BanCause::HardError));
            }
        }
    }
    if replayed.role == Role::Started && subject.config.is_promotable(subject.primitive) {
        replayed.role = Role::Unpromoted;
    }
    replayed
}

impl HistoryState {
    pub fn is_active(&self) -> bool {
        self.role > Role::Stopped
    }

    pub fn on_fail(&self) -> Option<OnFail> {
        self.failure.map(|(on_fail, _)| on_fail)
    }

    /// A pending operation may take effect at any moment, so it counts as done.
    fn apply_pending(&mut self, subject: Subject, record: &Record) {
        match record.task {
            Task::Start => self.role = Role::Started,
            Task::Promote => self.role = Role::Promoted,
            Task::MigrateTo => migration::handle_pending(subject, record, &mut self.migration_effects),
            _ => {}
        }
        if !record.is_probe() {
            self.pending.get_or_insert(Pending {
                task: record.task,
                interval_ms: record.interval_ms,
                node: subject.node,
            });
        }
    }

    fn apply_success(&mut self, subject: Subject, record: &Record, records: &[Record]) {
        let failed = self.failure.map(|(_, failed)| (failed.task, failed.interval_ms));
        // The role afterwards, and whether an earlier failure is over.
        let (role, recovers) = match (record.task, record.rc) {
            (_, rc::NOT_RUNNING) | (Task::Stop, _) => (Role::Stopped, true),
            (Task::Monitor, rc::PROMOTED) => {
                (Role::Promoted, failed == Some((record.task, record.interval_ms)))
            }
            (Task::Monitor, _) => {
                (self.role.max(Role::Started), failed == Some((record.task, record.interval_ms)))
            }
            (Task::Start | Task::MigrateFrom, _) => (Role::Started, true),
            (Task::Promote, _) => (Role::Promoted, true),
            (Task::Demote, _) => (Role::Unpromoted, self.on_fail() == Some(OnFail::Demote)),
            (Task::MigrateTo, _) => {
                (migration::handle_success(subject, record, records, &mut self.migration_effects), false)
            }
            (Task::Reload | Task::Notify | Task::Other, _) => (self.role.max(Role::Started), false),
        };
        self.role = role;
        if role == Role::Stopped {
            self.pending = None;
        }
        let is_lasting = match self.on_fail() {
            Some(OnFail::Ban | OnFail::Stop | OnFail::Standby | OnFail::Fence) => true,
            Some(OnFail::Reconnect) => subject.config[subject.primitive].reconnect_interval_ms > 0,
            _ => false,
        };
        if recovers && !is_lasting {
            self.failure = None;
            self.role_limit = None;
        }
    }

    fn apply_failure(&mut self, subject: Subject, record: &Record, records: &[Record]) {
        let Subject { input, config, primitive, node, .. } = subject;
        let resource = &config[primitive];
        let exit = record.has_exited(input.doc).then_some(record.rc);

        if matches!(exit, Some(rc::PROMOTED | rc::FAILED_PROMOTED)) {
            self.role = Role::Promoted;
        }
        let status = record.execution(input.doc);
        self.disconnected |= status == execution::NOT_CONNECTED;
        let ban = ban_cause(record, status);
        self.stop_failed_hard |= ban.is_some() && record.task == Task::Stop && exit.is_some();
        let on_fail =
            match config.on_fail(input, primitive, record.name(input.doc), record.interval_ms.into()) {
                // Without an agent, the failure cannot be ignored.
                on_fail if status == execution::NOT_INSTALLED => on_fail.max(OnFail::Restart),
                on_fail => on_fail,
            };
        // Stopping the container stops its contents.
        if on_fail == OnFail::Ignore || (on_fail == OnFail::RestartContainer && record.task == Task::Stop) {
            self.apply_success(subject, &Record { rc: expected_rc(input, record), ..*record }, records);
            self.failure_ignored = true;
            if on_fail != OnFail::Ignore {
                self.record_failure(on_fail, record);
            }
            return;
        }
        self.record_failure(on_fail, record);
        self.bans.extend(ban.map(|cause| ((cause == BanCause::HardError).then_some(node), cause)));
        self.role = match record.task {
            Task::Promote => Role::Promoted,
            Task::Demote if on_fail == OnFail::Block => Role::Promoted,
            // It is stopped next; to demote it again would fail again.
            Task::Demote => Role::Unpromoted,
            Task::MigrateTo | Task::MigrateFrom => {
                migration::handle_failure(subject, record, &mut self.migration_effects);
                Role::Started
            }
            _ => self.role.max(Role::Started),
        };
        let stays_down =
            on_fail == OnFail::Stop || (on_fail == OnFail::Reconnect && resource.reconnect_interval_ms > 0);
        if record.task == Task::Stop || (record.task == Task::Demote && on_fail == OnFail::Block) {
            self.bans.push((Some(node), BanCause::FailedStop));
        }
        if stays_down {
            self.role_limit = Some(Role::Stopped);
            self.bans.push((None, BanCause::OnFail(on_fail)));
        } else if record.task == Task::Promote {
            self.role_limit.get_or_insert(Role::Unpromoted);
        }
    }

    fn record_failure(&mut self, on_fail: OnFail, record: &Record) {
        let worst = self.on_fail().map_or(on_fail, |earlier| earlier.max(on_fail));
        self.failure = Some((worst, *record));
    }
}

/// Returns the kind of ban for a failure that a retry would not cure.
fn ban_cause(record: &Record, status: i32) -> Option<BanCause> {
    match (status, record.rc) {
        (execution::DONE | execution::ERROR, rc::NOT_CONFIGURED) | (execution::FATAL_ERROR, _) => {
            Some(BanCause::FatalError)
        }
        (execution::DONE | execution::ERROR, rc::UNIMPLEMENTED) if record.interval_ms > 0 => None,
        (
            execution::DONE | execution::ERROR,
            rc::INVALID_PARAMETER | rc::UNIMPLEMENTED | rc::NO_PERMISSION | rc::NOT_INSTALLED,
        )
        | (
            execution::HARD_ERROR
            | execution::NOT_INSTALLED
            | execution::NO_FENCE_DEVICE
            | execution::NO_SECRETS,
            _,
        ) => Some(BanCause::HardError),
        _ => None,
    }
}

/// The expected exit code, which is the third field of `transition-key`.
fn expected_rc(input: &Input, record: &Record) -> i32 {
    let key = input.doc.attr(record.element, "transition-key");
    key.and_then(|key| key.split(':').nth(2)?.parse().ok()).unwrap_or(rc::OK)
}
