//! `host list`: shows the logins, and for root on a node the machine's tokens. It never shows a secret.

use super::acts_for_machine;
use crate::Done;
use crate::client::known_hosts::Destination;
use crate::client::{LiveError, contexts};
use crate::commands::no_arguments;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use rhapsody_requests::{self as requests, Nothing};
use rhapsody_text::printable;
use serde::Serialize;

#[derive(Default, Serialize)]
struct Listed {
    name: String,
    dest_list: Vec<Destination>,
    context: Option<String>,
    /// In seconds since 1970. It is 0 for a login without an end, and `None` if the host has not said.
    expires_at: Option<u64>,
    /// The token is the machine's, and no login of this user.
    of_machine: bool,
    /// Why the login cannot be used now.
    problem: Option<String>,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let format = context.format(&["text", "json"])?;
    let mut hosts = own_logins()?;
    if acts_for_machine(context) {
        for (name, known) in context.run(requests::HOST_LIST, &Nothing {})? {
            hosts.push(Listed { name, dest_list: known.dest_list, of_machine: true, ..Listed::default() });
        }
    }
    if format == "json" {
        context.line(json::pretty(&hosts));
    } else {
        hosts.iter().for_each(|host| context.line(printable::line(&line(host))));
    }
    Ok(())
}

fn own_logins() -> Result<Vec<Listed>, Failure> {
    let (memory, missing) = contexts::refresh()?;
    let all = memory.contexts();
    let problem = |error: &LiveError| match error {
        LiveError::NotAuthenticated { .. } => "the login has ended".to_owned(),
        error if error.is_outage() => "does not answer".to_owned(),
        error => error.to_string().lines().next().unwrap_or_default().to_owned(),
    };
    let listed = memory.logins.known_hosts.iter().map(|(name, login)| Listed {
        name: name.clone(),
        dest_list: login.destinations(name),
        context: all.iter().find(|it| it.hosts.contains(name)).map(|it| it.name.clone()),
        expires_at: memory.hosts.get(name).and_then(|record| record.expires),
        of_machine: false,
        problem: missing.iter().find(|(host, _)| host == name).map(|(_, error)| problem(error)),
    });
    Ok(listed.collect())
}

fn line(host: &Listed) -> String {
    let mut parts: Vec<String> =
        host.dest_list.iter().map(|it| format!("{} port {}", it.addr, it.port)).collect();
    parts.extend(host.context.iter().map(|name| format!("context {name}")));
    parts.push(match host.expires_at {
        None if host.of_machine => "this machine's token, which is renewed before it expires".to_owned(),
        None => "expiry not known".to_owned(),
        Some(0) => "never expires".to_owned(),
        Some(time) => {
            let verb = if time > rhapsody_host::unix_seconds() { "expires" } else { "expired" };
            format!("{verb} {}", rhapsody_cib::time::format_utc(time as i64))
        }
    });
    parts.extend(host.problem.clone());
    format!("{}: {}", host.name, parts.join(", "))
}
