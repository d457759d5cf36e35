//! The state of an engine switch as the nodes report it, and the catching up of nodes that missed its end.

use super::state::{Finished, State};
use super::task::{self, Facts, Task};
use crate::commands::access::hosts::unreachable_report;
use crate::peers::PeerError;
use crate::run::{Ctx, Done, Stop};
use rhapsody_engine::EngineKind;
use rhapsody_reports::messages;
use rhapsody_requests::ENGINE_SWITCH_PART;
use rhapsody_requests::cluster::engine::EngineSwitch;

/// The nodes' responses at the beginning of a request.
#[derive(Default)]
pub struct Census {
    /// Each node that responded, with its description of itself.
    pub facts: Vec<(String, Facts)>,
    /// The nodes whose request failed.
    pub unreachable: Vec<(String, PeerError)>,
}

impl Census {
    pub async fn take(ctx: &Ctx) -> Done<Census> {
        let mut census = Census::default();
        for (node, response) in task::send(ctx, &ctx.nodes()?, Task::Describe).await {
            match response {
                Ok(facts) => census.facts.push((node, facts)),
                Err(error) => census.unreachable.push((node, error)),
            }
        }
        Ok(census)
    }

    /// The newest switch that any node has finished.
    pub fn last_finished(&self) -> Finished {
        self.facts
            .iter()
            .map(|(_, facts)| &facts.finished)
            .max_by_key(|last| last.serial)
            .cloned()
            .unwrap_or_default()
    }

    /// The switch in progress. One that any node has finished is over, whatever the others have recorded.
    pub fn unfinished(&self) -> Option<State> {
        let newest =
            self.facts.iter().filter_map(|(_, facts)| facts.state.as_ref()).max_by_key(|state| state.serial);
        newest.filter(|state| state.serial > self.last_finished().serial).cloned()
    }

    /// Returns the engine that the last switch ended with, and the nodes that missed its end; `None` if no node did.
    ///
    /// A node missed the end if it still has that switch in progress, or if it has not recorded the end and uses the
    /// other engine. This is meaningful only while there is no [`Census::unfinished`] switch.
    fn lagging_nodes(&self) -> Option<(EngineKind, Vec<String>)> {
        let serial = self.last_finished().serial;
        let (_, up_to_date) = self.facts.iter().find(|(_, facts)| facts.finished.serial == serial)?;
        let engine = up_to_date.engine;
        let is_behind = |facts: &Facts| {
            facts.state.is_some() || (facts.finished.serial < serial && facts.engine != engine)
        };
        let nodes: Vec<String> =
            self.facts.iter().filter(|(_, facts)| is_behind(facts)).map(|(node, _)| node.clone()).collect();
        (!nodes.is_empty()).then_some((engine, nodes))
    }

    /// Completes the last switch on the nodes that missed its end, and returns whether there were any. A dry run only
    /// names them. Fails if there are such nodes and the request is for the other engine.
    pub async fn catch_up(&self, ctx: &Ctx, request: &EngineSwitch) -> Done<bool> {
        let Some((engine, nodes)) = self.lagging_nodes() else { return Ok(false) };
        let missed = format!("{} missed the end of the last switch", nodes.join(", "));
        if engine != request.engine {
            let reason = format!("{missed}; run 'rhapsody cluster engine switch {engine}' first");
            return Err(ctx.stop(messages::engine_switch_refused(request.engine, &reason)));
        }
        let verb = if request.dry_run { "would join" } else { "will join" };
        ctx.info(messages::engine_switch_caveat(
            engine,
            format!("{missed}, and {verb} with the {engine} engine"),
        ));
        if !request.dry_run {
            task::run_on::<()>(ctx, &nodes, Task::CatchUp(engine, self.last_finished())).await?;
        }
        Ok(true)
    }

    /// Fails unless every node has responded.
    pub fn require_all(&self, ctx: &Ctx, to: EngineKind) -> Done {
        let reason = "every node must run this version of rhapsody-pcsd \
                      and be authenticated with 'rhapsody host auth'";
        if self.unreachable.is_empty() { Ok(()) } else { Err(self.refuse(ctx, to, reason)) }
    }

    /// Reports the unreachable nodes, and refuses the switch.
    pub fn refuse(&self, ctx: &Ctx, to: EngineKind, reason: &str) -> Stop {
        for (node, error) in &self.unreachable {
            ctx.report(unreachable_report(node, ENGINE_SWITCH_PART.name, error));
        }
        ctx.stop(messages::engine_switch_refused(to, reason))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// A node whose last finished switch has this serial.
    fn node(engine: EngineKind, finished_serial: u64) -> Facts {
        Facts {
            engine,
            enabled: false,
            has_rebooted: false,
            corosync_conf: String::new(),
            state: None,
            finished: Finished { serial: finished_serial, enabled: Vec::new() },
            leftover: None,
        }
    }

    /// Adds an unfinished switch to Pacemaker.
    fn switching(facts: Facts, serial: u64) -> Facts {
        let state = json!({
            "serial": serial, "from": "embedded", "to": "pacemaker", "step": "install", "enabled": [], "cib": "",
        });
        Facts { state: Some(serde_json::from_value(state).unwrap()), ..facts }
    }

    /// Names the nodes n1, n2 and so on.
    fn census(nodes: Vec<Facts>) -> Census {
        let facts = nodes.into_iter().enumerate().map(|(index, facts)| (format!("n{}", index + 1), facts));
        Census { facts: facts.collect(), unreachable: Vec::new() }
    }

    #[test]
    fn a_stale_node_does_not_repeat_a_finished_switch() {
        let stale = switching(node(EngineKind::Embedded, 0), 3);
        let census = census(vec![stale, node(EngineKind::Pacemaker, 9), node(EngineKind::Pacemaker, 0)]);
        assert!(census.unfinished().is_none());
        assert_eq!(census.lagging_nodes(), Some((EngineKind::Pacemaker, vec!["n1".to_owned()])));
    }

    #[test]
    fn an_unfinished_switch_continues_from_the_newest_state() {
        let nodes = [10, 11].map(|serial| switching(node(EngineKind::Embedded, 9), serial));
        assert_eq!(census(nodes.into()).unfinished().unwrap().serial, 11);
    }
}
