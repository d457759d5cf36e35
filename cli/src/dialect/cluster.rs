//! Older forms of commands on the cluster, its nodes and its properties.

use super::Change;
use super::line::Line;
use rhapsody_host::Paths;

/// The former options of `cluster setup`, without their dashes, that now follow the keyword `totem`.
const TOTEM_OPTIONS: &[&str] =
    &["token", "token_coefficient", "join", "consensus", "miss_count_const", "fail_recv_const"];
/// The former options of `cluster setup`, without their dashes, that now follow the keyword `quorum`.
const QUORUM_OPTIONS: &[&str] =
    &["wait_for_all", "auto_tie_breaker", "last_man_standing", "last_man_standing_window"];

/// Rewrites `cluster auth HOST...`. Without hosts, `cluster auth` is still a command.
pub fn auth(line: &mut Line) -> Option<Change> {
    if line.after("cluster auth")?.is_empty() {
        return None;
    }
    line.rename("cluster auth", "host auth");
    // `host auth` always behaves as `--local` requested.
    line.take_flag("--local");
    Some(Change { old: "cluster auth", new: "host auth" })
}

/// Rewrites `pcsd clear-auth` with `--local` or `--remote`. With neither or both, it corresponds to two commands and is
/// refused later.
pub fn clear_auth(line: &mut Line) -> Option<Change> {
    line.after("pcsd clear-auth")?;
    let (option, change) = match (line.has("--local"), line.has("--remote")) {
        (true, false) => ("--local", Change { old: "pcsd clear-auth --local", new: "host deauth" }),
        (false, true) => ("--remote", Change { old: "pcsd clear-auth --remote", new: "pcsd deauth" }),
        _ => return None,
    };
    line.take_flag(option);
    line.rename("pcsd clear-auth", change.new);
    Some(change)
}

/// Rewrites the options of `cluster setup --name NAME` as keyword groups.
pub fn setup(line: &mut Line) -> Option<Change> {
    if line.after("cluster setup").is_none() || !line.has("--name") {
        return None;
    }
    let mut is_changed = rewrite_transport_options(line);
    is_changed |= move_options_behind_keyword(line, "totem", TOTEM_OPTIONS);
    is_changed |= move_options_behind_keyword(line, "quorum", QUORUM_OPTIONS);
    is_changed |= rewrite_local_option(line);
    is_changed.then_some(Change {
        old: "cluster setup --<setting>",
        new: "cluster setup ... transport|totem|quorum <setting>=<value>",
    })
}

/// Turns `--transport`, `--ipv6`, `--rrpmode` and `--encryption` into the group `transport`. Returns whether the line
/// has changed.
fn rewrite_transport_options(line: &mut Line) -> bool {
    let mut settings = Vec::new();
    if line.take_flag("--ipv6").is_some() {
        settings.push("ip_version=ipv6".to_owned());
    }
    let transport = line.take_value("--transport");
    let link_mode = line.take_value("--rrpmode");
    let mut encryption = None;
    // Only knet supports several links and encryption, and it enables both by default. With another transport,
    // `--rrpmode` is dropped, and `--encryption` stays on the line, where the option parser refuses it.
    if transport.as_deref().is_none_or(|transport| transport == "knet") {
        settings.extend(link_mode.map(|mode| format!("link_mode={mode}")));
        encryption = line.take_value("--encryption");
    }
    if encryption.as_deref() == Some("0") {
        settings.extend(["crypto", "cipher=none", "hash=none"].map(str::to_owned));
    }
    let needs_group = transport.is_some() || !settings.is_empty();
    if needs_group {
        line.words.extend(["transport".to_owned(), transport.unwrap_or_else(|| "knet".to_owned())]);
        line.words.extend(settings);
    }
    needs_group || encryption.is_some()
}

/// Turns each `--NAME VALUE` of `names` into `NAME=VALUE` after `keyword`. Returns whether the line has changed.
fn move_options_behind_keyword(line: &mut Line, keyword: &str, names: &[&str]) -> bool {
    let mut pairs = Vec::new();
    for name in names {
        if let Some(value) = line.take_value(&format!("--{name}")) {
            pairs.push(format!("{name}={value}"));
        }
    }
    if pairs.is_empty() {
        return false;
    }
    line.words.push(keyword.to_owned());
    line.words.extend(pairs);
    true
}

