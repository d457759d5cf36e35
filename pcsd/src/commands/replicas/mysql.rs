//! The position of MySQL and MariaDB in the primary's binary log.

use super::{Parameters, Reading, Role, run, stopped};
use tokio::process::Command;

/// Old servers and MariaDB know only the first query of each pair, and MySQL 8.4 only the second.
const PRIMARY_QUERIES: [&str; 2] = [
    "SELECT @@server_id AS Server_Id; SHOW MASTER STATUS",
    "SELECT @@server_id AS Server_Id; SHOW BINARY LOG STATUS",
];
const REPLICA_QUERIES: [&str; 2] = ["SHOW SLAVE STATUS", "SHOW REPLICA STATUS"];
/// The client's output for a query that the server cannot parse.
const SYNTAX_ERROR: &str = "ERROR 1064";

/// Uses the agent's client, socket and account, and the agent's defaults for them.
pub async fn query(parameters: &Parameters, agent: &str, role: Role) -> Result<Reading, String> {
    let ask = async |query: &str| {
        let mut command = Command::new(parameters.get("client_binary", agent));
        command
            .args(["--no-defaults", "--vertical", "--execute", query])
            .arg(format!("--socket={}", parameters.get("socket", "/var/run/mysqld/mysqld.sock")))
            .arg(format!("--user={}", parameters.get("replication_user", "root")))
            .env("MYSQL_PWD", parameters.get("replication_passwd", ""));
        run(&mut command).await
    };
    let [older, newer] = if role == Role::Primary { PRIMARY_QUERIES } else { REPLICA_QUERIES };
    let status = match ask(older).await {
        // Other errors would repeat, and failed logins can lock the account.
        Err(error) if error.contains(SYNTAX_ERROR) => ask(newer).await,
        result => result,
    };
    parse(&status?, role)
}

/// Only error numbers leave the node, because error texts quote the data.
pub fn parse(status: &str, role: Role) -> Result<Reading, String> {
    let field = |name: &str| {
        // The newer query has other words in its names.
        let newer = name.replace("Master", "Source").replace("Slave", "Replica");
        let mut fields = status.lines().filter_map(|line| line.trim().split_once(": "));
        fields.find(|(found, _)| *found == name || *found == newer).map(|(_, value)| value)
    };
    let names = match role {
        Role::Primary => ["Server_Id", "File", "Position"],
        Role::Replica => {
            let errno = field("Last_SQL_Errno").and_then(|number| number.parse::<u32>().ok());
            if let Some(number @ 1..) = errno {
                let state = format!("has stopped at the error {number}");
                return Ok(Reading::Stopped { state, needs_repair: true });
            }
            // These states also occur for a moment during a start or a switchover.
            if field("Slave_SQL_Running") != Some("Yes") || field("Slave_IO_Running") != Some("Yes") {
                return Ok(stopped("does not follow its primary"));
            }
            // A promotion may discard the relay log, so only what has been applied counts.
            ["Master_Server_Id", "Relay_Master_Log_File", "Exec_Master_Log_Pos"]
        }
    };
    let [server, file, position] = names.map(field);
    let file_number = file.and_then(|file| file.rsplit_once('.')?.1.parse().ok());
    match (server, file_number.zip(position.and_then(|position| position.parse().ok()))) {
        (Some(server), Some(offset)) => Ok(Reading::Log { source: server.to_owned(), offset }),
        _ if role == Role::Replica => Ok(stopped("has applied nothing yet")),
        _ => Err("the primary has no binary log".to_owned()),
    }
}
