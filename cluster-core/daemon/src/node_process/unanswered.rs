//! What the executor was told to run and has not reported.
//!
//! It reports the end of everything, also of what hangs in the kernel. An executor that is late by more than
//! that stands still itself: then nothing is watched on this node, and nothing can be stopped.

use crate::executor::protocol::Run;
use std::collections::BTreeMap;

/// Later than this it must have said something.
const GRACE_MS: u64 = 10_000;
/// After that it is looked again: this process may have slept as well, and the result be on its way.
const AGAIN_MS: u64 = 2_000;

#[derive(Default)]
pub struct Unanswered {
    runs: BTreeMap<u64, Waiting>,
}

struct Waiting {
    run: Run,
    due_ms: u64,
    step: Step,
}

#[derive(PartialEq)]
enum Step {
    Awaited,
    Late,
    /// Another executor has it.
    HandedOn,
}

/// What is to be done about it.
#[derive(Debug, PartialEq)]
pub enum Silence {
    /// The executor stands still; what it was to do.
    Executor(String),
    /// Its successor does not report it either: the result is unknown.
    Operation(u64),
}

impl Unanswered {
    pub fn add(&mut self, run: Run, now_ms: u64) {
        let due_ms = due(&run, now_ms);
        self.runs.insert(run.id, Waiting { run, due_ms, step: Step::Awaited });
    }

    pub fn remove(&mut self, id: u64) {
        self.runs.remove(&id);
    }

    pub fn runs(&self) -> impl Iterator<Item = &Run> {
        self.runs.values().map(|waiting| &waiting.run)
    }

    pub fn deadline(&self) -> Option<u64> {
        self.runs.values().map(|waiting| waiting.due_ms).min()
    }

    pub fn overdue(&mut self, now_ms: u64) -> Option<Silence> {
        let waiting = self.runs.values_mut().find(|waiting| now_ms >= waiting.due_ms)?;
        match waiting.step {
            Step::Awaited => {
                (waiting.step, waiting.due_ms) = (Step::Late, now_ms + AGAIN_MS);
                None
            }
            Step::Late => {
                let label = waiting.run.label.clone();
                for waiting in self.runs.values_mut() {
                    waiting.due_ms = waiting.due_ms.max(due(&waiting.run, now_ms));
                    if waiting.step == Step::Late {
                        waiting.step = Step::HandedOn;
                    }
                }
                Some(Silence::Executor(label))
            }
            Step::HandedOn => {
                let id = waiting.run.id;
                self.runs.remove(&id);
                Some(Silence::Operation(id))
            }
        }
    }
}

fn due(run: &Run, now_ms: u64) -> u64 {
    let command = &run.command;
    now_ms.saturating_add(command.timeout_ms.saturating_add(2 * command.grace_ms + GRACE_MS))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_agents_run::exec::Command;

    fn run(id: u64, timeout_ms: u64) -> Run {
        let command = Command { grace_ms: 1000, ..Command::new("/bin/true") }.timeout_ms(timeout_ms);
        Run { id, tag: String::new(), label: format!("r{id}"), command, start_before_mono_ms: None }
    }

    #[test]
    fn who_is_silent_is_replaced_once_and_then_the_operation_is_given_up() {
        let mut unanswered = Unanswered::default();
        unanswered.add(run(1, 5000), 0);
        unanswered.add(run(2, 90_000), 0);
        assert_eq!((unanswered.deadline(), unanswered.overdue(16_999)), (Some(17_000), None));
        // Perhaps everybody slept.
        assert_eq!((unanswered.overdue(60_000), unanswered.deadline()), (None, Some(62_000)));
        assert_eq!(unanswered.overdue(62_000), Some(Silence::Executor("r1".to_owned())));
        assert_eq!((unanswered.overdue(78_999), unanswered.deadline()), (None, Some(79_000)));
        assert_eq!(unanswered.overdue(79_000), Some(Silence::Operation(1)));
        unanswered.remove(2);
        assert_eq!(unanswered.deadline(), None);
    }
}
