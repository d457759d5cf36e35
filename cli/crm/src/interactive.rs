//! The interactive shell: line editing, history, completion and confirmations.

use crate::complete::candidates;
use crate::navigate::prompt;
use crate::say;
use crate::script;
use crate::shell::{Pending, Shell, report_failure};
use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::{DefaultHistory, History, SearchDirection};
use rustyline::validate::Validator;
use rustyline::{CompletionType, Config, Context, Editor, Helper};
use std::cell::RefCell;
use std::io::{BufRead, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

/// The number of lines saved in the history file.
const HISTORY_LINES_MAX: usize = 500;

const INVALID_ANSWERS_MAX: usize = 5;

/// Asks a yes-or-no question. End of input, or too many invalid answers, count as no.
pub fn ask_yes_no(question: &str) -> bool {
    let stdin = std::io::stdin();
    for _ in 0..INVALID_ANSWERS_MAX {
        let _ = write!(std::io::stderr(), "{question} (y/n)? ");
        let mut answer = String::new();
        if stdin.lock().read_line(&mut answer).is_ok_and(|read| read == 0) {
            return false;
        }
        match answer.trim().to_lowercase().as_str() {
            "y" | "yes" => return true,
            "n" | "no" => return false,
            _ => {}
        }
    }
    false
}

/// The line editor's completer. It borrows the shell, which is idle while a line is read.
struct ShellCompleter<'a, 'h>(&'a RefCell<Shell<'h>>);

impl Completer for ShellCompleter<'_, '_> {
    type Candidate = String;

    fn complete(&self, line: &str, at: usize, _: &Context<'_>) -> rustyline::Result<(usize, Vec<String>)> {
        let typed = &line[..at];
        let word_start = typed.rfind(char::is_whitespace).map_or(0, |blank| blank + 1);
        let before: Vec<&str> = typed[..word_start].split_whitespace().collect();
        let mut completions = match self.0.try_borrow_mut() {
            Ok(mut shell) => candidates(&mut shell, &before, &typed[word_start..]),
            Err(_) => Vec::new(),
        };
        if let [only] = &mut completions[..]
            && !only.ends_with(['=', ':'])
        {
            only.push(' ');
        }
        Ok((word_start, completions))
    }
}

impl Hinter for ShellCompleter<'_, '_> {
    type Hint = String;
}
impl Highlighter for ShellCompleter<'_, '_> {}
impl Validator for ShellCompleter<'_, '_> {}
impl Helper for ShellCompleter<'_, '_> {}

fn history_file() -> Option<PathBuf> {
    Some(PathBuf::from(std::env::var_os("HOME").filter(|home| !home.is_empty())?).join(".cache/crm/history"))
}

fn save_history(history: &DefaultHistory) -> std::io::Result<()> {
    let Some(file) = history_file() else { return Ok(()) };
    if let Some(directory) = file.parent() {
        std::fs::create_dir_all(directory)?;
    }
    let from = history.len().saturating_sub(HISTORY_LINES_MAX);
    let lines =
        (from..history.len()).filter_map(|at| history.get(at, SearchDirection::Forward).ok().flatten());
    let mut file = std::fs::File::create(file)?;
    // The history may contain passwords of fence devices.
    file.set_permissions(std::fs::Permissions::from_mode(0o600))?;
    file.write_all(lines.map(|line| format!("{}\n", line.entry)).collect::<String>().as_bytes())
}

/// Reads and runs commands until the user quits. Returns the exit code.
pub fn run(shell: Shell) -> u8 {
    let shell = RefCell::new(shell);
    shell.borrow_mut().interactive = true;
    let config = Config::builder().auto_add_history(true).completion_type(CompletionType::List).build();
    let mut editor: Editor<ShellCompleter, DefaultHistory> = match Editor::with_config(config) {
        Ok(editor) => editor,
        Err(error) => {
            say::error(format!("this terminal cannot be used: {error}"));
            return 1;
        }
    };
    editor.set_helper(Some(ShellCompleter(&shell)));
    for line in history_file().and_then(|file| std::fs::read_to_string(file).ok()).unwrap_or_default().lines()
    {
        let _ = editor.add_history_entry(line);
    }
    let mut pending = String::new();
    loop {
        let prompt_text = if pending.is_empty() { prompt(&shell.borrow()) } else { "   > ".to_owned() };
        match editor.readline(&prompt_text) {
            Ok(line) => {
                pending.push_str(&line);
                pending.push('\n');
                // A trailing backslash continues the command on the next line.
                if line.trim_end().ends_with('\\') {
                    continue;
                }
                // Pasted text may contain several commands.
                match script::commands(&std::mem::take(&mut pending)) {
                    Ok(commands) => {
                        for command in commands {
                            let result = shell.borrow_mut().run(&command.words);
                            report_failure(result);
                            if shell.borrow().quit {
                                break;
                            }
                        }
                    }
                    Err((_, problem)) => say::error(problem),
                }
            }
            Err(ReadlineError::Interrupted) => pending.clear(),
            // End of input, such as Ctrl-D, leaves the shell.
            Err(_) => {
                let result = shell.borrow_mut().go_to(0, Pending::Commit);
                if !report_failure(result) {
                    break;
                }
                // The commit failed, but without a terminal the user cannot correct it.
                if !std::io::IsTerminal::is_terminal(&std::io::stdin()) {
                    break;
                }
                continue;
            }
        }
        if shell.borrow().quit {
            break;
        }
    }
    let _ = save_history(editor.history());
    0
}
