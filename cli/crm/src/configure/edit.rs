//! `edit` and `filter`: changing objects as text, in an editor or through a program.

use super::load::{from_cib, from_text};
use super::select::{Picked, pick, sort};
use super::show::{commands_to_read, xml};
use crate::language::Fragment;
use crate::scratch::Scratch;
use crate::script;
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::{Existing, find, name_in, name_of};
use std::io::Write;
use std::process::{Command, Stdio};

/// The format in which objects are edited.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Commands,
    Xml,
}

/// Renders the objects that `words` select. A leading `xml` chooses the XML format.
fn text_of(shell: &mut Shell, words: &[String]) -> Result<(String, Format), Failure> {
    let work = shell.work()?;
    let format = if words.first().is_some_and(|word| word == "xml") { Format::Xml } else { Format::Commands };
    let words = &words[usize::from(format == Format::Xml)..];
    let Picked { mut objects, missing, .. } = pick(work, words);
    if !missing.is_empty() {
        return Err(format!("object {} does not exist", missing.join(", ")).into());
    }
    if format == Format::Xml {
        return Ok((xml(&work.cib, &objects), format));
    }
    sort(&work.cib, &mut objects);
    Ok((commands_to_read(work, &objects), format))
}

/// Applies the edited text to the working copy. Objects whose text is unchanged are not touched.
fn apply(shell: &mut Shell, (old, format): &(String, Format), new: &str) -> CommandResult {
    match format {
        _ if old == new => Ok(()),
        Format::Commands => apply_commands(shell, old, new),
        Format::Xml => apply_xml(shell, old, new),
    }
}

fn apply_xml(shell: &mut Shell, old: &str, new: &str) -> CommandResult {
    let (before, mut after) = (from_cib(old)?, from_cib(new)?);
    let key = |fragment: &Fragment| (fragment.kind, name_in(fragment));
    let remaining: Vec<_> = after.iter().map(key).collect();
    let removed =
        before.iter().map(key).filter(|name| !remaining.contains(name)).map(|(_, name)| name).collect();
    let text = |fragment: &Fragment| (fragment.kind, fragment.doc.compact(fragment.doc.root()));
    let unchanged: Vec<_> = before.iter().map(text).collect();
    after.retain(|fragment| !unchanged.contains(&text(fragment)));
    replace(shell, removed, after)
}

fn apply_commands(shell: &mut Shell, old: &str, new: &str) -> CommandResult {
    let read = |text: &str| {
        script::commands(text)
            .map_err(|((line, column), problem)| format!("line {line}, column {column}: {problem}"))
    };
    let (before, after) = (read(old)?, read(new)?);
    let is_unchanged = |words: &Vec<String>| before.iter().any(|command| command.words == *words);
    // Replace unchanged commands with empty lines, so that error messages have the right line numbers.
    let lines: Vec<&str> = new.lines().collect();
    let mut changed = String::new();
    for (i, command) in after.iter().enumerate() {
        let end = after.get(i + 1).map_or(lines.len(), |next| next.line - 1);
        if !is_unchanged(&command.words) {
            let skipped = command.line - 1 - changed.lines().count();
            changed.push_str(&"\n".repeat(skipped));
            changed.extend(lines[command.line - 1..end].iter().flat_map(|line| [*line, "\n"]));
        }
    }
    let fragments = from_text(shell, &changed)?;
    // An object is identified by its command and its first argument.
    let identity = |words: &[String]| {
        (words.first().cloned(), words.get(1).map(|name| name.trim_end_matches(':').to_owned()))
    };
    let remaining: Vec<_> = after.iter().map(|command| identity(&command.words)).collect();
    let removed: Vec<String> = before
        .iter()
        .map(|command| identity(&command.words))
        .filter(|name| !remaining.contains(name))
        .filter_map(|(_, name)| name)
        .collect();
    replace(shell, removed, fragments)
}

/// Deletes the objects named in `removed`, and adds or replaces those in `fragments`. On an error nothing changes.
fn replace(shell: &mut Shell, removed: Vec<String>, fragments: Vec<Fragment>) -> CommandResult {
    let work = shell.work()?;
    work.attempt(|work| {
        let removed: Vec<String> = removed
            .iter()
            .filter_map(|name| find(&work.cib, name).map(|object| name_of(&work.cib, object).to_owned()))
            .collect();
        work.delete(&removed.iter().map(String::as_str).collect::<Vec<_>>());
        work.update(fragments, Existing::Replace)
    })?;
    Ok(())
}

/// `filter PROGRAM [ID ...]`: pipes the text of the objects through a program and applies its output.
pub fn filter(shell: &mut Shell, words: &[String]) -> CommandResult {
    let program = &words[1];
    let old = text_of(shell, &words[2..])?;
    let failed = |error: std::io::Error| format!("'{program}' cannot be run: {error}");
    let mut child = Command::new("/bin/sh")
        .args(["-c", program])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    let stdin = child.stdin.take();
    let sent = old.0.clone();
    // Write from another thread: a filter that streams would otherwise deadlock on a full pipe.
    let writer = std::thread::spawn(move || stdin.map(|mut stdin| stdin.write_all(sent.as_bytes())));
    let output = child.wait_with_output().map_err(failed)?;
    let _ = writer.join();
    if !output.status.success() {
        return Err(format!("'{program}' failed ({}), nothing is changed", output.status).into());
    }
    apply(shell, &old, &String::from_utf8_lossy(&output.stdout))
}

/// `edit [ID ...]`. After an error, an interactive user may edit the same text again.
pub fn edit(shell: &mut Shell, words: &[String]) -> CommandResult {
    let old = text_of(shell, &words[1..])?;
    let copy = Scratch::new(&old.0, "txt")?;
    loop {
        run_editor(shell, copy.path())?;
        match apply(shell, &old, &copy.read()?) {
            Err(Failure::Text(problem)) if shell.interactive => {
                crate::say::error(problem);
                if !shell.confirm("Do you want to edit again?") {
                    return Err(Failure::Reported);
                }
            }
            result => return result,
        }
    }
}

/// Opens `path` in the editor of the preferences, or else in `$EDITOR` or vi.
fn run_editor(shell: &Shell, path: &std::path::Path) -> CommandResult {
    let candidates = [Some(shell.settings.get("editor").to_owned()), std::env::var("EDITOR").ok()];
    let editor = candidates.into_iter().flatten().find(|editor| !editor.trim().is_empty());
    let editor = editor.unwrap_or_else(|| "vi".to_owned());
    // An editor may have arguments.
    let status = Command::new("/bin/sh").args(["-c", &format!("{editor} \"$1\""), "sh"]).arg(path).status();
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("the editor '{editor}' ended with {status}, nothing is changed").into()),
        Err(error) => Err(format!("the editor '{editor}' cannot be run: {error}").into()),
    }
}
