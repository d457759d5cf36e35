//! Tries a new or changed health check before it becomes part of the configuration. A wrong check would stop a sound
//! service on one node after the other, and so would a node that lacks its agent.

use super::resource::{check_change, nodes_of};
use super::{Ctx, Done, Stop, on_nodes};
use crate::peers::PeerError;
use rhapsody_agents_catalog::AgentName;
use rhapsody_agents_run::by_hand::Call;
use rhapsody_agents_run::exec::End;
use rhapsody_agents_run::surroundings::Surroundings;
use rhapsody_api::{Message, Report, messages};
use rhapsody_cib::{Cib, Element};
use rhapsody_engine::{AttributeUpdate, node_state};
use rhapsody_ops::nvset;
use rhapsody_ops::resource::check::{self, NODE_CHECK, SERVICE_CHECK};
use rhapsody_ops::resource::tree;
use rhapsody_rest::readiness::Document;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::time::Duration;

/// The timeout of the agent, which uses at most half of it for one attempt.
const AGENT_TIMEOUT: Duration = Duration::from_secs(30);
const NODE_TIMEOUT: Duration = Duration::from_secs(40);

/// The request to try one check, which every online node receives.
#[derive(Serialize, Deserialize)]
struct Trial {
    id: String,
    agent: String,
    parameters: Vec<(String, String)>,
    /// The nodes that run the check. The others only verify that they have the agent.
    runs_on: Vec<String>,
}

/// A node's response to a [`Trial`].
#[derive(Serialize, Deserialize, PartialEq)]
enum Outcome {
    NoAgent,
    NotRun,
    Passes,
    Fails(String),
}

/// Runs the checks that `new` adds or changes, unless it is a dry run.
pub async fn before_change(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool, dry_run: bool) -> Done {
    let is_check = |e: Element| [SERVICE_CHECK, NODE_CHECK].contains(&tree::agent_of(new, e).as_str());
    let checks: Vec<Element> = new
        .resources()
        .into_iter()
        .flat_map(|all| new.with_attr(all, "provider", "rhapsody", is_check))
        .collect();
    if checks.is_empty() {
        return Ok(());
    }
    let previously_not_awaited = check::not_awaited(old);
    for (id, dependent) in
        check::not_awaited(new).into_iter().filter(|pair| !previously_not_awaited.contains(pair))
    {
        ctx.warning(messages::check_not_awaited(&id, &dependent));
    }
    let nodes = node_state::all(old).filter(|(_, state)| node_state::is_online(old, *state));
    let members = crate::cluster_files::node_names(&ctx.app);
    let nodes: Vec<String> =
        nodes.map(|(name, _)| name.to_owned()).filter(|name| members.contains(name)).collect();
    let trials: Vec<Trial> = checks.into_iter().filter_map(|check| trial(old, new, check, &nodes)).collect();
    if dry_run || trials.is_empty() {
        return Ok(());
    }
    // A check's command runs as root.
    check_change(ctx, old, new).await?;
    let problems = trials.iter().map(|trial| problems(ctx, (old, new), trial, &nodes));
    let problems = futures_util::future::join_all(problems).await.concat();
    let outcome = if forced || problems.is_empty() { Ok(()) } else { Err(Stop) };
    problems.into_iter().for_each(|message| ctx.report(Report::unless_forced(forced, message)));
    outcome
}

fn parameters(cib: &Cib, id: &str) -> Option<Vec<(String, String)>> {
    let sets = cib.children_named(tree::find(cib, id)?, "instance_attributes");
    Some(sets.flat_map(|set| nvset::pairs(cib, set)).collect())
}

/// Plans the trial of a check. Returns `None` if the check is unchanged.
fn trial(old: &Cib, new: &Cib, check: Element, nodes: &[String]) -> Option<Trial> {
    let (id, agent) = (tree::id(new, check), tree::agent_of(new, check));
    let is_unchanged = |id: &str| parameters(old, id) == parameters(new, id);
    if is_unchanged(&id) {
        return None;
    }
    let runs_on = match check::service_of(new, check) {
        Some(service) if is_unchanged(service) => nodes_of(old, service, false).into_iter().collect(),
        // A service that changes too, for example its port, cannot pass yet.
        _ if agent == SERVICE_CHECK => Vec::new(),
        _ => nodes.to_vec(),
    };
    Some(Trial { parameters: parameters(new, &id)?, id, agent, runs_on })
}

