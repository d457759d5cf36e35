//! The `options` level: user preferences, which are saved in a file.

use crate::levels::{Command, Level, command};
use crate::say;
use crate::settings::PREFERENCES;
use crate::shell::{CommandResult, Shell};

pub static LEVEL: Level =
    Level { name: "options", about: "user preferences", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 15] = [
    command("show", (0, 1), "[<name>]", "preferences and their values", show).old_names(&["list"]),
    command("set", (2, 2), "<name> <value>", "set a preference", set),
    command("save", (0, 0), "", "write them to the file", save),
    command("reset", (0, 0), "", "forget them all", reset),
    command("editor", (1, 1), "<program>", "the program that 'edit' starts", set_by_command_name),
    command("pager", (1, 1), "<program>", "the program that shows long answers", set_by_command_name),
    command("user", (0, 1), "[<name>]", "the user that is asked for", set_by_command_name),
    command("output", (1, 1), "plain|color|uppercase", "how answers look", set_by_command_name),
    command("sort-elements", (1, 1), "yes|no", "show objects by type and name", set_by_command_name)
        .old_names(&["sort_elements"]),
    command(
        "check-frequency",
        (1, 1),
        "always|on-verify|never",
        "when objects are checked",
        set_by_command_name,
    )
    .old_names(&["check_frequency"]),
    command("check-mode", (1, 1), "strict|relaxed", "what findings mean", set_by_command_name)
        .old_names(&["check_mode"]),
    command("manage-children", (1, 1), "always|ask|never", "attributes of members", set_by_command_name)
        .old_names(&["manage_children"]),
    command("skill-level", (1, 1), "operator|administrator|expert", "how much is shown", set_by_command_name)
        .old_names(&["skill_level"]),
    command("add-quotes", (1, 1), "yes|no", "quote values with blanks", set_by_command_name)
        .old_names(&["add_quotes"]),
    command("wait", (1, 1), "yes|no", "wait until the cluster has done what was asked", set_by_command_name),
];

/// Normalizes the name of a preference. crmsh also accepts it with its section, as in `core.editor`.
fn preference(word: &str) -> String {
    word.strip_prefix("core.").unwrap_or(word).replace('_', "-")
}

fn show(shell: &mut Shell, words: &[String]) -> CommandResult {
    for (name, _, about) in PREFERENCES.iter().filter(|(name, _, _)| {
        words.get(1).is_none_or(|wanted| wanted == "all" || preference(wanted) == *name)
    }) {
        say::line(format!("{name:<18}\"{}\"  {about}", shell.settings.get(name)));
    }
    Ok(())
}

fn set(shell: &mut Shell, words: &[String]) -> CommandResult {
    let name = preference(&words[1]);
    if !PREFERENCES.iter().any(|(known, _, _)| *known == name) {
        return Err(format!("options.set: {name} is not a preference; 'show' lists them").into());
    }
    shell.settings.set(&name, &words[2]);
    shell.settings.save()?;
    Ok(())
}

/// Handles the commands that are named after a preference: `editor vim` is `set editor vim`.
fn set_by_command_name(shell: &mut Shell, words: &[String]) -> CommandResult {
    let value = words.get(1).cloned().unwrap_or_default();
    let set_words = ["set".to_owned(), words[0].clone(), value];
    set(shell, &set_words)
}

fn save(shell: &mut Shell, _: &[String]) -> CommandResult {
    Ok(shell.settings.save()?)
}

fn reset(shell: &mut Shell, _: &[String]) -> CommandResult {
    shell.settings.saved.clear();
    Ok(shell.settings.save()?)
}
