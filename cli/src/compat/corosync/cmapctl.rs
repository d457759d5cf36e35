//! A read-only `corosync-cmapctl`: shows corosync.conf and the cluster's runtime values as cmap keys.

use crate::compat::args::{Arg, Args, Opt};
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::store::{Store, unexpected};
use crate::target_conf;
use rhapsody_api::core::{Member, Quorum, Request, Response};
use rhapsody_conf::{Conf, Section};
use std::collections::BTreeMap;

const OPTIONS: &[Opt] = &[
    ('b', "binary", Arg::No),
    ('g', "get", Arg::No),
    ('q', "quiet", Arg::No),
    ('m', "map", Arg::Yes),
    ('s', "set", Arg::No),
    ('d', "delete", Arg::No),
    ('D', "delete-prefix", Arg::No),
    ('t', "track", Arg::No),
    ('T', "track-prefix", Arg::No),
    ('C', "clear", Arg::Yes),
    ('p', "load", Arg::Yes),
    ('h', "help", Arg::No),
];
/// The last components of the keys that Corosync stores as `u32`. Those in `U8_KEYS` are `u8`.
const U32_KEYS: &[&str] = &[
    "bindnetport",
    "config_version",
    "consensus",
    "expected_votes",
    "join",
    "knet_compression_level",
    "knet_compression_threshold",
    "knet_link_priority",
    "knet_ping_interval",
    "knet_ping_precision",
    "knet_ping_timeout",
    "knet_pong_count",
    "last_man_standing_window",
    "linknumber",
    "local_node_pos",
    "max_messages",
    "max_network_delay",
    "merge",
    "miss_count_const",
    "netmtu",
    "nodeid",
    "quorum_votes",
    "send_join",
    "seqno_unchanged_const",
    "token",
    "token_coefficient",
    "token_retransmit",
    "token_retransmits_before_loss_const",
    "token_warning",
    "version",
    "window_size",
];
const U8_KEYS: &[&str] =
    &["allow_downscale", "auto_tie_breaker", "last_man_standing", "two_node", "wait_for_all"];
/// The totem defaults that do not depend on the token timeout.
const TOTEM_DEFAULTS: &[(&str, u64)] = &[
    ("downcheck", 1000),
    ("fail_recv_const", 2500),
    ("heartbeat_failures_allowed", 0),
    ("join", 50),
    ("max_messages", 17),
    ("max_network_delay", 50),
    ("merge", 200),
    ("miss_count_const", 5),
    ("send_join", 0),
    ("seqno_unchanged_const", 30),
    ("token_warning", 75),
    ("window_size", 50),
];

/// Maps each key to its type and value.
pub(super) type Map = BTreeMap<String, (&'static str, String)>;

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words).map_err(|problem| Problem::new(Exit::Error, problem.text))?;
    if args.has("help") {
        say!(
            "Usage: corosync-cmapctl [-b] [-m icmap|stats] [KEY-PREFIX...]\n       corosync-cmapctl [-b] [-q] -g KEY..."
        );
        return Ok(Exit::Ok);
    }
    let changes = ["set", "delete", "delete-prefix", "clear", "load"];
    if changes.iter().any(|name| args.has(name)) {
        let text = "keys can only be read here: change corosync.conf on this node and run 'corosync-cfgtool -R', or \
                    use 'rhapsody cluster config update'";
        return Err(Problem::new(Exit::Error, text));
    }
    if args.has("track") || args.has("track-prefix") {
        return Err(Problem::new(
            Exit::Error,
            "keys cannot be tracked; 'rhapsody log --follow' shows changes",
        ));
    }
    let name = args.value("map").unwrap_or("icmap");
    if !["icmap", "stats"].contains(&name) {
        return Err(Problem::new(Exit::Error, format!("there is no map '{name}'; use icmap or stats")));
    }
    let map = read(name)?;
    if !args.has("get") {
        let lists_all = args.rest.is_empty();
        for (key, (kind, value)) in
            map.iter().filter(|(key, _)| lists_all || args.rest.iter().any(|p| key.starts_with(p)))
        {
            say!("{key} ({kind}) = {value}");
        }
        let has_match =
            lists_all || map.keys().any(|key| args.rest.iter().any(|prefix| key.starts_with(prefix)));
        return Ok(if has_match { Exit::Ok } else { Exit::Error });
    }
    let mut exit = Exit::Ok;
    for key in &args.rest {
        match map.get(key) {
            Some((_, value)) if args.has("quiet") => say!("{value}"),
            Some((kind, value)) => say!("{key} ({kind}) = {value}"),
            None => {
                eprintln!("Can't get key {key}. Error CS_ERR_NOT_EXIST");
                exit = Exit::Error;
            }
        }
    }
    Ok(exit)
}

