//! The machines of the exhaustive check, and the administrator's actions on them.

use super::voting;
use crate::config::CorosyncConf;
use crate::membership::agreement::{self, Agreement};
use crate::membership::view::{View, ViewId};
use crate::quorum::{self, Memory};
use crate::replica::config::{Configuration, PersistentState};
use crate::replica::disk::VIEWS_AHEAD;
use crate::wire::{Ballot, FlushState, Install};
use crate::{Cib, Config, NodeId, fixture};
use rhapsody_cib::Version;
use rhapsody_witness::{Grant, Need, Partition, Position};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// With `two_node` and fencing.
    TwoNodes,
    ThreeNodes,
    WithWitness,
}

impl Layout {
    pub fn nodes(self) -> u32 {
        if self == Layout::ThreeNodes { 3 } else { 2 }
    }

    /// The corosync.conf that `cluster setup` writes for these nodes.
    fn corosync(self, ids: &BTreeSet<NodeId>) -> CorosyncConf {
        let mut corosync = fixture::config(self.nodes()).corosync;
        corosync.nodes.retain(|peer| ids.contains(&peer.id));
        corosync.quorum.device = (self == Layout::WithWitness && ids.len() == 2).then(voting::settings);
        corosync.quorum.two_node = ids.len() == 2 && corosync.quorum.device.is_none();
        corosync
    }
}

/// A configuration, with bookkeeping that only the checker has.
#[derive(Debug)]
struct Copy {
    held: Configuration,
    xml: String,
    /// A bit for each change that it contains. Each change adds one resource.
    changes: u32,
    /// The number of the first quorum that it descends from; 0 for none.
    history: u32,
}

impl Copy {
    fn new(held: Configuration, history: u32) -> Arc<Copy> {
        let cib = &held.cib;
        let resources = cib.descendants(cib.root()).filter(|e| cib.name(*e) == "primitive");
        let changes = resources.map(|e| 1 << cib.attr(e, "id").unwrap()[1..].parse::<u32>().unwrap()).sum();
        Arc::new(Copy { xml: cib.to_xml(), changes, history, held })
    }

    fn unranked(cib: Cib, history: u32) -> Arc<Copy> {
        Copy::new(Configuration::new(cib, ViewId::default(), None), history)
    }

    /// The next version of the configuration. Without a `change`, it is the DC's first write.
    fn next(&self, view: ViewId, change: Option<u32>) -> Arc<Copy> {
        let mut cib = self.held.cib.clone();
        let (parent, name) =
            if change.is_some() { (cib.resources_mut(), "primitive") } else { (cib.nodes_mut(), "node") };
        let element = cib.append(parent, name);
        cib.set_attr(element, "id", &format!("r{}", change.unwrap_or(0)));
        cib.set_version(Version::new(0, self.held.stamp.epoch + 1, 0));
        Copy::new(Configuration::new(cib, view, Some(&self.held.lineage)), self.history)
    }
}

#[derive(Debug, Clone)]
struct Machine {
    copy: Arc<Copy>,
    persistent: PersistentState,
    process: Option<Process>,
}

#[derive(Debug, Clone, Default)]
struct Process {
    memory: Memory,
    promised: u64,
    view: Option<View>,
}

impl Machine {
    fn with(copy: Arc<Copy>) -> Machine {
        Machine { copy, persistent: PersistentState::default(), process: None }
    }

    fn view(&self) -> Option<&View> {
        self.process.as_ref()?.view.as_ref()
    }

    fn is_quorate(&self) -> bool {
        self.view().is_some_and(|view| view.quorum.quorate)
    }

    fn flush(&self, ballot: Option<Ballot>) -> FlushState {
        FlushState {
            last_view: self.view().map(|view| view.id).unwrap_or_default(),
            was_quorate: self.is_quorate(),
            was_active: self.is_quorate(),
            was_dc: false,
            quorum: self.process.as_ref().unwrap().memory.clone(),
            cannot_persist: false,
            stamp: self.copy.held.stamp.clone(),
            stored: true,
            persistent: self.persistent.clone(),
            lineage: self.copy.held.lineage.clone(),
            xml: Some(self.copy.xml.clone()),
            state: Default::default(),
            others: Default::default(),
            shutting_down: false,
            at_rest: true,
            withdrawn: None,
            owes_note: false,
            ballot,
        }
    }
}

#[derive(Debug, Clone)]
pub struct Cluster {
    layout: Layout,
    machines: BTreeMap<NodeId, Machine>,
    /// The node that reaches no other.
    isolated: Option<NodeId>,
    witness: rhapsody_witness::server::Memory,
    backup: Option<Arc<Copy>>,
    changes: u32,
    histories: u32,
    /// A bit for each change that a quorum has acknowledged.
    acknowledged: u32,
    pub has_lost_a_change: bool,
}

impl Cluster {
    /// A cluster in which no node has run yet.
    pub fn new(layout: Layout) -> Cluster {
        let empty = Machine::with(Copy::unranked(Cib::empty(), 0));
        Cluster {
            layout,
            machines: (1..=layout.nodes()).map(|id| (id, empty.clone())).collect(),
            isolated: None,
            witness: Default::default(),
            backup: None,
            changes: 0,
            histories: 0,
            acknowledged: 0,
            has_lost_a_change: false,
        }
    }

