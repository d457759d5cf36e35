//! Handles nodes that fail during an engine switch. The switch fences them and finishes without them, and they catch up
//! later.

use super::node::{self, Facts, Task};
use super::state::{Finished, State};
use crate::commands::cluster::refused;
use crate::commands::hosts::unreachable_report;
use crate::commands::{Ctx, Done, Stop};
use crate::peers::PeerError;
use rhapsody_api::core::{FenceAction, FenceEvent, FenceState};
use rhapsody_api::{Report, messages};
use rhapsody_conf::Conf;
use rhapsody_engine::EngineKind;
use rhapsody_rest::ENGINE_SWITCH_PART;
use rhapsody_rest::cluster::engine::EngineSwitch;

/// The nodes' responses at the beginning of a request.
#[derive(Default)]
pub struct Census {
    pub facts: Vec<(String, Facts)>,
    /// The nodes whose request failed.
    unreachable: Vec<(String, PeerError)>,
}

impl Census {
    pub async fn take(ctx: &Ctx) -> Done<Census> {
        let mut census = Census::default();
        for (node, response) in node::send_task(ctx, &ctx.nodes()?, Task::Describe).await {
            match response {
                Ok(facts) => census.facts.push((node, facts)),
                Err(error) => census.unreachable.push((node, error)),
            }
        }
        Ok(census)
    }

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

    /// Returns the cluster's engine and the nodes that missed the end of the switch to it, if there are any.
    fn lagging_nodes(&self) -> Option<(EngineKind, Vec<String>)> {
        let serial = self.last_finished().serial;
        let engine = self.facts.iter().find(|(_, facts)| facts.finished.serial == serial)?.1.engine;
        let is_behind = |facts: &Facts| {
            facts.state.is_some() || (facts.finished.serial < serial && facts.engine != engine)
        };
        let nodes: Vec<String> =
            self.facts.iter().filter(|(_, facts)| is_behind(facts)).map(|(node, _)| node.clone()).collect();
        (!nodes.is_empty()).then_some((engine, nodes))
    }

    /// Completes the last switch on the nodes that missed its end. Returns whether there were any.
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
            node::run_on::<()>(ctx, &nodes, Task::CatchUp(engine, self.last_finished())).await?;
        }
        Ok(true)
    }

    /// Fails unless every node has responded.
    pub fn require_all(&self, ctx: &Ctx, to: EngineKind) -> Done {
        let reason = "every node must run this version of rhapsody-pcsd and be authenticated with 'rhapsody host auth'";
        if self.unreachable.is_empty() { Ok(()) } else { Err(self.refuse(ctx, to, reason)) }
    }

    fn refuse(&self, ctx: &Ctx, to: EngineKind, reason: &str) -> Stop {
        for (node, error) in &self.unreachable {
            ctx.report(unreachable_report(node, ENGINE_SWITCH_PART.name, error));
        }
        ctx.stop(messages::engine_switch_refused(to, reason))
    }

    /// Leaves out the nodes that have died since the last request, and returns whether there are any.
    pub async fn leave_out(&self, ctx: &Ctx, state: &mut State, request: &EngineSwitch) -> Done<bool> {
        let to = state.to;
        if state.left_out.contains(&crate::cluster_files::own_name(&ctx.app)) {
            return Err(self.refuse(
                ctx,
                to,
                "the switch went on without this node; finish it on another one",
            ));
        }
        let lost: Vec<_> =
            self.unreachable.iter().filter(|(node, _)| !state.left_out.contains(node)).collect();
        if lost.is_empty() {
            return Ok(false);
        }
        let online = online(ctx).await;
        if lost.iter().any(|(node, error)| online.contains(node) || shows_host_is_up(error)) {
            return self.require_all(ctx, to).map(|()| false);
        }
        if !request.force_flags.skip_offline() {
            return Err(self.refuse(
                ctx,
                to,
                "a node was lost; repeat the command to fence it and continue without it",
            ));
        }
        state.left_out.extend(lost.iter().map(|(node, _)| node.clone()));
        self.check_quorum(ctx, state, request.force_flags.force())?;
        for (node, _) in lost {
            state.to_fence.insert(node.clone(), rhapsody_host::unix_seconds() as i64);
            ctx.warning(messages::engine_switch_caveat(
                to,
                format!("Node '{node}' does not answer, and will be fenced"),
            ));
        }
        // The lost node may have recorded one step more than the others.
        state.serial += 1;
        Ok(true)
    }

    /// Fails unless the nodes that continue the switch have quorum without those that are left out.
    fn check_quorum(&self, ctx: &Ctx, state: &State, forced: bool) -> Done {
        let conf = self.facts.first().and_then(|(_, facts)| Conf::parse(&facts.corosync_conf).ok());
        let settings = conf.unwrap_or_default().settings();
        let votes = |is_out| -> u32 {
            settings
                .nodes
                .iter()
                .filter(|node| state.left_out.contains(&node.name) == is_out)
                .map(|node| node.votes)
                .sum()
        };
        let (present, absent) = (votes(false), votes(true));
        let half_suffices = settings.quorum.two_node || settings.quorum.device.is_some();
        if present < absent || (present == absent && !half_suffices) {
            return Err(self.refuse(ctx, state.to, "the nodes that answer have no quorum"));
        }
        if present == absent && !forced && self.facts.iter().all(|(_, facts)| facts.has_rebooted) {
            let reason =
                "the other half may have gone on while this one was down, and its changes would be lost";
            return Err(
                ctx.fail(Report::error(messages::engine_switch_refused(state.to, reason)).forceable("FORCE"))
            );
        }
        Ok(())
    }
}

