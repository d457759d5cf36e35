//! Two nodes with a disk each, and a CIB. Each write checks the properties against what the disk really holds.

use rhapsody_cib::Cib;
use rhapsody_procedures::volume::{
    Disk, Examination, Facts, Host, Record, Reply, Signature, Site, Stage, Stamp, Step, Target, take,
};
use rhapsody_procedures::{Done, Stop};
use rhapsody_reports::Report;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

pub const NODES: [&str; 2] = ["n1", "n2"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A program or a write fails.
    Error,
    /// The node's pcsd dies, and DRBD stays as it is.
    Kill,
    PowerCut,
    /// The same two, on the node that has the command.
    KillWithRunner,
    PowerCutWithRunner,
    LostResponse,
    Repetition,
    /// The request arrives only after the next command.
    Delay,
    Cancellation,
    LostLock,
    /// Somebody puts the disk of this node to another use, once the present request has ended.
    Reuse(usize, Use),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Use {
    /// It overwrites the start of the disk, and leaves DRBD's metadata at its end.
    Filesystem,
    /// It leaves even the mark.
    Raw,
}

/// Whose the contents of a disk are. No code under test can see this.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Owner {
    #[default]
    Nobody,
    /// The UUID of a creation, and the node that has written.
    Creation(String, usize),
    Foreign,
}

#[derive(Debug, Clone, Default)]
pub struct Medium {
    pub owner: Owner,
    /// The CIB has had its volume.
    pub has_data: bool,
    pub mark: Option<Stamp>,
    pub device_uuid: Option<u64>,
    pub filesystem: Option<String>,
    pub has_used_start: bool,
    pub has_raw_data: bool,
}

#[derive(Default)]
pub struct Node {
    pub records: BTreeMap<String, Record>,
    pub files: BTreeMap<String, String>,
    /// The resource of DRBD that holds the disk.
    pub up: Option<String>,
    pub is_dead: bool,
}

#[derive(Default)]
pub struct State {
    pub nodes: [Node; 2],
    pub media: [Medium; 2],
    /// Both nodes see the first medium, and it has no serial number.
    pub is_shared: bool,
    pub cib: Option<Cib>,
    /// The number of points that pass before the fault.
    pub planned: Option<(usize, Fault)>,
    /// The name of the point that the fault has hit.
    pub hit: Option<String>,
    /// A fault that takes effect at the end of the request.
    pending: Option<Fault>,
    pub delayed: Vec<(usize, Step)>,
    is_runner_dead: bool,
    is_cancelled: bool,
    has_lost_lock: bool,
    pub creations: usize,
    pub completed_formats: usize,
    pub reports: Vec<Report>,
    pub violations: Vec<String>,
}

pub struct World {
    state: Mutex<State>,
    bug: Option<&'static str>,
}

impl State {
    pub fn medium(&mut self, node: usize) -> &mut Medium {
        &mut self.media[if self.is_shared { 0 } else { node }]
    }

    pub fn has_volume(&self, name: &str) -> bool {
        rhapsody_ops::volume::find(self.cib.as_ref().unwrap(), name).is_some()
    }

    /// All that a later command can depend on.
    pub fn summary(&self) -> String {
        let nodes = self.nodes.each_ref().map(|node| (node.records.keys(), node.files.keys(), &node.up));
        let delayed = serde_json::json!(self.delayed);
        format!("{nodes:?} {:?} {delayed} {} {}", self.media, self.has_volume("data"), self.completed_formats)
    }

