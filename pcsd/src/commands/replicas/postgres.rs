//! The position of PostgreSQL in its write-ahead log.

use super::{Parameters, Reading, Role, run, stopped};
use crate::auth::accounts;
use tokio::process::Command;

/// Each query gives a state, the system identifier, the timeline and the offset in bytes.
const PRIMARY_QUERY: &str = "SELECT 'primary', system_identifier, \
    ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int, \
    pg_current_wal_flush_lsn() - '0/0' FROM pg_control_system()";
/// A promotion replays all that the standby has received, so that counts even if it is not applied yet.
const REPLICA_QUERY: &str = "SELECT status, system_identifier, received_tli, \
    greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0' \
    FROM pg_control_system() LEFT JOIN pg_stat_wal_receiver ON true";
const SYNCHRONOUS_QUERY: &str = "SELECT current_setting('synchronous_standby_names') <> '' \
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')";

/// The names of the parameters in which the two agents differ.
#[derive(Clone, Copy)]
pub struct Names {
    user: &'static str,
    /// The parameter that names the client or its directory, its default, and what follows it in the client's path.
    client: (&'static str, &'static str, &'static str),
}

pub const PGSQL: Names = Names { user: "pgdba", client: ("psql", "/usr/bin/psql", "") };
pub const PAF: Names = Names { user: "system_user", client: ("bindir", "/usr/bin", "/psql") };

pub async fn query(parameters: &Parameters, names: Names, role: Role) -> Result<Reading, String> {
    parse(&psql(parameters, names, if role == Role::Primary { PRIMARY_QUERY } else { REPLICA_QUERY }).await?)
}

/// Whether this server, as a primary, would commit nothing without a standby.
pub async fn needs_standby(parameters: &Parameters, names: Names) -> Result<bool, String> {
    Ok(psql(parameters, names, SYNCHRONOUS_QUERY).await?.trim() == "t")
}

/// Runs psql as the server's own user, as the agents do.
async fn psql(parameters: &Parameters, names: Names, query: &str) -> Result<String, String> {
    let user = parameters.get(names.user, "postgres");
    let (uid, gid) = accounts::user_ids(user).ok_or_else(|| format!("there is no user {user}"))?;
    let (client, default, suffix) = names.client;
    let mut command = Command::new(format!("{}{suffix}", parameters.get(client, default)));
    command.uid(uid).gid(gid).current_dir("/").env_remove("HOME");
    command.args(["--no-psqlrc", "--no-password", "--no-align", "--tuples-only"]);
    command.arg(format!("--port={}", parameters.get("pgport", "5432")));
    command.arg(format!("--dbname={}", parameters.get("pgdb", "postgres")));
    let host = parameters.get("pghost", parameters.get("socketdir", ""));
    if !host.is_empty() {
        command.arg(format!("--host={host}"));
    }
    command.args(["--command", query]);
    run(&mut command).await
}

pub fn parse(row: &str) -> Result<Reading, String> {
    let unexpected = || "psql has given no position".to_owned();
    let [state, system, timeline, offset] = row.trim().split('|').collect::<Vec<_>>()[..] else {
        return Err(unexpected());
    };
    if !matches!(state, "primary" | "streaming") {
        return Ok(stopped("does not stream from its primary"));
    }
    let offset = offset.parse().map_err(|_| unexpected())?;
    Ok(Reading::Log { source: format!("{system}/{timeline}"), offset: (0, offset) })
}
