//! Sums up the histories of all nodes: where each unit is active, and what its failures mean for it, for
//! its container and for its node.

use super::failures::{self, Counts, without_instance};
use super::matching::Owner;
use super::replay::{self, HistoryState, Subject};
use super::{Ban, BanCause, Chore, ChoreKind, History, Lock, Observed, ResourceState, record};
use crate::Input;
use crate::config::{Config, MultipleActive, NodeIdx, OnFail, ResourceIdx, Role};
use rhapsody_cib::number;
use rhapsody_xml::Element;

/// Accumulates the observed state while the histories are read.
pub(super) struct Tally<'a> {
    pub input: &'a Input<'a>,
    pub config: Config,
    pub observed: Observed,
    /// Indexed by node.
    counts: Vec<Counts>,
    is_read: Vec<bool>,
    /// Where `failure-timeout` does not apply, by the first instance of the unit.
    unexpiring: Vec<(ResourceIdx, NodeIdx)>,
}

impl<'a> Tally<'a> {
    pub fn new(input: &'a Input<'a>, config: Config, observed: Observed) -> Tally<'a> {
        let counts = observed.nodes.iter().map(|node| Counts::read(&node.attributes)).collect();
        let is_read = vec![false; config.nodes.len()];
        let mut tally = Tally { input, config, observed, counts, is_read, unexpiring: Vec::new() };
        tally.add_missing_states();
        tally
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

    pub fn role_so_far(&self, unit: ResourceIdx) -> Role {
        self.observed[unit].role
    }

    fn state(&mut self, rsc: ResourceIdx) -> &mut ResourceState {
        &mut self.observed.resources[rsc.index()]
    }

