//! The thread that runs the scheduler, and the one that compresses and saves its inputs.

use super::{SCHEDULER_THREAD, STACK_BYTES};
use crate::node_process::LoopEvent;
use crate::store::transitions::Inputs;
use crate::threads;
use rhapsody_cib::ClusterOptions;
use rhapsody_host::Paths;
use rhapsody_node::{Basis, Cib, CibSnapshot, Runner};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};

/// The limit of scheduler inputs that wait to be compressed. Further ones are dropped.
const WAITING_INPUTS_MAX: usize = 4;
/// Scheduling a deeply nested configuration needs a large stack.
const SCHEDULER_STACK_BYTES: usize = 8 << 20;

pub(super) enum Job {
    /// Computes the transition for the driver's request with this number. `now` is in seconds since 1970.
    Compute { request: u64, snapshot: Box<CibSnapshot>, basis: Box<Basis>, now: i64 },
    /// Drops a finished transition.
    Free(Box<Runner>),
}

/// A CIB that the scheduler has run on, to be saved for a replay.
struct SavedInput {
    xml: String,
    /// The value of `pe-input-series-max`.
    series_max: i64,
}

impl SavedInput {
    fn new(mut cib: Cib, now: i64) -> SavedInput {
        // Records the time, so that a replay makes the same decisions.
        let root = cib.root();
        cib.set_attr(root, "execution-date", &now.to_string());
        let series_max = ClusterOptions::at(&cib, now).integer("pe-input-series-max");
        SavedInput { xml: cib.to_xml(), series_max }
    }
}

pub(super) fn start(paths: &Paths, to_loop: SyncSender<LoopEvent>) -> std::io::Result<Sender<Job>> {
    let (to_saver, waiting_inputs) = sync_channel::<SavedInput>(WAITING_INPUTS_MAX);
    let mut inputs = Inputs::open(&paths.transitions());
    threads::spawn("inputs", STACK_BYTES, move || {
        for input in waiting_inputs {
            inputs.store(&input.xml, input.series_max);
        }
    })?;
    let (queue, jobs) = channel();
    threads::spawn(SCHEDULER_THREAD, SCHEDULER_STACK_BYTES, move || run_jobs(&jobs, &to_saver, &to_loop))?;
    Ok(queue)
}

fn run_jobs(jobs: &Receiver<Job>, to_saver: &SyncSender<SavedInput>, to_loop: &SyncSender<LoopEvent>) {
    for job in jobs {
        match job {
            Job::Compute { request, snapshot, basis, now } => {
                let cib = snapshot.write();
                let transition = compute_transition(&cib, *basis, now);
                let is_empty = transition.as_ref().is_ok_and(|runner| runner.transition().actions.is_empty());
                if to_loop.send(LoopEvent::Scheduled { request, transition }).is_err() {
                    return;
                }
                if !is_empty {
                    let _ = to_saver.try_send(SavedInput::new(cib, now));
                }
            }
            Job::Free(runner) => drop(runner),
        }
    }
}

/// A panic becomes an error, so that a configuration cannot end the core.
fn compute_transition(cib: &Cib, basis: Basis, now: i64) -> Result<Box<Runner>, String> {
    let compute = move || {
        let options = rhapsody_scheduler::Options { now, live: true, ..Default::default() };
        let transition = rhapsody_scheduler::schedule(cib, &options).transition;
        basis.prepare(transition)
    };
    catch_unwind(AssertUnwindSafe(compute))
        .map_err(|_| "the scheduler failed on this configuration".to_owned())
}
