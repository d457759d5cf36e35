//! The plan of a run: its cluster, and the faults and other events that are generated from its seed.

mod basic;

use crate::tally::Fault;
use crate::world::{Rack, Watchdogs, World};
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::{Peer, QuorumConfig};
use rhapsody_witness::Algorithm;
use std::fmt;
use std::sync::Arc;
use std::sync::mpsc::Sender;

/// The cluster of one run, and the events that are planned for it.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The number of machines.
    pub nodes: usize,
    /// `stonith-enabled`.
    pub fencing: bool,
    /// `no-quorum-policy`.
    pub policy: &'static str,
    pub quorum: QuorumConfig,
    /// The witness of `quorum.device` stores nothing, like corosync-qnetd.
    pub witness_is_stateless: bool,
    /// `token` of corosync.conf. It follows the changes to that file during the run.
    pub token_ms: u64,
    /// `consensus` of corosync.conf.
    pub consensus_ms: u64,
    /// The ids of the plain primitives.
    pub resources: Vec<String>,
    /// The basic faults.
    pub faults: Vec<PlannedFault>,
    /// When each machine is switched on.
    pub power_on: Vec<u64>,
    /// The times at which a client changes the configuration.
    pub clients: Vec<u64>,
    /// A bug that is planted in the nodes, to show that the checks find it.
    pub bug: Option<&'static str>,
    /// The events that the [`topics`](crate::topics) have added.
    pub injections: Vec<Injection>,
    /// The fence devices.
    pub rack: Rack,
    pub watchdogs: Option<Watchdogs>,
    /// Additional cluster properties.
    pub properties: Vec<(&'static str, String)>,
    /// XML for `<resources>`, in addition to the plain primitives and the fence devices.
    pub extra_resources: String,
    /// The same for the [neighbours](crate::topics::neighbours).
    pub neighbours: String,
    /// XML for `<constraints>`.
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

/// Faults happen from this time on. The cluster starts up before it.
pub(crate) const FIRST_MS: u64 = 6_000;
/// All faults end at this time.
pub(crate) const LAST_MS: u64 = 30_000;
/// The time of an injection that sets up the run, and is not a fault of its own.
pub(crate) const SETUP_MS: u64 = 1;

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
        basic::draw(seed)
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

    /// Adds an injection without an effect, so that the log and the tally show that the run has this feature.
    pub(crate) fn label(&mut self, name: &'static str) {
        self.inject(SETUP_MS, name, |_| {});
    }

    pub(crate) fn has_injection(&self, name: &str) -> bool {
        self.injections.iter().any(|injection| injection.name == name)
    }

    /// Whether a topic has replaced the basic faults with a script, which most other topics must not disturb.
    pub(crate) fn is_scripted(&self) -> bool {
        self.faults.is_empty()
    }

    /// Whether `no-quorum-policy` is `ignore`.
    pub(crate) fn ignores_quorum(&self) -> bool {
        self.policy == "ignore"
    }

    /// Whether there is a witness with the algorithm `lms`, which can give quorum to a single node.
    pub(crate) fn has_lms_witness(&self) -> bool {
        self.quorum.device.as_ref().is_some_and(|device| device.algorithm == Algorithm::LastManStanding)
    }

    /// Adds a resource that has one meta attribute and prefers `node`.
    pub fn add_resource(&mut self, id: &str, (name, value): (&str, &str), node: &str) {
        self.extra_resources += &format!(
            "<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'>\
             <meta_attributes id='{id}-a'><nvpair id='{id}-a1' name='{name}' value='{value}'/>\
             </meta_attributes></primitive>"
        );
        self.constraints += &format!("<rsc_location id='{id}-l' rsc='{id}' node='{node}' score='100'/>");
    }

    /// The longest silence that a node with this token may overlook: the token, `consensus`, and a margin of up to
    /// 100 ms.
    pub(crate) fn tolerated_ms(&self, token_ms: u64) -> u64 {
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
