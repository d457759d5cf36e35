//! v0: the agents and the cluster properties that this host knows.

use crate::http::{Call, Reply};
use rhapsody_agents_catalog::Agents;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(60);

pub async fn list(call: Call) -> Result<Reply, Reply> {
    let _permit = call.app.request_limits.acquire(&call.user, &rhapsody_rest::declared::STATUS).await;
    let agents = call.app.agents.clone();
    let installed = tokio::task::spawn_blocking(move || agents.installed()).await;
    let installed = installed.map_err(|error| Reply::refused(error.to_string()))?;
    let listed = installed.into_iter().filter(|name| !name.is_stonith()).map(|name| {
        let full = name.to_string();
        (
            full.clone(),
            json!({"full_name": full, "class": name.standard, "provider": name.provider, "type": name.kind}),
        )
    });
    Ok(Reply::v0(&listed.collect::<Value>()))
}

/// Returns the definitions of the cluster properties. It runs the CLI, which implements this format.
pub async fn properties(call: Call) -> Result<Reply, Reply> {
    let _permit = call.app.request_limits.acquire(&call.user, &rhapsody_rest::declared::STATUS).await;
    let program =
        rhapsody_engine::programs::find("rhapsody").map_err(|error| Reply::refused(error.to_string()))?;
    let mut command = Command::new(program);
    command.args(["property", "get_cluster_properties_definition"]);
    let output =
        rhapsody_engine::tool::run(&mut command, "", TIMEOUT).await.and_then(|output| output.success());
    output.map(Reply::text).map_err(|error| Reply::refused(error.to_string()))
}
