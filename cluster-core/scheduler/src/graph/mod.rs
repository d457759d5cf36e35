//! The transition: which actions are carried out, in what order.

mod guest;
mod load;
mod params;

use crate::actions::{
    ALWAYS, ActionIdx, IN_GRAPH, MIGRATABLE, MIN_RUNNABLE, ON_DC, OPTIONAL, PSEUDO, RUNNABLE, Relation, Task,
};
use crate::model::{Flags, NodeIdx, ResourceIdx, Variant};
use crate::order::flags::*;
use crate::plan::Plan;
use rhapsody_cib::duration;
use rhapsody_transition as wire;

impl Plan<'_> {
    /// Choose what has to be done, in the order of the graph.
    pub fn choose(&mut self) -> Vec<ActionIdx> {
        self.restore_real_starts();
        self.break_load_loops();
        let mut order: Vec<ActionIdx> = Vec::new();
        for rsc in self.c.top.clone() {
            self.add_resource(rsc, &mut order);
        }
        for i in (0..self.actions.len() as u32).rev() {
            self.add_action(ActionIdx(i), &mut order);
        }
        order
    }

    /// Write down what was chosen.
    pub fn transition(&mut self, chosen: &[ActionIdx]) -> wire::Transition {
        let mut actions = Vec::with_capacity(chosen.len());
        for a in chosen {
            let action = self.wire_action(*a);
            actions.push(action);
        }
        let ms = |text: &str| duration::parse_ms(text).unwrap_or(60_000);
        let o = &self.c.options;
        wire::Transition {
            actions,
            cluster_delay_ms: ms(&o.cluster_delay),
            fencing_timeout_ms: ms(&o.fencing_timeout),
            batch_limit: o.batch_limit,
            migration_limit: o.migration_limit.map(|n| n.max(0) as u32),
            start_failure_is_fatal: o.start_failure_is_fatal,
            recheck_at: self.c.recheck_at,
        }
    }

    /// A start stands for the end of a migration only as long as that can happen.
    fn restore_real_starts(&mut self) {
        for i in 0..self.actions.len() as u32 {
            let a = ActionIdx(i);
            let action = self.action(a);
            let (Some(rsc), Some(node)) = (action.rsc, action.node) else { continue };
            if action.task != Task::START || !action.is(PSEUDO) {
                continue;
            }
            let migratable = action.is(MIGRATABLE);
            let Some(from) = self.on_node(rsc, Task::MIGRATE_FROM, 0, node) else { continue };
            let arrives = self.action(from).is(RUNNABLE) && !self.action(from).is(OPTIONAL);
            if !migratable || !arrives {
                self.action_mut(a).clear(PSEUDO);
            }
        }
    }

    fn add_resource(&mut self, rsc: ResourceIdx, order: &mut Vec<ActionIdx>) {
        match self.c[rsc].variant {
            Variant::Clone => {
                for i in 0..self.own_actions(rsc).len() {
                    let a = self.own_actions(rsc)[self.own_actions(rsc).len() - 1 - i];
                    self.flags_of(a, None);
                }
                self.create_notifications(rsc);
                for c in self.children(rsc) {
                    self.add_resource(c, order);
                }
                self.add_own(rsc, order);
            }
            Variant::Bundle => {
                // Its own milestones come with all that is left.
                for part in self.children(rsc) {
                    self.add_resource(part, order);
                }
            }
            _ => {
                self.add_own(rsc, order);
                for c in self.children(rsc) {
                    self.add_resource(c, order);
                }
            }
        }
    }

    fn add_own(&mut self, rsc: ResourceIdx, order: &mut Vec<ActionIdx>) {
        for i in (0..self.own_actions(rsc).len()).rev() {
            let a = self.own_actions(rsc)[i];
            self.add_action(a, order);
        }
    }

    fn add_action(&mut self, a: ActionIdx, order: &mut Vec<ActionIdx>) {
        if self.action(a).is(IN_GRAPH) || !self.belongs(a) {
            return;
        }
        self.action_mut(a).set(IN_GRAPH);
        order.push(a);
    }

    /// Whether an action is part of the graph.
    fn belongs(&self, a: ActionIdx) -> bool {
        let action = self.action(a);
        if !action.is(RUNNABLE) || (action.is(OPTIONAL) && !action.is(ALWAYS)) {
            return false;
        }
        if let Some(rsc) = action.rsc
            && !self.c[rsc].is_managed()
            && !matches!(action.task, Task::MONITOR | Task::CANCEL)
        {
            return false;
        }
        if action.is(PSEUDO) || matches!(action.task, Task::STONITH | Task::DO_SHUTDOWN) {
            return true;
        }
        let Some(node) = action.node else { return false };
        let n = &self.c[node];
        if action.is(ON_DC) || (n.is_guest() && !n.requires_reset) {
            return true;
        }
        n.online && !n.unclean
    }

    /// What an action waits for, once each, by number; with `all`, also what need not be done.
    pub(crate) fn inputs(&self, a: ActionIdx, all: bool) -> Vec<ActionIdx> {
        let mut before: Vec<Relation> = self.action(a).before.clone();
        before.sort_by_key(|r| r.other);
        let mut merged: Vec<Relation> = Vec::with_capacity(before.len());
        for r in before {
            match merged.last_mut() {
                Some(last) if last.other == r.other => last.flags |= r.flags,
                _ => merged.push(r),
            }
        }
        merged.retain(|r| r.flags != 0);
        let going_on = if all { Vec::new() } else { self.starts_that_go_on(a, &merged) };
        merged.retain(|r| all || self.is_input(a, *r));
        let mut inputs: Vec<ActionIdx> = merged.into_iter().map(|r| r.other).chain(going_on).collect();
        inputs.sort_unstable();
        inputs.dedup();
        inputs
    }

    /// What was ordered after a clone or a group of which a part is being started: the milestones of the
    /// whole are behind it already, for that part counts as active.
    fn starts_that_go_on(&self, a: ActionIdx, before: &[Relation]) -> Vec<ActionIdx> {
        let then = self.action(a);
        let mut starts = Vec::new();
        if !self.live || then.is(PSEUDO) || !matches!(then.task, Task::START | Task::PROMOTE) {
            return starts;
        }
        let is_behind = |first: &ActionIdx| {
            let first = self.action(*first);
            // Or "enough of them run", of a set or with `clone-min`.
            let is_milestone = first.task == Task::RUNNING || first.is(MIN_RUNNABLE);
            first.is(PSEUDO) && first.is(OPTIONAL) && is_milestone && first.rsc != then.rsc
        };
        let mut milestones: Vec<ActionIdx> = before.iter().map(|r| r.other).filter(is_behind).collect();
        // What its group or clone is ordered after.
        let wholes = std::iter::successors(then.rsc, |part| self.c[*part].parent).skip(1);
        for whole in wholes.flat_map(|whole| self.own_actions(whole)).map(|a| self.action(*a)) {
            if whole.task == then.task {
                milestones
                    .extend(whole.before.iter().filter(|r| r.flags != 0).map(|r| r.other).filter(is_behind));
            }
        }
        while let Some(milestone) = milestones.pop() {
            let parts = || self.action(milestone).before.iter().map(|r| r.other);
            // Those of the groups in a clone.
            milestones.extend(parts().filter(is_behind));
            starts.extend(parts().filter(|part| self.goes_on_for(*part, then.node)));
        }
        starts
    }

    /// A start that whatever comes after it on a node has to await: of a clone that of the instance there,
    /// unless it is the first of all.
    fn goes_on_for(&self, start: ActionIdx, node: Option<NodeIdx>) -> bool {
        let action = self.action(start);
        let Some(rsc) = action.rsc.filter(|rsc| self.c[*rsc].is(Flags::START_PENDING)) else { return false };
        if action.task != Task::START || !self.belongs(start) {
            return false;
        }
        let whole = &self.c[self.c.top_of(rsc)];
        let runs = |part: &ResourceIdx| {
            let part = &self.c[*part];
            !part.active.is_empty() && !part.is(Flags::START_PENDING)
        };
        action.node == node || whole.variant != Variant::Clone || !whole.children.iter().any(runs)
    }

    fn is_input(&self, a: ActionIdx, r: Relation) -> bool {
        if r.flags == 0 {
            return false;
        }
        let first = self.action(r.other);
        let then = self.action(a);
        let only_order = r.flags & !(FIRST_IMPLIES_THEN_GRAPHED | THEN_IMPLIES_FIRST_GRAPHED | ORDERED) == 0;
        if !first.is(RUNNABLE) && (only_order || r.flags & (COUNTS_RUNNABLE | UNMIGRATABLE_THEN_BLOCKS) != 0)
        {
            return false;
        }
        if r.flags == ORDERED && first.task == Task::STOP && first.is(MIGRATABLE) {
            // The end of a live migration; who has to wait for it says so with more than a mere order.
            return false;
        }
        if r.flags & IF_FIRST_UNMIGRATABLE != 0 && first.is(MIGRATABLE) {
            return false;
        }
        // A mere order is no reason to wait for a stop that may be part of a migration.
        if r.flags == ORDERED && first.is(MIGRATABLE) && first.key_task == Task::STOP {
            return false;
        }
        let different = |x: Option<crate::model::NodeIdx>, y: Option<crate::model::NodeIdx>| matches!((x, y), (Some(x), Some(y)) if x != y);
        if r.flags == IF_ON_SAME_NODE_OR_TARGET {
            let place = match then.rsc {
                Some(rsc) if then.task == Task::MIGRATE_TO => self.c[rsc].assigned,
                _ => then.node,
            };
            if different(first.node, place) || first.is(OPTIONAL) {
                return false;
            }
        } else if r.flags & IF_REQUIRED_ON_SAME_NODE != 0 {
            if different(first.node, then.node) || first.is(OPTIONAL) {
                return false;
            }
        } else if let (Some(x), Some(y)) = (first.rsc, then.rsc)
            && x != y
            && self.c[x].is(Flags::FAILED)
            && !self.c[x].is_managed()
            && first.key_task == Task::STOP
            && self.c.is_clone(y)
        {
            return false;
        }
        // An input that cannot be carried out stays: it keeps this action from firing.
        !first.is(OPTIONAL) || first.is(ALWAYS) || self.belongs(r.other)
    }
}
