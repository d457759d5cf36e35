//! pcs's `/api/v1/NAME/v1`: the commands of `/api/v2` under other names, in an older envelope.

use super::v0_command::{required, required_json};
use crate::http::{Call, Reply};
use crate::run::Sink;
use rhapsody_agents_catalog::{AgentName, Agents};
use rhapsody_ops::{agents, conf, dto, table};
use rhapsody_reports::Report;
use rhapsody_reports::task::{Command, CommandOptions, TaskFinish};
use rhapsody_requests as requests;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::LazyLock;

pub const PREFIX: &str = "/api/v1/";

/// Paths that do not follow from the command's name.
const IRREGULAR: [(&str, &str); 4] = [
    ("cluster-property-remove-name/v1", requests::CLUSTER_PROPERTY_REMOVE_CLUSTER_NAME.name),
    ("node-maintenance-unmaintenance/v1", table::NODE_MAINTENANCE_UNMAINTENANCE_LIST.name),
    ("node-standby-unstandby/v1", table::NODE_STANDBY_UNSTANDBY_LIST.name),
    ("scsi-unfence-node/v2", requests::SCSI_UNFENCE_NODE.name),
];

/// The name of the command at a path.
fn command_at(path: &str) -> Option<&'static str> {
    static BY_PATH: LazyLock<HashMap<String, &str>> = LazyLock::new(commands_by_path);
    BY_PATH.get(path.strip_prefix(PREFIX)?).copied()
}

/// Each of pcs's commands, such as `resource.create`, is at a path such as `resource-create/v1`. Rhapsody's own commands
/// have none.
fn commands_by_path() -> HashMap<String, &'static str> {
    let of_pcsd = requests::COMMANDS.iter().map(|row| row.signature);
    let signatures = rhapsody_ops::signatures().chain(conf::signatures()).chain(of_pcsd);
    let regular = signatures
        .map(|signature| signature.name)
        .filter(|name| !name.starts_with("rhapsody."))
        .map(|name| (name.replace(['.', '_'], "-") + "/v1", name));
    regular.chain(IRREGULAR.map(|(path, name)| (path.to_owned(), name))).collect()
}

/// The outcome of a request.
#[derive(serde::Serialize)]
#[serde(rename_all = "snake_case")]
enum Status {
    Success,
    Error,
    NotAuthorized,
    UnknownCmd,
    InputError,
}

/// The body of every response.
#[derive(serde::Serialize)]
struct Envelope {
    status: Status,
    status_msg: Option<String>,
    report_list: Vec<Report>,
    data: Value,
}

/// Runs a command. Every outcome has status 200, and the body is parsed as JSON whatever its content type.
pub async fn run(call: Call) -> Reply {
    let refusal = |status, text| {
        Reply::json(&Envelope { status, status_msg: Some(text), report_list: Vec::new(), data: Value::Null })
    };
    let Some(name) = command_at(&call.path) else {
        return refusal(Status::UnknownCmd, format!("There is no command at '{}'", call.path));
    };
    let Some(params) = serde_json::from_slice(&call.body).ok().filter(Value::is_object) else {
        return refusal(Status::InputError, "The request body is not a JSON object".to_owned());
    };
    let include_metadata = params["describe"] != false;
    let mut envelope = execute(&call, name, params).await;
    if crate::run::declaration(name).is_some_and(|command| command.describes_agents) {
        envelope.data = describe_agents(&call, envelope.data, include_metadata).await;
    }
    Reply::json(&envelope)
}

/// Handles `/remote/cluster_add_nodes`, which has the same envelope with flat reports.
pub async fn add_nodes(call: Call) -> Result<Reply, Reply> {
    let params = Value::Object(required_json(&call, "data_json")?);
    let envelope = execute(&call, requests::CLUSTER_ADD_NODES.name, params).await;
    let mut response = json!(envelope);
    response["report_list"] = envelope.report_list.into_iter().map(flat_report).collect();
    Ok(Reply::v0(&response))
}

fn flat_report(Report { severity, message, .. }: Report) -> Value {
    json!({
        "severity": severity.level,
        "forceable": severity.force_code,
        "code": message.code,
        "info": message.payload,
        "report_text": message.message,
    })
}

/// Handles `/remote/get_resource_agent_metadata` and its equivalent for fence agents, which return no envelope.
/// `parameter` is the route's name for the agent: `resource_agent` or `fence_agent`.
pub async fn agent_metadata(call: Call, parameter: &str) -> Result<Reply, Reply> {
    let name = required(&call, parameter)?;
    let (command, name) = match name.strip_prefix("stonith:") {
        Some(kind) => (table::STONITH_AGENT_DESCRIBE_AGENT.name, kind),
        None if parameter == "fence_agent" => (table::STONITH_AGENT_DESCRIBE_AGENT.name, name.as_str()),
        None => (table::RESOURCE_AGENT_DESCRIBE_AGENT.name, name.as_str()),
    };
    let envelope = execute(&call, command, json!({"agent_name": name})).await;
    if let Some(error) = envelope.report_list.into_iter().find(Report::is_error) {
        return Err(Reply::refused(error.message.message));
    }
    let include_metadata = true;
    Ok(Reply::v0(&describe_agents(&call, envelope.data, include_metadata).await))
}

async fn execute(call: &Call, name: &str, params: Value) -> Envelope {
    let command = Command { command_name: name.to_owned(), params, options: CommandOptions::default() };
    let reports = Sink::for_client(call.connected.clone());
    let (finish, data) = crate::run::run(call.app.clone(), call.user.clone(), command, reports.clone()).await;
    let report_list = reports.list();
    let denial = report_list.iter().find(|report| report.message.code == "NOT_AUTHORIZED");
    let status = match (finish, denial) {
        (TaskFinish::Success, _) => Status::Success,
        (_, Some(_)) => Status::NotAuthorized,
        _ => Status::Error,
    };
    Envelope { status, status_msg: denial.map(|report| report.message.message.clone()), report_list, data }
}

/// Replaces an agent, or each of a list, by its description in this API's shape. An entry without a valid
/// name is left out of a list, and becomes `null` on its own.
async fn describe_agents(call: &Call, listed: Value, include_metadata: bool) -> Value {
    let installed = call.app.agents.clone();
    let describing = tokio::task::spawn_blocking(move || {
        let describe = |agent: &Value| describe_agent(&*installed, agent, include_metadata);
        match listed.as_array() {
            Some(list) => list.iter().filter_map(describe).collect(),
            None => describe(&listed).unwrap_or_default(),
        }
    });
    describing.await.unwrap_or_default()
}

/// Describes one agent. If its metadata cannot be read, it is described without that, so that one broken agent does not
/// fail a whole list. Blocks, because it may run the agent.
fn describe_agent(installed: &dyn Agents, agent: &Value, include_metadata: bool) -> Option<Value> {
    let full_name = agent["name"].as_str()?;
    let name = match full_name.strip_prefix("stonith:") {
        Some(kind) => AgentName::stonith(kind),
        None => AgentName::parse(full_name).ok()?,
    };
    let metadata = if include_metadata { agents::complete_metadata(installed, &name).ok() } else { None };
    Some(dto::agents::api_v1(&name, metadata.as_ref()))
}
