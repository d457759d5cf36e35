//! `edit` and `filter`: changing objects as text, in an editor or through a program.

use super::select::{Selection, select, sort};
use super::show::render_loadable;
use super::statements::{Statements, split_commands};
use super::{Format, xml};
use crate::language::{Fragment, Kind};
use crate::scratch::Scratch;
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::{Existing, name_in};
use crate::{say, script};
use rhapsody_cib::data_state::Replacement;
use std::io::{self, Write};
use std::path::Path;
use std::process::{Command, Output, Stdio};

/// The text of the selected objects before it is edited.
struct Original {
    text: String,
    format: Format,
}

/// `edit [xml] [ID ...]`. After an error, an interactive user may edit the same text again.
pub fn edit(shell: &mut Shell, words: &[String]) -> CommandResult {
    let original = render_original(shell, &words[1..])?;
    let file = Scratch::new(&original.text, "txt")?;
    loop {
        run_editor(shell, file.path())?;
        match apply(shell, &original, &file.read()?) {
            Err(Failure::Text(problem)) if shell.interactive => {
                say::error(problem);
                if !shell.confirm("Do you want to edit again?") {
                    return Err(Failure::Reported);
                }
            }
            result => return result,
        }
    }
}

/// Opens `path` in the editor of the preferences, or else in `$EDITOR` or vi.
fn run_editor(shell: &Shell, path: &Path) -> CommandResult {
    let candidates = [Some(shell.settings.get("editor").to_owned()), std::env::var("EDITOR").ok()];
    let editor = candidates.into_iter().flatten().find(|editor| !editor.trim().is_empty());
    let editor = editor.unwrap_or_else(|| "vi".to_owned());
    // A shell runs the editor, because the setting may include arguments.
    let status = Command::new("/bin/sh").args(["-c", &format!("{editor} \"$1\""), "sh"]).arg(path).status();
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("the editor '{editor}' ended with {status}, nothing is changed").into()),
        Err(error) => Err(format!("the editor '{editor}' cannot be run: {error}").into()),
    }
}

/// `filter PROGRAM [xml] [ID ...]`: pipes the text of the objects through a program and applies its output.
pub fn filter(shell: &mut Shell, words: &[String]) -> CommandResult {
    let program = &words[1];
    let original = render_original(shell, &words[2..])?;
    let output = pipe_through(program, original.text.clone())
        .map_err(|error| format!("'{program}' cannot be run: {error}"))?;
    if !output.status.success() {
        return Err(format!("'{program}' failed ({}), nothing is changed", output.status).into());
    }
    apply(shell, &original, &String::from_utf8_lossy(&output.stdout))
}

fn pipe_through(program: &str, input: String) -> io::Result<Output> {
    let mut child =
        Command::new("/bin/sh").args(["-c", program]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let stdin = child.stdin.take();
    // Write from another thread: a filter that streams would otherwise deadlock on a full pipe.
    let writer = std::thread::spawn(move || stdin.map(|mut stdin| stdin.write_all(input.as_bytes())));
    let output = child.wait_with_output()?;
    // A filter may exit without reading all its input, so only its exit status decides whether it failed.
    let _ = writer.join();
    Ok(output)
}

/// Renders the objects that `arguments` select. A leading `xml` chooses the XML format.
fn render_original(shell: &mut Shell, arguments: &[String]) -> Result<Original, Failure> {
    let work = shell.work()?;
    let (format, selectors) = Format::split_from(arguments);
    let Selection { mut objects, missing, .. } = select(work, selectors);
    if !missing.is_empty() {
        return Err(format!("object {} does not exist", missing.join(", ")).into());
    }
    let text = match format {
        Format::Xml => xml::render_cib(&work.cib, &objects),
        Format::Commands => {
            sort(&work.cib, &mut objects);
            render_loadable(work, &objects)
        }
    };
    Ok(Original { text, format })
}

/// Applies the edited text to the working copy. Objects whose text is unchanged are not touched.
fn apply(shell: &mut Shell, original: &Original, edited: &str) -> CommandResult {
    if original.text == edited {
        return Ok(());
    }
    shell.work()?.replacement.get_or_insert(Replacement::Edit);
    match original.format {
        Format::Commands => apply_commands(shell, &original.text, edited),
        Format::Xml => apply_xml(shell, &original.text, edited),
    }
}

fn apply_xml(shell: &mut Shell, original: &str, edited: &str) -> CommandResult {
    let (before, mut after) = (xml::parse_cib(original)?, xml::parse_cib(edited)?);
    let identity = |fragment: &Fragment| (fragment.kind, name_in(fragment));
    let remaining: Vec<_> = after.iter().map(identity).collect();
    let removed = before.iter().map(identity).filter(|object| !remaining.contains(object)).collect();

    let content = |fragment: &Fragment| (fragment.kind, fragment.doc.compact(fragment.doc.root()));
    let old_contents: Vec<_> = before.iter().map(content).collect();
    after.retain(|fragment| !old_contents.contains(&content(fragment)));
    delete_and_update(shell, removed, after.into())
}

fn apply_commands(shell: &mut Shell, original: &str, edited: &str) -> CommandResult {
    let (before, after) = (split_commands(original)?, split_commands(edited)?);
    let changed = Statements::parse(shell, &without_unchanged_commands(edited, &before, &after))?;
    let remaining: Vec<_> = after.iter().filter_map(keyword_and_name).collect();
    let removed = before
        .iter()
        .filter_map(keyword_and_name)
        .filter(|object| !remaining.contains(object))
        .filter_map(|(keyword, name)| Some((Kind::of_command(keyword)?, name.to_owned())))
        .collect();
    delete_and_update(shell, removed, changed)
}

/// Identifies the object that a command defines by the command's first two words.
fn keyword_and_name(command: &script::Command) -> Option<(&str, &str)> {
    let [keyword, name, ..] = command.words.as_slice() else { return None };
    Some((keyword.as_str(), name.trim_end_matches(':')))
}

/// Returns `edited`, which consists of the commands `after`, with those that are also in `before` replaced by empty
/// lines. Error messages then have the right line numbers.
fn without_unchanged_commands(edited: &str, before: &[script::Command], after: &[script::Command]) -> String {
    let lines: Vec<&str> = edited.lines().collect();
    let mut text = String::new();
    for (index, command) in after.iter().enumerate() {
        if before.iter().any(|old| old.words == command.words) {
            continue;
        }
        // Commands count their lines from 1.
        let start = command.line - 1;
        let end = after.get(index + 1).map_or(lines.len(), |next| next.line - 1);
        let skipped = start - text.lines().count();
        text.push_str(&"\n".repeat(skipped));
        text.extend(lines[start..end].iter().flat_map(|line| [*line, "\n"]));
    }
    text
}

/// Deletes the objects named in `removed`, and adds or replaces those in `changed`. On an error nothing changes.
fn delete_and_update(shell: &mut Shell, removed: Vec<(Kind, String)>, changed: Statements) -> CommandResult {
    shell.work()?.attempt(|work| {
        work.delete_objects(removed);
        changed.apply(work, Existing::Replace)
    })?;
    Ok(())
}
