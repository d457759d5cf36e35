//! Queues, validates and prepares configuration changes, one at a time.
//!
//! To *prepare* a change is to give it a version and send it to all members, which write it to disk. From their reports,
//! [`commit`](super::commit) decides whether it comes into force. Points in time are monotonic milliseconds.

use super::fence_race::FenceRace;
use super::{Context, Controller, Effect, Reads};
use crate::bugs::planted;
use crate::coverage::cover;
use crate::invariant::{Checked, ensure};
use crate::membership::view::ViewId;
use crate::replica::config::{Configuration, Stamp};
use crate::replica::disk::{SLOW_MS, STALL_MS, VIEWS_AHEAD};
use crate::replica::entry::{Change, Entry, Origin};
use crate::{Cib, NodeId};
use rhapsody_cib::{Version, patch, time, unsupported};
use rhapsody_protocol::{ConfigVersion, CoreError, EventData, Response};
use std::collections::{BTreeSet, VecDeque};

/// The maximum number of changes that wait for their turn.
pub(super) const QUEUE_MAX: usize = 1000;

#[derive(Default)]
pub(super) struct Changes {
    queue: VecDeque<ChangeRequest>,
    pub stage: Stage,
}

/// The progress of the current change.
#[derive(Default)]
pub(super) enum Stage {
    #[default]
    Idle,
    /// The result of the first queued change. Validating and preparing each read the whole CIB, so they take a step each.
    Validated(Box<Cib>),
    /// Sequenced, and waiting for the members' disks.
    Preparing(Preparing),
}

pub(crate) struct ChangeRequest {
    /// `None` for the DC's own changes.
    pub origin: Option<Origin>,
    pub patch: String,
    /// `None` if the patch applies to any version.
    pub base: Option<ConfigVersion>,
    /// The change is accepted without quorum.
    pub force: bool,
    /// The author, for `update-user`.
    pub user: Option<String>,
    /// For a retried request, the configuration that an earlier view prepared for it. If the current configuration
    /// descends from that, the patch is not applied again. The DC commits an empty change instead, so that the disks
    /// hold the configuration as one of the current view, which no copy from an earlier view can replace in a merge.
    pub prepared: Option<Stamp>,
}

/// A change that was sent to the members, and is not decided yet.
pub(super) struct Preparing {
    pub stamp: Stamp,
    /// The view that prepared it, or adopted it last.
    pub view: ViewId,
    pub origin: Option<Origin>,
    /// The members whose disks have stored the change.
    pub stored: BTreeSet<NodeId>,
    /// The members whose disks have failed to store it.
    pub refused: BTreeSet<NodeId>,
    /// When the wait for the disks began in `view`.
    pub since: u64,
    /// The change needs no quorum of disks.
    pub force: bool,
    /// A new view has put it in force; only the acknowledgement is missing.
    pub committed: bool,
    /// Until when the witness may take to record it. It cannot be rolled back from here on.
    pub recording_until: Option<u64>,
}

impl Changes {
    pub fn is_idle(&self) -> bool {
        self.queue.is_empty() && self.preparing().is_none()
    }

    /// Whether a client waits for one of the changes.
    pub fn has_clients(&self) -> bool {
        self.queue.iter().any(|request| request.origin.is_some())
            || self.preparing().is_some_and(|change| change.origin.is_some())
    }

    pub fn preparing(&self) -> Option<&Preparing> {
        if let Stage::Preparing(change) = &self.stage { Some(change) } else { None }
    }

    /// Resets the stage, whichever it is, and returns the change that was being prepared.
    pub(crate) fn take_preparing(&mut self) -> Option<Preparing> {
        if let Stage::Preparing(change) = std::mem::take(&mut self.stage) { Some(change) } else { None }
    }
}

