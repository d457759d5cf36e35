//! `rhapsody`: words -> operation -> text.
//!
//! The words are pcs's. This crate knows how a command is written and how an answer reads; what a
//! command means is in `rhapsody_ops` (configuration) and behind pcsd (the live cluster).
//!
//! - [`options`]: the global options, found anywhere on the command line
//! - [`commands`]: one table of nouns, a folder for each, a file for each verb
//! - [`help`]: `--help`, manual pages and the command reference, from the texts in `cli/help`
//! - [`target`]: where a command acts: a file (`-f`), the local pcsd, another host
//! - [`hold`]: changes kept in memory until all have succeeded: dry runs, batches, plans
//! - [`grammar`]: `name=value` groups and keyword groups
//! - [`output`]: reports and typed answers as text, JSON or commands

#[macro_use]
mod say;

mod agents_cache;
mod agents_dir;
mod colour;
mod commands;
mod compat;
mod completion;
mod context;
mod crm;
mod dialect;
mod dry_run;
mod explain;
mod failure;
mod grammar;
mod help;
mod hold;
mod live;
mod options;
mod output;
mod program;
mod progress;
#[cfg(test)]
mod property_tests;
mod settings;
mod shell;
mod target;
mod target_conf;
mod target_file;
mod target_live;
mod version;

use context::Context;
use failure::Failure;
use options::Options;
use rhapsody_crm::suggest;
use std::process::ExitCode;

fn main() -> ExitCode {
    let mut words = std::env::args_os();
    let program = words.next().unwrap_or_default().to_string_lossy().into_owned();
    let words: Vec<String> = match words.map(std::ffi::OsString::into_string).collect() {
        Ok(words) => words,
        Err(word) => {
            eprintln!("Error: {word:?} is not UTF-8");
            return ExitCode::FAILURE;
        }
    };
    for word in &words {
        if let Some(found) = rhapsody_text::typography::in_argument(word) {
            // Only the name: the value may be a password.
            let name = word.split('=').next().unwrap_or_default();
            eprintln!(
                "Warning: the argument '{name}' has {found}, which is not read as its ASCII look-alike"
            );
        }
    }
    if let Some(code) = compat::run(&program, &words) {
        return ExitCode::from(code);
    }
    if words.first().is_some_and(|word| word == "lab") {
        return commands::lab::run(&words[1..]);
    }
    ExitCode::from(run(words))
}

/// Runs one command line and says how the process should end.
fn run(words: Vec<String>) -> u8 {
    // These take their own options, which are not pcs's.
    if let [option, file, noun, rest @ ..] = &words[..]
        && (option.as_str(), noun.as_str()) == ("-f", "crm")
    {
        return crm::run(Some(file), rest);
    }
    match words.first().map(String::as_str) {
        Some("crm") => return crm::run(None, &words[1..]),
        Some("simulate") => return commands::simulate::run(&words[1..]),
        Some("completion") => return completion::run(&words[1..]),
        Some("man") => return help::man::run(&words[1..]),
        _ => {}
    }
    let (options, words) = match Options::parse(dialect::today(words)) {
        Ok(parsed) => parsed,
        Err(problem) => {
            eprintln!("Error: {problem}\nHint: 'rhapsody --help' shows the options there are");
            return 1;
        }
    };
    let mut context = Context::new(options);
    let result = commands::dispatch(&mut context, &words);
    let printed = context.flush();
    match result.and(printed) {
        Ok(()) => 0,
        Err(failure) => failure.tell(),
    }
}

/// The way out of every command.
type Done = Result<(), Failure>;