    /// Ends all faults.
    pub fn recover(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.is_dead = false);
        (self.is_runner_dead, self.is_cancelled, self.has_lost_lock) = (false, false, false);
        self.planned = None;
    }

    /// Nobody can write to a disk that DRBD holds. Returns whether it was free.
    pub fn reuse(&mut self, node: usize, usage: Use) -> bool {
        if self.nodes[node].up.is_some() {
            return false;
        }
        let medium = self.medium(node);
        (medium.owner, medium.has_used_start) = (Owner::Foreign, true);
        match usage {
            Use::Filesystem => (medium.mark, medium.filesystem) = (None, Some("foreign".to_owned())),
            Use::Raw => medium.has_raw_data = true,
        }
        true
    }

    /// A moment at which the fault may come. Fails if the node cannot go on.
    fn point(&mut self, node: usize, name: &str) -> Reply {
        match self.planned.take() {
            Some((0, fault)) => {
                self.hit = Some(name.to_owned());
                match fault {
                    Fault::Error => return Err("it has failed".to_owned()),
                    Fault::Kill | Fault::KillWithRunner => self.nodes[node].is_dead = true,
                    Fault::PowerCut | Fault::PowerCutWithRunner => {
                        (self.nodes[node].is_dead, self.nodes[node].up) = (true, None);
                    }
                    Fault::Cancellation => self.is_cancelled = true,
                    Fault::LostLock => self.has_lost_lock = true,
                    _ => self.pending = Some(fault),
                }
                self.is_runner_dead = matches!(fault, Fault::KillWithRunner | Fault::PowerCutWithRunner);
            }
            planned => self.planned = planned.map(|(remaining, fault)| (remaining - 1, fault)),
        }
        if self.nodes[node].is_dead { Err("it does not answer".to_owned()) } else { Ok(()) }
    }

    fn read(&mut self, node: usize) -> Disk {
        let (medium, up) = (self.medium(node).clone(), &self.nodes[node].up);
        let metadata = medium.device_uuid.map(|uuid| Signature::new("drbd", &format!("{uuid:x}")));
        let filesystem = medium.filesystem.map(|uuid| Signature::new("ext4", &uuid));
        Disk {
            size: (100 + node as u64) << 20,
            serial: (!self.is_shared).then(|| format!("serial-{node}")),
            signatures: metadata.into_iter().chain(filesystem).collect(),
            mark: medium.mark,
            is_start_zero: !medium.has_used_start,
            has_raw_data: medium.has_raw_data,
            is_end_zero: medium.device_uuid.is_none(),
            uses: up.iter().map(|_| "is held by drbd0".to_owned()).collect(),
            ..Default::default()
        }
    }

    /// V3, and V1 for the resync that the cluster begins.
    fn check_addition(&mut self, new: &Cib) {
        for mirror in rhapsody_ops::volume::mirrors(new)
            .into_iter()
            .filter(|it| !self.has_volume(&it.name))
            .collect::<Vec<_>>()
        {
            let has_files =
                self.nodes.iter().all(|node| node.files.contains_key(&mirror.name) && node.up.is_none());
            let has_filesystem =
                self.media[0].filesystem.is_some() && self.media.iter().all(|it| it.device_uuid.is_some());
            if !has_files || !has_filesystem {
                self.violations.push("V3: the cluster sees a volume that is not complete".to_owned());
            }
            self.media.iter_mut().for_each(|medium| medium.has_data = true);
        }
    }
}

impl World {
    pub fn new(bug: Option<&'static str>) -> World {
        World { state: Mutex::new(State { cib: Some(Cib::empty()), ..State::default() }), bug }
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub async fn deliver(&self, node: usize, step: &Step) -> Reply {
        let creation = match step {
            Step::Prepare(record) | Step::Format(record) | Step::Seal(record) => record.uuid.clone(),
            _ => "attachment".to_owned(),
        };
        take(&Machine { world: self, node, creation }, step).await
    }

    /// A request of the command. `act` is the work of the node.
    async fn request<T, F: Future<Output = Reply<T>>>(
        &self,
        node: &str,
        name: &str,
        step: Option<&Step>,
        act: impl Fn(usize) -> F,
    ) -> Reply<T> {
        let node = NODES.iter().position(|known| *known == node).unwrap();
        self.await_runner().await;
        let sent = self.state().point(node, name);
        let is_delayed = self.state().pending.take_if(|fault| *fault == Fault::Delay).is_some();
        let mut reply = match sent {
            Ok(()) if is_delayed => {
                self.state().delayed.extend(step.map(|step| (node, step.clone())));
                Err("it does not answer".to_owned())
            }
            Ok(()) => act(node).await,
            Err(reason) => Err(reason),
        };
        let pending = self.state().pending.take();
        match pending {
            Some(Fault::LostResponse | Fault::Delay) => reply = Err("it does not answer".to_owned()),
            Some(Fault::Repetition) => reply = act(node).await,
            Some(Fault::Reuse(node, usage)) => drop(self.state().reuse(node, usage)),
            _ => {}
        }
        self.await_runner().await;
        reply
    }

    async fn await_runner(&self) {
        if self.state().is_runner_dead {
            std::future::pending().await
        }
    }
}

impl Site for World {
    async fn cib(&self) -> Done<Cib> {
        Ok(self.state().cib.clone().unwrap())
    }

