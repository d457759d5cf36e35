//! `resource list`, `describe`, `standards`, `providers` and `agents`: queries about the installed agents.

use crate::dto::agents::{AgentId, AgentList, AgentMetadata};
use crate::resource::agent;
use crate::work::{Nothing, Stop, Work};
use rhapsody_agents_catalog::{AgentName, AgentUnavailable, Agents, Described, Metadata};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// Read the agents' descriptions.
    pub describe: bool,
    /// Lists only the agents whose name contains this text, ignoring case.
    pub search: Option<String>,
}

/// A summary of one agent.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ListedAgent")]
pub struct Listed {
    pub name: String,
    pub standard: String,
    pub shortdesc: Option<String>,
}

/// Lists the installed agents, without the fence agents.
pub fn list(work: &mut Work<'_>, request: ListRequest) -> Result<Vec<Listed>, Stop> {
    Ok(list_matching(work, &request, |name| !name.is_stonith()))
}

pub fn stonith_list(work: &mut Work<'_>, request: ListRequest) -> Result<Vec<Listed>, Stop> {
    Ok(list_matching(work, &request, AgentName::is_stonith))
}

fn list_matching(
    work: &Work<'_>,
    request: &ListRequest,
    include: impl Fn(&AgentName) -> bool,
) -> Vec<Listed> {
    let agents = work.env.agents;
    let search = request.search.as_deref().unwrap_or("").to_lowercase();
    let found = agents.installed().into_iter().filter(include);
    found
        .filter(|name| name.to_string().to_lowercase().contains(&search))
        .map(|name| {
            let is_slow_to_describe = matches!(name.standard.as_str(), "systemd" | "service" | "lsb");
            let metadata =
                (request.describe && !is_slow_to_describe).then(|| agents.metadata(&name).ok()).flatten();
            let shortdesc = metadata.and_then(|metadata| metadata.shortdesc.clone());
            Listed { standard: name.standard.clone(), name: name.to_string(), shortdesc }
        })
        .collect()
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct DescribeRequest {
    pub agent_name: String,
}

pub fn describe(work: &mut Work<'_>, request: DescribeRequest) -> Result<Metadata, Stop> {
    let name = agent::find(work, &request.agent_name)?;
    metadata(work, &name)
}

pub fn stonith_describe(work: &mut Work<'_>, request: DescribeRequest) -> Result<Metadata, Stop> {
    let name = agent::stonith(work, &request.agent_name)?;
    metadata(work, &name)
}

fn metadata(work: &mut Work<'_>, name: &AgentName) -> Result<Metadata, Stop> {
    complete_metadata(work.env.agents, name).or_else(|error| work.stop(error.message()))
}

/// The agent's metadata. For a fence agent, the `pcmk_*` parameters of every fence device are appended.
pub fn complete_metadata(agents: &dyn Agents, name: &AgentName) -> Result<Metadata, AgentUnavailable> {
    let mut metadata = (*agents.metadata(name)?).clone();
    if name.is_stonith() {
        metadata.parameters.extend(agents.described(Described::FencingDevice).parameters.iter().cloned());
    }
    Ok(metadata)
}

/// The standard, provider and type of each installed agent.
pub fn names(work: &mut Work<'_>, _request: Nothing) -> Result<AgentList, Stop> {
    let id = |AgentName { standard, provider, kind }| AgentId { standard, provider, kind };
    Ok(AgentList { names: work.env.agents.installed().into_iter().map(id).collect() })
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MetadataRequest {
    pub agent_name: AgentId,
}

pub fn get_metadata(work: &mut Work<'_>, request: MetadataRequest) -> Result<AgentMetadata, Stop> {
    let name = request.agent_name;
    // Convert the name to text, so that it is validated like any other.
    let agent_name = AgentName::new(&name.standard, name.provider.as_deref(), &name.kind).to_string();
    let Metadata { shortdesc, longdesc, parameters, actions, .. } =
        describe(work, DescribeRequest { agent_name })?;
    Ok(AgentMetadata {
        name,
        shortdesc,
        longdesc,
        parameters,
        actions: actions.into_iter().map(Into::into).collect(),
    })
}

pub fn standards(work: &mut Work<'_>, _request: Nothing) -> Result<Vec<String>, Stop> {
    Ok(work.env.agents.standards())
}

pub fn providers(work: &mut Work<'_>, _request: Nothing) -> Result<Vec<String>, Stop> {
    let mut names: Vec<String> =
        work.env.agents.installed().into_iter().filter_map(|name| name.provider).collect();
    names.sort();
    names.dedup();
    Ok(names)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AgentsRequest {
    /// `ocf`, `ocf:heartbeat`, `systemd`, ...
    pub standard_provider: Option<String>,
}

/// The types of the installed agents, optionally only those of one standard or provider.
pub fn agents(work: &mut Work<'_>, request: AgentsRequest) -> Result<Vec<String>, Stop> {
    let filter = request.standard_provider.unwrap_or_default();
    let (standard, provider) = match filter.split_once(':') {
        Some((standard, provider)) => (standard.to_owned(), Some(provider.to_owned())),
        None => (filter, None),
    };
    let matches_filter = |name: &AgentName| {
        (standard.is_empty() || name.standard == standard)
            && provider.as_ref().is_none_or(|provider| name.provider.as_ref() == Some(provider))
    };
    let mut types: Vec<String> =
        work.env.agents.installed().into_iter().filter(matches_filter).map(|name| name.kind).collect();
    types.sort_by_key(|name| name.to_lowercase());
    types.dedup();
    Ok(types)
}
