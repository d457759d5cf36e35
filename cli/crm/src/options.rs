//! `options`: preferences, kept for the next time.

use crate::levels::{Command, Level, command};
use crate::say;
use crate::settings::NAMES;
use crate::shell::{Done, Shell};

pub static LEVEL: Level =
    Level { name: "options", about: "user preferences", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 15] = [
    command("show", (0, 1), "[<name>]", "preferences and their values", show).once(&["list"]),
    command("set", (2, 2), "<name> <value>", "set a preference", set),
    command("save", (0, 0), "", "write them to the file", save),
    command("reset", (0, 0), "", "forget them all", reset),
    command("editor", (1, 1), "<program>", "the program that 'edit' starts", by_name),
    command("pager", (1, 1), "<program>", "the program that shows long answers", by_name),
    command("user", (0, 1), "[<name>]", "the user that is asked for", by_name),
    command("output", (1, 1), "plain|color|uppercase", "how answers look", by_name),
    command("sort-elements", (1, 1), "yes|no", "show objects by type and name", by_name)
        .once(&["sort_elements"]),
    command("check-frequency", (1, 1), "always|on-verify|never", "when objects are checked", by_name)
        .once(&["check_frequency"]),
    command("check-mode", (1, 1), "strict|relaxed", "what findings mean", by_name).once(&["check_mode"]),
    command("manage-children", (1, 1), "always|ask|never", "attributes of members", by_name)
        .once(&["manage_children"]),
    command("skill-level", (1, 1), "operator|administrator|expert", "how much is shown", by_name)
        .once(&["skill_level"]),
    command("add-quotes", (1, 1), "yes|no", "quote values with blanks", by_name).once(&["add_quotes"]),
    command("wait", (1, 1), "yes|no", "wait until the cluster has done what was asked", by_name),
];

/// crmsh also names one with the section of its file.
fn preference(word: &str) -> String {
    word.strip_prefix("core.").unwrap_or(word).replace('_', "-")
}

fn show(shell: &mut Shell, words: &[String]) -> Done {
    for (name, _, about) in NAMES.iter().filter(|(name, _, _)| {
        words.get(1).is_none_or(|wanted| wanted == "all" || preference(wanted) == *name)
    }) {
        say::line(format!("{name:<18}\"{}\"  {about}", shell.settings.get(name)));
    }
    Ok(())
}

fn set(shell: &mut Shell, words: &[String]) -> Done {
    let name = preference(&words[1]);
    if !NAMES.iter().any(|(known, _, _)| *known == name) {
        return Err(format!("options.set: {name} is not a preference; 'show' lists them").into());
    }
    shell.settings.set(&name, &words[2]);
    shell.settings.save()?;
    Ok(())
}

fn by_name(shell: &mut Shell, words: &[String]) -> Done {
    let value = words.get(1).cloned().unwrap_or_default();
    let set_words = ["set".to_owned(), words[0].clone(), value];
    set(shell, &set_words)
}

fn save(shell: &mut Shell, _: &[String]) -> Done {
    Ok(shell.settings.save()?)
}

fn reset(shell: &mut Shell, _: &[String]) -> Done {
    shell.settings.kept.clear();
    Ok(shell.settings.save()?)
}