    /// All nodes run, and have had one change before a backup and one after it.
    pub fn with_backup(layout: Layout) -> Cluster {
        let mut cluster = Cluster::new(layout);
        (1..=layout.nodes()).for_each(|id| cluster.start(id));
        cluster.change(1);
        let copy = &cluster.machines[&1].copy;
        cluster.backup = Some(Copy::unranked(copy.held.cib.clone(), copy.history));
        cluster.change(1);
        assert_eq!(cluster.acknowledged, 0b11);
        cluster
    }

    pub fn summary(&self) -> String {
        format!("a cluster with {} changes", self.changes)
    }

    pub fn runs(&self, id: NodeId) -> bool {
        self.machines[&id].process.is_some()
    }

    pub fn is_split(&self) -> bool {
        self.isolated.is_some()
    }

    pub fn is_first_of_view(&self, id: NodeId) -> bool {
        self.machines[&id].view().is_some_and(|view| view.members.keys().next() == Some(&id))
    }

    fn machine(&mut self, id: NodeId) -> &mut Machine {
        self.machines.get_mut(&id).unwrap()
    }

    pub fn change(&mut self, id: NodeId) {
        let machine = &self.machines[&id];
        let view = machine.view().unwrap().clone();
        if !view.quorum.quorate && !machine.persistent.knows_no_quorum() {
            return;
        }
        let next = machine.copy.next(view.id, Some(self.changes));
        if view.quorum.quorate {
            self.acknowledged |= 1 << self.changes;
        }
        self.changes += 1;
        self.commit(&view, &next);
    }

    fn commit(&mut self, view: &View, next: &Arc<Copy>) {
        view.members.keys().for_each(|id| self.machine(*id).copy = next.clone());
        if view.quorum.quorate && view.needs_vote() {
            self.witness.revision = next.held.stamp.revision();
        }
    }

    pub fn start(&mut self, id: NodeId) {
        let machine = self.machine(id);
        let promised = machine.persistent.views.max(machine.copy.held.stamp.made_in.counter);
        machine.process = Some(Process { promised, ..Process::default() });
        self.form_views();
    }

    pub fn stop(&mut self, id: NodeId) {
        if self.machine(id).process.take().is_some() {
            self.form_views();
        }
    }

    pub fn split(&mut self, isolated: Option<NodeId>) {
        self.isolated = isolated;
        // Neither of two nodes makes a change before one of them has lost the fence race.
        let races = self.layout == Layout::TwoNodes && self.machines.values().all(Machine::is_quorate);
        if let Some(loser) = isolated.filter(|_| races) {
            self.machine(loser).process = None;
        }
        self.form_views();
    }

    pub fn erase(&mut self, id: NodeId) {
        self.stop(id);
        *self.machine(id) = Machine::with(Copy::unranked(Cib::empty(), 0));
    }

    /// Restores the backup as a copied file, without the mark of data loss that `config restore --local` adds.
    pub fn restore(&mut self, id: NodeId) {
        let Some(backup) = self.backup.clone() else { return };
        self.stop(id);
        *self.machine(id) = Machine::with(backup);
    }

    /// Removes the node and adds it again, if the other nodes have the quorum that the commands need.
    pub fn remove_and_add(&mut self, id: NodeId) {
        self.stop(id);
        let others: BTreeSet<NodeId> = self.machines.keys().copied().filter(|other| *other != id).collect();
        if others.iter().all(|other| self.machines[other].is_quorate()) {
            self.install(&self.layout.corosync(&others), &others, None);
            self.erase(id);
            self.machine(id).persistent.added = true;
            self.form_views_with(true);
        }
    }

    fn form_views(&mut self) {
        self.form_views_with(self.layout == Layout::WithWitness);
    }

    /// With `even_if_unchanged`, partitions whose members are unchanged also form a new view.
    fn form_views_with(&mut self, even_if_unchanged: bool) {
        let corosync = self.layout.corosync(&self.machines.keys().copied().collect());
        let running = self.machines.keys().copied().filter(|id| self.runs(*id));
        let (alone, others): (BTreeSet<_>, BTreeSet<_>) = running.partition(|id| self.isolated == Some(*id));
        let mut partitions = Vec::from([others, alone]);
        partitions.retain(|members| !members.is_empty());
        for members in &partitions {
            let is_current = |id| self.machines[id].view().is_some_and(|view| view.ids() == *members);
            if even_if_unchanged || !members.iter().all(is_current) {
                self.install(&corosync, members, None);
            }
        }
        if corosync.quorum.device.is_some() {
            self.ask_witness(&corosync);
        }
    }

