//! Merges repeated `notify` operations of clones, and cancels those that a new view has made obsolete.

use super::{Context, Job, LocalOperations, Purpose, Reads};
use crate::coverage::cover;
use crate::membership::view::View;
use crate::ocf::Task;
use crate::replica::entry::Intent;
use crate::{NodeId, Output};

impl LocalOperations {
    /// A notification is not in the history, so the DC repeats one that is late. If the original is still the
    /// resource's last job, that job takes over the new transition key, and this returns true.
    pub(super) fn merge_repeated_notification(&mut self, cx: &mut Context, intent: &Intent) -> bool {
        if intent.task != Task::Notify {
            return false;
        }
        let resource = &intent.resource.id;
        let running = self.running.values_mut().filter(|job| job.intent.resource.id == *resource);
        let queued = self.queues.get_mut(resource).into_iter().flatten();
        let last = running.chain(queued).rfind(|job| job.purpose != Purpose::Repeat);
        let Some(job) = last.filter(|job| job.intent.key == intent.key && job.intent.params == intent.params)
        else {
            return false;
        };
        job.intent.transition_key.clone_from(&intent.transition_key);
        let job = job.clone();
        self.remember_job(cx, &job);
        true
    }

    /// An agent that is notified about a lost node may wait for that node, and block the resource's other operations.
    pub(super) fn cancel_obsolete_notifications(&mut self, cx: &mut Context, previous: Option<&View>) {
        let Some(previous) = previous else { return };
        let lost_nodes = lost_since(cx, previous);
        if lost_nodes.is_empty() {
            return;
        }
        for (&id, job) in &self.running {
            if notifies_about(job, &lost_nodes) {
                cover!(ObsoleteNotificationCancelled);
                cx.output(Output::Cancel(id));
            }
        }
        self.cancel_queued(cx, "it is about a node that is gone", |_, job| notifies_about(job, &lost_nodes));
    }
}

/// The names of the previous members that are missing from the current view, and have not shut down.
fn lost_since(cx: &Reads, previous: &View) -> Vec<String> {
    let Some(view) = cx.view() else { return Vec::new() };
    let is_lost = |id: &NodeId| {
        !view.members.contains_key(id) && cx.status().nodes.get(id).is_some_and(|state| state.expected)
    };
    previous.members.keys().copied().filter(is_lost).map(|id| cx.name(id)).collect()
}

/// Whether the job is a notification about an instance on one of these nodes.
fn notifies_about(job: &Job, nodes: &[String]) -> bool {
    let node_lists = job.intent.params.iter().filter(|(name, _)| lists_nodes_of_instances(name));
    let mut listed_nodes = node_lists.flat_map(|(_, list)| list.split_whitespace());
    job.intent.task == Task::Notify && listed_nodes.any(|listed| nodes.iter().any(|node| node == listed))
}

/// Whether the parameter lists the nodes of certain instances, like `CRM_meta_notify_stop_uname`. The two exceptions list
/// nodes whether or not they have an instance.
fn lists_nodes_of_instances(parameter: &str) -> bool {
    parameter.starts_with("CRM_meta_notify_")
        && parameter.ends_with("_uname")
        && !parameter.ends_with("_all_uname")
        && !parameter.ends_with("_available_uname")
}
