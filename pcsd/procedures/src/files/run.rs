//! Takes the steps of a record, and undoes them after a failure or a cancellation.

use super::plan::{Step, Undo};
use super::{Action, Command, Entry, Nodes, Record, Reply};
use crate::{Claim, Ctx, Done, Stop};
use rhapsody_reports::{Report, messages};

/// One step for the runner.
pub struct Order<'a> {
    pub action: Action,
    pub nodes: &'a [String],
    pub record: &'a Record,
    pub command: &'a Command,
    /// The state of the nodes when the run began.
    pub seen: &'a Nodes,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Outcome {
    Done,
    /// It has failed on some node. Those that are `silent` may have done it all the same.
    Failed {
        done: Vec<String>,
        silent: Vec<String>,
    },
    /// The cluster has not answered, so the step may have taken effect or may still do so.
    Unknown,
}

impl Outcome {
    pub fn failed(done: Vec<String>, silent: Vec<String>) -> Outcome {
        Outcome::Failed { done, silent }
    }
}

/// What follows a step that was not done.
#[derive(Debug, PartialEq)]
pub(super) enum Remedy {
    /// The nodes' files agree, so the remaining steps are taken, and the command fails at the end.
    GoOn,
    Undo,
    /// The record stays.
    Halt,
}

pub(super) struct Run<'a> {
    ctx: &'a Ctx,
    command: &'a Command,
    record: Record,
    serial: u64,
    seen: Nodes,
    /// If the run continues an earlier one: the nodes that have the new corosync.conf.
    up_to_date: Option<Vec<String>>,
    /// The unfinished procedure that this one abandons. It comes back if this one is undone.
    replaced: Option<Record>,
    /// The steps of this run, with the nodes that they have changed.
    taken: Vec<Step>,
    /// The nodes that are known not to store the record.
    without_record: Vec<String>,
}

pub(super) fn remedy(record: &Record, outcome: &Outcome, is_resumed: bool) -> Remedy {
    let (earlier, rest) = record.plan.steps.split_at(record.done);
    let is_refused_change =
        *outcome != Outcome::Unknown && !matches!(record.kind, Claim::Key | Claim::ConfCopy);
    match rest.first().map(|step| step.action) {
        Some(Action::Forget | Action::ActivateDevice) => Remedy::GoOn,
        Some(Action::Reload) if rest.len() == 1 && record.kind != Claim::Addition && !is_refused_change => {
            Remedy::GoOn
        }
        _ if is_resumed || *outcome == Outcome::Unknown => Remedy::Halt,
        _ if earlier.iter().any(|step| step.action == Action::Reload) => Remedy::Halt,
        _ => Remedy::Undo,
    }
}

/// Whether no member has a new file yet. From then on, it is safer to finish.
pub(super) fn can_be_cancelled(record: &Record) -> bool {
    let mut done = record.plan.steps.iter().take(record.done);
    done.all(|step| matches!(step.action.undo(record.kind), Undo::Needless | Undo::Optional(_)))
}

