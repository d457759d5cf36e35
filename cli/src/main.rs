//! The `rhapsody` command line program, which also provides `crm` and Pacemaker's low-level tools.
//!
//! The syntax is that of pcs. This crate parses a command line into a request and formats the result. The commands'
//! logic is in `rhapsody_ops` (configuration) and in pcsd (the live cluster).
//!
//! Start reading at [`commands::dispatch`] and [`context`]. `commands/tag/mod.rs` is a short, typical command.
//!
//! - [`options`]: the global options, which may appear anywhere on the command line
//! - [`commands`]: the table of nouns, with a module for each noun
//! - [`help`]: `--help`, manual pages and the command reference, from the texts in `cli/help`
//! - [`target`]: the target of a command: a file (`-f`), the local pcsd or another host
//! - [`target::hold`]: changes held in memory until all have succeeded, for dry runs, batches and plans
//! - [`grammar`]: parsers for `name=value` pairs and keyword groups
//! - [`output`]: formats reports and results as text, JSON or commands
//! - [`tools`]: `crm_mon`, `cibadmin` and the other tools of Pacemaker and Corosync

mod agents;
mod arguments;

#[macro_use]
mod say;

mod cib_writer;
mod client;
mod colour;
mod columns;
mod commands;
mod completion;
mod context;
mod crm;
mod dialect;
mod dry_run;
mod explain;
mod failure;
mod grammar;
mod habits;
mod help;
mod misspelt;
mod options;
mod output;
mod program;
mod progress;
#[cfg(test)]
mod property_tests;
mod settings;
mod shell;
mod target;
mod tools;
mod version;

use crate::client::Selection;
use context::Context;
use failure::Failure;
use options::Options;
use rhapsody_crm::suggest;
use std::process::ExitCode;

// Cargo otherwise warns that these dependencies are unused.
use rhapsody_features as _;
#[cfg(test)]
use rhapsody_workspace_hack as _;

fn main() -> ExitCode {
    let mut words = arguments::all().iter().cloned();
    let program = words.next().unwrap_or_default().to_string_lossy().into_owned();
    let words: Vec<String> = match words.map(std::ffi::OsString::into_string).collect() {
        Ok(words) => words,
        Err(word) => {
            eprintln!("Error: {word:?} is not UTF-8");
            return ExitCode::FAILURE;
        }
    };
    if program == crate::tools::store::audit::WRITER {
        return crate::tools::store::audit::append(&words);
    }
    // A lab finds its own processes by their arguments.
    if words.first().is_none_or(|word| word != "lab") {
        arguments::hide_secrets();
    }
    warn_of_typographic_characters(&words);
    rhapsody_agents_run::assume_cluster_zone();
    if let Some(code) = crate::tools::run(&program, &words) {
        return unless_output_is_lost(code);
    }
    if words.first().is_some_and(|word| word == "lab") {
        return commands::lab::run(&words[1..]);
    }
    unless_output_is_lost(run_with_hosts(words, true))
}

/// A script must not take half a backup for a whole one.
fn unless_output_is_lost(code: u8) -> ExitCode {
    match rhapsody_crm::say::lost_output() {
        Some(reason) if code == 0 => {
            eprintln!("Error: unable to write the output: {reason}");
            ExitCode::FAILURE
        }
        _ => ExitCode::from(code),
    }
}

/// Warns of typographic quotes and dashes, which a command that was copied from a web page may contain.
fn warn_of_typographic_characters(words: &[String]) {
    for word in words {
        if let Some(character) = rhapsody_text::typography::in_argument(word) {
            // Only the name is printed, because the value may be a password.
            let name = word.split('=').next().unwrap_or_default();
            eprintln!(
                "Warning: the argument '{name}' has {character}, which is not read as its ASCII look-alike"
            );
        }
    }
}

/// Runs a command line for `crm` or a low-level tool, which ignore `RHAPSODY_HOST` and the stored context.
fn run(words: Vec<String>) -> u8 {
    run_with_hosts(words, false)
}

/// Runs one command line and returns the exit code. See [`Selection::has_defaults`].
fn run_with_hosts(words: Vec<String>, has_defaults: bool) -> u8 {
    let (host, without_host) = options::take_value(&words, "--host");
    let (context, without_either) = options::take_value(&without_host, "--context");
    match &without_either[..] {
        [noun, rest @ ..] if noun == "simulate" => {
            return commands::simulate::run(rest, Selection { host, context, has_defaults }.for_command());
        }
        [option, file, noun, rest @ ..] if option == "-f" && noun == "simulate" => {
            return commands::simulate::run(&[&[format!("--xml-file={file}")], rest].concat(), None);
        }
        [noun, ..]
            if host.or(context).is_some()
                && words[0] != *noun
                && ["crm", "tools", "lab"].contains(&noun.as_str()) =>
        {
            let text = format!(
                "'{noun}' acts only on the machine where it is typed, and takes no --host or --context"
            );
            return Failure::Message(text).report();
        }
        _ => {}
    }
    // These commands parse their own options, which differ from pcs's.
    match &words[..] {
        [option, file, noun, rest @ ..] if option == "-f" && noun == "crm" => crm::run(Some(file), rest),
        [noun, rest @ ..] if noun == "crm" => crm::run(None, rest),
        [noun, rest @ ..] if noun == "completion" => completion::run(rest),
        [noun, rest @ ..] if noun == "man" => help::man::run(rest),
        _ => run_pcs_command(words, has_defaults).map_or_else(Failure::report, |()| 0),
    }
}

/// Runs a command line in the syntax of pcs, and writes its output even if it fails.
fn run_pcs_command(words: Vec<String>, has_defaults: bool) -> Done {
    let (mut options, words) =
        Options::parse(dialect::modernize(habits::translate(words))).map_err(|problem| {
            Failure::Message(format!("{problem}\nHint: 'rhapsody --help' lists the options"))
        })?;
    let words = commands::status::services::expand(words);
    // `crm` and the low-level tools have chosen their CIB already.
    if has_defaults {
        target::shadow::divert(&mut options, &words)?;
    }
    let heeds_shadow = has_defaults;
    let has_defaults = has_defaults && !options.has("-f");
    let remote =
        Selection { host: options.value("--host"), context: options.value("--context"), has_defaults }
            .for_command();
    let need = commands::need_of(&words, &options);
    let mut context = Context::new(options);
    context.heeds_shadow = heeds_shadow;
    let defers_heading = output::result_line::replaces_heading(&context, &words);
    context.remote =
        remote.map(|remote| remote.avoiding(&words).needing(need).deferring_heading(defers_heading));
    let result = commands::dispatch(&mut context, &words);
    let flushed = context.flush();
    let result = result.and(flushed);
    output::result_line::print(&context, &words, result.is_ok());
    result
}

/// The result of every command.
type Done = Result<(), Failure>;
