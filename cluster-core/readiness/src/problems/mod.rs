//! The list of what is wrong now, which the status, the check, `resource why`, the API and the console present.
//!
//! Each cause is one problem. `nodes`, `resources` and `warnings` find the causes, and `outages` puts each service that
//! is down below its cause. The list decides nothing: no verdict and no gate reads it.

mod lines;
mod nodes;
mod outages;
mod remote;
mod resources;
mod warnings;

pub use lines::lines;
pub use nodes::{failed_fencing, packets_lost};
pub use outages::enable_advice;
pub use resources::failure_result;
pub use rhapsody_api::problems::{Problem, Urgency};

use crate::remote::{Reach, RemoteNode};
use crate::tested::Checked;
use rhapsody_cib::Cib;
use rhapsody_scheduler::Cluster;
use rhapsody_status::{Status, Warning};
use std::collections::BTreeMap;

/// The nodes on which the cluster runs, but with which this node exchanges no cluster packets.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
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
#[non_exhaustive]
pub struct Facts<'a> {
    /// In the current schema.
    pub cib: &'a Cib,
    pub cluster: &'a Cluster,
    pub status: &'a Status,
    /// The last check, which may be older than the CIB.
    pub checked: Option<&'a Checked>,
    pub apart: Option<&'a Apart>,
    /// What this node has last found at the ports of offline remote and guest nodes.
    pub remote: &'a [(RemoteNode, Reach)],
}

impl<'a> Facts<'a> {
    pub fn new(cib: &'a Cib, cluster: &'a Cluster, status: &'a Status) -> Facts<'a> {
        Facts { cib, cluster, status, checked: None, apart: None, remote: &[] }
    }
}

/// The problems, the worst first. A prediction comes last.
pub fn list(facts: Facts) -> Vec<Problem> {
    let mut list = List { unused: facts.status.warnings.iter().collect(), ..List::default() };
    nodes::add(&mut list, facts);
    resources::add(&mut list, facts);
    warnings::add(&mut list, facts);
    outages::add(&mut list, facts);
    remote::add_stopped_guests(&mut list, facts);
    list.problems.sort_by_key(|it| (it.severity, it.down.is_empty(), it.code == "NOT_READY"));
    list.problems
}

/// The problems that a CIB shows by itself. One that records no online node has no present.
pub fn of_cib(cib: &Cib, status: &Status, checked: Option<&Checked>) -> Vec<Problem> {
    let cib = cib.upgraded();
    let cluster = rhapsody_scheduler::unpack(&cib, status.summary.last_update);
    if !status.nodes.iter().any(|node| node.online) {
        return Vec::new();
    }
    list(Facts { checked, ..Facts::new(&cib, &cluster, status) })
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
    Unmanaged(&'a str),
    Placement(&'a str),
}

#[derive(Default)]
struct List<'a> {
    problems: Vec<Problem>,
    /// The position of each cause's problem. Several causes can have one root.
    positions: BTreeMap<Cause<'a>, usize>,
    /// The status's warnings that no problem has taken in yet.
    unused: Vec<&'a Warning>,
}

impl<'a> List<'a> {
    fn add(&mut self, cause: Cause<'a>, problem: Problem) {
        self.positions.insert(cause, self.problems.len());
        self.problems.push(problem);
    }

    fn has(&self, cause: Cause<'a>) -> bool {
        self.positions.contains_key(&cause)
    }

    fn take_warning(&mut self, is_wanted: impl Fn(&Warning) -> bool) -> Option<&'a Warning> {
        let position = self.unused.iter().position(|warning| is_wanted(warning))?;
        Some(self.unused.remove(position))
    }
}

/// `words` follow `rhapsody` in the next command.
fn problem(code: &str, text: impl Into<String>, words: &str) -> Problem {
    let mut problem = Problem::default();
    (problem.code, problem.text, problem.command) =
        (code.to_owned(), text.into(), format!("rhapsody {words}"));
    problem
}

/// Turns the fix of a finding or of a cause into a sentence. A command gets the `condition` before it.
fn advice_from_fix(condition: &str, fix: &str) -> String {
    if fix.starts_with("rhapsody ") {
        return format!("{condition} run '{fix}'");
    }
    let mut letters = fix.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}
