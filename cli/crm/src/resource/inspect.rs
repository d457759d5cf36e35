//! The commands that only show the state of resources.

use crate::shell::{CommandResult, Shell, code};

/// Lists all resources, or locates the named ones. A failure for one of them does not skip the rest.
pub fn status(shell: &mut Shell, words: &[String]) -> CommandResult {
    let exit_code = match &words[1..] {
        [] => shell.host.tool("crm_resource", &["--list"]),
        ids => ids.iter().map(|id| print_location(shell, id)).max().unwrap_or(0),
    };
    code(exit_code)
}

/// Prints where each resource runs. As in crmsh, the command succeeds even if a resource does not exist.
pub fn locate(shell: &mut Shell, words: &[String]) -> CommandResult {
    for id in &words[1..] {
        print_location(shell, id);
    }
    Ok(())
}

/// Prints where a resource runs, and returns the exit code of `crm_resource`.
fn print_location(shell: &mut Shell, id: &str) -> u8 {
    shell.host.tool("crm_resource", &["--locate", "--resource", id])
}

pub fn constraints(shell: &mut Shell, words: &[String]) -> CommandResult {
    print_list(shell, "--constraints", &words[1..]);
    Ok(())
}

pub fn operations(shell: &mut Shell, words: &[String]) -> CommandResult {
    print_list(shell, "--list-operations", &words[1..]);
    Ok(())
}

/// Runs a query of `crm_resource`. `filters` are `[<rsc> [<node>]]`.
///
/// The tool prints its own errors. Its exit code is ignored for compatibility: crmsh exits with 0 from
/// `resource constraints` even if the resource does not exist.
fn print_list(shell: &mut Shell, query: &str, filters: &[String]) {
    let mut options = vec![query];
    for (option, value) in ["--resource", "--node"].into_iter().zip(filters) {
        options.extend([option, value]);
    }
    shell.host.tool("crm_resource", &options);
}

/// Shows the scores (`-s`) and the utilization (`-U`), from the CIB file (`-x`) or the live cluster (`-L`).
pub fn scores(shell: &mut Shell, _: &[String]) -> CommandResult {
    let file = shell.host.file().map(|file| file.to_string_lossy().into_owned());
    let mut arguments = vec!["simulate", "-s", "-U"];
    match &file {
        Some(file) => arguments.extend(["-x", file]),
        None => arguments.push("-L"),
    }
    code(shell.host.command(&arguments))
}

pub fn why(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut arguments = vec!["resource", "why"];
    arguments.extend(words[1..].iter().map(String::as_str));
    code(shell.host.command(&arguments))
}
