//! Generates the cluster and the faults of a run from its seed.

use crate::rng::Rng;
use crate::tally::Fault;
use crate::world::{Rack, Watchdogs, World};
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::{Bug, Peer, QuorumConfig};
use std::fmt;
use std::sync::Arc;
use std::sync::mpsc::Sender;

/// The cluster of one run, and the events that are planned for it.
#[derive(Debug, Clone)]
pub struct Plan {
    pub nodes: usize,
    pub fencing: bool,
    /// `no-quorum-policy`.
    pub policy: &'static str,
    pub quorum: QuorumConfig,
    /// The witness of `quorum.device` stores nothing, like corosync-qnetd.
    pub witness_is_stateless: bool,
    pub token_ms: u64,
    pub consensus_ms: u64,
    /// The ids of the plain primitives.
    pub resources: Vec<String>,
    pub faults: Vec<PlannedFault>,
    /// When each machine is switched on.
    pub power_on: Vec<u64>,
    /// The times at which a client changes the configuration.
    pub clients: Vec<u64>,
    /// A bug that is planted in the nodes, to show that the checks find it.
    pub bug: Option<Bug>,
    /// The events that the [`topics`](crate::topics) have added.
    pub injections: Vec<Injection>,
    /// The fence devices.
    pub rack: Rack,
    pub watchdogs: Option<Watchdogs>,
    /// Additional cluster properties.
    pub properties: Vec<(&'static str, String)>,
    /// Additional XML for `<resources>` and for `<constraints>`.
    pub extra_resources: String,
    pub constraints: String,
    /// The agent can reload all parameters but `state` and `value`.
    pub reloads: bool,
    /// Heartbeats are serialized. That costs more than all other work together, so most runs skip it.
    pub encodes_heartbeats: bool,
    /// After the cluster has settled, a process crashes, which must have no effect on resources (S8).
    pub ends_with_a_crash: bool,
    /// Receives a copy of everything that the nodes send.
    pub listener: Option<Sender<Sent>>,
}

/// A serialized heartbeat or datagram.
#[derive(Debug, Clone)]
pub struct Sent {
    /// Whether this is a heartbeat.
    pub beat: bool,
    pub bytes: Vec<u8>,
}

/// A basic fault, with its time and the machines that it affects.
#[derive(Debug, Clone)]
pub struct PlannedFault {
    pub at: u64,
    pub duration_ms: u64,
    pub fault: Fault,
    pub machine: usize,
    /// The second machine, for a fault that involves two.
    pub other: usize,
}

/// An event that a topic or scenario has added to a plan.
#[derive(Clone)]
pub struct Injection {
    pub at: u64,
    pub name: &'static str,
    pub effect: Arc<dyn Fn(&mut World) + Send + Sync>,
}

impl fmt::Debug for Injection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.name, self.at)
    }
}

/// An arbitrary value that gives the reloads of corosync.conf a generator of their own.
const RELOAD_SALT: u64 = 0xC0F;

/// Faults happen between these times. The cluster starts up before the first.
pub const FIRST_MS: u64 = 6_000;
pub const LAST_MS: u64 = 30_000;

/// The basic faults to draw from. A kind that is listed twice is twice as likely.
const FAULT_KINDS: [Fault; 26] = [
    Fault::Delay,
    Fault::Loss,
    Fault::Duplicate,
    Fault::OneWayCut,
    Fault::OneWayCut,
    Fault::Partition,
    Fault::Partition,
    Fault::LinkCut,
    Fault::Pause,
    Fault::Pause,
    Fault::ProcessPause,
    Fault::NodeCrash,
    Fault::NodeCrash,
    Fault::ExecutorCrash,
    Fault::MachineCrash,
    Fault::MachineCrash,
    Fault::PowerCutAll,
    Fault::DiskSlow,
    Fault::DiskRefused,
    Fault::SlowSchedule,
    Fault::AgentFailed,
    Fault::AgentHung,
    Fault::StopFailed,
    Fault::ClockJump,
    Fault::OrderlyLeave,
    Fault::FenceFailed,
];

impl Plan {
    /// The complete plan of a seed: that of [`Plan::basic`], with the additions of all topics.
    pub fn new(seed: u64) -> Plan {
        Plan::with_topics(seed, usize::MAX)
    }

    /// The plan with only the first `topics` topics, which reproduces a run from when there were that many.
    pub fn with_topics(seed: u64, topics: usize) -> Plan {
        let mut plan = Plan { ends_with_a_crash: true, ..Plan::basic(seed) };
        crate::topics::draw(&mut plan, seed, topics);
        plan
    }

