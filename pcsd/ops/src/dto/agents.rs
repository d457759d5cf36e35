//! Agents in the shapes of pcs's API.

use crate::resource::operations::{OperationOptions, default_operations};
use rhapsody_agents_catalog::{Action, AgentName, Metadata, Parameter};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The parts of an agent's name, such as `ocf`, `heartbeat` and `IPaddr2`.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AgentId {
    pub standard: String,
    /// Only OCF agents have one.
    pub provider: Option<String>,
    #[serde(rename = "type")]
    pub kind: String,
}

/// The installed agents.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AgentList {
    pub names: Vec<AgentId>,
}

/// The description, parameters and actions of an agent.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AgentMetadata {
    pub name: AgentId,
    pub shortdesc: Option<String>,
    pub longdesc: Option<String>,
    pub parameters: Vec<Parameter>,
    pub actions: Vec<AgentAction>,
}

/// An action that an agent supports, with its suggested settings.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AgentAction {
    pub name: String,
    pub timeout: Option<String>,
    pub interval: Option<String>,
    pub role: Option<String>,
    pub start_delay: Option<String>,
    /// The check level of a monitor.
    pub depth: Option<String>,
    /// For a fence agent's `on`: the cluster must unfence a node when it joins.
    pub automatic: bool,
    /// Whether this action of a fence agent must run on the target node.
    pub on_target: bool,
}

// The types differ only in their serialized names: this one has `start_delay`, with an underscore.
impl From<Action> for AgentAction {
    fn from(
        Action { name, timeout, interval, role, start_delay, depth, automatic, on_target }: Action,
    ) -> Self {
        AgentAction { name, timeout, interval, role, start_delay, depth, automatic, on_target }
    }
}

/// An agent in the older shape of `/api/v1`. Without metadata it has only the name.
pub fn api_v1(name: &AgentName, metadata: Option<&Metadata>) -> Value {
    let actions = metadata.iter().flat_map(|metadata| &metadata.actions).map(action_v1);
    let all_actions = true;
    let defaults = default_operations(metadata, all_actions);
    json!({
        "name": name.to_string(),
        "standard": name.standard,
        "provider": name.provider,
        "type": name.kind,
        "shortdesc": metadata.map(|metadata| &metadata.shortdesc),
        "longdesc": metadata.map(|metadata| &metadata.longdesc),
        "parameters": metadata.map_or(&[][..], |metadata| &metadata.parameters),
        "actions": actions.collect::<Value>(),
        "default_actions": defaults.iter().map(default_action_v1).collect::<Value>(),
    })
}

/// An action, with its depth repeated as `OCF_CHECK_LEVEL`. That is null for the default depth, 0.
fn action_v1(action: &Action) -> Value {
    let mut fields = json!(action);
    fields["OCF_CHECK_LEVEL"] = json!(action.depth.as_ref().filter(|depth| *depth != "0"));
    fields
}

/// A default operation, in the shape of an action.
fn default_action_v1(operation: &OperationOptions) -> Value {
    let mut fields = json!({"automatic": false, "on_target": false});
    for key in ["name", "timeout", "interval", "role", "start-delay", "OCF_CHECK_LEVEL"] {
        fields[key] = json!(operation.get(key));
    }
    fields
}
