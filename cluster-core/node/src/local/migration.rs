//! The target's and the source's side of a live migration; see [`crate::replica::migration`].

use super::{Context, Job, LocalOperations, Purpose, Reads};
use crate::NodeId;
use crate::coverage::cover;
use crate::ocf::Task;
use crate::replica::entry::{Intent, Outcome};
use crate::replica::migration::ARRIVING;
use std::collections::BTreeSet;

impl LocalOperations {
    /// Records the arrival if the intent migrates a resource to this node.
    pub(super) fn expect_arrival(&mut self, cx: &mut Context, intent: &Intent) {
        let Some((source, target)) = intent.migration().filter(|_| intent.task == Task::MigrateTo) else {
            return;
        };
        if target == cx.name(cx.me()) {
            cover!(ArrivalRecorded);
            self.remember_arrival(cx, intent);
            self.publish_arrival(cx, &intent.resource.id, Some(source));
        }
    }

    /// Restores arrival records that were lost by a reboot, or by a stop that the source did not see. `at_rest` has the
    /// members without pending operations.
    pub fn catch_up_on_arrivals(&mut self, cx: &mut Context, at_rest: &BTreeSet<NodeId>) {
        let (me, name) = (cx.me(), cx.name(cx.me()));
        let mut arrivals = Vec::new();
        let may_be_migrating = |id: &NodeId| *id != me && !at_rest.contains(id);
        for (_, state) in cx.status().nodes.iter().filter(|(id, _)| may_be_migrating(id)) {
            for (resource, migrate_to) in
                state.pending().filter(|(_, migrate_to)| migrate_to.task == Task::MigrateTo)
            {
                let to_this_node = migrate_to
                    .migration
                    .as_ref()
                    .filter(|(_, target)| *target == name && cx.sends(state, migrate_to));
                arrivals.extend(to_this_node.map(|(source, _)| (resource.to_owned(), source.clone())));
            }
        }
        for (resource, source) in arrivals {
            self.publish_arrival(cx, &resource, Some(source));
        }
    }

    /// Clears the arrival record once a local result shows the resource's state.
    pub(super) fn settle_arrival(&mut self, cx: &mut Context, outcome: &Outcome) {
        let (id, record) = (&outcome.resource.id, &outcome.record);
        if self.state.arrives_from(id).is_none() {
            return;
        }
        let shows_state = match record.task {
            // A node that is declared fenced has no quorum, and cannot wait until the source is fenced.
            Task::Stop => self.is_declared_fenced() || !cx.may_yet_arrive(&self.state, id),
            Task::Start | Task::MigrateFrom => true,
            Task::Monitor => record.interval_ms == 0 && !cx.may_yet_arrive(&self.state, id),
            _ => false,
        };
        if shows_state {
            self.publish_arrival(cx, id, None);
        }
    }

    fn publish_arrival(&mut self, cx: &mut Context, resource: &str, source: Option<String>) {
        self.publish_attribute(cx, &format!("{ARRIVING}{resource}"), source.as_deref());
    }
}

impl Reads<'_> {
    /// A `migrate_to` waits until its target has recorded the arrival. The intent may have reached only the source.
    pub(super) fn awaits_target(&self, job: &Job) -> bool {
        let intent = &job.intent;
        let is_migrate_to = intent.task == Task::MigrateTo && job.purpose == Purpose::Ordered;
        let target = intent.migration().filter(|_| is_migrate_to).and_then(|(_, target)| self.id_of(&target));
        let state = target.and_then(|id| self.state_of(id));
        state.is_some_and(|state| state.arrives_from(&intent.resource.id).is_none())
    }
}
