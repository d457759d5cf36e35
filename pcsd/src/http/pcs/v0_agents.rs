//! v0: the agents and the cluster properties that this host knows.

use crate::http::{Call, Reply};
use rhapsody_agents_catalog::{AgentName, Agents};
use rhapsody_engine::{programs, tool};
use rhapsody_requests::declared;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::process::Command;

const CLI_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the installed resource agents, by their full name.
pub async fn list(call: Call) -> Result<Reply, Reply> {
    // The route is no command, so it counts against the limit of `status`.
    let _permit = call.app.request_limits.acquire(&call.user, &declared::STATUS).await;
    let agents = call.app.agents.clone();
    let installed = tokio::task::spawn_blocking(move || agents.installed()).await;
    let installed = installed.map_err(|error| Reply::refused(error.to_string()))?;
    let resource_agents = installed.into_iter().filter(|name| !name.is_stonith());
    let by_name: Value = resource_agents.map(|name| (name.to_string(), describe(&name))).collect();
    Ok(Reply::v0(&by_name))
}

fn describe(name: &AgentName) -> Value {
    json!({"full_name": name.to_string(), "class": name.standard, "provider": name.provider, "type": name.kind})
}

/// Returns the definitions of the cluster properties. It runs the CLI, which implements this format.
pub async fn properties(call: Call) -> Result<Reply, Reply> {
    let _permit = call.app.request_limits.acquire(&call.user, &declared::STATUS).await;
    let program = programs::find("rhapsody").map_err(|error| Reply::refused(error.to_string()))?;
    let mut command = Command::new(program);
    command.args(["property", "get_cluster_properties_definition"]);
    let output = tool::run(&mut command, "", CLI_TIMEOUT).await.and_then(|output| output.success());
    output.map(Reply::text).map_err(|error| Reply::refused(error.to_string()))
}