/// Runs a trial on the nodes, and returns the reasons to refuse the change.
async fn problems(ctx: &Ctx, (old, new): (&Cib, &Cib), trial: &Trial, nodes: &[String]) -> Vec<Message> {
    let (id, mut problems, mut failures, mut passes) = (&trial.id, Vec::new(), Vec::new(), false);
    let is_new_node_check = trial.agent == NODE_CHECK && tree::find(old, id).is_none();
    for (node, response) in
        on_nodes::run(ctx, nodes, rhapsody_rest::CHECK_PART, json!(trial), NODE_TIMEOUT).await
    {
        match &response {
            Ok(Outcome::NoAgent) => {
                problems.push(messages::check_agent_missing(id, &node, "it lacks the agent"))
            }
            Err(PeerError::Refused(_)) => {
                problems.push(messages::check_agent_missing(id, &node, "it runs an older Rhapsody"))
            }
            Ok(Outcome::Fails(reason)) => failures.push(format!("{node}: {reason}")),
            Ok(Outcome::Passes) => passes = true,
            Ok(Outcome::NotRun) => {}
            Err(error) => super::hosts::warn_unreachable(ctx, &node, rhapsody_rest::CHECK_PART.name, error),
        }
        // Publish the result in advance. Otherwise the first node to publish its own would attract the resource.
        if is_new_node_check && response == Ok(Outcome::Passes) {
            let (name, value) = (check::attribute(id), Some("1".to_owned()));
            let update = AttributeUpdate { node: Some(node), name, value, dampen_ms: None };
            let _ = ctx.app.engine().set_attribute(update).await;
        }
    }
    if !passes && !failures.is_empty() && (trial.agent == SERVICE_CHECK || bans_running(old, new, id)) {
        problems.push(messages::check_fails_now(id, &failures));
    }
    problems
}

/// Whether a rule with a negative score applies this NodeCheck to a resource that runs.
fn bans_running(old: &Cib, new: &Cib, check: &str) -> bool {
    let name = check::attribute(check);
    let bans = |rule: Element| {
        new.attr(rule, "score").is_some_and(|score| score.starts_with('-'))
            && new.descendants(rule).any(|e| new.attr(e, "attribute") == Some(&name))
    };
    let locations = new.constraints().into_iter().flat_map(|all| new.children_named(all, "rsc_location"));
    locations
        .filter(|location| new.children(*location).any(bans))
        .any(|location| new.attr(location, "rsc").is_some_and(|id| !nodes_of(old, id, false).is_empty()))
}

/// Handles a [`Trial`] on this node, by running the agent's `test` action.
pub async fn try_locally(ctx: &Ctx, request: Document) -> Done<Document> {
    let app = ctx.app.clone();
    on_nodes::serve(ctx, request, move |trial: Trial| {
        let agent = AgentName::parse(&trial.agent).ok().filter(|agent| app.agents.program(agent).is_some());
        let Some(agent) = agent else { return Outcome::NoAgent };
        if !trial.runs_on.contains(&crate::cluster_files::own_name(&app)) {
            return Outcome::NotRun;
        }
        let paths = &app.paths;
        let finished = app.agents.call(&Call {
            agent: &agent,
            action: "test",
            instance: &trial.id,
            options: &trial.parameters,
            meta: &[],
            timeout_ms: AGENT_TIMEOUT.as_millis() as u64,
            surroundings: &Surroundings::find(
                &paths.run(),
                &paths.log(),
                paths.at("/run/resource-agents"),
                paths.root(),
            ),
        });
        match finished {
            Some(finished) if finished.end == End::Exited(0) => Outcome::Passes,
            Some(finished) => {
                Outcome::Fails(finished.exit_reason().unwrap_or("the agent has failed").to_owned())
            }
            None => Outcome::NoAgent,
        }
    })
    .await
}