impl Controller {
    /// When the current change needs attention next. `None` if there is none, or if it waits only for another input.
    pub(super) fn changes_deadline(&self, cx: &Reads) -> Option<u64> {
        if self.changes.is_idle() {
            return None;
        }
        let now = cx.now.mono_ms;
        if self.worked_in_step {
            return Some(now);
        }
        let race_until = cx.fence_race_until();
        match self.changes.preparing().filter(|_| cx.view_uses_current_conf()) {
            // A prepared change waits for the end of a fence race, and then for the witness or the disks.
            Some(_) if race_until > now => Some(race_until),
            Some(change) => Some(change.recording_until.unwrap_or_else(|| cx.next_decision_at(change))),
            // A queued change waits for the end of a fence race, and for the disks to have the view's number.
            None => Some(race_until.max(cx.durability_deadline())).filter(|at| *at > now),
        }
    }

    pub(super) fn queue_change(&mut self, cx: &mut Context, request: ChangeRequest) {
        let origin = request.origin;
        let refusal = if !cx.may_change(&request) && !cx.awaits_vote() {
            Some(CoreError::NoQuorum)
        } else if self.changes.queue.len() >= QUEUE_MAX {
            Some(CoreError::NotReady { text: "too many changes are waiting; try again".to_owned() })
        } else {
            None
        };
        if let Some(error) = refusal {
            if let Some(origin) = origin {
                cx.respond(origin, Response::Error(error));
            }
            return;
        }
        if !cx.quorate() && request.force {
            cx.event("a change without quorum was forced", EventData::ConfigForced {});
        }
        self.changes.queue.push_back(request);
        self.next_change(cx);
    }

    /// Validates or prepares the first queued change, unless it has to wait.
    pub fn next_change(&mut self, cx: &mut Context) {
        // A client's change is not prepared during a fence race. If this node lost the race, the unacknowledged change
        // would survive on its disk, and could come into force when it rejoins.
        let is_from_client = self.changes.queue.front().is_some_and(|request| request.origin.is_some());
        if self.worked_in_step
            || self.changes.preparing().is_some()
            // The change must include every record that is sequenced before it.
            || (self.records.has_calls() && !cx.log.is_applied())
            || cx.awaits_vote()
            || cx.now.mono_ms < cx.durability_deadline()
            || (is_from_client && cx.now.mono_ms < cx.fence_race_until())
        {
            return;
        }
        let Some(request) = self.changes.queue.pop_front() else { return };
        self.worked_in_step = true;
        let origin = request.origin;
        if let (Err(error), Some(origin)) = (self.advance_change(cx, request), origin) {
            cx.respond(origin, Response::Error(error));
        }
    }

    /// Takes the request one stage further: validates it, or prepares it if it is validated already. A client's request
    /// that changes nothing is acknowledged at once, unless it [has to be written](Reads::needs_empty_change).
    fn advance_change(&mut self, cx: &mut Context, request: ChangeRequest) -> Result<(), CoreError> {
        let stage = std::mem::take(&mut self.changes.stage);
        // The change may have been queued in an earlier view, which had quorum.
        if !cx.may_change(&request) {
            return Err(CoreError::NoQuorum);
        }
        let current = cx.replica.committed();
        let current_version = config_version(&current.stamp);
        if !cx.is_already_applied(&request) && request.base.is_some_and(|base| base != current_version) {
            return Err(CoreError::Stale { now: current_version });
        }
        let Some(view) = cx.view() else {
            return Err(CoreError::NotReady { text: "no view is installed; try again".to_owned() });
        };
        let has_records = cx.replica.has_unstored_records();
        // The DC's own empty change only stores records. Like a client's, it is not made during a fence race.
        if request.origin.is_none()
            && request.patch.is_empty()
            && (!has_records || cx.decision_refusal().is_some())
        {
            return Ok(());
        }
        let has_nothing_to_write = request.patch.is_empty() && !has_records && !cx.needs_empty_change();
        if has_nothing_to_write && let Some(origin) = request.origin {
            if let Some(text) = self.records.fence_race.refusal(cx, &current.cib, request.force) {
                return Err(CoreError::Refused { text });
            }
            cx.respond(origin, Response::Done);
            return Ok(());
        }
        if cx.awaits_disks() {
            let lagging: Vec<String> =
                cx.members_not_durable(view).into_iter().map(|id| cx.name(id)).collect();
            let text = format!("the change cannot be stored on {}; check their disks", lagging.join(", "));
            return Err(CoreError::NotDurable { text });
        }
        if let Stage::Validated(cib) = stage {
            self.prepare_change(cx, &request, *cib, view.id);
        } else {
            self.changes.stage =
                Stage::Validated(Box::new(cx.validated_cib(&request, &self.records.fence_race)?));
            self.changes.queue.push_front(request);
        }
        Ok(())
    }

