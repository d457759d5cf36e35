//! The summaries of the commands in the OpenAPI document. They are not in the declarations, which the CLI links too.

use std::collections::HashMap;
use std::sync::LazyLock;

/// Each line has a command's name and its summary.
const TEXT: &str = include_str!("summaries.txt");

pub fn of(command: &str) -> Option<&'static str> {
    static BY_NAME: LazyLock<HashMap<&str, &str>> =
        LazyLock::new(|| TEXT.lines().filter_map(|line| line.split_once(": ")).collect());
    BY_NAME.get(command).copied()
}

#[test]
fn the_openapi_document_has_a_summary_for_each_command() {
    let is_listed = |name: &&str| crate::run::declaration(name).is_some_and(|command| !command.internal);
    let names = super::route::all_commands().map(|command| command.name);
    let missing: Vec<&str> = names.filter(is_listed).filter(|name| of(name).is_none()).collect();
    assert!(
        missing.is_empty(),
        "add a line 'NAME: Summary' to pcsd/src/http/v1/summaries.txt for {missing:?}, or declare a command \
         `internal` if it only serves other nodes or the CLI"
    );
    let names = TEXT.lines().map(|line| line.split_once(": ").map_or(line, |(name, _)| name));
    let unused: Vec<&str> = names.filter(|name| !is_listed(name)).collect();
    assert!(unused.is_empty(), "summaries.txt has lines for unknown or internal commands: {unused:?}");
}
