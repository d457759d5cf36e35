//! The list of what is wrong now, which the status, the check, `resource why`, the API and the console present.
//!
//! Each cause is one problem. `nodes`, `resources` and `warnings` find the causes, and `outages` puts each service that
//! is down below its cause. The list decides nothing: no verdict and no gate reads it.

mod lines;
mod nodes;
mod outages;
mod remote;
mod resources;
mod retries;
mod waits;
mod warnings;

pub(crate) use lines::shows;
pub use lines::{is_outage, lines};
pub use nodes::{failed_fencing, packets_lost};
pub use outages::enable_advice;
pub use resources::failure_result;
pub use rhapsody_reports::problems::{Problem, Urgency};

use crate::remote::{Reach, RemoteNode};
use crate::tested::Checked;
use rhapsody_cib::Cib;
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_scheduler::Cluster;
use rhapsody_status::Status;
use std::collections::BTreeMap;

/// The nodes on which the cluster runs, but with which this node exchanges no cluster packets.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Apart {
    /// This node.
    pub local: String,
    pub nodes: Vec<String>,
    pub ports: Vec<u16>,
    /// The reasons for which this node has dropped packets meanwhile, as `status links` names them.
    pub dropped: Vec<String>,
}

/// All that the list is made from. It must hold only what the reader may see.
#[derive(Clone, Copy)]
pub struct Facts<'a> {
    /// In the current schema.
    pub cib: &'a Cib,
    pub cluster: &'a Cluster,
    pub status: &'a Status,
    /// The conditions behind the status's warnings.
    pub warnings: &'a [Condition],
    /// The last check, which may be older than the CIB.
    pub checked: Option<&'a Checked>,
    pub apart: Option<&'a Apart>,
    /// What this node has last found at the ports of offline remote and guest nodes.
    pub remote: &'a [(RemoteNode, Reach)],
}

impl<'a> Facts<'a> {
    pub fn new(
        cib: &'a Cib,
        cluster: &'a Cluster,
        status: &'a Status,
        warnings: &'a [Condition],
    ) -> Facts<'a> {
        Facts { cib, cluster, status, warnings, checked: None, apart: None, remote: &[] }
    }
}

/// The problems, the worst first. A prediction comes last.
pub fn list(facts: Facts) -> Vec<Condition> {
    let mut list = List { unused: facts.warnings.to_vec(), ..List::default() };
    nodes::add(&mut list, facts);
    let retried = rhapsody_status::retried::all(facts.cib, facts.status);
    resources::add(&mut list, facts, &retried);
    warnings::add(&mut list, facts);
    outages::add(&mut list, facts, &retried);
    retries::add(&mut list, &retried);
    remote::add_stopped_guests(&mut list, facts);
    waits::add(&mut list, facts);
    list.problems.sort_by_key(|it| (it.urgency, it.down.is_empty(), it.kind == Kind::NotReady));
    list.problems
}

/// The problems that a CIB shows by itself. One that records no online node has no present.
pub fn of_status(
    cib: &Cib,
    status: &Status,
    warnings: &[Condition],
    checked: Option<&Checked>,
) -> Vec<Condition> {
    let cib = cib.upgraded();
    let cluster = rhapsody_scheduler::unpack(&cib, status.summary.last_update);
    if !status.nodes.iter().any(|node| node.online) {
        return Vec::new();
    }
    list(Facts { checked, ..Facts::new(&cib, &cluster, status, warnings) })
}

/// Like [`of_status`], without a running cluster.
pub fn of_cib(cib: &Cib, now: i64, checked: Option<&Checked>) -> Vec<Condition> {
    let cib = cib.upgraded();
    let cluster = rhapsody_scheduler::unpack(&cib, now);
    let warnings = rhapsody_status::conditions(&cib, &cluster);
    of_status(&cib, &Status::with_conditions(&cib, &cluster, now, &warnings), &warnings, checked)
}

/// What can keep a service down.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cause<'a> {
    NoQuorum,
    NoFenceDevice,
    Maintenance,
    StopAll,
    Node(&'a str),
    Failure(&'a str),
    /// The engine cannot start this primitive.
    Engine(&'a str),
    Unmanaged(&'a str),
    Placement(&'a str),
}

#[derive(Default)]
struct List<'a> {
    problems: Vec<Condition>,
    /// The position of each cause's problem. Several causes can have one root.
    positions: BTreeMap<Cause<'a>, usize>,
    /// The status's warnings that no problem has taken in yet.
    unused: Vec<Condition>,
}

impl<'a> List<'a> {
    fn add(&mut self, cause: Cause<'a>, problem: Condition) {
        self.positions.insert(cause, self.problems.len());
        self.problems.push(problem);
    }

    fn has(&self, cause: Cause<'a>) -> bool {
        self.positions.contains_key(&cause)
    }

    fn take(&mut self, is_wanted: impl Fn(&Condition) -> bool) -> Option<Condition> {
        Some(self.unused.remove(self.unused.iter().position(is_wanted)?))
    }
}
