//! The events of a run.

use super::{Packet, Sender, Step, World};
use rhapsody_node::{Document, FenceResult, OperationId, Runner};

/// An event in the queue. `m` is the index of the machine that it affects. An event with a `boot` or a `process_id`
/// is meant only for that boot of the machine, or for that node process.
pub enum Event {
    /// A timer of the node or of its links is due.
    Wake { m: usize, process_id: u64 },
    /// A packet from another node arrives on the link with this number.
    Packet { m: usize, from: Sender, link: usize, packet: Packet },
    /// The node's connection to the witness, or a run of its heuristics, has something to report.
    FromWitness { m: usize, process_id: u64, input: rhapsody_witness::client::Input },
    /// A resource agent exits.
    OpEnd { m: usize, boot: u64, id: OperationId },
    /// The executor reports an operation's result to the node process.
    Result { m: usize, boot: u64, id: OperationId },
    /// A fence agent exits.
    FenceEnd { m: usize, process_id: u64, id: u64, result: FenceResult },
    /// Any other result for a node process.
    Step { m: usize, process_id: u64, step: Step },
    /// A write of the CIB has ended. It has failed unless `ok`.
    Stored { m: usize, boot: u64, process_id: u64, seq: u64, document: Box<Document>, ok: bool },
    /// The scheduler has computed a transition.
    Scheduled { m: usize, process_id: u64, request: u64, transition: Box<Runner> },
    /// The service manager starts the node process.
    StartProcess { m: usize, boot: u64 },
    /// The machine is switched on.
    Boot { m: usize },
    /// A pause of the machine or of its node process ends.
    PauseEnd { m: usize },
    /// The plan's basic fault with this index begins.
    Fault(usize),
    /// The plan's basic fault with this index ends.
    FaultEnd(usize),
    /// A client changes the configuration. If the node is down, it tries up to `tries` more machines.
    Client { m: usize, tries: u32 },
    /// The periodic checks are due.
    Check,
    /// All faults end, and the machines are repaired.
    EndOfFaults,
    /// An administrator cleans up all failures after the end of the faults.
    FinalCleanup,
    /// The plan's injection with this index.
    Injection(usize),
    /// A closure that [`World::later`] has scheduled.
    Then(Box<dyn FnOnce(&mut World)>),
}

impl Event {
    /// The machine on which this event has to wait for the end of a pause, if it has to.
    pub(super) fn paused_recipient(&self, world: &World) -> Option<usize> {
        match self {
            // The node process handles these.
            Event::Wake { m, .. }
            | Event::Packet { m, .. }
            | Event::FromWitness { m, .. }
            | Event::Result { m, .. }
            | Event::FenceEnd { m, .. }
            | Event::Step { m, .. }
            | Event::Stored { m, .. }
            | Event::Scheduled { m, .. } => (world.now < world.machines[*m].resumes_at()).then_some(*m),
            // These also happen while only the node process is paused.
            Event::OpEnd { m, .. } | Event::StartProcess { m, .. } => {
                (world.now < world.machines[*m].paused_until).then_some(*m)
            }
            _ => None,
        }
    }
}
