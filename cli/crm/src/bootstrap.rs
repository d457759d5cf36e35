//! `cluster init` creates a one-node cluster on this machine. `cluster join` adds this machine to an existing one.

use crate::delegated::run;
use crate::say;
use crate::shell::{CommandResult, Failure, Shell};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::process::Command;

/// crmsh's default cluster name.
const DEFAULT_CLUSTER_NAME: &str = "hacluster";
/// The default user for the login to pcsd.
const SUPERUSER: &str = "hacluster";
/// A documentation address, used to find the source address of the default route. No packet is sent to it.
const EXTERNAL_ADDRESS: &str = "192.0.2.1";
const PCSD_PORT: u16 = 2224;

#[derive(Default)]
struct Options {
    yes: bool,
    name: Option<String>,
    interfaces: Vec<String>,
    admin_ip: Option<String>,
    node: Option<String>,
    user: Option<String>,
    password: Option<String>,
}

/// Parses the options of a command. `known` has the short and long name of each option that it accepts.
fn parse_options(command: &str, words: &[String], known: &[(&str, &str)]) -> Result<Options, Failure> {
    let mut options = Options::default();
    let mut words = words.iter();
    while let Some(word) = words.next() {
        let (option, attached) = match word.split_once('=') {
            Some((option, value)) if option.starts_with("--") => (option, Some(value.to_owned())),
            _ => (word.as_str(), None),
        };
        // Progress is brief anyway, and no ssh key is ever written.
        if matches!(option, "-q" | "--quiet" | "--no-overwrite-sshkey") {
            continue;
        }
        let found = known.iter().find(|(short, long)| option == *short || option == *long);
        let Some((_, long)) = found else {
            let supported: Vec<String> =
                known.iter().map(|(short, long)| format!("{short} {long}")).collect();
            let supported = supported.join(", ");
            return Err(format!(
                "cluster.{command}: '{word}' is not there yet; there are: {}",
                supported.trim()
            )
            .into());
        };
        let mut value = || {
            let value = attached.clone().or_else(|| words.next().cloned());
            value.ok_or_else(|| Failure::Text(format!("cluster.{command}: {option} needs a value")))
        };
        match *long {
            "--yes" => options.yes = true,
            // Accepted and ignored: the links of a new cluster are always unicast.
            "--unicast" => {}
            "--name" => options.name = Some(value()?),
            "--interface" => options.interfaces.push(value()?),
            "--admin-ip" => options.admin_ip = Some(value()?),
            "--cluster-node" => options.node = Some(value()?),
            "--user" => options.user = Some(value()?),
            _ => options.password = Some(value()?),
        }
    }
    Ok(options)
}

/// `init [-y] [-n NAME] [-i IF] ... [-A IP]`.
pub fn init(shell: &mut Shell, words: &[String]) -> CommandResult {
    let known =
        [("-y", "--yes"), ("-n", "--name"), ("-i", "--interface"), ("-u", "--unicast"), ("-A", "--admin-ip")];
    let options = parse_options("init", &words[1..], &known)?;
    ensure_not_in_cluster(shell)?;
    let host = shell.host.machine();
    let addresses = local_addresses(&options.interfaces, &host, None)?;
    let name = options.name.unwrap_or_else(|| DEFAULT_CLUSTER_NAME.to_owned());
    let question =
        format!("A new cluster '{name}' will be created on {host} ({}). Continue?", addresses.join(", "));
    if !options.yes && !shell.confirm(&question) {
        return Err("nothing is changed".into());
    }
    shell.host.introduce(&host, &addresses, None)?;
    let mut arguments = vec![name, host];
    arguments.extend(addresses.iter().map(|address| format!("addr={address}")));
    arguments.extend(["--start", "--enable", "--wait"].map(str::to_owned));
    arguments.extend(shell.settings.force.then(|| "--force".to_owned()));
    run(shell, &["cluster", "setup"], &arguments)?;
    // Guides for crm create resources right after `init`. With fencing enabled and no device, those would not start.
    run(shell, &["property", "set", "stonith-enabled=false"], &[])?;
    if let Some(ip) = options.admin_ip {
        run(shell, &["resource", "create", "admin-ip", "ocf:heartbeat:IPaddr2", &format!("ip={ip}")], &[])?;
    }
    say::info(format!("others join by 'crm cluster join -c {}', typed there", addresses[0]));
    Ok(())
}