/// Turns `--local` into `--corosync_conf` with this host's file. Returns whether the line has changed.
fn rewrite_local_option(line: &mut Line) -> bool {
    if line.take_flag("--local").is_none() {
        return false;
    }
    line.add_option("--corosync_conf", &Paths::from_env().corosync_conf().to_string_lossy());
    if line.has("--force") {
        line.add_flag("--overwrite");
    }
    true
}

/// Rewrites `NODE,SECOND-ADDRESS`. The node is named after its first address.
pub fn ring_addresses(line: &mut Line) -> Option<Change> {
    let (command, words) = line.after_any(&["cluster setup", "cluster node add"])?;
    let begins_with_cluster_name = command == "cluster setup" && !line.has("--name");
    let (cluster_name, nodes) = words.split_at_checked(usize::from(begins_with_cluster_name))?;
    let is_address_list = |word: &String| word.contains(',') && !word.contains('=');
    if !nodes.iter().any(is_address_list) {
        return None;
    }
    let mut arguments = cluster_name.to_vec();
    for word in nodes {
        if is_address_list(word) {
            arguments.extend(word.split(',').next().map(str::to_owned));
            arguments.extend(word.split(',').map(|address| format!("addr={address}")));
        } else {
            arguments.push(word.clone());
        }
    }
    line.set(command, arguments);
    Some(Change { old: "<node>,<address>", new: "<node> addr=<address> addr=<address>" })
}

/// Rewrites `--watchdog` and `--device`, which may be repeated, as `name=value` pairs.
pub fn sbd_options(line: &mut Line) -> Option<Change> {
    line.after_any(&["stonith sbd enable", "stonith sbd device setup", "cluster node add"])?;
    let mut pairs = Vec::new();
    for name in ["watchdog", "device"] {
        let paths = line.take_values(&format!("--{name}"));
        pairs.extend(paths.iter().map(|path| format!("{name}={path}")));
    }
    if pairs.is_empty() {
        return None;
    }
    line.words.extend(pairs);
    Some(Change { old: "--watchdog|--device <path>", new: "watchdog|device=<path>" })
}

/// Drops `--wait`, because `cluster stop` always waits.
pub fn stop_wait(line: &mut Line) -> Option<Change> {
    line.after("cluster stop")?;
    line.take_flag("--wait")?;
    Some(Change { old: "cluster stop --wait", new: "cluster stop" })
}

/// Rewrites `cluster verify [-V] [FILE]`.
pub fn verify(line: &mut Line) -> Option<Change> {
    let file = match line.after("cluster verify")? {
        [file] if !line.has("-f") => Some(file.clone()),
        _ => None,
    };
    let is_verbose = line.take_flag("-V").is_some();
    if is_verbose {
        line.add_flag("--full");
    }
    if let Some(file) = &file {
        line.words.pop();
        line.add_option("-f", file);
    }
    (is_verbose || file.is_some())
        .then_some(Change { old: "cluster verify -V <file>", new: "cluster verify --full -f <file>" })
}

/// Rewrites `property ... --node NODE`, which acts on node attributes.
pub fn node_property(line: &mut Line) -> Option<Change> {
    let (command, words) =
        line.after_any(&["property set", "property unset", "property config", "property list"])?;
    let node = line.take_value("--node")?;
    let arguments = match (command, words.as_slice()) {
        ("property unset", names) => names.iter().map(|name| format!("{name}=")).collect(),
        ("property config" | "property list", [name]) => {
            line.add_option("--name", name);
            Vec::new()
        }
        _ => words,
    };
    line.set("node attribute", [node].into_iter().chain(arguments));
    Some(Change { old: "property ... --node <node>", new: "node attribute <node>" })
}

/// Adds `value=` to the recipient in `alert recipient add ALERT VALUE`.
pub fn recipient_value(line: &mut Line) -> Option<Change> {
    let [_alert, value, rest @ ..] = line.after_mut("alert recipient add")? else { return None };
    let has_named_value = rest.iter().any(|word| word.starts_with("value="));
    if has_named_value || value.contains('=') || matches!(value.as_str(), "options" | "meta") {
        return None;
    }
    value.insert_str(0, "value=");
    Some(Change { old: "recipient add <alert> <value>", new: "recipient add <alert> value=<value>" })
}

/// Rewrites `config export pcs-commands`, unless it has arguments.
pub fn export(line: &mut Line) -> Option<Change> {
    let (_, rest) = line.after_any(&["config export pcs-commands", "config export pcs-commands-verbose"])?;
    if !rest.is_empty() {
        return None;
    }
    line.set("config", []);
    line.add_option("--output-format", "cmd");
    Some(Change { old: "config export pcs-commands", new: "config --output-format=cmd" })
}
