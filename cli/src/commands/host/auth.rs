//! `host auth`: logs in to hosts with a password, and stores their tokens.

use super::login::Login;
use super::{acts_for_machine, address};
use crate::Done;
use crate::client;
use crate::client::known_hosts::{self, Destination, HostsFile};
use crate::client::memory::NewLogins;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use indexmap::IndexMap;
use rhapsody_requests as requests;
use rhapsody_requests::hosts::{Addresses, Auth, AuthToken, Fingerprints, Unpinned};

/// The addresses of each host, by its name.
pub type Hosts = IndexMap<String, Vec<Destination>>;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let hosts = parse(words)?;
    if let Some(path) = context.options.value("--token") {
        let token = crate::commands::pcsd::read_token(path)?;
        return store_token(context, &hosts, &token);
    }
    if acts_for_machine(context) {
        log_in_by_pcsd(context, hosts)
    } else {
        log_in_as_user(&hosts, &context.options)
    }
}

/// Has pcsd log in, and store the tokens for the machine.
pub fn log_in_by_pcsd(context: &mut Context, mut hosts: Hosts) -> Done {
    let count = hosts.len();
    let shown = if Login::is_typed(&context.options) {
        unpinned_by_pcsd(context, &hosts)?
    } else {
        Fingerprints::new()
    };
    let login = Login::read(&context.options, shown)?;
    hosts.retain(|name, _| login.may_go_to(name));
    let is_complete = hosts.len() == count;
    if is_complete || !hosts.is_empty() {
        let credentials =
            |(name, dest_list): (String, _)| (name.clone(), login.credentials(&name, dest_list));
        let request =
            Auth { hosts: hosts.into_iter().map(credentials).collect(), force_flags: context.force_flags() };
        context.run(requests::AUTH_AUTH_HOSTS, &request)?;
    }
    if is_complete { Ok(()) } else { Err(Failure::Reported) }
}

/// pcsd fetches the certificates, because this machine may not reach the hosts.
fn unpinned_by_pcsd(context: &mut Context, hosts: &Hosts) -> Result<Fingerprints, Failure> {
    let request = Unpinned { hosts: hosts.clone().into_iter().collect(), force: context.options.force() };
    context.run(requests::HOST_FINGERPRINTS, &request)
}

/// Stores a token that the hosts already accept (`pcsd accept_token`), so that no password is sent.
fn store_token(context: &mut Context, hosts: &Hosts, token: &str) -> Done {
    if !acts_for_machine(context) {
        return Err(Failure::message(
            "--token is for root on a node, without a remote host; give an API token in RHAPSODY_TOKEN_FILE",
        ));
    }
    let hosts = hosts
        .iter()
        .map(|(name, dest_list)| (name.clone(), Addresses { dest_list: dest_list.clone() }))
        .collect();
    let request = AuthToken { hosts, token: token.to_owned() };
    let call =
        if context.options.force() { requests::HOST_AUTH_TOKEN_FORCED } else { requests::HOST_AUTH_TOKEN };
    context.run(call, &request)
}

/// Logs in from this process, and stores the tokens in the calling user's own known-hosts file. With `--force`, a host may
/// present another certificate than the pinned one.
pub fn log_in_as_user(hosts: &Hosts, options: &Options) -> Done {
    let force = options.force();
    let mut shown = Fingerprints::new();
    for (name, destinations) in hosts.iter().filter(|_| Login::is_typed(options)) {
        if force || pin_of(&known_hosts::load()?, name)?.is_none() {
            shown.insert(
                name.clone(),
                client::fingerprint(name, destinations).map_err(|error| error.to_string()),
            );
        }
    }
    let login = Login::read(options, shown)?;
    let mut file = known_hosts::load()?;
    let (mut authorized, mut logins) = (Vec::new(), NewLogins::default());
    for (name, destinations) in hosts.iter().filter(|(name, _)| login.may_go_to(name)) {
        if known_hosts::of_machine(name)?.is_some() && client::is_node() {
            eprintln!(
                "Warning: root uses this machine's token for {name}, which 'host auth' renews only without --host \
                 and RHAPSODY_HOST"
            );
        }
        let pin = login.shown_for(name).or(pin_of(&file, name)?.filter(|_| !force));
        match client::login(name, destinations, pin.as_deref(), &login.username, &login.password) {
            Ok(host) => {
                // Without `force`, the pin or the site's CA has vouched for the certificate.
                let renewed = file.known_hosts.get(name).filter(|former| {
                    former.destinations(name) == host.destinations(name)
                        && (!force || former.cert_sha256 == host.cert_sha256)
                });
                match renewed.map(|former| client::contexts::is_recognized(name, former)) {
                    None => logins.replaced.push(name),
                    Some(true) => logins.recognized.push(name),
                    Some(false) => logins.unrecognized.push(name),
                }
                file.known_hosts.insert(name.clone(), host);
                authorized.push(name.as_str());
                eprintln!("{name}: Authorized");
            }
            Err(problem) => {
                eprintln!("Error: {name}: {problem}");
            }
        }
    }
    known_hosts::save(file)?;
    client::contexts::accept_logins(&authorized, &logins);
    if authorized.len() < hosts.len() { Err(Failure::Reported) } else { Ok(()) }
}

/// The certificate that the user's own login has pinned, or else that of the machine.
fn pin_of(file: &HostsFile, name: &str) -> Result<Option<String>, Failure> {
    Ok(file
        .known_hosts
        .get(name)
        .cloned()
        .or(known_hosts::of_machine(name)?)
        .and_then(|host| host.cert_sha256))
}

/// Parses `HOST [addr=ADDRESS]...`, repeated. Without `addr`, a host's name is its address.
fn parse(words: &[String]) -> Result<Hosts, Failure> {
    let mut hosts = Hosts::new();
    let mut has_explicit_address = false;
    for word in words {
        match word.split_once('=') {
            None => {
                let destination = address::of_name(word).map_err(Failure::Message)?;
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
                // The first `addr` replaces the default.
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

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_line(line: &str) -> Result<Hosts, Failure> {
        parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn every_host_has_its_addresses() {
        let hosts = parse_line("n1 n2 addr=10.0.0.2:3000 addr=[::2] n3").unwrap();
        let addresses = |name: &str| -> Vec<String> {
            hosts[name].iter().map(|Destination { addr, port }| format!("{addr} {port}")).collect()
        };
        assert_eq!(addresses("n1"), ["n1 2224"]);
        assert_eq!(addresses("n2"), ["10.0.0.2 3000", "::2 2224"]);
        assert_eq!(addresses("n3"), ["n3 2224"]);
    }

    #[test]
    fn invalid_arguments_are_refused() {
        for line in ["", "addr=1.2.3.4", "n1 n1", "n1 foo=bar", "n1 addr=a:b", "n1:2224"] {
            assert!(parse_line(line).is_err(), "{line}");
        }
    }
}