    /// Gives the validated `cib` its version, and sends it to the members' disks.
    fn prepare_change(&mut self, cx: &mut Context, request: &ChangeRequest, mut cib: Cib, view: ViewId) {
        cover!(EmptyChangeWritten, request.patch.is_empty());
        cx.set_version_and_author(&mut cib, request.user.as_deref(), request.origin);
        let next = Configuration::new(cib, view, Some(&cx.replica.committed().lineage));
        let (change, stamp) = (cx.encode_change(&next), next.stamp.clone());
        cx.emit(Effect::Prepared(Box::new(next), request.origin));
        self.changes.stage = Stage::Preparing(Preparing {
            stamp: stamp.clone(),
            view,
            origin: request.origin,
            stored: BTreeSet::new(),
            refused: BTreeSet::new(),
            since: cx.now.mono_ms,
            force: request.force || !cx.quorate(),
            committed: false,
            recording_until: None,
        });
        cx.sequence(Entry::Prepare { stamp, change, origin: request.origin });
        if planted!(cx.config, AcknowledgesBeforeSync)
            && let Some(change) = self.changes.take_preparing()
        {
            cx.sequence(Entry::Commit { stamp: change.stamp.clone() });
            cx.respond_applied(&change);
        }
    }

    /// Decides the prepared change when a wait for it may be over.
    pub(crate) fn tick_changes(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let is_due = self.changes_deadline(cx).is_some_and(|at| now >= at);
        let is_polled =
            |change: &Preparing| change.recording_until.is_some() || now >= cx.slow_disks_at(change);
        if is_due || self.changes.preparing().is_some_and(is_polled) {
            self.decide_change(cx);
        }
        self.resign_if_disk_refuses(cx);
    }

    pub(super) fn check_changes(&self, cx: &Reads) -> Checked {
        match &self.changes.stage {
            Stage::Validated(_) => ensure(!self.changes.queue.is_empty(), "a validated change is queued"),
            Stage::Preparing(change) if cx.is_dc() => {
                ensure(cx.replica.newest().stamp == change.stamp, "the replica has the prepared change")
            }
            _ => Ok(()),
        }
    }
}

pub(super) fn config_version(stamp: &Stamp) -> ConfigVersion {
    ConfigVersion { admin_epoch: stamp.admin_epoch, epoch: stamp.epoch }
}

impl Context<'_> {
    /// Acknowledges the change, if a client has requested it.
    pub(super) fn respond_applied(&mut self, change: &Preparing) {
        if let Some(origin) = change.origin {
            self.respond(origin, Response::Applied { version: config_version(&change.stamp) });
        }
    }
}