    async fn apply(&self, _: &Cib, new: Cib, _: bool) -> Done<bool> {
        let store = async |node| {
            let mut state = self.state();
            state.check_addition(&new);
            state.cib = Some(new.clone());
            state.point(node, "after the change of the CIB")
        };
        self.request(NODES[0], "the change of the CIB", None, store).await.map(|()| true).map_err(|_| Stop)
    }

    fn nodes(&self) -> Vec<String> {
        NODES.map(str::to_owned).to_vec()
    }

    async fn record_on(&self, node: &str, name: &str) -> Reply<Option<Record>> {
        self.request(node, "Record", None, async |node| {
            Ok(self.state().nodes[node].records.get(name).cloned())
        })
        .await
    }

    async fn examine(&self, node: &str, question: &Examination) -> Reply<Facts> {
        let examine = async |node: usize| {
            let mut state = self.state();
            let mut facts = Facts::new(Ok(state.read(node)), Ok(8), Vec::new());
            facts.is_defined = state.nodes[node].files.contains_key(&question.name);
            facts.is_up = state.nodes[node].up.as_ref() == Some(&question.name);
            facts.taken_minors = state.nodes[node].records.values().map(|record| record.minor).collect();
            facts.link_mbit = Some(1000);
            Ok(facts)
        };
        self.request(node, "Examine", None, examine).await
    }

    async fn take_step(&self, node: &str, step: &Step) -> Reply {
        let name = serde_json::to_value(step).unwrap().as_object().unwrap().keys().next().unwrap().clone();
        self.request(node, &name, Some(step), |node| self.deliver(node, step)).await
    }

    fn has_lock(&self) -> bool {
        !self.state().has_lost_lock
    }

    fn is_cancelled(&self) -> bool {
        self.state().is_cancelled
    }

    fn report(&self, report: Report) {
        self.state().reports.push(report);
    }

    fn show(&self, _: String) {}

    fn now(&self) -> i64 {
        0
    }

    fn has_bug(&self, name: &str) -> bool {
        self.bug == Some(name)
    }
}

/// A node during one step.
struct Machine<'a> {
    world: &'a World,
    node: usize,
    creation: String,
}

impl Machine<'_> {
    /// The fault may come before the effect, and after it.
    fn effect<T>(&self, name: &str, act: impl FnOnce(&mut State) -> Reply<T>) -> Reply<T> {
        let mut state = self.world.state();
        state.point(self.node, name)?;
        let result = act(&mut state)?;
        state.point(self.node, &format!("after {name}")).map(|()| result)
    }

    /// V1.
    fn write(&self, name: &str, act: impl FnOnce(&mut Medium) -> Reply) -> Reply {
        self.effect(name, |state| {
            act(state.medium(self.node))?;
            let own = Owner::Creation(self.creation.clone(), self.node);
            let before = std::mem::replace(&mut state.medium(self.node).owner, own.clone());
            if before != Owner::Nobody && before != own {
                state.violations.push(format!("V1: {name} has written to a disk that is not its own"));
            }
            Ok(())
        })
    }

    fn edit(&self, name: &str, act: impl FnOnce(&mut Node)) -> Reply {
        self.effect(name, |state| {
            act(&mut state.nodes[self.node]);
            Ok(())
        })
    }

    fn look<T>(&self, name: &str, read: impl FnOnce(&Node) -> T) -> Reply<T> {
        let mut state = self.world.state();
        state.point(self.node, name).map(|()| read(&state.nodes[self.node]))
    }
}

