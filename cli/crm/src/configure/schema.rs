//! `schema` and `upgrade`, which change the schema that the working copy is validated with.

use crate::say;
use crate::shell::{CommandResult, Shell};

/// `schema [NAME]`: prints the schema, or selects another one if the configuration is valid under it.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let cib = &mut shell.work()?.cib;
    let Some(requested) = words.get(1) else {
        say::line(cib.schema().unwrap_or("none"));
        return Ok(());
    };
    let root = cib.root();
    let previous = cib.schema().map(str::to_owned);
    cib.set_attr(root, "validate-with", requested);
    let violations: Vec<String> = cib.errors().iter().map(ToString::to_string).collect();
    if violations.is_empty() {
        return Ok(());
    }
    match previous {
        Some(previous) => cib.set_attr(root, "validate-with", &previous),
        None => _ = cib.remove_attr(root, "validate-with"),
    }
    Err(violations.join("\n").into())
}

/// `upgrade force`: converts the configuration to the newest schema.
pub fn upgrade(shell: &mut Shell, words: &[String]) -> CommandResult {
    let force = shell.settings.force || words.get(1).is_some_and(|word| word == "force");
    if !force {
        return Err("configure.upgrade: 'force' option is required".into());
    }
    shell.work()?.cib.upgrade();
    Ok(())
}