impl Reads<'_> {
    /// Whether an earlier view has put the request's change in force; see [`ChangeRequest::prepared`].
    fn is_already_applied(&self, request: &ChangeRequest) -> bool {
        request
            .prepared
            .as_ref()
            .is_some_and(|stamp| self.replica.committed().lineage.has_gone_on_from(stamp))
    }

    /// The configuration that results from the request, if it is valid. A client's change is also refused if it is
    /// unsafe; the DC's own changes are not.
    fn validated_cib(&self, request: &ChangeRequest, race: &FenceRace) -> Result<Cib, CoreError> {
        let current = self.cib();
        let is_from_client = request.origin.is_some();
        let mut cib = current.clone();
        if !self.is_already_applied(request) && !request.patch.is_empty() {
            if is_from_client {
                self.list_first_nodes(&mut cib);
            }
            patch::apply(&mut cib, &request.patch).map_err(|e| CoreError::Invalid { text: e.to_string() })?;
        }
        self.keep_members(&mut cib);
        self.keep_have_watchdog(&mut cib);
        if let Some(error) = cib.errors_since(current).first() {
            return Err(CoreError::Invalid { text: error.to_string() });
        }
        let refusal = race
            .refusal(self, &cib, request.force)
            .or_else(|| self.node_removal_refusal(&cib))
            .or_else(|| unsupported::unsafe_since(&cib, current).map(|setting| setting.to_string()))
            .or_else(|| self.watchdog_refusal(&cib))
            .or_else(|| self.new_sbd_device_refusal(&cib));
        match refusal {
            Some(text) if is_from_client => Err(CoreError::Refused { text }),
            _ => Ok(cib),
        }
    }

    /// Until when changes wait for a quorum of disks to have the view's number; 0 if they have it. The wait is short if
    /// this node's last write has failed.
    fn durability_deadline(&self) -> u64 {
        let wait_ms = if self.replica.disk_refuses() { SLOW_MS } else { STALL_MS };
        if self.awaits_disks() { self.installed_at() + wait_ms } else { 0 }
    }

    /// False after a new corosync.conf was adopted: the next view determines which votes are a quorum.
    pub(super) fn view_uses_current_conf(&self) -> bool {
        self.view().is_some_and(|view| view.corosync == self.config.corosync.version)
    }

    /// When the DC stops waiting for slow disks, and commits the change with the fewest that are safe.
    ///
    /// In a two-node cluster either node may continue alone, so the peer must have the change at least in memory. A
    /// peer with a slow disk reports that itself. One that reports nothing is either lost or still receiving the
    /// change, so the wait covers the detection of a loss. It also covers a long transfer, unless a view has adopted
    /// the change.
    pub(super) fn slow_disks_at(&self, change: &Preparing) -> u64 {
        let lost_ms = SLOW_MS + self.token_ms() + self.net().consensus_ms;
        let wait_ms = if !self.has_both_nodes() {
            SLOW_MS
        } else if change.committed {
            lost_ms
        } else {
            lost_ms.max(STALL_MS)
        };
        change.since + wait_ms
    }

    /// Whether this partition has the quorum that the request needs.
    ///
    /// With over two nodes, the copy of the latest quorate view wins every merge. So `no-quorum-policy=ignore` lets no
    /// client's change through there. The DC's own changes still store the records of the agents that it runs.
    fn may_change(&self, request: &ChangeRequest) -> bool {
        let needs_quorum = request.origin.is_some() && self.config.corosync.nodes.len() > 2;
        request.force || if needs_quorum { self.quorate() } else { self.may_decide() }
    }

    /// When the change stops waiting for slow disks, and after that, when it stops waiting for stalled ones.
    fn next_decision_at(&self, change: &Preparing) -> u64 {
        let slow_at = self.slow_disks_at(change);
        if slow_at > self.now.mono_ms { slow_at } else { slow_at.max(change.since + STALL_MS) }
    }

    /// Whether a request that changes nothing must be written nevertheless, which gives the configuration a new
    /// version. Without quorum it never is.
    ///
    /// An absent node may hold a change that was prepared but never acknowledged. That change would come into force
    /// when the node returns, although the client has just been assured of the current configuration. One write in this
    /// view prevents that.
    ///
    /// The write is omitted if absent nodes may have acknowledged changes of their own, because it would override those
    /// too.
    fn needs_empty_change(&self) -> bool {
        let Some(view) = self.view().filter(|_| self.quorate()) else { return false };
        // Where quorum depends on the witness, a write is needed until the witness has recorded the configuration. A
        // witness without persistent state cannot record it.
        if view.needs_vote() {
            let witness_has_storage = self.witness().grant().is_some_and(|grant| grant.views.is_some());
            return witness_has_storage
                && !self.witness().has_recorded(self.replica.committed().stamp.revision());
        }
        // Absent nodes may have had a quorum of their own if an administrator has set the expected votes. So may the
        // peer of a two-node cluster, if this node has not met it in this boot or fencing is disabled.
        let are_votes_overridden = self.quorum_memory().ordered != 0;
        let has_all_acknowledged_changes = !are_votes_overridden
            && self.two_node_peer().is_none_or(|other| {
                self.quorum_memory().met.contains(&other) && self.options().fencing_enabled()
            });
        has_all_acknowledged_changes
            && view.members.len() < self.config.corosync.nodes.len()
            && self.replica.committed().stamp.made_in != view.id
    }

    /// A patch from the committed configuration to `next`, or the whole document if no patch reproduces it.
    fn encode_change(&self, next: &Configuration) -> Change {
        match patch::diff(&self.replica.committed().cib, &next.cib) {
            Some(text) if self.patch_reproduces(&text, &next.stamp) => Change::Patch(text),
            _ => Change::Whole(next.cib.to_xml()),
        }
    }

    fn patch_reproduces(&self, text: &str, stamp: &Stamp) -> bool {
        let mut cib = self.replica.committed().cib.clone();
        if patch::apply(&mut cib, text).is_err() {
            return false;
        }
        cib.set_version(Version::new(stamp.admin_epoch, stamp.epoch, 0));
        crate::replica::config::digest(&cib) == stamp.digest
    }

    /// How many epochs the next change skips, so that two different changes do not get the same version.
    ///
    /// An absent node may hold a prepared change that all present members have lost in a power cut. Its version would
    /// then be used again. A power cut shows as a gap in the view numbers, because a node skips the [`VIEWS_AHEAD`]
    /// numbers that it has reserved. The change skips as many epochs as there are view numbers since the last change.
    ///
    /// None are skipped where both sides of a split may make changes, because the higher version wins the merge there:
    /// with two nodes, without quorum, or with `no-quorum-policy=ignore`. Nor are any skipped with a witness.
    fn epochs_to_skip(&self) -> u64 {
        let nodes = self.config.corosync.nodes.len();
        let Some(view) = self.view() else { return 0 };
        let has_absent_nodes = view.members.len() < nodes;
        let applies = has_absent_nodes
            && view.witness.is_none()
            && nodes > 2
            && self.quorate()
            && !self.ignores_quorum();
        let views_since_change =
            view.id.counter.saturating_sub(self.replica.committed().stamp.made_in.counter);
        // A gap of half the reserved numbers counts as the sign of a power cut.
        if applies && views_since_change >= VIEWS_AHEAD / 2 { views_since_change } else { 0 }
    }

    /// Gives `cib` a version above the committed one, and sets the attributes that show when and by whom it was
    /// changed. A higher version that the request has set is kept. If it raises `admin_epoch`, its `epoch` is kept
    /// whatever it is.
    fn set_version_and_author(&self, cib: &mut Cib, user: Option<&str>, origin: Option<Origin>) {
        let before = &self.replica.committed().stamp;
        let requested = cib.version();
        let epoch = if requested.admin_epoch > before.admin_epoch {
            requested.epoch
        } else {
            requested.epoch.max(before.epoch + 1 + self.epochs_to_skip())
        };
        let mut version = (requested.admin_epoch.max(before.admin_epoch), epoch);
        // A member may have stored a change and missed its rollback. Within one view only the version ranks the two.
        if let Some(withdrawn) = self.replica.rolled_back().filter(|it| Some(it.made_in) == self.view_id()) {
            cover!(WithdrawnEpochSkipped);
            version = version.max((withdrawn.admin_epoch, withdrawn.epoch + 1));
        }
        cib.set_version(Version::new(version.0, version.1, 0));
        let root = cib.root();
        cib.set_attr(root, "cib-last-written", &time::format_ctime(self.wall_s(), 0));
        let node = origin.map_or(self.me(), |origin| origin.node);
        cib.set_attr(root, "update-origin", &self.name(node));
        cib.set_client("rhapsody");
        cib.set_attr(root, "update-user", user.unwrap_or("root"));
    }
}