impl Host for Machine<'_> {
    type Claim = ();

    fn node(&self) -> &str {
        NODES[self.node]
    }

    async fn record(&self, name: &str) -> Reply<Option<Record>> {
        self.look("record", |node| node.records.get(name).cloned())
    }

    async fn store_record(&self, name: &str, record: Option<&Record>) -> Reply {
        self.edit("store_record", |node| {
            node.records.remove(name);
            node.records.extend(record.map(|record| (name.to_owned(), record.clone())));
        })
    }

    async fn file(&self, name: &str) -> Reply<Option<String>> {
        self.look("file", |node| node.files.get(name).cloned())
    }

    async fn test_file(&self, _: &str, _: &str) -> Reply {
        self.look("test_file", drop_node)
    }

    async fn install_file(&self, name: &str, text: &str) -> Reply {
        self.edit("install_file", |node| {
            assert!(node.files.insert(name.to_owned(), text.to_owned()).is_none())
        })
    }

    async fn remove_file(&self, name: &str) -> Reply {
        self.effect("remove_file", |state| {
            state.nodes[self.node].files.remove(name);
            if state.has_volume(name) {
                state.violations.push("V3: the file of a volume in the CIB is removed".to_owned());
            }
            Ok(())
        })
    }

    async fn meet(&self, _: &Record) -> Reply {
        self.look("meet", drop_node)
    }

    async fn set_up(&self, _: Option<&str>) -> Reply {
        self.look("set_up", drop_node)
    }

    async fn open(&self, _: &str, _: &str) -> Reply<(Disk, Option<()>)> {
        let disk = self.effect("open", |state| Ok(state.read(self.node)))?;
        let claim = disk.uses.is_empty().then_some(());
        Ok((disk, claim))
    }

    async fn mark(&self, (): (), stamp: Stamp) -> Reply {
        self.write("mark", |medium| {
            medium.mark = Some(stamp);
            Ok(())
        })
    }

    async fn create_metadata(&self, _: &Target) -> Reply {
        self.write("create_metadata", |medium| {
            if medium.device_uuid.is_some() {
                return Err("there are metadata".to_owned());
            }
            medium.device_uuid = Some(0);
            Ok(())
        })
    }

    async fn stamp(&self, target: &Target, stage: Stage) -> Reply {
        self.write("stamp", |medium| {
            *medium.device_uuid.as_mut().ok_or("there are no metadata")? = target.stamp.at(stage);
            Ok(())
        })
    }

    async fn is_up(&self, name: &str) -> Reply<bool> {
        self.look("is_up", |node| node.up.as_deref() == Some(name))
    }

    async fn promote_alone(&self, record: &Record) -> Reply {
        self.edit("promote_alone", |node| assert!(node.up.replace(record.name().to_owned()).is_none()))
    }

    /// V2. The superblock is written last.
    async fn make_filesystem(&self, record: &Record) -> Reply {
        self.write("make_filesystem", |medium| {
            (medium.mark, medium.filesystem, medium.has_used_start) = (None, None, true);
            Ok(())
        })?;
        self.effect("the superblock", |state| {
            if state.media.iter().any(|medium| medium.has_data) {
                state.violations.push("V2: a volume that has been in the CIB is formatted".to_owned());
            }
            state.medium(self.node).filesystem = Some(record.uuid.clone());
            state.completed_formats += 1;
            Ok(())
        })
    }

    async fn take_down(&self, _: &str) -> Reply {
        self.edit("take_down", |node| node.up = None)
    }

    fn has_bug(&self, name: &str) -> bool {
        self.world.bug == Some(name)
    }
}

fn drop_node(_: &Node) {}
