//! The replication offset of Redis, from `INFO replication`.

use super::{Parameters, Reading, Role, run, stopped};
use tokio::process::Command;

pub async fn query(parameters: &Parameters, role: Role) -> Result<Reading, String> {
    let socket = format!("{}/{}", parameters.require("rundir")?, parameters.require("socket_name")?);
    let mut command = Command::new(parameters.require("client_bin")?);
    command.args(["-s", &socket, "info", "replication"]);

    // Without the file, the query shows whether a password is needed.
    let config = parameters.get("config").and_then(|path| std::fs::read(path).ok()).unwrap_or_default();
    if let Some(password) = password(&String::from_utf8_lossy(&config)) {
        command.env("REDISCLI_AUTH", password);
    }
    parse(&run(&mut command, "").await?, role)
}

/// The value of the last `requirepass` in a configuration file.
pub fn password(config: &str) -> Option<&str> {
    let mut settings = config.lines().filter_map(|line| line.trim().split_once(char::is_whitespace));
    let value = settings.rfind(|(name, _)| name.eq_ignore_ascii_case("requirepass"))?.1.trim();
    let unquoted = ['"', '\''].into_iter().find_map(|quote| value.strip_prefix(quote)?.strip_suffix(quote));
    Some(unquoted.unwrap_or(value))
}

pub fn parse(info: &str, role: Role) -> Result<Reading, String> {
    let field = |name: &str| {
        let value = info.lines().find_map(|line| line.trim().strip_prefix(name)?.strip_prefix(':'));
        // The client prints the server's errors, such as NOAUTH, as its result.
        value
            .ok_or_else(|| format!("Redis has answered '{}'", info.lines().next().unwrap_or_default().trim()))
    };
    let offset = match (role, field("role")?) {
        (Role::Primary, "master") => field("master_repl_offset")?,
        (Role::Primary, _) => return Err("Redis is not a primary".to_owned()),
        (Role::Replica, "master") => return Ok(stopped("follows no primary")),
        // The agent gives this name to a replica until it is notified of a primary.
        (Role::Replica, _) if field("master_host") == Ok("no-such-master") => {
            return Ok(Reading::Stopped {
                state: "has not been told of its primary".to_owned(),
                needs_repair: true,
            });
        }
        (Role::Replica, _) if field("master_link_status")? != "up" => {
            return Ok(stopped("has no link to its primary"));
        }
        (Role::Replica, _) => field("slave_repl_offset")?,
    };
    let offset = offset.parse().map_err(|_| "Redis has given no offset".to_owned())?;
    Ok(Reading::Log { source: field("master_replid")?.to_owned(), offset: (0, offset), executed: None })
}