/// Whether the error shows that the host is up. It is not fenced for a stopped, busy or misconfigured pcsd.
fn shows_host_is_up(error: &PeerError) -> bool {
    !matches!(error, PeerError::Unreachable(reason) if !reason.to_lowercase().contains("refused"))
}

async fn online(ctx: &Ctx) -> Vec<String> {
    let members = ctx.app.engine().members().await.map(|view| view.members).unwrap_or_default();
    members.into_iter().filter(|member| member.online).map(|member| member.name).collect()
}

/// Fences the nodes that were left out. They may still run their resources, which the new engine cannot know.
pub async fn fence(ctx: &Ctx, state: &mut State) -> Done {
    let engine = ctx.app.engine();
    while let Some((node, since)) = state.to_fence.pop_first() {
        let history = engine.fence_history().await.map_err(|error| refused(ctx, &error))?;
        let is_fenced_since = |event: &FenceEvent| {
            event.target == node
                && event.action != "on"
                && event.state == FenceState::Success
                && event.completed >= Some(since)
        };
        if !history.iter().any(is_fenced_since)
            && !online(ctx).await.contains(&node)
            && let Err(error) = engine.fence(node.clone(), FenceAction::Reboot).await
        {
            let reason = format!(
                "node '{node}' was not fenced ({error}); if it is off, run 'rhapsody stonith confirm {node}'"
            );
            return Err(ctx.stop(messages::engine_switch_refused(state.to, &reason)));
        }
    }
    if !state.left_out.is_empty() && !engine.quorum().await.map_err(|error| refused(ctx, &error))?.quorate {
        engine.cancel_wait_for_all().await.map_err(|error| refused(ctx, &error))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn census(nodes: &[(&str, Option<u64>, u64)]) -> Census {
        let facts = |(index, (engine, recorded, finished)): (usize, &(&str, Option<u64>, u64))| {
            let state = recorded.map(|serial| {
                json!({"serial": serial, "from": "embedded", "to": "pacemaker", "step": "install", "enabled": [], "cib": ""})
            });
            let facts = json!({
                "engine": engine, "enabled": false, "has_rebooted": false, "corosync_conf": "", "state": state,
                "finished": {"serial": finished, "enabled": []},
            });
            (format!("n{}", index + 1), serde_json::from_value(facts).unwrap())
        };
        Census { facts: nodes.iter().enumerate().map(facts).collect(), unreachable: Vec::new() }
    }

    #[test]
    fn a_stale_node_does_not_repeat_a_finished_switch() {
        let over = census(&[("embedded", Some(3), 0), ("pacemaker", None, 9), ("pacemaker", None, 0)]);
        assert!(over.unfinished().is_none());
        assert_eq!(over.lagging_nodes(), Some((EngineKind::Pacemaker, vec!["n1".to_owned()])));
        let running = census(&[("embedded", Some(10), 9), ("embedded", Some(11), 9)]);
        assert_eq!(running.unfinished().unwrap().serial, 11);
    }
}
