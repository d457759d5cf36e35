//! The default map of `corosync-cmapctl`: corosync.conf and the cluster's runtime values.

use super::{Entry, Map, Type};
use rhapsody_conf::{Conf, Section};
use rhapsody_reports::core::{Member, Quorum};

/// The last components of the keys that Corosync stores as `u32`.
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
/// The last components of the keys that Corosync stores as `u8`.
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

/// The default of `token_retransmits_before_loss_const`.
const DEFAULT_RETRANSMITS: u64 = 4;

/// Converts corosync.conf to keys. Each section is a component of the key, with a number if the section can be
/// repeated.
pub(super) fn from_conf(conf: &Conf) -> Map {
    let mut map = Map::new();
    for section in conf.root().all_sections() {
        add_section_keys(&mut map, section, section.name());
    }
    map
}

fn add_section_keys(map: &mut Map, section: &Section, prefix: &str) {
    for (key, value) in section.pairs() {
        map.insert(format!("{prefix}.{key}"), Entry::new(option_type(key, value), value));
    }
    let mut node_index = 0;
    for subsection in section.all_sections() {
        let component = match subsection.name() {
            "node" => {
                let component = format!("node.{node_index}");
                node_index += 1;
                component
            }
            "interface" => {
                let link_number = subsection.get("linknumber").or(subsection.get("ringnumber"));
                format!("interface.{}", link_number.unwrap_or("0"))
            }
            "logger_subsys" => format!("logger_subsys.{}", subsection.get("subsys").unwrap_or_default()),
            other => other.to_owned(),
        };
        add_section_keys(map, subsection, &format!("{prefix}.{component}"));
    }
}

fn option_type(key: &str, value: &str) -> Type {
    if U8_KEYS.contains(&key) {
        Type::U8
    } else if U32_KEYS.contains(&key) && value.parse::<u64>().is_ok() {
        Type::U32
    } else {
        Type::Str
    }
}

/// Overwrites the `totem.*` keys with those of `written`, the file on disk, except for `config_version`. With node
/// discovery, the effective configuration differs from the file (its transport is `knet` where the file has `udpu`, for
/// example), and scripts expect the values of the file.
pub(super) fn restore_written_totem(map: &mut Map, written: &Conf) {
    let is_option = |key: &str| key.starts_with("totem.") && key != "totem.config_version";
    map.extend(from_conf(written).into_iter().filter(|(key, _)| is_option(key)));
}

/// Adds `runtime.config.totem.*`. Each key has the configured value, or else the default of corosync.conf(5).
pub(super) fn add_totem_timings(map: &mut Map, token_ms: u64) {
    for (name, default) in TOTEM_DEFAULTS {
        add_timing(map, name, *default);
    }
    // `consensus` is 1.2 token timeouts.
    add_timing(map, "consensus", token_ms * 6 / 5);
    let retransmits = add_timing(map, "token_retransmits_before_loss_const", DEFAULT_RETRANSMITS);
    // `token_retransmit` is token / (retransmits + 0.2).
    let default_retransmit_ms = token_ms * 5 / retransmits.saturating_mul(5).saturating_add(1);
    let retransmit_ms = add_timing(map, "token_retransmit", default_retransmit_ms);
    // `hold` is 80% of `token_retransmit`, minus 10 ms.
    add_timing(map, "hold", (retransmit_ms.saturating_mul(4) / 5).saturating_sub(10));
    // This differs from the configured value, because it includes `token_coefficient`.
    map.insert("runtime.config.totem.token".to_owned(), Entry::new(Type::U32, token_ms));
}

/// Adds the runtime key of one totem option, and returns its value.
fn add_timing(map: &mut Map, name: &str, default: u64) -> u64 {
    let configured = map.get(&format!("totem.{name}")).and_then(|entry| entry.value.parse().ok());
    let value = configured.unwrap_or(default);
    map.insert(format!("runtime.config.totem.{name}"), Entry::new(Type::U32, value));
    value
}

/// Adds the keys for the membership and for quorum.
pub(super) fn add_runtime_keys(map: &mut Map, local_node: &str, members: &[Member], quorum: &Quorum) {
    if let Some(position) = members.iter().position(|member| member.name == local_node) {
        let id = members[position].id;
        map.insert("nodelist.local_node_pos".to_owned(), Entry::new(Type::U32, position));
        map.insert("runtime.votequorum.this_node_id".to_owned(), Entry::new(Type::U32, id));
    }
    for member in members {
        let links = member.addresses.iter().enumerate();
        let addresses: String = links.map(|(link, address)| format!("r({link}) ip({address}) ")).collect();
        let status = if member.online { "joined" } else { "left" };
        map.insert(format!("runtime.members.{}.ip", member.id), Entry::new(Type::Str, addresses));
        map.insert(format!("runtime.members.{}.status", member.id), Entry::new(Type::Str, status));
    }
    let two_node = quorum.flags.iter().any(|flag| flag == "2Node");
    map.insert("runtime.votequorum.two_node".to_owned(), Entry::new(Type::U8, u8::from(two_node)));
    map.insert("quorum.provider".to_owned(), Entry::new(Type::Str, "corosync_votequorum"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runtime_timings_are_the_configured_ones_or_the_defaults() {
        let mut map = from_conf(&Conf::parse("totem {\n  join: 60\n}\n").unwrap());
        add_totem_timings(&mut map, 1000);
        for (name, expected) in [
            ("token", "1000"),
            ("consensus", "1200"),
            ("join", "60"),
            ("max_messages", "17"),
            ("token_retransmit", "238"),
            ("hold", "180"),
        ] {
            assert_eq!(map[&format!("runtime.config.totem.{name}")].value, expected, "{name}");
        }
    }

    #[test]
    fn each_option_of_corosync_conf_is_a_typed_key() {
        let text = concat!(
            "totem {\n  version: 2\n  cluster_name: web\n",
            "  interface {\n    linknumber: 1\n    mcastport: 5407\n  }\n}\n",
            "nodelist {\n",
            "  node {\n    name: n1\n    nodeid: 1\n  }\n",
            "  node {\n    name: n2\n    nodeid: 2\n  }\n}\n",
            "quorum {\n  two_node: 1\n}\n",
        );
        let map = from_conf(&Conf::parse(text).unwrap());
        let lines: Vec<String> = map.iter().map(|(key, entry)| entry.line(key)).collect();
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
        let mut map = from_conf(&conf("transport: knet\nconfig_version: 3"));
        restore_written_totem(&mut map, &conf("transport: udpu\nconfig_version: 1"));
        assert_eq!(map["totem.transport"].value, "udpu");
        assert_eq!(map["totem.config_version"].value, "3");
    }
}
