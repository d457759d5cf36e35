//! A snapshot of the declarations, so that a change of a command's permission, marks or fields shows in review.

use crate::Declaration;
use rhapsody_ops::conf;

fn tables() -> String {
    let cib_commands = rhapsody_ops::signatures().filter_map(|command| crate::declaration(command.name));
    // An operation that pcsd overrides with a command of its own is in the last table.
    let conf_commands = conf::signatures()
        .filter(|command| crate::find(command.name).is_none())
        .filter_map(|command| conf::declaration(command.name))
        .filter(|command| !command.file_only);
    [
        table("On the CIB", cib_commands),
        table("On corosync.conf", conf_commands),
        table("On hosts and the running cluster", crate::declared::ALL.iter()),
    ]
    .concat()
}

/// Renders a section with a table of these commands, sorted by name.
fn table<'a>(title: &str, commands: impl Iterator<Item = &'a Declaration>) -> String {
    const HEADER: &str = "| command | permission | fields of the request |\n|---|---|---|\n";
    let mut rows: Vec<String> = commands.map(row).collect();
    rows.sort();
    format!("\n## {title}\n\n{HEADER}{}", rows.concat())
}

fn row(command: &Declaration) -> String {
    let default_request = (command.signature.blank)();
    let fields: Vec<String> =
        default_request.as_object().unwrap().keys().map(|name| format!("`{name}`")).collect();
    format!("| `{}` | {} | {} |\n", command.name(), permission_cell(command), fields.join(", "))
}

/// The command's permission, followed by its marks.
fn permission_cell(command: &Declaration) -> String {
    let mut cell = format!("{:?}", command.signature.permission).to_lowercase();
    if command.runs_agents {
        cell.push_str(", runs agents");
    }
    if command.alone {
        cell.push_str(", alone");
    }
    // Every operation on the CIB has a dry run, so it needs no mark.
    if command.preview && crate::find(command.name()).is_some() {
        cell.push_str(", dry run");
    }
    if command.internal {
        cell.push_str(", internal");
    }
    cell
}

/// With `UPDATE` in the environment, rewrites the tables instead of checking them.
#[test]
fn the_snapshot_is_current() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/testdata/declarations.txt");
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(path, tables()).unwrap();
    }
    assert!(std::fs::read_to_string(path).unwrap() == tables(), "{path} is out of date; run: make reference");
}