    /// The plan with only the basic faults. Its random draws must not change, because `named.txt` identifies failed
    /// runs by their seeds. Add new faults as a [topic](crate::topics).
    pub fn basic(seed: u64) -> Plan {
        let mut rng = Rng::new(seed);
        let nodes = *rng.pick(&[2, 2, 3, 3, 5]);
        let fencing = seed.is_multiple_of(2);
        let two_node = nodes == 2 && rng.percent(70);
        // With `two_node`, either fencing or `wait_for_all` is needed to keep the nodes from forming two clusters.
        let wait_for_all = if two_node && fencing && rng.percent(20) {
            Some(false)
        } else if nodes > 2 && rng.percent(25) {
            Some(true)
        } else {
            None
        };
        let quorum = QuorumConfig { two_node, wait_for_all, ..QuorumConfig::default() };
        let policy = *rng.pick(&["stop", "stop", "stop", "freeze", "demote"]);
        let policy = if rng.percent(7) { "ignore" } else { policy };
        let mut faults: Vec<PlannedFault> = (0..rng.between(3, 6))
            .map(|_| {
                let machine = rng.below(nodes as u64) as usize;
                let other = (machine + 1 + rng.below(nodes as u64 - 1) as usize) % nodes;
                PlannedFault {
                    at: rng.between(FIRST_MS, LAST_MS - 4000),
                    duration_ms: *rng.pick(&[100, 400, 800, 1300, 2500, 6000]),
                    fault: *rng.pick(&FAULT_KINDS),
                    machine,
                    other,
                }
            })
            .collect();
        if fencing && rng.percent(50) {
            // A faulty fence device matters only if a node has to be fenced, so crash one.
            let at = rng.between(FIRST_MS, 15_000);
            let fault =
                *rng.pick(&[Fault::FenceSlow, Fault::FenceFailed, Fault::FenceHung, Fault::FenceLied]);
            let machine = rng.below(nodes as u64) as usize;
            faults.push(PlannedFault { at, duration_ms: 8000, fault, machine, other: 0 });
            faults.push(PlannedFault {
                at: at + 200,
                duration_ms: 800,
                fault: Fault::MachineCrash,
                machine,
                other: 0,
            });
        }
        if rng.percent(20) {
            // Isolated crashes of single processes, which must not stop or start any resource (S8).
            faults = [8_000, 16_000, 24_000]
                .map(|at| {
                    let fault = *rng.pick(&[Fault::NodeCrash, Fault::NodeCrash, Fault::ExecutorCrash]);
                    let machine = rng.below(nodes as u64) as usize;
                    PlannedFault { at: at + rng.below(1000), duration_ms: 100, fault, machine, other: 0 }
                })
                .to_vec();
        }
        let clients: Vec<u64> = (0..rng.between(3, 8)).map(|_| rng.between(3000, LAST_MS)).collect();
        for fault in faults
            .iter_mut()
            .filter(|planned| matches!(planned.fault, Fault::PowerCutAll | Fault::MachineCrash))
        {
            // Often cut the power just while a change is being written to the disks.
            if rng.percent(50) {
                fault.at = *rng.pick(&clients) + rng.between(1, 14);
            }
        }
        // A separate generator leaves the other draws of a seed unaffected.
        let mut reload_rng = Rng::new(seed ^ RELOAD_SALT);
        for _ in 0..*reload_rng.pick(&[0, 0, 1, 1, 2]) {
            let machine = reload_rng.below(nodes as u64) as usize;
            let at = reload_rng.between(FIRST_MS, LAST_MS - 4000);
            // Often coincide with another fault.
            let near = faults[reload_rng.below(faults.len() as u64) as usize].at;
            let at = if reload_rng.percent(50) { near + reload_rng.below(400) } else { at };
            let other = reload_rng.below(nodes as u64) as usize;
            faults.push(PlannedFault { at, duration_ms: 100, fault: Fault::Reconfigured, machine, other });
        }
        faults.sort_by_key(|planned| planned.at);
        let together = rng.percent(60);
        let power_on = (0..nodes).map(|_| if together { rng.below(50) } else { rng.below(4000) }).collect();
        Plan {
            nodes,
            fencing,
            policy,
            quorum,
            witness_is_stateless: false,
            token_ms: *rng.pick(&[300, 1000, 1000]),
            consensus_ms: 0,
            resources: ["r1", "r2", "r3"].map(str::to_owned).to_vec(),
            faults,
            power_on,
            clients,
            bug: None,
            injections: Vec::new(),
            rack: Rack::default(),
            watchdogs: None,
            properties: Vec::new(),
            extra_resources: String::new(),
            constraints: String::new(),
            reloads: false,
            encodes_heartbeats: seed.is_multiple_of(11),
            ends_with_a_crash: false,
            listener: None,
        }
    }

    /// Adds an injection, which runs `effect` at the time `at`. Its `name` is logged and counted.
    pub fn inject(
        &mut self,
        at: u64,
        name: &'static str,
        effect: impl Fn(&mut World) + Send + Sync + 'static,
    ) {
        self.injections.push(Injection { at, name, effect: Arc::new(effect) });
    }

    /// Adds a resource that has one meta attribute and prefers `node`.
    pub fn add_resource(&mut self, id: &str, (name, value): (&str, &str), node: &str) {
        self.extra_resources += &format!(
            "<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'><meta_attributes id='{id}-a'>\
             <nvpair id='{id}-a1' name='{name}' value='{value}'/></meta_attributes></primitive>"
        );
        self.constraints += &format!("<rsc_location id='{id}-l' rsc='{id}' node='{node}' score='100'/>");
    }

    /// The longest silence that a node with this token may overlook: the token, `consensus`, and a margin of up to
    /// 100 ms.
    pub fn tolerated_ms(&self, token_ms: u64) -> u64 {
        token_ms + self.consensus_ms + self.consensus_ms.min(100)
    }

    /// The corosync.conf that all machines begin with.
    pub fn corosync(&self) -> CorosyncConf {
        let peer = |id| Peer { id, name: format!("n{id}"), votes: 1 };
        CorosyncConf {
            version: 1,
            nodes: (1..=self.nodes as u32).map(peer).collect(),
            token_ms: self.token_ms,
            quorum: self.quorum.clone(),
            text: "corosync.conf 1".to_owned(),
            found: false,
        }
    }
}
