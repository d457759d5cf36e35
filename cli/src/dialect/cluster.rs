//! Older forms of commands on the cluster, its nodes and its properties.

use super::Change;
use super::line::Line;
use rhapsody_host::Paths;

const TOTEM: &[&str] =
    &["token", "token_coefficient", "join", "consensus", "miss_count_const", "fail_recv_const"];
const QUORUM: &[&str] =
    &["wait_for_all", "auto_tie_breaker", "last_man_standing", "last_man_standing_window"];

pub fn auth(line: &mut Line) -> Option<Change> {
    line.after("cluster auth")?.first()?;
    line.rename("cluster auth", "host auth");
    // `host auth` always behaves as `--local` requested.
    line.take_flag("--local");
    Some(("cluster auth", "host auth"))
}

/// Rewrites `pcsd clear-auth` with `--local` or `--remote`. With neither or both, it corresponds to two commands and is
/// refused later.
pub fn clear_auth(line: &mut Line) -> Option<Change> {
    line.after("pcsd clear-auth")?;
    let (option, change) = match (line.has("--local"), line.has("--remote")) {
        (true, false) => ("--local", ("pcsd clear-auth --local", "host deauth")),
        (false, true) => ("--remote", ("pcsd clear-auth --remote", "pcsd deauth")),
        _ => return None,
    };
    line.take_flag(option);
    line.rename("pcsd clear-auth", change.1);
    Some(change)
}

/// Rewrites the options of `cluster setup --name NAME` as keyword groups.
pub fn setup(line: &mut Line) -> Option<Change> {
    line.after("cluster setup").filter(|_| line.has("--name"))?;
    let length = line.words.len();
    let mut transport = Vec::new();
    if line.take_flag("--ipv6").is_some() {
        transport.push("ip_version=ipv6".to_owned());
    }
    let kind = line.take_value("--transport");
    let mode = line.take_value("--rrpmode");
    // Only knet supports several links and encryption, and it enables both by default.
    let is_knet = kind.as_deref().is_none_or(|kind| kind == "knet");
    transport.extend(mode.iter().filter(|_| is_knet).map(|mode| format!("link_mode={mode}")));
    let encryption = if is_knet { line.take_value("--encryption") } else { None };
    if encryption.as_deref() == Some("0") {
        transport.extend(["crypto", "cipher=none", "hash=none"].map(str::to_owned));
    }
    if kind.is_some() || !transport.is_empty() {
        line.words.extend(["transport".to_owned(), kind.unwrap_or_else(|| "knet".to_owned())]);
        line.words.extend(transport);
    }
    for (keyword, names) in [("totem", TOTEM), ("quorum", QUORUM)] {
        let mut pair = |name: &&str| Some(format!("{name}={}", line.take_value(&format!("--{name}"))?));
        let pairs: Vec<String> = names.iter().filter_map(&mut pair).collect();
        if !pairs.is_empty() {
            line.words.push(keyword.to_owned());
            line.words.extend(pairs);
        }
    }
    let is_local = line.take_flag("--local").is_some();
    if is_local {
        line.add("--corosync_conf", Some(&Paths::from_env().corosync_conf().to_string_lossy()));
        if line.has("--force") {
            line.add("--overwrite", None);
        }
    }
    (is_local || encryption.is_some() || line.words.len() > length).then_some((
        "cluster setup --<setting>",
        "cluster setup ... transport|totem|quorum <setting>=<value>",
    ))
}

/// Rewrites `NODE,SECOND-ADDRESS`. The node is named after its first address.
pub fn ring_addresses(line: &mut Line) -> Option<Change> {
    let (command, words) = line.after_any(&["cluster setup", "cluster node add"])?;
    let first_node = usize::from(command == "cluster setup" && !line.has("--name"));
    let is_list = |at: usize, word: &str| at >= first_node && word.contains(',') && !word.contains('=');
    words.iter().enumerate().find(|(at, word)| is_list(*at, word))?;
    let mut arguments = Vec::new();
    for (at, word) in words.into_iter().enumerate() {
        if is_list(at, &word) {
            arguments.extend(word.split(',').next().map(str::to_owned));
            arguments.extend(word.split(',').map(|address| format!("addr={address}")));
        } else {
            arguments.push(word);
        }
    }
    line.set(command, arguments);
    Some(("<node>,<address>", "<node> addr=<address> addr=<address>"))
}

pub fn sbd_options(line: &mut Line) -> Option<Change> {
    line.after_any(&["stonith sbd enable", "stonith sbd device setup", "cluster node add"])?;
    let length = line.words.len();
    for name in ["watchdog", "device"] {
        let values = line.take_values(&format!("--{name}"));
        line.words.extend(values.iter().map(|value| format!("{name}={value}")));
    }
    (line.words.len() > length).then_some(("--watchdog|--device <path>", "watchdog|device=<path>"))
}

/// Drops `--wait`, because `cluster stop` always waits.
pub fn stop_wait(line: &mut Line) -> Option<Change> {
    line.after("cluster stop")?;
    line.take_flag("--wait")?;
    Some(("cluster stop --wait", "cluster stop"))
}

pub fn verify(line: &mut Line) -> Option<Change> {
    let file = match line.after("cluster verify")? {
        [file] if !line.has("-f") => Some(file.clone()),
        _ => None,
    };
    let is_verbose = line.take_flag("-V").is_some();
    if is_verbose {
        line.add("--full", None);
    }
    if let Some(file) = &file {
        line.words.pop();
        line.add("-f", Some(file));
    }
    (is_verbose || file.is_some()).then_some(("cluster verify -V <file>", "cluster verify --full -f <file>"))
}

pub fn node_property(line: &mut Line) -> Option<Change> {
    let (command, words) =
        line.after_any(&["property set", "property unset", "property config", "property list"])?;
    let node = line.take_value("--node")?;
    let arguments = match (command, words.as_slice()) {
        ("property unset", names) => names.iter().map(|name| format!("{name}=")).collect(),
        ("property config" | "property list", [name]) => {
            line.add("--name", Some(name));
            Vec::new()
        }
        _ => words,
    };
    line.set("node attribute", [node].into_iter().chain(arguments));
    Some(("property ... --node <node>", "node attribute <node>"))
}

pub fn recipient_value(line: &mut Line) -> Option<Change> {
    let [_alert, value, rest @ ..] = line.after("alert recipient add")? else { return None };
    let has_value = rest.iter().any(|word| word.starts_with("value="));
    if has_value || value.contains('=') || value == "options" || value == "meta" {
        return None;
    }
    // The value follows the three words of the command and the alert's id.
    line.words[4].insert_str(0, "value=");
    Some(("recipient add <alert> <value>", "recipient add <alert> value=<value>"))
}

pub fn export(line: &mut Line) -> Option<Change> {
    let (_, rest) = line.after_any(&["config export pcs-commands", "config export pcs-commands-verbose"])?;
    if !rest.is_empty() {
        return None;
    }
    line.set("config", []);
    line.add("--output-format", Some("cmd"));
    Some(("config export pcs-commands", "config --output-format=cmd"))
}
