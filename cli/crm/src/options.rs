//! The `options` level: user preferences, which are saved in a file.

use crate::levels::{Command, Level, command};
use crate::say;
use crate::settings::{PREFERENCES, Preference};
use crate::shell::{CommandResult, Shell};

pub static LEVEL: Level =
    Level { name: "options", about: "user preferences", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 15] = [
    command("show", (0, 1), "[<name>]", "preferences and their values", show).old_names(&["list"]),
    command("set", (2, 2), "<name> <value>", "set a preference", set),
    command("save", (0, 0), "", "write the preferences to crm.conf", save),
    command("reset", (0, 0), "", "restore the defaults", reset),
    command("editor", (1, 1), "<program>", "the program that 'edit' starts", set_by_command_name),
    command("pager", (1, 1), "<program>", "the pager for long output", set_by_command_name),
    command("user", (0, 1), "[<name>]", "the user to run commands as", set_by_command_name),
    command("output", (1, 1), "plain|color|uppercase", "the style of the output", set_by_command_name),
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
    command("check-mode", (1, 1), "strict|relaxed", "how strict the checks are", set_by_command_name)
        .old_names(&["check_mode"]),
    command(
        "manage-children",
        (1, 1),
        "always|ask|never",
        "override the attributes of members",
        set_by_command_name,
    )
    .old_names(&["manage_children"]),
    command(
        "skill-level",
        (1, 1),
        "operator|administrator|expert",
        "the user's skill level",
        set_by_command_name,
    )
    .old_names(&["skill_level"]),
    command("add-quotes", (1, 1), "yes|no", "quote values with blanks", set_by_command_name)
        .old_names(&["add_quotes"]),
    command("wait", (1, 1), "yes|no", "wait until the cluster has done what was asked", set_by_command_name),
];

/// Normalizes the name of a preference. crmsh also accepts it with its section, as in `core.editor`.
fn preference_name(word: &str) -> String {
    word.strip_prefix("core.").unwrap_or(word).replace('_', "-")
}

fn show(shell: &mut Shell, words: &[String]) -> CommandResult {
    let selected = words.get(1).filter(|word| *word != "all").map(|word| preference_name(word));
    for Preference { name, about, .. } in &PREFERENCES {
        if selected.as_deref().is_none_or(|selected| selected == *name) {
            say::line(format!("{name:<18}\"{}\"  {about}", shell.settings.get(name)));
        }
    }
    Ok(())
}

fn set(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_and_save(shell, &preference_name(&words[1]), &words[2])
}

/// Handles the commands that are named after a preference: `editor vim` is `set editor vim`.
fn set_by_command_name(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_and_save(shell, &words[0], words.get(1).map_or("", String::as_str))
}

fn set_and_save(shell: &mut Shell, name: &str, value: &str) -> CommandResult {
    if Preference::find(name).is_none() {
        return Err(format!("options.set: {name} is not a preference; 'show' lists them").into());
    }
    shell.settings.set(name, value);
    Ok(shell.settings.save()?)
}

fn save(shell: &mut Shell, _: &[String]) -> CommandResult {
    Ok(shell.settings.save()?)
}

fn reset(shell: &mut Shell, _: &[String]) -> CommandResult {
    shell.settings.saved.clear();
    Ok(shell.settings.save()?)
}
