//! The choice of a node for one unit (Pacemaker Explained, "Allocation Details").

use super::rows::ABSENT;
use super::{Board, Placed};
use crate::config::{INFINITY, NodeIdx, PlacementStrategy, ResourceIdx, Role};
use crate::lower::Source;
use std::cmp::Ordering;

impl Board<'_> {
    pub(super) fn choose(&mut self, unit: ResourceIdx, favourite: Option<NodeIdx>) {
        let state = &self.cluster.observed[unit];
        let stopped_by = self.facts.item(unit).ceiling.as_ref().filter(|(role, _)| *role == Role::Stopped);
        if let Some((_, source @ (Source::TargetRole | Source::OnFail | Source::Shutdown))) = stopped_by {
            self.revise(unit, |_, draft| draft.ban_everywhere(source));
        }
        self.follow_remote_host(unit);
        if !self.config[unit].is_removed() {
            self.report_unit(unit);
        }

        let node = if !state.managed {
            self.current_node(unit)
        } else if stopped_by.is_some() {
            None
        } else {
            let favourite = self.keep_to_capacity(unit, favourite.or(state.migration.map(|m| m.target)));
            self.pick(unit, favourite)
        };
        self.assign(unit, node);
    }

    /// If a container is on a remote node, its connection is made from where that node's is.
    fn follow_remote_host(&mut self, unit: ResourceIdx) {
        let Some(container) = self.config[unit].container.filter(|_| self.config[unit].connects.is_some())
        else {
            return;
        };
        let Some(outer) = self.node_of(container).and_then(|host| self.config[host].connection) else {
            return;
        };
        if let Some(placed) = self.placed[outer.index()] {
            self.ban_where(unit, &Source::Container(container), |node| Some(node) != placed.node);
        }
    }

    fn pick(&self, unit: ResourceIdx, favourite: Option<NodeIdx>) -> Option<NodeIdx> {
        let row = &self.rows[unit];
        let is_candidate = |node: NodeIdx| self.usable[node.index()] && row[node.index()] >= 0;
        let current = self.current_node(unit);
        let best = self.best_node(row, current, is_candidate)?;
        let is_as_good = |&node: &NodeIdx| is_candidate(node) && row[node.index()] == row[best.index()];
        // Without any score above zero, spreading the load is worth a move.
        // The instances of a unique clone are spread at any score (rebalance-unique-clones).
        let is_spread = self.config[unit].instance.is_some() && self.config[unit].unique;
        let stays = current.filter(|_| row[best.index()] > 0 && !is_spread);
        favourite.filter(is_as_good).or(stays.filter(is_as_good)).or(Some(best))
    }

    /// The best of the nodes that pass the filter: by score, by the placement strategy, then by name.
    pub(super) fn best_node(
        &self,
        row: &[i32],
        current: Option<NodeIdx>,
        filter: impl Fn(NodeIdx) -> bool,
    ) -> Option<NodeIdx> {
        let nodes = self.config.node_indices().filter(|&node| row[node.index()] != ABSENT && filter(node));
        nodes.min_by(|&a, &b| {
            let score = |node: NodeIdx| if self.usable[node.index()] { row[node.index()] } else { -INFINITY };
            let by_name = || self.config[a].name.cmp(&self.config[b].name);
            score(b).cmp(&score(a)).then_with(|| self.by_strategy(a, b, current)).then_with(by_name)
        })
    }

    fn by_strategy(&self, a: NodeIdx, b: NodeIdx, current: Option<NodeIdx>) -> Ordering {
        let by_capacity = match self.config.settings.placement {
            PlacementStrategy::Minimal => return Ordering::Equal,
            PlacementStrategy::Balanced => self.capacities.compare(b, a),
            PlacementStrategy::Default | PlacementStrategy::Utilization => Ordering::Equal,
        };
        let by_load = self.load[a.index()].cmp(&self.load[b.index()]);
        by_capacity.then(by_load).then((current == Some(b)).cmp(&(current == Some(a))))
    }

    fn assign(&mut self, unit: ResourceIdx, node: Option<NodeIdx>) {
        let state = &self.cluster.observed[unit];
        let role = match node {
            None => Role::Stopped,
            Some(_) if !self.config.is_promotable(unit) => Role::Started,
            Some(_) if !state.managed => state.role.max(Role::Unpromoted),
            Some(_) => Role::Unpromoted,
        };
        self.placed[unit.index()] = Some(Placed { node, role, promotion_score: None });
        if let Some(node) = node {
            self.order.push(unit);
            self.load[node.index()] += 1;
            self.capacities.take(unit, node);
            self.report_utilization(unit, node);
        }
        if let Some(remote) = self.config[unit].connects {
            // What runs in a bundle is stopped for want of the connection, and not for want of a node.
            let stays = self.config[remote].reserved_for.is_some();
            self.usable[remote.index()] =
                (node.is_some() || stays) && self.cluster.can_host_once_online(remote);
        }
    }
}
