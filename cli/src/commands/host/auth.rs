//! `host auth`: logs in to hosts with a password, and stores their tokens.

use super::address::{self, Destination};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::live::known_hosts::{self, Host};
use crate::live::{self, LiveError};
use indexmap::IndexMap;
use rhapsody_rest as rest;
use rhapsody_rest::hosts::{Addresses, Auth, AuthToken, Credentials};
use std::io::{IsTerminal, Write};

pub type Hosts = IndexMap<String, Vec<Destination>>;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let hosts = parse(words)?;
    if let Some(path) = context.options.value("--token") {
        let token = crate::commands::pcsd::read_token(path)?;
        return with_token(context, &hosts, &token);
    }
    let username = match context.options.value("-u") {
        Some(name) => name.to_owned(),
        None => prompt_username()?,
    };
    let password = match context.options.value("-p") {
        Some(word) => word.to_owned(),
        None => prompt_password()?,
    };
    // Root authenticates the machine: pcsd stores the tokens and shares them within the cluster.
    if live::is_root() && context.options.value("--host").is_none() {
        let hosts = hosts
            .into_iter()
            .map(|(name, dest_list)| {
                let host = Credentials { username: username.clone(), password: password.clone(), dest_list };
                (name, host)
            })
            .collect();
        let request = Auth { hosts, force_flags: context.force_flags() };
        return context.run(rest::AUTH_AUTH_HOSTS, &request);
    }
    log_in_as_user(&hosts, &username, &password, context.options.force())
}

/// Stores a token that the hosts already accept (`pcsd accept_token`), so that no password is sent.
fn with_token(context: &mut Context, hosts: &Hosts, token: &str) -> Done {
    if !live::is_root() || context.options.value("--host").is_some() {
        return Err(Failure::message("--token is for root, who authenticates this machine"));
    }
    let hosts = hosts
        .iter()
        .map(|(name, dest_list)| (name.clone(), Addresses { dest_list: dest_list.clone() }))
        .collect();
    let request = AuthToken { hosts, token: token.to_owned() };
    context.run(rest::HOST_AUTH_TOKEN, &request)
}

/// Logs in from this process, and stores the tokens in the calling user's own known-hosts file.
pub fn log_in_as_user(hosts: &Hosts, username: &str, password: &str, force: bool) -> Done {
    let to_failure = |e: LiveError| Failure::Message(e.to_string());
    let mut known = known_hosts::load().map_err(to_failure)?;
    let mut failed = false;
    for (name, destinations) in hosts {
        let pin = known.known_hosts.get(name).and_then(|host| host.cert_sha256.clone()).filter(|_| !force);
        match live::login(name, destinations, pin.as_deref(), username, password) {
            Ok((token, cert_sha256)) => {
                let host = Host { dest_list: destinations.clone(), token, cert_sha256 };
                known.known_hosts.insert(name.clone(), host);
                eprintln!("{name}: Authorized");
            }
            Err(problem) => {
                failed = true;
                eprintln!("Error: {name}: {problem}");
            }
        }
    }
    known_hosts::save(known).map_err(to_failure)?;
    if failed { Err(Failure::Reported) } else { Ok(()) }
}

/// Parses `HOST [addr=ADDRESS]...`, repeated. Without `addr`, a host's name is its address.
fn parse(words: &[String]) -> Result<Hosts, Failure> {
    let mut hosts = Hosts::new();
    let mut has_explicit_address = false;
    for word in words {
        match word.split_once('=') {
            None => {
                let destination = address::parse(word).map_err(Failure::Message)?;
                // pcs users often write `n1:3000` by mistake. A host name has no colon.
                if word.contains(':') && !word.contains("::") {
                    return Err(Failure::Message(format!(
                        "'{word}' is not a host name, write the address after it: NAME addr={word}"
                    )));
                }
                if hosts.insert(word.clone(), vec![destination]).is_some() {
                    return Err(Failure::Message(format!("Host name '{word}' specified multiple times")));
                }
                has_explicit_address = false;
            }
            Some(("addr", text)) => {
                let destination = address::parse(text).map_err(Failure::Message)?;
                let Some((_, destinations)) = hosts.last_mut() else {
                    return Err(usage());
                };
                if !has_explicit_address {
                    destinations.clear();
                }
                destinations.push(destination);
                has_explicit_address = true;
            }
            Some((option, _)) => {
                return Err(Failure::Message(format!(
                    "Unknown option '{option}' of a host, the only one is addr=<address>[:<port>]"
                )));
            }
        }
    }
    if hosts.is_empty() { Err(usage()) } else { Ok(hosts) }
}

pub fn prompt_username() -> Result<String, Failure> {
    if std::io::stdin().is_terminal() {
        eprint!("Username: ");
        let _ = std::io::stderr().flush();
    }
    line_of_stdin("a user name", "-u USER")
}

pub fn prompt_password() -> Result<String, Failure> {
    if std::io::stdin().is_terminal() {
        return rpassword::prompt_password("Password: ")
            .map_err(|e| Failure::Message(format!("cannot read the password: {e}")));
    }
    line_of_stdin("a password", "-p PASSWORD, or the password on stdin")
}

fn line_of_stdin(what: &str, hint: &str) -> Result<String, Failure> {
    let line = rhapsody_text::input::stdin_line()
        .map_err(|e| Failure::Message(format!("cannot read {what}: {e}")))?;
    if line.is_empty() {
        return Err(Failure::Message(format!("{what} is needed, give {hint}")));
    }
    Ok(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hosts(line: &str) -> Result<Hosts, Failure> {
        parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn every_host_has_its_addresses() {
        let all = hosts("n1 n2 addr=10.0.0.2:3000 addr=[::2] n3").unwrap();
        let at = |name: &str| -> Vec<String> {
            all[name].iter().map(|d| format!("{} {}", d.addr, d.port)).collect()
        };
        assert_eq!(at("n1"), ["n1 2224"]);
        assert_eq!(at("n2"), ["10.0.0.2 3000", "::2 2224"]);
        assert_eq!(at("n3"), ["n3 2224"]);
    }

    #[test]
    fn invalid_arguments_are_refused() {
        for line in ["", "addr=1.2.3.4", "n1 n1", "n1 foo=bar", "n1 addr=a:b", "n1:2224"] {
            assert!(hosts(line).is_err(), "{line}");
        }
    }
}
