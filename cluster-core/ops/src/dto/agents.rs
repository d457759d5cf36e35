//! Agents in the shapes of pcs's API.

use crate::resource::operations::default_operations;
use rhapsody_agents_catalog::{Action, AgentName, Metadata, Parameter};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AgentId {
    pub standard: String,
    pub provider: Option<String>,
    #[serde(rename = "type")]
    pub kind: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AgentList {
    pub names: Vec<AgentId>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AgentMetadata {
    pub name: AgentId,
    pub shortdesc: Option<String>,
    pub longdesc: Option<String>,
    pub parameters: Vec<Parameter>,
    pub actions: Vec<AgentAction>,
}

/// An [`Action`], with `start_delay` spelt as a Python field.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AgentAction {
    pub name: String,
    pub timeout: Option<String>,
    pub interval: Option<String>,
    pub role: Option<String>,
    pub start_delay: Option<String>,
    pub depth: Option<String>,
    pub automatic: bool,
    pub on_target: bool,
}

impl From<Action> for AgentAction {
    fn from(
        Action { name, timeout, interval, role, start_delay, depth, automatic, on_target }: Action,
    ) -> Self {
        AgentAction { name, timeout, interval, role, start_delay, depth, automatic, on_target }
    }
}

/// The older shape of `/api/v1`. Without metadata it has only the name.
pub fn api_v1(name: &AgentName, metadata: Option<&Metadata>) -> Value {
    let actions = metadata.iter().flat_map(|metadata| &metadata.actions).map(|action| {
        let mut fields = json!(action);
        fields["OCF_CHECK_LEVEL"] = json!(action.depth.as_ref().filter(|depth| *depth != "0"));
        fields
    });
    let defaults = default_operations(metadata, true).into_iter().map(|operation| {
        let mut fields = json!({"automatic": false, "on_target": false});
        for key in ["name", "timeout", "interval", "role", "start-delay", "OCF_CHECK_LEVEL"] {
            fields[key] = json!(operation.get(key));
        }
        fields
    });
    json!({
        "name": name.to_string(),
        "standard": name.standard,
        "provider": name.provider,
        "type": name.kind,
        "shortdesc": metadata.map(|metadata| &metadata.shortdesc),
        "longdesc": metadata.map(|metadata| &metadata.longdesc),
        "parameters": metadata.map_or(&[][..], |metadata| &metadata.parameters),
        "actions": actions.collect::<Value>(),
        "default_actions": defaults.collect::<Value>(),
    })
}
