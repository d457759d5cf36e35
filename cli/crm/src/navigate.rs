//! The commands that move between levels, and the prompt.

use crate::levels::ROOT;
use crate::say;
use crate::shell::{CommandResult, Meaning, Shell};

pub fn up(shell: &mut Shell, _: &[String]) -> CommandResult {
    match shell.path.len() {
        0 => Err("there is nothing above this level; 'quit' leaves crm".into()),
        depth => shell.go_to(depth - 1, true),
    }
}

pub fn cd(shell: &mut Shell, words: &[String]) -> CommandResult {
    let path = words.get(1).map_or("", String::as_str);
    if path.is_empty() || path.starts_with('/') {
        shell.go_to(0, true)?;
    }
    for part in path.split('/').filter(|part| !part.is_empty()) {
        if part == ".." {
            up(shell, words)?;
            continue;
        }
        match shell.find(part)? {
            Meaning::Level(level) => shell.path.push(level),
            Meaning::Command(_) => return Err(format!("{part} is a command, not a level").into()),
        }
    }
    Ok(())
}

pub fn quit(shell: &mut Shell, _: &[String]) -> CommandResult {
    shell.quit = true;
    shell.go_to(0, true)
}

pub fn ls(shell: &mut Shell, _: &[String]) -> CommandResult {
    let level = shell.level();
    let mut names: Vec<String> = level.levels.iter().map(|level| format!("{}/", level.name)).collect();
    names.extend(level.commands().map(|command| command.name.to_owned()));
    names.sort();
    columns(&names);
    Ok(())
}

/// Prints words in as many columns as fit in 80 characters.
pub fn columns(words: &[String]) {
    let width = words.iter().map(|word| word.chars().count()).max().unwrap_or(0) + 3;
    let each = (80 / width).max(1);
    for row in words.chunks(each) {
        let cells: Vec<String> = row.iter().map(|word| format!("{word:<width$}")).collect();
        say::line(cells.concat().trim_end());
    }
}

/// The prompt: `crm(live)configure#`.
pub fn prompt(shell: &Shell) -> String {
    let file = shell.host.file();
    let place =
        file.as_ref().and_then(|file| file.file_name()).map(|name| name.to_string_lossy().into_owned());
    let level = shell.path.last().filter(|level| level.name != ROOT.name).map_or("", |level| level.name);
    format!("crm({}){level}# ", place.as_deref().unwrap_or("live"))
}
