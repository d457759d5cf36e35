//! Asks each MySQL or MariaDB replica on this node whether it still follows its primary.
//!
//! Their agents check this only in a monitor with `OCF_CHECK_LEVEL`, which few clusters have. That monitor also
//! restarts the replication and changes scores, so the check cannot run it.

use crate::app::App;
use futures_util::future::join_all;
use rhapsody_agents_run::local_secrets;
use rhapsody_engine::tool;
use rhapsody_readiness::{Candidate, Finding, Layout, stopped_replica};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::process::Command;

const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// Old servers know only the first, and MySQL 8.4 only the second.
const QUERIES: [&str; 2] = ["SHOW SLAVE STATUS", "SHOW REPLICA STATUS"];

pub async fn probe(app: &App, here: &str, layout: &Layout, candidates: &[Candidate]) -> Vec<Finding> {
    let replicas = candidates
        .iter()
        .filter(|candidate| {
            ["mysql", "mariadb"].contains(&candidate.agent.name.as_str()) && candidate.agent.class == "ocf"
        })
        .filter(|candidate| layout.is_replica_on(&candidate.id, here));
    let check = async |replica: &Candidate| evaluate(&replica.id, here, &status(app, replica).await?);
    join_all(replicas.map(check)).await.into_iter().flatten().collect()
}

/// Queries the replica's status with the agent's client, socket and account, and the agent's defaults for them.
async fn status(app: &App, replica: &Candidate) -> Option<String> {
    let mut parameters: BTreeMap<String, String> = replica.parameters.iter().cloned().collect();
    local_secrets::resolve(&super::resources::surroundings(app).secrets, &replica.id, &mut parameters)
        .ok()?;
    let parameter = |name: &str, default| parameters.get(name).map_or(default, String::as_str);
    for query in QUERIES {
        let mut command = Command::new(parameter("client_binary", replica.agent.name.as_str()));
        command
            .args(["--no-defaults", "--vertical", "--execute", query])
            .arg(format!("--socket={}", parameter("socket", "/var/run/mysqld/mysqld.sock")))
            .arg(format!("--user={}", parameter("replication_user", "root")))
            .env("MYSQL_PWD", parameter("replication_passwd", ""));
        let output = tool::run(&mut command, "", QUERY_TIMEOUT).await.ok()?;
        // Try the other query only after a syntax error. Other errors would repeat, and failed logins can lock the
        // account.
        if !output.stderr.contains("ERROR 1064") {
            return output.success().ok();
        }
    }
    None
}

/// Evaluates the status. Only error numbers leave the node, because error texts quote the data.
fn evaluate(id: &str, node: &str, status: &str) -> Option<Finding> {
    let fields = || status.lines().filter_map(|line| line.trim().split_once(": "));
    let field = |ending: &str| fields().find(|(name, _)| name.ends_with(ending)).map(|(_, value)| value);
    if let Some(number) =
        field("Last_SQL_Errno").filter(|number| number.parse::<u32>().is_ok_and(|errno| errno > 0))
    {
        let finding = stopped_replica(id, node, &format!("has stopped at the error {number}"));
        return Some(Finding { error: true, ..finding });
    }
    // These states also occur for a moment during a start or a switchover.
    let follows = field("_SQL_Running") == Some("Yes") && field("_IO_Running") == Some("Yes");
    (!follows).then(|| stopped_replica(id, node, "does not follow its primary"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_is_a_problem_and_a_replica_that_does_not_follow_a_warning() {
        let status = |word: &str, io: &str, sql: &str, errno: u32| {
            let text = format!(
                "*** 1. row ***\n {word}_IO_Running: {io}\n {word}_SQL_Running: {sql}\n Last_SQL_Errno: {errno}\n \
                 Last_SQL_Error: Duplicate entry 'private'\n {word}_SQL_Running_State: waits\n"
            );
            evaluate("db", "n2", &text)
        };
        assert!(status("Slave", "Yes", "Yes", 0).is_none() && status("Replica", "Yes", "Yes", 0).is_none());
        let stopped = status("Slave", "Yes", "No", 1062).unwrap();
        assert!(stopped.error && stopped.text.contains("1062") && !stopped.text.contains("private"));
        assert!(!status("Replica", "Connecting", "Yes", 0).unwrap().error);
        assert!(!evaluate("db", "n2", "").unwrap().error, "it has no primary");
    }
}
