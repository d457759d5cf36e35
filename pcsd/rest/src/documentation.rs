//! The tables of `docs/rest.md`, generated from the declarations.

use crate::{Declaration, Effect};
use rhapsody_ops::conf;

const GENERATED_MARKER: &str = "<!-- Written by `make rest` from here on. -->\n";

/// Renders a command's row of a table.
fn line(command: &Declaration) -> String {
    let blank = (command.signature.blank)();
    let fields: Vec<String> = blank.as_object().unwrap().keys().map(|name| format!("`{name}`")).collect();
    let permission = format!("{:?}", command.signature.permission).to_lowercase();
    let flags = [
        (command.runs_agents, ", runs agents"),
        (command.alone, ", alone"),
        (command.preview && command.effect != Effect::Cib, ", dry run"),
    ];
    let flags: String = flags.iter().filter(|(is_set, _)| *is_set).map(|(_, text)| *text).collect();
    format!("| `{}` | {permission}{flags} | {} |\n", command.name(), fields.join(", "))
}

fn table(title: &str, mut lines: Vec<String>) -> String {
    lines.sort();
    format!(
        "\n## {title}\n\n| command | permission | fields of the request |\n|---|---|---|\n{}",
        lines.concat()
    )
}

fn tables() -> String {
    let cib = rhapsody_ops::signatures().filter_map(|command| crate::declaration(command.name)).map(line);
    let conf = conf::signatures()
        .filter(|command| crate::find(command.name).is_none())
        .filter_map(|command| conf::declaration(command.name).filter(|command| !command.file_only))
        .map(line);
    let pcsd_commands = crate::declared::ALL.iter().map(line);
    [
        table("On the CIB", cib.collect()),
        table("On corosync.conf", conf.collect()),
        table("On hosts and the running cluster", pcsd_commands.collect()),
    ]
    .concat()
}

#[test]
fn the_documentation_is_current() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/rest.md");
    let text = std::fs::read_to_string(path).unwrap();
    let (introduction, current) = text.split_once(GENERATED_MARKER).unwrap();
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(path, [introduction, GENERATED_MARKER, &tables()].concat()).unwrap();
    } else {
        assert!(current == tables(), "docs/rest.md is old; write it with: make rest");
    }
}
