//! Asks each MySQL or MariaDB replica on this node whether it still follows its primary.
//!
//! Their agents check this only in a monitor with `OCF_CHECK_LEVEL`, which few clusters have. That monitor also
//! restarts the replication and changes scores, so the check cannot run it.

use crate::app::{App, agent_surroundings};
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
/// The client's output for a query that the server cannot parse.
const SYNTAX_ERROR: &str = "ERROR 1064";

/// Returns a finding for each replica on this node that has stopped. One that cannot be queried gives none.
pub async fn probe(app: &App, here: &str, layout: &Layout, candidates: &[Candidate]) -> Vec<Finding> {
    let replicas = candidates
        .iter()
        .filter(|candidate| is_mysql(candidate) && layout.is_replica_on(&candidate.id, here));
    let check = async |replica: &Candidate| evaluate(&replica.id, here, &query_status(app, replica).await?);
    join_all(replicas.map(check)).await.into_iter().flatten().collect()
}

fn is_mysql(candidate: &Candidate) -> bool {
    candidate.agent.class == "ocf" && matches!(candidate.agent.name.as_str(), "mysql" | "mariadb")
}

/// Queries the replica's status with the agent's client, socket and account, and the agent's defaults for them.
async fn query_status(app: &App, replica: &Candidate) -> Option<String> {
    let mut parameters: BTreeMap<String, String> = replica.parameters.iter().cloned().collect();
    local_secrets::resolve(&agent_surroundings(&app.paths).secrets, &replica.id, &mut parameters).ok()?;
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
        if !output.stderr.contains(SYNTAX_ERROR) {
            return output.success().ok();
        }
    }
    None
}

/// Evaluates the status. Only error numbers leave the node, because error texts quote the data.
fn evaluate(id: &str, node: &str, status: &str) -> Option<Finding> {
    let fields = || status.lines().filter_map(|line| line.trim().split_once(": "));
    // The names begin with `Slave` or `Replica`, depending on the query.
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

    /// Evaluates a status whose field names begin with `prefix`, with these states of the two threads.
    fn finding(prefix: &str, io_running: &str, sql_running: &str, errno: u32) -> Option<Finding> {
        let status = format!(
            "*** 1. row ***\n \
             {prefix}_IO_Running: {io_running}\n \
             {prefix}_SQL_Running: {sql_running}\n \
             Last_SQL_Errno: {errno}\n \
             Last_SQL_Error: Duplicate entry 'private'\n \
             {prefix}_SQL_Running_State: waits\n"
        );
        evaluate("db", "n2", &status)
    }

    #[test]
    fn a_following_replica_passes_with_old_and_new_field_names() {
        assert!(finding("Slave", "Yes", "Yes", 0).is_none());
        assert!(finding("Replica", "Yes", "Yes", 0).is_none());
    }

    #[test]
    fn an_sql_error_is_reported_with_its_number_but_not_its_text() {
        let stopped = finding("Slave", "Yes", "No", 1062).unwrap();
        assert!(stopped.error && stopped.text.contains("1062") && !stopped.text.contains("private"));
    }

    #[test]
    fn a_replica_that_does_not_follow_gets_only_a_warning() {
        assert!(!finding("Replica", "Connecting", "Yes", 0).unwrap().error);
        assert!(!evaluate("db", "n2", "").unwrap().error, "it has no primary");
    }
}
