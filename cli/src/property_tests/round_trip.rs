//! Checks that the commands printed by `--output-format cmd`, and the JSON of `config`, rebuild the same configuration.

use super::json_diff::differences;
use super::{Runner, rich_cib_without};
use crate::commands::config::export;
use crate::commands::{NOUNS, Verb};
use crate::{help, shell};
use serde_json::Value;

const CONFIG_AS_JSON: &str = "config --output-format json";

/// Rebuilds the whole configuration from its commands, and compares it. The check is skipped if the export warns of
/// omissions.
pub fn check_whole_configuration(original: &mut Runner) -> Result<(), String> {
    let expected = original.run_line(CONFIG_AS_JSON).map_err(|()| "no JSON".to_owned())?;
    let exported = export::commands(&serde_json::from_str(&expected).map_err(|error| error.to_string())?);
    if !exported.warnings.is_empty() {
        return Ok(());
    }
    let mut rebuilt = Runner::empty();
    for lines in &exported.commands {
        let text = lines.join(" ").replace('\n', " ");
        for line in shell::commands(&text).map_err(|error| error.problem)? {
            run_with_force_if_needed(&mut rebuilt, &line.words).map_err(|()| format!("refused: {text}"))?;
        }
    }
    let actual = rebuilt.run_line(CONFIG_AS_JSON).map_err(|()| "no JSON".to_owned())?;
    compare_json(&expected, &actual, "config")
}

/// A command that needed `--force` originally needs it again. `words` begin with the program's name.
fn run_with_force_if_needed(runner: &mut Runner, words: &[String]) -> Result<String, ()> {
    runner.run(words).or_else(|()| runner.run(&[&["--force".to_owned()], &words[1..]].concat()))
}

/// Returns whether the verb takes `--output-format` on a file, needs no id, and is not an alias.
fn may_print_commands(noun: &str, verb: &Verb) -> bool {
    let synopsis = help::synopsis(noun, verb);
    let is_alias = verb.words.is_empty() || synopsis == "[<command>]";
    let needs_id = synopsis.starts_with('<');
    !is_alias && !needs_id && verb.options.contains(&"--output-format") && verb.options.contains(&"-f")
}

/// Returns what `command` prints in the format `cmd`, or `None` if it lacks that format.
fn printed_commands(original: &mut Runner, noun: &str, command: &str) -> Option<String> {
    let mut script = original.run_line(&format!("{command} --output-format cmd")).ok()?;
    if noun == "node" {
        // `node attribute` and `node utilization` each print only their own commands, but their JSON contains both.
        let other = if command.contains("utilization") { "attribute" } else { "utilization" };
        script.push_str(&original.run_line(&format!("node {other} --output-format cmd")).unwrap_or_default());
    }
    Some(script)
}

/// Runs `script` on a CIB that lacks the noun's objects, and compares what `command` then prints with the original.
fn check_script(original: &mut Runner, noun: &str, command: &str, script: &str) -> Result<(), String> {
    let lines = shell::commands(script).map_err(|error| format!("{error:?}"))?;
    if lines.is_empty() {
        return Err("the rich CIB has nothing for it to print".to_owned());
    }
    let mut rebuilt = Runner::new(rich_cib_without(noun));
    for line in lines {
        rebuilt.run(&line.words).map_err(|()| format!("refused: {}", line.words.join(" ")))?;
    }
    let as_json = format!("{command} --output-format json");
    let expected = original.run_line(&as_json).unwrap_or_default();
    if expected.is_empty() {
        return Err("no JSON".to_owned());
    }
    compare_json(&expected, &rebuilt.run_line(&as_json).unwrap_or_default(), command)
}

fn compare_json(expected: &str, actual: &str, path: &str) -> Result<(), String> {
    let parse = |text: &str| serde_json::from_str::<Value>(text).map_err(|error| format!("{path}: {error}"));
    let problems = differences(&parse(expected)?, &parse(actual)?, path);
    if problems.is_empty() { Ok(()) } else { Err(problems.join("\n")) }
}

#[test]
fn printed_commands_rebuild_the_same_configuration() {
    /// The number of commands with the format `cmd`. It guards against a selection that skips too much.
    const CHECKED_MIN: usize = 14;

    let mut problems = Vec::new();
    let mut checked = Vec::new();
    for noun in NOUNS {
        for verb in noun.verbs.iter().filter(|verb| may_print_commands(noun.name, verb)) {
            let command = format!("{} {}", noun.name, verb.words);
            let mut original = Runner::rich();
            let Some(script) = printed_commands(&mut original, noun.name, &command) else { continue };
            match check_script(&mut original, noun.name, &command, &script) {
                Ok(()) => checked.push(command),
                Err(problem) => problems.push(format!("{command}: {problem}")),
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
    assert!(checked.len() >= CHECKED_MIN, "only {checked:?} print commands");
}

#[test]
fn applying_the_current_configuration_changes_nothing() {
    let mut runner = Runner::rich();
    let json = runner.run_line(CONFIG_AS_JSON).unwrap();
    let commands = runner.apply(&json).unwrap();
    assert!(commands.is_empty(), "{commands:#?}");
}

#[test]
fn one_apply_creates_a_configuration_and_another_removes_it() {
    let rich_json = Runner::rich().run_line(CONFIG_AS_JSON).unwrap();
    let empty_json = Runner::empty().run_line(CONFIG_AS_JSON).unwrap();
    let mut runner = Runner::empty();

    assert!(!runner.apply(&rich_json).unwrap().is_empty());
    let commands = runner.apply(&rich_json).unwrap();
    assert!(commands.is_empty(), "{commands:#?}");

    runner.apply(&empty_json).unwrap();
    assert!(runner.apply(&empty_json).unwrap().is_empty());
    let resources = runner.cib().resources().unwrap();
    assert_eq!(runner.cib().children(resources).count(), 0);
}
