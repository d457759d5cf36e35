//! Which commands print JSON.
//!
//! A row with `--output-format` has it under every name. A row with `--json` is a read for which pcs has only text, so
//! it has JSON under our own name. So has every dry run.

use super::Verb;
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;

const OPTIONS: [&str; 2] = ["--output-format", "--json"];
/// The options that turn a change into a read.
const TRIALS: [&str; 2] = ["--dry-run", "--simulate"];

impl Verb {
    /// Whether the command prints JSON of its own.
    pub fn has_json(&self) -> bool {
        OPTIONS.iter().any(|option| self.options.contains(option))
    }

    /// The options of the row, with both spellings for JSON where they apply.
    pub fn accepted(&self) -> Vec<&'static str> {
        let mut options = self.options.to_vec();
        if crate::version::is_called_pcs() {
            options.retain(|option| *option != "--json");
        } else if self.has_json() || TRIALS.iter().any(|option| options.contains(option)) {
            options.extend(OPTIONS.iter().filter(|option| !self.options.contains(option)));
        }
        options
    }

    /// The options for the help, where the line of `--json` also names its long form.
    pub fn described(&self) -> Vec<&'static str> {
        let mut options = self.accepted();
        options.retain(|option| *option != "--output-format" || self.options.contains(option));
        options
    }

    /// Refuses a format that the command would ignore.
    pub(super) fn check_format(&self, context: &Context) -> Done {
        if !self.options.contains(&"--output-format") {
            context.format(&["json", "text"])?;
        }
        if self.has_json() { Ok(()) } else { refuse_json_for_change(context) }
    }
}

/// A script that asks for JSON may have forgotten `--dry-run`, so the change is not made.
pub(super) fn refuse_json_for_change(context: &Context) -> Done {
    if !context.wants_json() || TRIALS.iter().any(|option| context.options.has(option)) {
        return Ok(());
    }
    Err(Failure::message(
        "this command makes a change, and prints JSON only in a dry run; nothing was changed",
    ))
}

#[cfg(test)]
mod tests {
    use crate::commands::NOUNS;

    /// The commands that read and have no JSON, each with its reason.
    const EXCEPTIONS: &[(&str, &str)] = &[
        ("booth config", "prints booth's file"),
        ("cluster cib", "prints the CIB's file; `config` has JSON"),
        ("cluster corosync", "prints corosync.conf; `cluster config` has JSON"),
        ("cluster report", "writes an archive"),
        ("config backup", "writes an archive"),
        ("config export", "prints a cluster file; `config` has JSON"),
        ("config import-keepalived", "converts one file into another"),
        ("status wait", "answers only with its exit code"),
        ("status xml", "is a format itself; `status` has JSON"),
        ("stonith level verify", "answers only with its exit code"),
    ];

    /// A command that has one of these words acts on something.
    const ACTIONS: &str = "accept_token add auth authkey cancel certkey cleanup clear confirm deauth debug-demote \
        debug-monitor debug-promote debug-start debug-stop delete destroy disable enable expected-votes grant \
        import-certificate init join kill local-auth message pull refresh reload remove restart restore resume \
        return revoke run set set-recovery-site setup standby start stop sync sync-certificates test unblock \
        unset unstandby update update-scsi-devices use write";

    #[test]
    fn every_read_and_every_dry_run_has_json() {
        let mut without = Vec::new();
        for (noun, verb) in NOUNS.iter().flat_map(|noun| noun.verbs.iter().map(move |verb| (noun, verb))) {
            let command = verb.command(noun);
            let acts = command.split(' ').any(|word| ACTIONS.split(' ').any(|action| action == word));
            let has_json = super::OPTIONS.iter().all(|option| verb.accepted().contains(option));
            if !has_json && (!acts || verb.options.contains(&"--dry-run")) {
                without.push(command);
            }
        }
        without.sort();
        assert_eq!(without, Vec::from_iter(EXCEPTIONS.iter().map(|(command, _reason)| *command)));
    }
}
