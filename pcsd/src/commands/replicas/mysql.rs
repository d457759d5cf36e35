//! The position of MySQL and MariaDB in the primary's binary log.

use super::{Parameters, Reading, Role, run, stopped};
use tokio::process::Command;

/// Old servers and MariaDB know only the first query of each pair, and MySQL 8.4 only the second.
const PRIMARY_QUERIES: [&str; 2] = [
    "SELECT @@server_id AS Server_Id; SHOW GLOBAL VARIABLES LIKE 'gtid_mode'; SHOW MASTER STATUS",
    "SELECT @@server_id AS Server_Id; SHOW GLOBAL VARIABLES LIKE 'gtid_mode'; SHOW BINARY LOG STATUS",
];
const REPLICA_QUERIES: [&str; 2] = ["SHOW SLAVE STATUS", "SHOW REPLICA STATUS"];
/// The client's output for a query that the server cannot parse.
const SYNTAX_ERROR: &str = "ERROR 1064";

/// Logs in as the agent does: with its client, socket and account, and with the system's option files.
pub async fn query(parameters: &Parameters, role: Role) -> Result<Reading, String> {
    let needs_tls = parameters
        .get("replication_require_ssl")
        .is_some_and(|value| ["yes", "true", "1", "on", "ja"].contains(&value.to_lowercase().as_str()));
    let ask = async |query: &str| {
        let mut command = Command::new(parameters.require("client_binary")?);
        // The password must override those files without being on the command line. Only `~/.my.cnf` is read later.
        command.arg("--defaults-extra-file=/dev/stdin").env_remove("HOME");
        command
            .args(parameters.option("socket", "socket"))
            .args(parameters.option("user", "replication_user"));
        command.args(needs_tls.then_some("--ssl-mode=REQUIRED"));
        command.args(["--vertical", "--column-names", "--execute", query]);
        run(&mut command, &password_file(parameters.get("replication_passwd").unwrap_or_default())).await
    };
    let [older, newer] = if role == Role::Primary { PRIMARY_QUERIES } else { REPLICA_QUERIES };
    let status = match ask(older).await {
        // Other errors would repeat, and failed logins can lock the account.
        Err(error) if error.contains(SYNTAX_ERROR) => ask(newer).await,
        result => result,
    };
    parse(&status?, role)
}

/// An option file with this password.
pub fn password_file(password: &str) -> String {
    let escaped = password.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
    format!("[client]\npassword=\"{escaped}\"\n")
}

/// Too many connections, a shutdown, a failed read or write, a killed connection, and the errors of the client library.
fn is_connection_error(number: u32) -> bool {
    matches!(number, 1040 | 1053 | 1158..=1161 | 1927 | 2000..=2999)
}

/// Only error numbers leave the node, because error texts quote the data.
pub fn parse(status: &str, role: Role) -> Result<Reading, String> {
    // A GTID set has a line for each server.
    let status = status.replace(",\n", ",");
    let field = |name: &str| {
        // The newer query has other words in its names.
        let newer = name.replace("Master", "Source").replace("Slave", "Replica");
        let mut fields = status.lines().filter_map(|line| line.trim_start().split_once(": "));
        fields.find(|(found, _)| *found == name || *found == newer).map(|(_, value)| value.trim())
    };
    let names = match role {
        Role::Primary => ["Server_Id", "File", "Position"],
        Role::Replica => {
            let errno = |name: &str| field(name)?.parse::<u32>().ok().filter(|number| *number != 0);
            // A receiver that has lost its primary keeps trying, and keeps that error if the agent stops it.
            let fatal_errno = errno("Last_IO_Errno")
                .filter(|number| field("Slave_IO_Running") == Some("No") && !is_connection_error(*number));
            if let Some(number) = errno("Last_SQL_Errno").or(fatal_errno) {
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
    // `Value` is that of `gtid_mode`. In its other modes, the primary's set leaves transactions out.
    let executed =
        field("Executed_Gtid_Set").filter(|_| role == Role::Replica || field("Value") == Some("ON"));
    match (server, file_number.zip(position.and_then(|position| position.parse().ok()))) {
        (Some(server), Some(offset)) => {
            Ok(Reading::Log { source: server.to_owned(), offset, executed: executed.map(str::to_owned) })
        }
        _ if role == Role::Replica => Ok(stopped("has applied nothing yet")),
        _ => Err("the primary has no binary log".to_owned()),
    }
}
