//! Sums up the histories of all nodes: where each primitive is active, and what its failures mean for it, for
//! its container and for its node.

use super::failures::{self, FailCounts, without_instance};
use super::matching::Owner;
use super::replay::{self, HistoryState, Subject};
use super::{Ban, BanCause, Chore, ChoreKind, History, Lock, Observed, ResourceState, record};
use crate::Input;
use crate::config::{Config, MultipleActive, NodeIdx, OnFail, ResourceIdx, Role};
use rhapsody_cib::number;
use rhapsody_xml::Element;

/// Accumulates the observed state while the histories are read.
pub(super) struct StateBuilder<'a> {
    pub input: &'a Input<'a>,
    pub config: Config,
    pub observed: Observed,
    /// Indexed by node.
    counts: Vec<FailCounts>,
    is_read: Vec<bool>,
    /// Where `failure-timeout` does not apply, by the first instance of the primitive.
    unexpiring: Vec<(ResourceIdx, NodeIdx)>,
}

impl<'a> StateBuilder<'a> {
    pub fn new(input: &'a Input<'a>, config: Config, observed: Observed) -> StateBuilder<'a> {
        let counts = observed.nodes.iter().map(|node| FailCounts::read(&node.attributes)).collect();
        let is_read = vec![false; config.nodes.len()];
        let mut builder = StateBuilder { input, config, observed, counts, is_read, unexpiring: Vec::new() };
        builder.add_missing_states();
        builder
    }

    /// Adds an initial state for each resource that has none yet.
    pub fn add_missing_states(&mut self) {
        let new = &self.config.resources[self.observed.resources.len()..];
        self.observed.resources.extend(new.iter().map(|resource| ResourceState {
            role: Role::Stopped,
            managed: resource.managed,
            maintenance: resource.maintenance,
            ..ResourceState::default()
        }));
    }

    pub fn role_so_far(&self, primitive: ResourceIdx) -> Role {
        self.observed[primitive].role
    }

    fn state(&mut self, rsc: ResourceIdx) -> &mut ResourceState {
        &mut self.observed.resources[rsc.index()]
    }

    pub fn read_node(&mut self, node: NodeIdx) {
        self.is_read[node.index()] = true;
        if self.config[node].is_remote() {
            self.derive_remote_state(node);
        }
        let Some(state) = self.observed[node].element else { return };
        for history in self.input.histories(state) {
            self.read_history(node, history);
        }
    }

    fn read_history(&mut self, node: NodeIdx, element: Element) {
        let (input, doc) = (self.input, self.input.doc);
        let Some(id) = doc.attr(element, "id") else { return };
        let locked_since = match self.config.settings.shutdown_lock {
            true => doc.attr(element, "shutdown-lock").and_then(number::integer).filter(|&time| time > 0),
            false => None,
        };
        let first = self.observed.records.len();
        record::append(doc, element, &mut self.observed.records);
        if self.observed.records.len() == first && locked_since.is_none() {
            return;
        }
        let Some(owner) = self.owner(node, element, id) else { return };

        let (config, primitive) = (&self.config, owner.representative());
        let subject = Subject { input, config, nodes: &self.observed.nodes, primitive, node, id };
        let records = &mut self.observed.records[first..];
        replay::review(subject, records);
        let timeout_s = failures::timeout_s(input, config, primitive, records);
        if timeout_s != config[primitive].failure_timeout_s {
            self.unexpiring.push((primitive, node));
        }
        let count = (timeout_s > 0)
            .then(|| self.counts[node.index()].fail_count(config, primitive, node, timeout_s, input.now));
        let cleanups = replay::expire(subject, records, timeout_s, count.flatten());
        let replayed = replay::replay(subject, records);

        let primitive = match owner {
            Owner::Primitive(primitive) => primitive,
            Owner::Anonymous { clone, first } => self.instance(clone, first, node),
        };
        let records = first as u32..self.observed.records.len() as u32;
        // A number in the name is kept only as long as the node has something active under it.
        if (replayed.is_active() || without_instance(id) == id) && self.config[primitive].id != id {
            self.state(primitive).history_id = Some(id.into());
        }
        self.state(primitive).histories.push(History { node, element, role: replayed.role, records });
        self.observed.chores.extend(cleanups.into_iter().map(|kind| Chore { unit: primitive, node, kind }));
        if let Some(since) = locked_since {
            self.lock(primitive, Lock { node, since });
        }
        self.apply_history(primitive, node, replayed);
    }

    fn lock(&mut self, primitive: ResourceIdx, lock: Lock) {
        let limit_s = self.config.settings.shutdown_lock_limit_s;
        if limit_s > 0 && self.input.now > lock.since.saturating_add(limit_s) {
            self.observed.chores.push(Chore {
                unit: primitive,
                node: lock.node,
                kind: ChoreKind::ClearHistory,
            });
        } else {
            self.state(primitive).lock = Some(lock);
        }
    }

    fn apply_history(&mut self, primitive: ResourceIdx, node: NodeIdx, replayed: HistoryState) {
        for &(node, cause) in &replayed.bans {
            self.ban(primitive, node, cause);
        }
        let state = self.state(primitive);
        state.failure_ignored |= replayed.failure_ignored;
        state.role_limit = state.role_limit.into_iter().chain(replayed.role_limit).min();
        state.pending = state.pending.or(replayed.pending);
        state.migration = replayed.migration_effects.half_done.or(state.migration);
        state.dangling.extend(replayed.migration_effects.to_stop_on);
        // It is unknown how much of the primitive has arrived, even if the source has been stopped since.
        state.must_stop |= replayed.migration_effects.is_suspect;
        if replayed.migration_effects.failed {
            (state.failed, state.must_stop, state.migration_failed) = (true, true, true);
        }
        if replayed.stop_failed_hard && !self.can_be_fenced(node) {
            self.block(primitive);
            self.state(primitive).failed |= replayed.is_active();
        }
        if replayed.disconnected
            && let Some(connection) = self.config[node].connection.filter(|&rsc| self.config[rsc].managed)
        {
            self.recover(connection);
        }
        if let Some(other) = replayed.migration_effects.active_on {
            self.activate(primitive, other, Role::Started);
        }
        if replayed.is_active() {
            self.fence_if_offline(primitive, node);
        }
        // Fencing the node resolves all failures on it.
        if let Some(on_fail) = replayed.on_fail().filter(|_| !self.observed[node].is_unclean()) {
            self.apply_on_fail(primitive, node, on_fail, replayed.is_active());
        }
        if replayed.is_active() {
            self.activate(primitive, node, replayed.role);
        }
    }

    /// A failure of the agent bans the whole anonymous clone, because any other instance would fail too.
    fn ban(&mut self, primitive: ResourceIdx, node: Option<NodeIdx>, cause: BanCause) {
        let is_about_agent = !matches!(cause, BanCause::FailedStop | BanCause::OnFail(OnFail::Ban));
        let clone = self.config.clone_of(primitive).map(|(clone, _)| clone);
        let resource =
            clone.filter(|_| is_about_agent && !self.config[primitive].unique).unwrap_or(primitive);
        self.observed.bans.push(Ban { resource, node, cause });
    }

    fn block(&mut self, rsc: ResourceIdx) {
        let state = self.state(rsc);
        (state.blocked, state.managed) = (true, false);
    }

    /// Marks the resource as failed, so that it is stopped and then started again.
    pub fn recover(&mut self, primitive: ResourceIdx) {
        let state = self.state(primitive);
        (state.failed, state.must_stop) = (true, true);
    }

    /// Records that the resource is active on the node, and applies `multiple-active=block`.
    fn activate(&mut self, primitive: ResourceIdx, node: NodeIdx, role: Role) {
        let in_maintenance = self.observed[node].maintenance;
        let state = self.state(primitive);
        state.role = state.role.max(role);
        if state.active.contains(&node) {
            return;
        }
        state.active.push(node);
        if in_maintenance {
            (state.managed, state.maintenance) = (false, true);
        }
        let is_multiple = state.active.len() > 1 && state.managed;
        self.observed.nodes[node.index()].active.push(primitive);
        if is_multiple && self.config[primitive].multiple_active == MultipleActive::Block {
            self.block(primitive);
            let parent = self.config[primitive].parent.map(|parent| &self.config[parent]);
            let blocked_group = parent.filter(|parent| {
                parent.as_clone().is_none() && parent.multiple_active == MultipleActive::Block
            });
            for sibling in blocked_group.map(|parent| parent.children.clone()).unwrap_or_default() {
                self.block(sibling);
            }
        }
    }

    fn apply_on_fail(&mut self, primitive: ResourceIdx, node: NodeIdx, on_fail: OnFail, is_active: bool) {
        let state = self.state(primitive);
        state.on_fail = state.on_fail.max(Some(on_fail));
        if is_active {
            state.failed = true;
            state.must_stop |= !matches!(on_fail, OnFail::Demote | OnFail::Block);
        }
        match on_fail {
            OnFail::Ignore | OnFail::Demote | OnFail::Restart | OnFail::Stop => {}
            OnFail::Ban => self.ban(primitive, Some(node), BanCause::OnFail(on_fail)),
            OnFail::Block => self.block(primitive),
            OnFail::Standby => {
                let state = &mut self.observed.nodes[node.index()];
                (state.standby, state.standby_on_fail) = (true, true);
            }
            OnFail::Fence => self.fence(node, &format!("{} failed there", self.config[primitive].id)),
            OnFail::RestartContainer => {
                self.recover(primitive);
                if let Some(container) = self.config[primitive].container {
                    self.state(container).must_stop = true;
                }
            }
            OnFail::Reconnect => {
                self.recover(primitive);
                if let Some(remote) = self.config[primitive].connects
                    && self.config.settings.fencing
                    && !self.observed[remote].was_fenced
                {
                    self.fence(remote, "remote connection is unrecoverable");
                }
            }
        }
    }

    pub fn finish(mut self) -> (Config, Observed) {
        self.link_removed();
        for node in self.config.node_indices() {
            if !self.is_read[node.index()] {
                self.derive_remote_state(node);
            }
        }
        for state in &mut self.observed.resources {
            state.histories.sort_by_key(|history| history.node);
            state.histories.shrink_to_fit();
        }
        failures::assign_counts(
            &self.config,
            &mut self.observed,
            &self.counts,
            &self.unexpiring,
            self.input.now,
        );
        self.delay_clearing_until_fenced();
        self.sum_up_collections();
        (self.config, self.observed)
    }

    fn sum_up_collections(&mut self) {
        for rsc in self.config.resource_indices().rev().filter(|&rsc| !self.config[rsc].is_primitive()) {
            let (mut role, mut active) = (Role::Stopped, Vec::new());
            for child in self.config[rsc].children.iter().map(|&child| &self.observed[child]) {
                role = role.max(child.role);
                for node in &child.active {
                    if !active.contains(node) {
                        active.push(*node);
                    }
                }
            }
            let state = &mut self.observed.resources[rsc.index()];
            (state.role, state.active) = (role, active);
        }
    }
}
