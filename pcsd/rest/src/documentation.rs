//! The tables of `docs/rest.md`, made of those that pcsd goes by.

use rhapsody_ops::{Permission, Signature, conf};

const MARK: &str = "<!-- Written by `make rest` from here on. -->\n";

fn line(command: Signature, alone: bool) -> String {
    let blank = (command.blank)();
    let fields: Vec<String> = blank.as_object().unwrap().keys().map(|name| format!("`{name}`")).collect();
    let permission = format!("{:?}", command.permission).to_lowercase();
    let alone = if alone { ", alone" } else { "" };
    let reads = command.permission == Permission::Read;
    let programs = if reads && rhapsody_ops::runs_programs(command.name) { ", runs agents" } else { "" };
    format!("| `{}` | {permission}{programs}{alone} | {} |\n", command.name, fields.join(", "))
}

fn table(title: &str, mut lines: Vec<String>) -> String {
    lines.sort();
    format!(
        "\n## {title}\n\n| command | permission | fields of the request |\n|---|---|---|\n{}",
        lines.concat()
    )
}

fn tables() -> String {
    let cib = rhapsody_ops::signatures().map(|command| line(command, false));
    // A file without a cluster is for the command line, and pcsd's own commands go before those of a name.
    let conf = conf::signatures()
        .filter(|command| {
            command.name != conf::CLUSTER_SETUP_FILE.name && crate::find(command.name).is_none()
        })
        .map(|command| line(command, command.permission != Permission::Read));
    let own = crate::COMMANDS.iter().map(|row| line(row.signature, row.alone));
    [
        table("On the CIB", cib.collect()),
        table("On corosync.conf", conf.collect()),
        table("On hosts and the running cluster", own.collect()),
    ]
    .concat()
}

#[test]
fn the_documentation_is_current() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/rest.md");
    let text = std::fs::read_to_string(path).unwrap();
    let (introduction, there) = text.split_once(MARK).unwrap();
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(path, [introduction, MARK, &tables()].concat()).unwrap();
    } else {
        assert!(there == tables(), "docs/rest.md is old; write it with: make rest");
    }
}
