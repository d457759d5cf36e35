//! Generates the table of docs/reference/limits.md from the constants that enforce the limits.
//!
//! Most of them are private to crates above this one, so they are read from the source.

use std::fs;
use std::path::Path;

enum Unit {
    Bytes,
    Count(&'static str),
}
use Unit::{Bytes, Count};

/// Each row has the description of a limit, its unit, and its constant as `file:NAME`.
#[rustfmt::skip]
const LIMITS: &[(&str, Unit, &str)] = &[
    ("CIB or other XML, from a file or standard input, after decompression", Bytes, "cluster-core/text/src/input.rs:CIB_BYTES_MAX"),
    ("Input of `batch`, `plan`, `apply` and `crm`", Bytes, "cluster-core/text/src/input.rs:COMMANDS_BYTES_MAX"),
    ("Cluster file: keys, values, punctuation, spaces and line ends", Count("tokens"), "cluster-core/ops/src/plan/file/syntax.rs:TOKENS_MAX"),
    ("JSON of `plan` and `apply`", Count("values"), "cluster-core/ops/src/plan/json.rs:VALUES_MAX"),
    ("`corosync.conf`, `pcsd.toml`, booth and sbd configuration, certificates, keys, tokens", Bytes, "cluster-core/text/src/input.rs:SETTINGS_BYTES_MAX"),
    ("XML nesting", Count("levels"), "cluster-core/xml/src/parse/mod.rs:MAX_DEPTH"),
    ("Attributes of one XML element", Count("attributes"), "cluster-core/xml/src/parse/mod.rs:MAX_ATTRIBUTES"),
    ("Paths within the predicates of an XPath query", Count("levels"), "cluster-core/xml/src/xpath/parse.rs:PATHS_DEEP_MAX"),
    ("Section nesting in `corosync.conf`", Count("levels"), "cluster-core/conf/src/parse.rs:MAX_DEPTH"),
    ("Nesting of a rule in a command", Count("levels"), "cluster-core/ops/src/rule_text/parse.rs:DEPTH_MAX"),
    ("Length of a rule in a command", Count("words"), "cluster-core/ops/src/rule_text/parse.rs:WORDS_MAX"),
    ("Cluster name", Count("characters"), "cluster-core/ops/src/cluster/setup.rs:NAME_CHARS_MAX"),
    ("Booth ticket name", Count("characters"), "cluster-core/ops/src/booth/file.rs:TICKET_NAME_MAX"),
    ("Nodes in `cluster setup`", Count("nodes"), "cluster-core/ops/src/cluster/setup.rs:NODES_MAX"),
    ("Nodes discovered without a node list", Count("nodes"), "cluster-core/conf/src/discovery.rs:NODES_MAX"),
    ("Known hosts", Count("hosts"), "cluster-core/host/src/known_hosts.rs:HOSTS_MAX"),
    ("Cluster authkey", Bytes, "cluster-core/daemon/src/node_process/authkey.rs:KEY_BYTES"),
    ("Archive for `config restore`", Bytes, "cli/src/commands/config/restore.rs:BYTES_MAX"),
    ("Archive for `config restore`, after decompression", Bytes, "pcsd/src/backup.rs:BYTES_MAX"),
    ("Metadata of an OCF agent", Bytes, "cluster-core/agents-run/src/installed.rs:METADATA_BYTES_MAX"),
    ("Request to the core, such as a CIB pushed to a running cluster", Bytes, "cluster-core/daemon/src/node_process/socket.rs:REQUEST_BYTES_MAX"),
    ("Message between nodes", Bytes, "cluster-core/node/src/channel/mod.rs:MESSAGE_BYTES_MAX"),
    ("HTTP request to pcsd: header section", Bytes, "pcsd/src/serve.rs:HEAD_BYTES_MAX"),
    ("HTTP request to pcsd: number of headers", Count("headers"), "pcsd/src/serve.rs:HEADERS_MAX"),
    ("HTTP request to pcsd: body of a login", Bytes, "pcsd/src/admission.rs:SHORT_BYTES_MAX"),
    ("User name or password for pcsd", Bytes, "pcsd/src/auth/mod.rs:CREDENTIAL_BYTES_MAX"),
];

const TABLE_HEADER: &str = "| Input | Limit |\n|---|---|\n";

/// The value of `const NAME: TYPE = N;`, `= N << M;` or `= MIN..=N;`.
fn constant(source: &str, name: &str) -> Option<u64> {
    let value = source.split_once(&format!("const {name}:"))?.1.split_once('=')?.1.split_once(';')?.0;
    let value = value.rsplit("..=").next()?;
    let number = |text: &str| text.trim().replace('_', "").parse::<u64>().ok();
    let (base, shift) = value.split_once("<<").unwrap_or((value, "0"));
    Some(number(base)? << number(shift)?)
}

#[test]
fn limits_page_matches_the_constants() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut table = TABLE_HEADER.to_owned();
    for (description, unit, location) in LIMITS {
        let (file, name) = location.split_once(':').unwrap();
        let source = fs::read_to_string(root.join(file)).unwrap_or_default();
        let value = constant(&source, name).unwrap_or_else(|| panic!("{file} has no constant {name}"));
        let limit = match unit {
            Bytes if value.is_multiple_of(1 << 20) => format!("{} MiB", value >> 20),
            Bytes if value.is_multiple_of(1 << 10) => format!("{} KiB", value >> 10),
            Bytes => format!("{value} bytes"),
            Count(unit) => format!("{value} {unit}"),
        };
        table += &format!("| {description} | {limit} |\n");
    }
    let path = root.join("docs/reference/limits.md");
    let page = fs::read_to_string(&path).unwrap();
    let (before, rest) = page.split_once(TABLE_HEADER).expect("the page has the table");
    let after: String = rest.split_inclusive('\n').skip_while(|line| line.starts_with('|')).collect();
    let current = [before, &table, &after].concat();
    if std::env::var_os("UPDATE").is_some() {
        fs::write(&path, &current).unwrap();
    } else {
        assert!(
            page == current,
            "docs/reference/limits.md is stale; run: UPDATE=1 cargo test -p rhapsody-text"
        );
    }
}