    fn ask_witness(&mut self, corosync: &CorosyncConf) {
        let report = |machine: &Machine| {
            let (view, since) = (machine.view()?, machine.persistent.since);
            let arbitration = view.witness?;
            let partition =
                Partition { ring: arbitration.ring.into(), members: view.ids(), need: arbitration.need };
            let revision = machine.copy.held.lineage.revision_in(since);
            Some((partition, Position { since: since.into(), revision }))
        };
        let reports =
            self.machines.iter().filter_map(|(id, machine)| Some((*id, report(machine)?))).collect();
        if let Some((partition, grant)) = voting::vote(&mut self.witness, &reports)
            && partition.need == Need::Decisive
        {
            self.install(corosync, &partition.members.clone(), Some((partition, grant)));
        }
    }

    fn install(
        &mut self,
        corosync: &CorosyncConf,
        members: &BTreeSet<NodeId>,
        vote: Option<(Partition, Grant)>,
    ) {
        let proposer = *members.first().unwrap();
        let config = |id| Config {
            id,
            incarnation: u64::from(self.histories) + 1,
            corosync: corosync.clone(),
            ..fixture::config(0)
        };
        let promised = members.iter().map(|id| self.machines[id].process.as_ref().unwrap().promised).max();
        let lowest = vote.as_ref().and_then(|(_, grant)| grant.views).map_or(0, |(first, _)| first);
        let id = ViewId { counter: (promised.unwrap() + 1).max(lowest), proposer };
        let (partition, grant) = vote.unzip();
        let ballot = Ballot { partition, grant, hold_ms: 0, seen_down: BTreeSet::new() };
        let ballot = corosync.quorum.device.as_ref().map(|_| ballot);
        let flushes = members.iter().map(|id| (*id, self.machines[id].flush(ballot.clone()))).collect();
        let offered = &self.machines[&proposer].copy.held;
        let Agreement { winner, memory, doubtful, verdict, witness } =
            agreement::agree(&config(proposer), id, offered, &flushes, || false).unwrap();
        let view = View {
            id,
            members: members.iter().map(|id| (*id, 1)).collect(),
            quorum: verdict,
            corosync: corosync.version,
            witness,
            ..View::default()
        };
        let install = Install {
            view: view.clone(),
            stamp: winner.held.stamp.clone(),
            lineage: winner.held.lineage.clone(),
            xml: None,
            status: Default::default(),
            losers: winner.losers,
            quorum: memory,
            since: winner.since,
            stored: BTreeSet::new(),
            doubtful,
            updates: 0,
            at_rest: BTreeSet::new(),
            awaits_disks: false,
        };
        let configs: Vec<Config> = members.iter().map(|id| config(*id)).collect();
        let mut copy = self.check_no_change_is_lost(winner.held, &install);
        for config in &configs {
            let machine = self.machine(config.id);
            let mut persistent =
                agreement::persistent_state(config, machine.persistent.clone(), machine.view(), &install);
            // `Replica` does the same when the write has finished.
            persistent.lost &= !view.quorum.quorate;
            if id.counter + VIEWS_AHEAD / 2 > persistent.views {
                persistent.views = id.counter + VIEWS_AHEAD;
            }
            let memory = quorum::remember(&install.quorum, &view.quorum, id, members, corosync.version);
            let process = Some(Process { memory, promised: id.counter, view: Some(view.clone()) });
            *machine = Machine { copy: copy.clone(), persistent, process };
        }
        if view.quorum.quorate && copy.held.stamp.version() == (0, 0) {
            copy = copy.next(id, None);
            self.commit(&view, &copy);
        }
    }

    /// Checks the invariant for a view's configuration.
    ///
    /// Nodes whose disks were all replaced begin a second cluster, and one of the two has to lose. An administrator who
    /// configures the second has discarded the first. Even then, the losing copy must be reported.
    fn check_no_change_is_lost(&mut self, won: Configuration, install: &Install) -> Arc<Copy> {
        let members = || install.view.members.keys().map(|id| (id, &self.machines[id]));
        let same = members().filter(|(_, machine)| machine.copy.held.stamp.digest == won.stamp.digest);
        let source = same.max_by_key(|(_, machine)| machine.persistent.since == install.since).unwrap().1;
        let (changes, is_ranked) = (source.copy.changes, source.persistent.since != ViewId::default());
        let mut history = source.copy.history;
        let loses = |(id, machine): (&NodeId, &Machine)| {
            let own = &machine.copy;
            let is_discarded = is_ranked
                && own.history != history
                && changes & !own.changes != 0
                && install.losers.iter().any(|(loser, _)| loser == id);
            own.changes & self.acknowledged & !changes != 0 && !is_discarded
        };
        self.has_lost_a_change |= members().any(loses);
        if install.view.quorum.quorate && !is_ranked {
            self.histories += 1;
            history = self.histories;
        }
        Copy::new(won, history)
    }
}

impl Hash for Cluster {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        for Machine { copy, persistent, process } in self.machines.values() {
            let process = process.as_ref().map(|process| (&process.memory, process.promised, &process.view));
            crate::format::write(&(&copy.held.lineage, copy.history, persistent, process)).hash(hasher);
        }
        crate::format::write(&self.witness).hash(hasher);
        (self.isolated, self.backup.is_some(), self.changes, self.histories).hash(hasher);
        (self.acknowledged, self.has_lost_a_change).hash(hasher);
    }
}