impl<'a> Run<'a> {
    /// `serial` is the highest that a node has shown. One more is skipped, which a silent node may have stored.
    pub fn new(ctx: &'a Ctx, command: &'a Command, record: Record, serial: u64, seen: Nodes) -> Run<'a> {
        let (serial, taken, without_record) = (serial.saturating_add(1), Vec::new(), Vec::new());
        Run { ctx, command, record, serial, seen, up_to_date: None, replaced: None, taken, without_record }
    }

    pub fn resumed(self, up_to_date: Vec<String>) -> Run<'a> {
        Run { up_to_date: Some(up_to_date), ..self }
    }

    pub fn replacing(self, replaced: Option<Record>) -> Run<'a> {
        Run { replaced, ..self }
    }

    pub async fn finish(mut self) -> Done {
        let (ctx, is_resumed) = (self.ctx, self.up_to_date.is_some());
        let silent: Vec<&String> =
            self.record.nodes.iter().filter(|node| !self.seen.reached.contains(node)).collect();
        if self.record.kind == Claim::Removal && !silent.is_empty() {
            ctx.warning(messages::nodes_to_remove_unreachable(&silent));
        }
        if ctx.is_planted("ErasesFirst") && self.record.kind == Claim::Removal {
            self.record.plan.steps.rotate_right(1);
        }
        let mut result = Ok(());
        while let Some(step) = self.record.plan.steps.get(self.record.done).cloned() {
            if ctx.is_cancelled() && ctx.is_planted("CancelsAnywhere") {
                return self.store(None).await;
            }
            if ctx.is_cancelled() && !is_resumed && can_be_cancelled(&self.record) {
                ctx.report(Report::error(messages::procedure_cancelled(&self.record.title())));
                return Err(self.undo(None).await);
            }
            self.store(Some(self.record.clone())).await?;
            let nodes = self.targets(&step);
            let outcome = self.perform(step.action, &nodes).await?;
            match &outcome {
                Outcome::Failed { done, silent } => {
                    self.taken.push(Step { action: step.action, nodes: [done.as_slice(), silent].concat() });
                }
                Outcome::Done | Outcome::Unknown => self.taken.push(Step { action: step.action, nodes }),
            }
            if outcome != Outcome::Done {
                let remedy = remedy(&self.record, &outcome, is_resumed);
                if step.action == Action::Reload && remedy == Remedy::GoOn {
                    ctx.report(Report::error(messages::corosync_config_reload_not_possible()));
                }
                match remedy {
                    Remedy::GoOn => result = Err(Stop),
                    Remedy::Undo => return Err(self.undo(Some(step.action)).await),
                    Remedy::Halt => return Err(self.halt()),
                }
            }
            self.record.done += 1;
        }
        self.store(None).await.and(result)
    }

    /// The nodes of a step that need it.
    fn targets(&self, step: &Step) -> Vec<String> {
        let Nodes { reached, running, enabled } = &self.seen;
        let select = |among: &[String]| -> Vec<String> {
            step.nodes.iter().filter(|node| among.contains(node) && reached.contains(node)).cloned().collect()
        };
        let mut nodes = match step.action {
            Action::Reload | Action::Forget | Action::Start => select(running),
            Action::Enable => select(enabled),
            // One running node is enough. In a stopped cluster, each node has its own CIB.
            Action::RemoveWatchdogTimeout | Action::ZeroWatchdogTimeout if !running.is_empty() => {
                select(running).into_iter().take(1).collect()
            }
            _ => select(reached),
        };
        // A new host that has the file may have been started since, and must not be erased again.
        if matches!(step.action, Action::Reset | Action::CopyConf | Action::WriteConf) {
            nodes.retain(|node| !self.up_to_date.iter().flatten().any(|name| name == node));
        }
        nodes
    }

    async fn perform(&self, action: Action, nodes: &[String]) -> Done<Outcome> {
        self.require_lock()?;
        if nodes.is_empty() {
            if action == Action::Forget {
                self.ctx.warning(messages::node_remove_in_pacemaker_skipped(&self.record.nodes));
            }
            return Ok(Outcome::Done);
        }
        let order = Order { action, nodes, record: &self.record, command: self.command, seen: &self.seen };
        Ok(self.ctx.perform(order).await)
    }

    /// Without the lock, another command may be changing the same files.
    fn require_lock(&self) -> Done {
        if self.ctx.has_lock() || self.ctx.is_planted("IgnoresLostLock") {
            return Ok(());
        }
        self.ctx.report(Report::error(messages::procedure_lost_lock()));
        Err(if self.taken.is_empty() && self.record.done == 0 { Stop } else { self.halt() })
    }

    fn halt(&self) -> Stop {
        self.ctx.stop(messages::procedure_unfinished(&self.record.describe()))
    }

    /// Stores the record on this node and all that were reached. It fails only if no node has it before the first step.
    /// A later entry shows merely the progress, and a node that misses the last one fetches it.
    async fn store(&mut self, record: Option<Record>) -> Done {
        self.require_lock()?;
        if self.ctx.is_planted("KeepsNoRecord") {
            return Ok(());
        }
        self.serial = self.serial.saturating_add(1);
        let is_first = record.is_some() && self.taken.is_empty() && self.up_to_date.is_none();
        let mut nodes: Vec<String> = self.seen.reached.clone();
        nodes.push(self.ctx.own_name().await);
        nodes.sort();
        nodes.dedup();
        // A host that is to be added is erased first, and would take the record for that of its own cluster.
        nodes.retain(|node| self.record.kind != Claim::Addition || !self.record.nodes.contains(node));
        let (entry, mut is_stored) = (Entry { serial: self.serial, record }, false);
        for (node, reply) in self.ctx.exchange(&nodes, Some(&entry)).await {
            match reply {
                Reply::Has(_) => is_stored = true,
                Reply::Failed(reason) if !self.without_record.contains(&node) => {
                    self.ctx
                        .report(Report::warning(messages::procedure_not_recorded(&reason)).on_node(&node));
                    self.without_record.push(node);
                }
                Reply::Failed(_) | Reply::KeepsNone => {}
            }
        }
        if is_first && !is_stored && !self.command.force {
            let message = messages::procedure_not_recorded("no node has stored it, so nothing was changed");
            return Err(self.ctx.fail(Report::error(message).forceable("FORCE")));
        }
        Ok(())
    }

    /// Takes the steps back, the last one first. `failed` is the step that has failed, unless the task was cancelled.
    async fn undo(&mut self, failed: Option<Action>) -> Stop {
        let (mut not_restored, mut not_cleared, mut irreversible) = (Vec::new(), Vec::new(), Vec::new());
        for Step { action, nodes } in self.taken.clone().into_iter().rev() {
            let undo = action.undo(self.record.kind);
            let (Undo::Optional(action) | Undo::Required(action)) = undo else {
                irreversible.extend(nodes.into_iter().filter(|_| undo == Undo::Impossible));
                continue;
            };
            if self.ctx.is_planted("UndoesNothing") {
                continue;
            }
            let nodes = self.targets(&Step { action, nodes });
            let left = match self.perform(action, &nodes).await {
                Err(Stop) => return Stop,
                Ok(Outcome::Done) => continue,
                Ok(Outcome::Failed { done, .. }) => {
                    nodes.into_iter().filter(|node| !done.contains(node)).collect()
                }
                Ok(Outcome::Unknown) => nodes,
            };
            if undo == Undo::Required(action) {
                not_restored = left;
                break;
            }
            not_cleared = left;
        }
        self.report_undo(failed, &irreversible, &not_restored, &not_cleared);
        if !not_restored.is_empty() || !irreversible.is_empty() {
            return self.halt();
        }
        let replaced = self.replaced.take();
        let _ = self.store(replaced).await;
        Stop
    }

    fn report_undo(
        &self,
        failed: Option<Action>,
        erased: &[String],
        not_restored: &[String],
        not_cleared: &[String],
    ) {
        let message = match failed {
            Some(Action::WriteConf) => {
                Some(messages::corosync_config_distribution_failed_given_back(erased, not_restored))
            }
            Some(Action::Reload) => {
                Some(messages::corosync_config_reload_not_possible_given_back(erased, not_restored))
            }
            Some(Action::WriteKey) if not_restored.is_empty() => Some(messages::authkey_given_back()),
            _ => None,
        };
        message.into_iter().for_each(|message| self.ctx.report(Report::error(message)));
        if self.record.kind == Claim::Addition && not_restored.is_empty() && !self.taken.is_empty() {
            self.ctx.report(Report::error(messages::cluster_node_add_failed(not_cleared)));
        }
    }
}
