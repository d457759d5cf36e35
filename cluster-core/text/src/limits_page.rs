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

/// A row of the table.
struct Limit {
    description: &'static str,
    unit: Unit,
    /// The source file that defines the constant, relative to the workspace.
    file: &'static str,
    constant: &'static str,
}

const LIMITS: &[Limit] = &[
    Limit {
        description: "CIB or other XML, from a file or standard input, after decompression",
        unit: Bytes,
        file: "cluster-core/text/src/input.rs",
        constant: "CIB_BYTES_MAX",
    },
    Limit {
        description: "Input of `batch`, `plan`, `apply` and `crm`",
        unit: Bytes,
        file: "cluster-core/text/src/input.rs",
        constant: "COMMANDS_BYTES_MAX",
    },
    Limit {
        description: "Cluster file: keys, values, punctuation, spaces and line ends",
        unit: Count("tokens"),
        file: "pcsd/ops/src/plan/file/syntax.rs",
        constant: "TOKENS_MAX",
    },
    Limit {
        description: "JSON of `plan` and `apply`",
        unit: Count("values"),
        file: "pcsd/ops/src/plan/json.rs",
        constant: "VALUES_MAX",
    },
    Limit {
        description: "`corosync.conf`, `pcsd.toml`, booth and sbd configuration, \
                      certificates, keys, tokens",
        unit: Bytes,
        file: "cluster-core/text/src/input.rs",
        constant: "SETTINGS_BYTES_MAX",
    },
    Limit {
        description: "XML nesting",
        unit: Count("levels"),
        file: "cluster-core/xml/src/parse/mod.rs",
        constant: "MAX_DEPTH",
    },
    Limit {
        description: "Attributes of one XML element",
        unit: Count("attributes"),
        file: "cluster-core/xml/src/parse/mod.rs",
        constant: "MAX_ATTRIBUTES",
    },
    Limit {
        description: "Paths within the predicates of an XPath query",
        unit: Count("levels"),
        file: "cluster-core/xml/src/xpath/parse.rs",
        constant: "PATHS_DEEP_MAX",
    },
    Limit {
        description: "Section nesting in `corosync.conf`",
        unit: Count("levels"),
        file: "cluster-core/conf/src/parse.rs",
        constant: "MAX_DEPTH",
    },
    Limit {
        description: "Nesting of a rule in a command",
        unit: Count("levels"),
        file: "pcsd/ops/src/rule_text/parse.rs",
        constant: "DEPTH_MAX",
    },
    Limit {
        description: "Length of a rule in a command",
        unit: Count("words"),
        file: "pcsd/ops/src/rule_text/parse.rs",
        constant: "WORDS_MAX",
    },
    Limit {
        description: "Cluster name",
        unit: Count("characters"),
        file: "pcsd/ops/src/cluster/setup.rs",
        constant: "NAME_CHARS_MAX",
    },
    Limit {
        description: "Booth ticket name",
        unit: Count("characters"),
        file: "pcsd/ops/src/booth/file.rs",
        constant: "TICKET_NAME_MAX",
    },
    Limit {
        description: "Nodes in `cluster setup`",
        unit: Count("nodes"),
        file: "pcsd/ops/src/cluster/setup.rs",
        constant: "NODES_MAX",
    },
    Limit {
        description: "Nodes discovered without a node list",
        unit: Count("nodes"),
        file: "cluster-core/conf/src/discovery.rs",
        constant: "NODES_MAX",
    },
    Limit {
        description: "Known hosts",
        unit: Count("hosts"),
        file: "cluster-core/host/src/known_hosts.rs",
        constant: "HOSTS_MAX",
    },
    Limit {
        description: "Cluster authkey",
        unit: Bytes,
        file: "cluster-core/daemon/src/node_process/authkey.rs",
        constant: "KEY_BYTES",
    },
    Limit {
        description: "Archive for `config restore`",
        unit: Bytes,
        file: "cli/src/commands/config/restore.rs",
        constant: "BYTES_MAX",
    },
    Limit {
        description: "Archive for `config restore`, after decompression",
        unit: Bytes,
        file: "pcsd/src/commands/config/tarball.rs",
        constant: "BYTES_MAX",
    },
    Limit {
        description: "Metadata of an OCF agent",
        unit: Bytes,
        file: "cluster-core/agents-run/src/installed.rs",
        constant: "METADATA_BYTES_MAX",
    },
    Limit {
        description: "Request to the core, such as a CIB pushed to a running cluster",
        unit: Bytes,
        file: "cluster-core/daemon/src/node_process/socket.rs",
        constant: "REQUEST_BYTES_MAX",
    },
    Limit {
        description: "Message between nodes",
        unit: Bytes,
        file: "cluster-core/node/src/channel/mod.rs",
        constant: "MESSAGE_BYTES_MAX",
    },
    Limit {
        description: "HTTP request to pcsd: header section",
        unit: Bytes,
        file: "pcsd/src/server/mod.rs",
        constant: "HEAD_BYTES_MAX",
    },
    Limit {
        description: "HTTP request to pcsd: number of headers",
        unit: Count("headers"),
        file: "pcsd/src/server/mod.rs",
        constant: "HEADERS_MAX",
    },
    Limit {
        description: "HTTP request to pcsd: body of a login",
        unit: Bytes,
        file: "pcsd/src/http/admission/mod.rs",
        constant: "SHORT_BYTES_MAX",
    },
    Limit {
        description: "User name or password for pcsd",
        unit: Bytes,
        file: "pcsd/src/auth/mod.rs",
        constant: "CREDENTIAL_BYTES_MAX",
    },
];

