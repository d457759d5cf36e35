//! `plan FILE`, `apply FILE`: reads the file, runs the planner of `ops` on a held copy, and prints its steps.

use super::{Noun, Verb, confirm, usage};
use crate::Done;
use crate::context::Context;
use crate::dry_run;
use crate::failure::Failure;
use crate::output::{json, reports, step_cmd};
use crate::target::Target;
use rhapsody_ops::plan::{self, Cause, Options, Reference, Wanted};
use rhapsody_ops::{cib_diff, values};
use rhapsody_text::input::{self, Kind};
use rhapsody_text::printable;
use serde_json::json;
use std::env::VarError;
use std::io::IsTerminal;
use std::path::Path;

/// The exit code of `plan --exit-code` when the cluster differs from the file.
const DRIFT: u8 = 2;

pub const PLAN: Noun = Noun {
    name: "plan",
    verbs: &[Verb { words: "", options: &["-f", "--exit-code", "--force", "--output-format"], run: show }],
};

pub const APPLY: Noun = Noun {
    name: "apply",
    verbs: &[Verb {
        words: "",
        options: &["-f", "--dry-run", "--force", "--output-format", "--wait", "--yes"],
        run: apply,
    }],
};

fn show(context: &mut Context, words: &[String]) -> Done {
    run(context, words, false)?;
    if context.options.has("--exit-code") && context.has_changed() {
        Err(Failure::Code(DRIFT))
    } else {
        Ok(())
    }
}

fn apply(context: &mut Context, words: &[String]) -> Done {
    run(context, words, true)
}

/// Plans the changes and prints them. With `write`, also commits them.
fn run(context: &mut Context, words: &[String], write: bool) -> Done {
    let [path] = words else { return Err(usage()) };
    let format = context.format(&["json", "text"])?;
    let wanted = read(path)?;
    context.hold()?;
    let directory = Path::new(path).parent().unwrap_or(Path::new(""));
    let commands = apply_to_copy(context, &wanted, directory, context.options.force())?;
    drop(wanted);
    let changed = context.has_changed();
    // With `--dry-run`, `dry_run::run` prints the consequences.
    let is_dry_run = context.options.has("--dry-run");
    let consequences = if write || format == "json" { Vec::new() } else { dry_run::consequences(context) };
    let (mut changes, mut moves) = (Vec::new(), Vec::new());
    if format == "json"
        && let Some((before, after)) = context.held().filter(|_| changed)
    {
        changes =
            cib_diff::lines(before, after).into_iter().map(|line| context.without_secrets(line)).collect();
        moves = dry_run::moves(after);
    }
    if !write {
        context.warn_of_held();
    } else {
        confirm_deletions(context)?;
        context.commit()?;
        context.await_all_resources()?;
    }
    if format == "json" {
        let moves: Vec<&str> = moves.iter().map(|line| line.trim_start_matches([' ', '*'])).collect();
        let document = json!({"changed": changed, "commands": commands, "changes": changes, "moves": moves});
        context.secrets.clear();
        context.line(json::pretty(&document));
        return Ok(());
    }
    if !changed {
        context.line("Nothing to change: the configuration is what the file says.");
        return Ok(());
    }
    for command in &commands {
        context.line(command);
    }
    if !write || is_dry_run {
        context.line("");
    }
    for line in consequences {
        context.line(line);
    }
    Ok(())
}

/// Asks for confirmation of deletions, but only on a terminal. A pipeline can review them with `plan`.
fn confirm_deletions(context: &Context) -> Done {
    let is_interactive = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    if !is_interactive || context.options.has("--yes") || context.options.has("--dry-run") {
        return Ok(());
    }
    let deleted = context.held().map(|(before, after)| plan::deleted(before, after)).unwrap_or_default();
    let list: String = deleted.iter().map(|object| format!("\n  {}", printable::line(object))).collect();
    if deleted.is_empty()
        || confirm::prompt(&format!("These are not in the file, and will be deleted:{list}"))?
    {
        return Ok(());
    }
    Err(Failure::message("cancelled; nothing was changed"))
}

/// Truncates a command for an error message, where a long rule would hide the reason printed above it.
fn shortened(command: String) -> String {
    const CHARS_MAX: usize = 400;
    command
        .char_indices()
        .nth(CHARS_MAX)
        .map_or(command.clone(), |(end, _)| format!("{} ...", &command[..end]))
}

/// Reads a file, or standard input for `-`.
fn read(path: &str) -> Result<Wanted, Failure> {
    let text = input::file_or_stdin(path, Kind::Commands)
        .map_err(|error| Failure::Message(format!("unable to read '{path}': {error}")))?;
    Wanted::parse(&text)
        .map_err(|problem| Failure::Message(format!("'{path}' is no configuration: {problem}")))
}

fn read_secret(reference: &Reference, directory: &Path) -> Result<Option<String>, String> {
    match reference {
        Reference::Env(name) => match std::env::var(name) {
            Ok(value) => Ok(Some(value)),
            Err(VarError::NotPresent) => Ok(None),
            Err(VarError::NotUnicode(_)) => Err(format!("the value of {name} is not UTF-8")),
        },
        Reference::File(path) => input::file(directory.join(path), Kind::Commands)
            .map(|text| Some(text.trim_end_matches('\n').to_owned()))
            .map_err(|error| format!("unable to read '{path}': {error}")),
    }
}

/// Makes the held copy match `wanted`, and returns the equivalent commands. Paths of secret files are relative to
/// `directory`.
pub fn apply_to_copy(
    context: &mut Context,
    wanted: &Wanted,
    directory: &Path,
    force: bool,
) -> Result<Vec<String>, Failure> {
    let Target::File(copy) = context.target()? else {
        return Err(Failure::message("there is no copy to plan on"));
    };
    let mut plan =
        copy.plan(wanted, &Options { force, read_secret: &|secret| read_secret(secret, directory) });
    if force {
        plan.reports.iter_mut().for_each(reports::drop_force_hint);
    }
    reports::print(&plan.reports, context.options.has("--debug"));
    let Some(refusal) = plan.refusal else {
        // Mask the secrets in the quoted form in which a CIB diff shows them.
        context
            .secrets
            .extend(plan.unmarked_secrets.iter().map(|secret| values::quoted_word(&printable::line(secret))));
        return Ok(plan.steps.iter().map(|step| step_cmd::command(step, force)).collect());
    };
    let problem = match refusal.cause {
        Cause::Impossible(text) => text,
        Cause::Failed(step) => format!("'{}': did not succeed", shortened(step_cmd::command(&step, force))),
        Cause::NoProgress(step) => format!(
            "commands cannot produce the configuration in the file; this one makes no progress: {}",
            shortened(step_cmd::command(&step, force))
        ),
    };
    let location = refusal.place.map(|location| location + ": ").unwrap_or_default();
    Err(Failure::Message(format!("{location}{problem}; nothing was changed")))
}