    pub fn read_node(&mut self, node: NodeIdx) {
        self.is_read[node.index()] = true;
        if self.config[node].is_remote() {
            self.follow_connection(node);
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

        let (config, unit) = (&self.config, owner.representative());
        let subject = Subject { input, config, nodes: &self.observed.nodes, unit, node, id };
        let records = &mut self.observed.records[first..];
        replay::review(subject, records);
        let timeout_s = failures::timeout_s(input, config, unit, records);
        if timeout_s != config[unit].failure_timeout_s {
            self.unexpiring.push((unit, node));
        }
        let count =
            (timeout_s > 0).then(|| self.counts[node.index()].of(config, unit, node, timeout_s, input.now));
        let chores = replay::expire(subject, records, timeout_s, count.flatten());
        let replayed = replay::replay(subject, records);

        let unit = match owner {
            Owner::Unit(unit) => unit,
            Owner::Anonymous { clone, first } => self.instance(clone, first, node),
        };
        let records = first as u32..self.observed.records.len() as u32;
        // A number in the name is kept only as long as the node has something active under it.
        if (replayed.is_active() || without_instance(id) == id) && self.config[unit].id != id {
            self.state(unit).history_id = Some(id.into());
        }
        self.state(unit).histories.push(History { node, element, role: replayed.role, records });
        self.observed.chores.extend(chores.into_iter().map(|kind| Chore { unit, node, kind }));
        if let Some(since) = locked_since {
            self.lock(unit, Lock { node, since });
        }
        self.apply_history(unit, node, replayed);
    }

    fn lock(&mut self, unit: ResourceIdx, lock: Lock) {
        let limit_s = self.config.settings.shutdown_lock_limit_s;
        if limit_s > 0 && self.input.now > lock.since.saturating_add(limit_s) {
            self.observed.chores.push(Chore { unit, node: lock.node, kind: ChoreKind::ClearHistory });
        } else {
            self.state(unit).lock = Some(lock);
        }
    }

    fn apply_history(&mut self, unit: ResourceIdx, node: NodeIdx, replayed: HistoryState) {
        for &(node, cause) in &replayed.bans {
            self.ban(unit, node, cause);
        }
        let state = self.state(unit);
        state.failure_ignored |= replayed.failure_ignored;
        state.role_limit = state.role_limit.into_iter().chain(replayed.role_limit).min();
        state.pending = state.pending.or(replayed.pending);
        state.migration = replayed.migration_effects.half_done.or(state.migration);
        state.dangling.extend(replayed.migration_effects.to_stop_on);
        // It is unknown how much of the unit has arrived, even if the source has been stopped since.
        state.must_stop |= replayed.migration_effects.is_suspect;
        if replayed.migration_effects.failed {
            (state.failed, state.must_stop, state.migration_failed) = (true, true, true);
        }
        if replayed.stop_failed_hard && !self.can_be_fenced(node) {
            self.block(unit);
            self.state(unit).failed |= replayed.is_active();
        }
        if replayed.disconnected
            && let Some(connection) = self.config[node].connection.filter(|&rsc| self.config[rsc].managed)
        {
            self.recover(connection);
        }
        if let Some(other) = replayed.migration_effects.active_on {
            self.activate(unit, other, Role::Started);
        }
        if replayed.is_active() {
            self.suspect_node(unit, node);
        }
        // Fencing the node resolves all failures on it.
        if let Some(on_fail) = replayed.on_fail().filter(|_| !self.observed[node].is_unclean()) {
            self.respond(unit, node, on_fail, replayed.is_active());
        }
        if replayed.is_active() {
            self.activate(unit, node, replayed.role);
        }
    }

    /// A failure of the agent bans the whole anonymous clone, because any other instance would fail too.
    fn ban(&mut self, unit: ResourceIdx, node: Option<NodeIdx>, cause: BanCause) {
        let is_about_agent = !matches!(cause, BanCause::FailedStop | BanCause::OnFail(OnFail::Ban));
        let clone = self.config.clone_of(unit).map(|(clone, _)| clone);
        let resource = clone.filter(|_| is_about_agent && !self.config[unit].unique).unwrap_or(unit);
        self.observed.bans.push(Ban { resource, node, cause });
    }

    fn block(&mut self, rsc: ResourceIdx) {
        let state = self.state(rsc);
        (state.blocked, state.managed) = (true, false);
    }

    pub fn recover(&mut self, unit: ResourceIdx) {
        let state = self.state(unit);
        (state.failed, state.must_stop) = (true, true);
    }

    fn activate(&mut self, unit: ResourceIdx, node: NodeIdx, role: Role) {
        let in_maintenance = self.observed[node].maintenance;
        let state = self.state(unit);
        state.role = state.role.max(role);
        if state.active.contains(&node) {
            return;
        }
        state.active.push(node);
        if in_maintenance {
            (state.managed, state.maintenance) = (false, true);
        }
        let is_multiple = state.active.len() > 1 && state.managed;
        self.observed.nodes[node.index()].active.push(unit);
        if is_multiple && self.config[unit].multiple_active == MultipleActive::Block {
            self.block(unit);
            let parent = self.config[unit].parent.map(|parent| &self.config[parent]);
            let whole = parent.filter(|parent| {
                parent.as_clone().is_none() && parent.multiple_active == MultipleActive::Block
            });
            for sibling in whole.map(|parent| parent.children.clone()).unwrap_or_default() {
                self.block(sibling);
            }
        }
    }

    fn respond(&mut self, unit: ResourceIdx, node: NodeIdx, on_fail: OnFail, is_active: bool) {
        let state = self.state(unit);
        state.on_fail = state.on_fail.max(Some(on_fail));
        if is_active {
            state.failed = true;
            state.must_stop |= !matches!(on_fail, OnFail::Demote | OnFail::Block);
        }
        match on_fail {
            OnFail::Ignore | OnFail::Demote | OnFail::Restart | OnFail::Stop => {}
            OnFail::Ban => self.ban(unit, Some(node), BanCause::OnFail(on_fail)),
            OnFail::Block => self.block(unit),
            OnFail::Standby => {
                let state = &mut self.observed.nodes[node.index()];
                (state.standby, state.standby_on_fail) = (true, true);
            }
            OnFail::Fence => self.fence(node, &format!("{} failed there", self.config[unit].id)),
            OnFail::RestartContainer => {
                self.recover(unit);
                if let Some(container) = self.config[unit].container {
                    self.state(container).must_stop = true;
                }
            }
            OnFail::Reconnect => {
                self.recover(unit);
                if let Some(remote) = self.config[unit].connects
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
                self.follow_connection(node);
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
        for rsc in self.config.resource_indices().rev().filter(|&rsc| !self.config[rsc].is_unit()) {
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