fn read(name: &str) -> Result<Map, Problem> {
    let failed = |text: String| Problem::new(Exit::Error, text);
    let mut core = Store::open("corosync-cmapctl").map_err(|problem| failed(problem.text))?;
    let (local, members) = match core.request(Request::Members).map_err(|problem| failed(problem.text))? {
        Response::Members { local, members, .. } => (local, members),
        other => return Err(unexpected(&other)),
    };
    if name == "stats" {
        return match core.request(Request::Statistics).map_err(|problem| failed(problem.text))? {
            Response::Statistics { values } => Ok(super::stats::map(&members, &values)),
            other => Err(unexpected(&other)),
        };
    }
    let quorum = match core.request(Request::Quorum).map_err(|problem| failed(problem.text))? {
        Response::Quorum(quorum) => quorum,
        other => return Err(unexpected(&other)),
    };
    let conf = target_conf::of_this_host().ok().flatten();
    let conf = conf.ok_or_else(|| failed("corosync.conf of this node cannot be read".to_owned()))?;
    let mut map = configured(&conf);
    if let Some(written) =
        crate::settings::corosync_conf().and_then(|path| target_conf::read(path.to_str()?).ok())
    {
        restore_written_totem(&mut map, &written);
    }
    add_runtime_keys(&mut map, &local, &members, &quorum);
    add_totem_timings(&mut map, conf.settings().token_ms);
    Ok(map)
}

/// Converts corosync.conf to keys. Each section is a component of the key, with a number if the section can be
/// repeated.
fn configured(conf: &Conf) -> Map {
    let mut map = Map::new();
    for section in conf.root().all_sections() {
        add_section_keys(section, section.name(), &mut map);
    }
    map
}

/// Restores the totem options of the file on disk. With node discovery, the effective configuration has a newer form,
/// which scripts do not expect.
fn restore_written_totem(map: &mut Map, written: &Conf) {
    let is_option = |key: &str| key.starts_with("totem.") && key != "totem.config_version";
    map.extend(configured(written).into_iter().filter(|(key, _)| is_option(key)));
}

fn add_section_keys(section: &Section, prefix: &str, map: &mut Map) {
    for (key, value) in section.pairs() {
        let kind = if U8_KEYS.contains(&key) {
            "u8"
        } else if U32_KEYS.contains(&key) && value.parse::<u64>().is_ok() {
            "u32"
        } else {
            "str"
        };
        map.insert(format!("{prefix}.{key}"), (kind, value.to_owned()));
    }
    let mut nodes = 0;
    for inner in section.all_sections() {
        let name = match inner.name() {
            "node" => {
                nodes += 1;
                format!("node.{}", nodes - 1)
            }
            "interface" => {
                format!("interface.{}", inner.get("linknumber").or(inner.get("ringnumber")).unwrap_or("0"))
            }
            "logger_subsys" => format!("logger_subsys.{}", inner.get("subsys").unwrap_or_default()),
            other => other.to_owned(),
        };
        add_section_keys(inner, &format!("{prefix}.{name}"), map);
    }
}