const TABLE_HEADER: &str = "| Input | Limit |\n|---|---|\n";

/// The value of `const NAME: TYPE = N;`, `= N << M;` or `= MIN..=N;`.
fn constant_value(source: &str, name: &str) -> Option<u64> {
    let value = source.split_once(&format!("const {name}:"))?.1.split_once('=')?.1.split_once(';')?.0;
    let value = value.rsplit("..=").next()?;
    let number = |text: &str| text.trim().replace('_', "").parse::<u64>().ok();
    let (base, shift) = value.split_once("<<").unwrap_or((value, "0"));
    Some(number(base)? << number(shift)?)
}

impl Limit {
    /// Reads the constant from the workspace at `root`, and formats the row as Markdown.
    fn row(&self, root: &Path) -> String {
        const KIB: u64 = 1 << 10;
        const MIB: u64 = 1 << 20;
        let Limit { description, unit, file, constant } = self;
        let source = fs::read_to_string(root.join(file)).unwrap_or_else(|error| panic!("{file}: {error}"));
        let value =
            constant_value(&source, constant).unwrap_or_else(|| panic!("{file} has no constant {constant}"));
        let limit = match unit {
            Bytes if value.is_multiple_of(MIB) => format!("{} MiB", value / MIB),
            Bytes if value.is_multiple_of(KIB) => format!("{} KiB", value / KIB),
            Bytes => format!("{value} bytes"),
            Count(noun) => format!("{value} {noun}"),
        };
        format!("| {description} | {limit} |\n")
    }
}

#[test]
fn limits_page_matches_the_constants() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let rows: String = LIMITS.iter().map(|limit| limit.row(&root)).collect();
    let path = root.join("docs/reference/limits.md");
    let page = fs::read_to_string(&path).unwrap();
    let (before, rest) = page.split_once(TABLE_HEADER).expect("the page has the table");
    let after: String = rest.split_inclusive('\n').skip_while(|line| line.starts_with('|')).collect();
    let current = [before, TABLE_HEADER, &rows, &after].concat();
    if std::env::var_os("UPDATE").is_some() {
        fs::write(&path, &current).unwrap();
    } else {
        assert!(page == current, "docs/reference/limits.md is stale; run: make reference");
    }
}
