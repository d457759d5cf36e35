//! pcs's `/api/v1/NAME/v1`: the commands of `/api/v2` under other names, in an older envelope.

use super::v0_command::{required, required_json};
use crate::commands::{self, Sink};
use crate::http::{Call, Reply};
use rhapsody_agents_catalog::AgentName;
use rhapsody_api::Report;
use rhapsody_api::task::{Command, CommandOptions, TaskFinish};
use rhapsody_ops::{agents, conf, dto, table};
use rhapsody_rest as rest;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::LazyLock;

pub const PREFIX: &str = "/api/v1/";

/// Paths that do not follow from the command's name.
const IRREGULAR: [(&str, &str); 4] = [
    ("cluster-property-remove-name/v1", rest::CLUSTER_PROPERTY_REMOVE_CLUSTER_NAME.name),
    ("node-maintenance-unmaintenance/v1", table::NODE_MAINTENANCE_UNMAINTENANCE_LIST.name),
    ("node-standby-unstandby/v1", table::NODE_STANDBY_UNSTANDBY_LIST.name),
    ("scsi-unfence-node/v2", rest::SCSI_UNFENCE_NODE.name),
];

fn command_at(path: &str) -> Option<&'static str> {
    static BY_PATH: LazyLock<HashMap<String, &str>> = LazyLock::new(|| {
        let of_pcsd = rest::COMMANDS.iter().map(|row| row.signature);
        let names =
            rhapsody_ops::signatures().chain(conf::signatures()).chain(of_pcsd).map(|command| command.name);
        let regular = names.filter(|name| !name.starts_with("rhapsody."));
        let regular = regular.map(|name| (name.replace(['.', '_'], "-") + "/v1", name));
        regular.chain(IRREGULAR.map(|(path, name)| (path.to_owned(), name))).collect()
    });
    BY_PATH.get(path.strip_prefix(PREFIX)?).copied()
}

#[derive(Default, serde::Serialize)]
struct Envelope {
    status: &'static str,
    status_msg: Option<String>,
    report_list: Vec<Report>,
    data: Value,
}

/// Runs a command. Every outcome has status 200, and the body is parsed as JSON whatever its content type.
pub async fn run(call: Call) -> Reply {
    let refusal =
        |status, text| Reply::json(&Envelope { status, status_msg: Some(text), ..Envelope::default() });
    let Some(name) = command_at(&call.path) else {
        return refusal("unknown_cmd", format!("There is no command at '{}'", call.path));
    };
    let Some(params) = serde_json::from_slice(&call.body).ok().filter(Value::is_object) else {
        return refusal("input_error", "The request body is not a JSON object".to_owned());
    };
    let describe = params["describe"] != false;
    let mut envelope = execute(&call, name, params).await;
    if commands::declaration(name).is_some_and(|command| command.describes_agents) {
        envelope.data = with_metadata(&call, envelope.data, describe).await;
    }
    Reply::json(&envelope)
}

/// Handles `/remote/cluster_add_nodes`, which has the same envelope with flat reports.
pub async fn add_nodes(call: Call) -> Result<Reply, Reply> {
    let params = Value::Object(required_json(&call, "data_json")?);
    let envelope = execute(&call, rest::CLUSTER_ADD_NODES.name, params).await;
    let mut response = json!(envelope);
    let flat = |Report { severity, message, .. }| {
        json!({
            "severity": severity.level, "forceable": severity.force_code,
            "code": message.code, "info": message.payload, "report_text": message.message,
        })
    };
    response["report_list"] = envelope.report_list.into_iter().map(flat).collect();
    Ok(Reply::v0(&response))
}

/// Handles `/remote/get_resource_agent_metadata` and its equivalent for fence agents, which return no envelope.
pub async fn agent_metadata(call: Call, parameter: &str) -> Result<Reply, Reply> {
    let name = required(&call, parameter)?;
    let (command, name) = match name.strip_prefix("stonith:") {
        Some(kind) => (table::STONITH_AGENT_DESCRIBE_AGENT.name, kind),
        None if parameter == "fence_agent" => (table::STONITH_AGENT_DESCRIBE_AGENT.name, name.as_str()),
        None => (table::RESOURCE_AGENT_DESCRIBE_AGENT.name, name.as_str()),
    };
    let envelope = execute(&call, command, json!({"agent_name": name})).await;
    match envelope.report_list.into_iter().find(Report::is_error) {
        Some(error) => Err(Reply::refused(error.message.message)),
        None => Ok(Reply::v0(&with_metadata(&call, envelope.data, true).await)),
    }
}

async fn execute(call: &Call, name: &str, params: Value) -> Envelope {
    let command = Command { command_name: name.to_owned(), params, options: CommandOptions::default() };
    let reports = Sink::for_client(call.connected.clone());
    let (finish, data) = commands::run(call.app.clone(), call.user.clone(), command, reports.clone()).await;
    let report_list = reports.list();
    let denial = report_list.iter().find(|report| report.message.code == "NOT_AUTHORIZED");
    let status = match (finish, denial) {
        (TaskFinish::Success, _) => "success",
        (_, Some(_)) => "not_authorized",
        _ => "error",
    };
    Envelope { status, status_msg: denial.map(|report| report.message.message.clone()), report_list, data }
}

/// Replaces an agent, or each of a list, by its description in this API's shape.
async fn with_metadata(call: &Call, listed: Value, describe: bool) -> Value {
    let installed = call.app.agents.clone();
    let described = move |agent: &Value| {
        let name = agent["name"].as_str()?;
        let name =
            name.strip_prefix("stonith:").map(AgentName::stonith).or_else(|| AgentName::parse(name).ok())?;
        let metadata = describe.then(|| agents::complete_metadata(&*installed, &name).ok()).flatten();
        Some(dto::agents::api_v1(&name, metadata.as_ref()))
    };
    let describing = tokio::task::spawn_blocking(move || match listed.as_array() {
        Some(list) => list.iter().filter_map(described).collect(),
        None => described(&listed).unwrap_or_default(),
    });
    describing.await.unwrap_or_default()
}