/// `runtime.config.totem.*`: the configured value, else the default of corosync.conf(5).
fn add_totem_timings(map: &mut Map, token_ms: u64) {
    let mut set = |name: &str, default: u64| {
        let configured = map.get(&format!("totem.{name}")).and_then(|(_, value)| value.parse().ok());
        let value = configured.unwrap_or(default);
        map.insert(format!("runtime.config.totem.{name}"), ("u32", value.to_string()));
        value
    };
    for (name, default) in TOTEM_DEFAULTS {
        set(name, *default);
    }
    // Corosync derives these from the token timeout: `consensus` is 1.2 tokens, `token_retransmit` is the token
    // divided by the retransmits plus 0.2, and `hold` is 80% of that minus 10 ms.
    set("consensus", token_ms * 6 / 5);
    let retransmits = set("token_retransmits_before_loss_const", 4);
    let retransmit_ms =
        set("token_retransmit", token_ms * 5 / retransmits.saturating_mul(5).saturating_add(1));
    set("hold", (retransmit_ms.saturating_mul(4) / 5).saturating_sub(10));
    // This differs from the configured value, because it includes `token_coefficient`.
    map.insert("runtime.config.totem.token".into(), ("u32", token_ms.to_string()));
}

fn add_runtime_keys(map: &mut Map, local: &str, members: &[Member], quorum: &Quorum) {
    let mut set = |key: String, kind: &'static str, value: String| map.insert(key, (kind, value));
    if let Some(at) = members.iter().position(|member| member.name == local) {
        set("nodelist.local_node_pos".into(), "u32", at.to_string());
        set("runtime.votequorum.this_node_id".into(), "u32", members[at].id.to_string());
    }
    for member in members {
        let links = member.addresses.iter().enumerate();
        let addresses: String = links.map(|(link, address)| format!("r({link}) ip({address}) ")).collect();
        let status = if member.online { "joined" } else { "left" };
        set(format!("runtime.members.{}.ip", member.id), "str", addresses);
        set(format!("runtime.members.{}.status", member.id), "str", status.into());
    }
    let two_node = quorum.flags.iter().any(|flag| flag == "2Node");
    set("runtime.votequorum.two_node".into(), "u8", u8::from(two_node).to_string());
    set("quorum.provider".into(), "str", "corosync_votequorum".into());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runtime_timings_are_the_configured_ones_or_the_defaults() {
        let mut map = configured(&Conf::parse("totem {\n  join: 60\n}\n").unwrap());
        add_totem_timings(&mut map, 1000);
        let names = ["token", "consensus", "join", "max_messages", "token_retransmit", "hold"];
        let values = names.map(|name| map[&format!("runtime.config.totem.{name}")].1.as_str());
        assert_eq!(values, ["1000", "1200", "60", "17", "238", "180"]);
    }

    #[test]
    fn corosync_conf_as_keys() {
        let text = "totem {\n  version: 2\n  cluster_name: web\n  interface {\n    linknumber: 1\n    mcastport: 5407\n  }\n}\n\
                    nodelist {\n  node {\n    name: n1\n    nodeid: 1\n  }\n  node {\n    name: n2\n    nodeid: 2\n  }\n}\n\
                    quorum {\n  two_node: 1\n}\n";
        let map = configured(&Conf::parse(text).unwrap());
        let lines: Vec<String> =
            map.iter().map(|(key, (kind, value))| format!("{key} ({kind}) = {value}")).collect();
        assert_eq!(
            lines,
            [
                "nodelist.node.0.name (str) = n1",
                "nodelist.node.0.nodeid (u32) = 1",
                "nodelist.node.1.name (str) = n2",
                "nodelist.node.1.nodeid (u32) = 2",
                "quorum.two_node (u8) = 1",
                "totem.cluster_name (str) = web",
                "totem.interface.1.linknumber (u32) = 1",
                "totem.interface.1.mcastport (str) = 5407",
                "totem.version (u32) = 2",
            ]
        );
    }

    #[test]
    fn the_transport_is_that_of_the_file() {
        let conf = |options: &str| Conf::parse(&format!("totem {{\n{options}\n}}\n")).unwrap();
        let mut map = configured(&conf("transport: knet\nconfig_version: 3"));
        restore_written_totem(&mut map, &conf("transport: udpu\nconfig_version: 1"));
        assert_eq!([&map["totem.transport"].1, &map["totem.config_version"].1], ["udpu", "3"]);
    }
}
