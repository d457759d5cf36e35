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
    /// The parameter that names the client or its directory, and what follows it in the client's path.
    client: (&'static str, &'static str),
}

pub const PGSQL: Names = Names { user: "pgdba", client: ("psql", "") };
pub const PAF: Names = Names { user: "system_user", client: ("bindir", "/psql") };

pub async fn query(parameters: &Parameters, names: Names, role: Role) -> Result<Reading, String> {
    parse(&psql(parameters, names, if role == Role::Primary { PRIMARY_QUERY } else { REPLICA_QUERY }).await?)
}

/// Whether this server, as a primary, would commit nothing without a standby.
pub async fn needs_standby(parameters: &Parameters, names: Names) -> Result<bool, String> {
    Ok(psql(parameters, names, SYNCHRONOUS_QUERY).await?.trim() == "t")
}

/// Runs psql as the server's own user, as the agents do for their queries about the replication.
async fn psql(parameters: &Parameters, names: Names, query: &str) -> Result<String, String> {
    let user = parameters.require(names.user)?;
    let (uid, gid) =
        accounts::in_place(|| accounts::user_ids(user))?.ok_or_else(|| format!("there is no user {user}"))?;
    let (client, suffix) = names.client;
    let mut command = Command::new(format!("{}{suffix}", parameters.require(client)?));
    command.uid(uid).gid(gid).current_dir("/").env_remove("HOME");
    command.args(["--no-psqlrc", "--no-password", "--no-align", "--tuples-only", "--username", user]);
    // `pgsql` sends this password also as that user. `monitor_user` itself may lack the right to see the positions.
    command.envs(parameters.get("monitor_password").map(|password| ("PGPASSWORD", password)));
    command.args(parameters.option("port", "pgport"));
    command.args(parameters.option("host", "pghost").or(parameters.option("host", "socketdir")));
    // PAF has no parameter for the database.
    command.args(["--dbname", parameters.get("pgdb").unwrap_or("postgres"), "--command", query]);
    run(&mut command, "").await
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
    Ok(Reading::Log { source: format!("{system}/{timeline}"), offset: (0, offset), executed: None })
}