/// `join -c NODE [-y] [-i IF] ...`.
pub fn join(shell: &mut Shell, words: &[String]) -> CommandResult {
    let known = [
        ("-c", "--cluster-node"),
        ("-y", "--yes"),
        ("-i", "--interface"),
        ("-U", "--user"),
        ("-p", "--password"),
    ];
    let options = parse_options("join", &words[1..], &known)?;
    ensure_not_in_cluster(shell)?;
    let node = options.node.ok_or("cluster.join: -c names a node of the cluster")?;
    let node = node.rsplit('@').next().unwrap_or_default().to_owned();
    let host = shell.host.machine();
    let addresses = local_addresses(&options.interfaces, &host, Some(&node))?;
    let question = format!("{host} ({}) will join the cluster of {node}. Continue?", addresses.join(", "));
    if !options.yes && !shell.confirm(&question) {
        return Err("nothing is changed".into());
    }
    let user = options.user.as_deref().unwrap_or(SUPERUSER);
    let mut login = vec!["host", "auth", &node, "-u", user];
    login.extend(options.password.iter().flat_map(|password| ["-p", password]));
    if options.password.is_none() {
        say::info(format!("the password of {user} on {node} is required"));
    }
    run(shell, &login, &[])?;
    shell.host.introduce(&host, &addresses, Some(&node))?;
    let mut arguments = vec![host];
    arguments.extend(addresses.iter().map(|address| format!("addr={address}")));
    arguments.extend(["--start", "--enable", "--wait"].map(str::to_owned));
    arguments.extend(shell.settings.force.then(|| "--force".to_owned()));
    run(shell, &["--host", &node, "cluster", "node", "add"], &arguments)
}

/// Fails if this host already belongs to a cluster, unless `-F` is given.
fn ensure_not_in_cluster(shell: &mut Shell) -> CommandResult {
    let nodes = shell.host.nodes().unwrap_or_default();
    if nodes.is_empty() || shell.settings.force {
        return Ok(());
    }
    let names: Vec<String> = nodes.into_iter().map(|node| node.name).collect();
    let names = names.join(", ");
    Err(format!("this host is in a cluster already ({names}); with 'crm -F' it forgets that one").into())
}

/// Returns one local address for each named interface. If none is named, returns the source address of the route to
/// `node`. Without a `node`, that is the address of the host's name, or else that of the default route.
fn local_addresses(interfaces: &[String], host: &str, node: Option<&str>) -> Result<Vec<String>, Failure> {
    if !interfaces.is_empty() {
        return interfaces.iter().map(|interface| interface_address(interface)).collect();
    }
    let by_name = || {
        let mut resolved = (host, 0).to_socket_addrs().into_iter().flatten().map(|address| address.ip());
        // Binding succeeds only for an address of this machine.
        resolved.find(|ip| !ip.is_loopback() && UdpSocket::bind((*ip, 0)).is_ok())
    };
    let address = match node {
        Some(node) => source_address(node),
        None => by_name().or_else(|| source_address(EXTERNAL_ADDRESS)),
    };
    let address = address.filter(|ip| !ip.is_loopback());
    let address = address.ok_or("cannot choose an address for this machine: name one with -i")?;
    Ok(vec![address.to_string()])
}

/// Returns the local address of the route to `node`. Connecting a UDP socket selects the route and sends nothing.
fn source_address(node: &str) -> Option<IpAddr> {
    let to = (node, PCSD_PORT).to_socket_addrs().ok()?.next()?;
    let any: SocketAddr = if to.is_ipv4() { ([0, 0, 0, 0], 0).into() } else { ([0u16; 8], 0).into() };
    let socket = UdpSocket::bind(any).ok()?;
    socket.connect(to).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// Returns the first global address of an interface. An argument that is already an address is returned as it is.
fn interface_address(interface: &str) -> Result<String, Failure> {
    if interface.parse::<IpAddr>().is_ok() {
        return Ok(interface.to_owned());
    }
    let output =
        Command::new("ip").args(["-o", "addr", "show", "scope", "global", "dev", interface]).output();
    let output =
        output.map_err(|error| format!("ip cannot be run: {error}; it is in the package iproute2"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let mut words = text.split_whitespace().skip_while(|word| !matches!(*word, "inet" | "inet6")).skip(1);
    let address = words.next().and_then(|address| address.split('/').next());
    address.map(str::to_owned).ok_or_else(|| format!("the interface {interface} has no address").into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_options_are_parsed_and_others_rejected() {
        let parse = |line: &str| {
            let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            parse_options("init", &words, &[("-y", "--yes"), ("-n", "--name"), ("-i", "--interface")])
        };
        let Ok(options) = parse("-y -n web -i eth0 --interface=eth1") else {
            panic!("valid options were rejected")
        };
        assert!(options.yes && options.name.as_deref() == Some("web"));
        assert_eq!(options.interfaces, ["eth0", "eth1"]);
        for line in ["-n", "-S", "csync2"] {
            assert!(parse(line).is_err(), "{line}");
        }
    }

    #[test]
    fn an_address_is_taken_as_it_is() {
        assert!(interface_address("192.0.2.7").is_ok_and(|address| address == "192.0.2.7"));
        assert!(interface_address("nothing0").is_err());
    }
}
