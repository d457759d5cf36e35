//! The shell's state, and the dispatch of a line to a level or command.

use crate::configure;
use crate::host::Host;
use crate::language::Syntax;
use crate::levels::{Command, Level, ROOT};
use crate::say;
use crate::settings::Settings;
use crate::suggest::hint;
use crate::work::WorkingCopy;
use std::io::IsTerminal;
use std::path::PathBuf;

/// The error of a command.
#[derive(Debug)]
pub enum Failure {
    Text(String),
    Syntax(Syntax),
    /// The error has already been printed.
    Reported,
}

pub type CommandResult = Result<(), Failure>;

impl Failure {
    /// Adds the line and column to a syntax error. `skipped` is the number of level names before the command's own
    /// words.
    pub fn with_position(self, command: &crate::script::Command, skipped: usize) -> Failure {
        let Failure::Syntax(syntax) = self else { return self };
        let (line, column) = command.position(skipped + syntax.at);
        Failure::Text(format!("{syntax} (line {line}, column {column})"))
    }
}

impl From<String> for Failure {
    fn from(text: String) -> Failure {
        Failure::Text(text)
    }
}

impl From<&str> for Failure {
    fn from(text: &str) -> Failure {
        Failure::Text(text.to_owned())
    }
}

/// Converts the exit code of a program that prints its own errors.
pub fn code(code: u8) -> CommandResult {
    if code == 0 { Ok(()) } else { Err(Failure::Reported) }
}

pub struct Shell<'h> {
    pub host: &'h mut dyn Host,
    pub settings: Settings,
    /// The levels that have been entered, outermost first, without the root.
    pub path: Vec<&'static Level>,
    /// The working copy of `configure`.
    pub work: Option<WorkingCopy>,
    /// The directory of the report that `history` reads instead of the cluster.
    pub report: Option<PathBuf>,
    /// Whether a user at a terminal can answer prompts.
    pub interactive: bool,
    /// Whether the command was given as arguments of `crm`. Its changes are then committed without a prompt.
    pub one_shot: bool,
    /// Set by `quit`: no further commands are read.
    pub quit: bool,
}

/// How uncommitted changes are treated when `configure` is left.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Pending {
    Commit,
    Discard,
}

/// The command or level that a word resolves to.
pub enum Meaning {
    Command(&'static Command),
    Level(&'static Level),
}

impl<'h> Shell<'h> {
    pub fn new(host: &'h mut dyn Host, settings: Settings) -> Shell<'h> {
        Shell {
            host,
            settings,
            path: Vec::new(),
            work: None,
            report: None,
            interactive: false,
            one_shot: false,
            quit: false,
        }
    }

    pub fn level(&self) -> &'static Level {
        self.path.last().copied().unwrap_or(&ROOT)
    }

    /// The current level as a prefix for messages, such as `configure.`.
    fn level_prefix(&self) -> String {
        self.path.iter().map(|level| format!("{}.", level.name)).collect()
    }

    /// Runs one line. A level's name alone enters that level. If a command follows, the shell returns to the previous
    /// level.
    pub fn run(&mut self, words: &[String]) -> CommandResult {
        let depth = self.path.len();
        let mut at = 0;
        while let Some(word) = words.get(at) {
            let word = if word == "--help" || word == "-h" { "help" } else { word.as_str() };
            match self.find(word).inspect_err(|_| self.path.truncate(depth))? {
                Meaning::Level(level) => {
                    self.path.push(level);
                    at += 1;
                }
                Meaning::Command(command) => {
                    let result = self.call(command, &words[at..]);
                    // Leave the levels that this line entered, and commit only if the command succeeded.
                    let leave_result = if self.path.len() > depth && at > 0 {
                        self.go_to(depth, if result.is_ok() { Pending::Commit } else { Pending::Discard })
                    } else {
                        Ok(())
                    };
                    return result.and(leave_result);
                }
            }
        }
        Ok(())
    }

    fn call(&mut self, command: &'static Command, words: &[String]) -> CommandResult {
        if matches!(words, [_, only] if only == "--help" || only == "-h") {
            say::line(crate::help::command_help(command).trim_end());
            return Ok(());
        }
        let prefix = self.level_prefix();
        let given = words.len() - 1;
        let (min_arguments, max_arguments) = command.arguments;
        if given < min_arguments || given > max_arguments {
            let usage = format!("{} {}", command.name, command.usage);
            let text = format!("{prefix}{}: Expected {} ({given} given)", command.name, usage.trim());
            return Err(Failure::Text(text));
        }
        let mut words = words.to_vec();
        command.name.clone_into(&mut words[0]);
        (command.run)(self, &words)
    }

    /// Resolves a word at the current level, by exact name, deprecated name or unique prefix.
    pub fn find(&self, word: &str) -> Result<Meaning, Failure> {
        let level = self.level();
        if let Some(meaning) = level.find_exact(word) {
            return Ok(meaning);
        }
        if let Some(command) = level.commands().find(|command| command.old_names.contains(&word)) {
            say::info(format!("\"{word}\" is accepted as \"{}\"", command.name));
            say::warning(format!("This command '{word}' is deprecated, please use '{}'", command.name));
            return Ok(Meaning::Command(command));
        }
        let names = || level.commands().map(|c| c.name).chain(level.levels.iter().map(|l| l.name));
        let lower = word.to_lowercase().replace('-', "_");
        let has_prefix = |name: &&str| name.replace('-', "_").starts_with(&lower);
        let candidates: Vec<&str> = names().filter(has_prefix).collect();
        let exact = candidates.iter().find(|name| name.replace('-', "_") == lower).copied();
        let resolved = exact.or_else(|| candidates.first().copied().filter(|_| candidates.len() == 1));
        if let Some(meaning) = resolved.and_then(|name| level.find_exact(name)) {
            say::info(format!("\"{word}\" is accepted as \"{}\"", resolved.unwrap_or_default()));
            return Ok(meaning);
        }
        let name = self.level_prefix() + &lower;
        if crate::delegated::NOT_BUILT.contains(&name.as_str()) {
            return Err(format!("'crm {}' is not there yet", name.replace('.', " ")).into());
        }
        let text = format!("{}{word}: No such command{}", self.level_prefix(), hint(word, names()));
        Err(Failure::Text(text))
    }

    /// Leaves levels until `depth` remain. If the commit on leaving `configure` fails, an interactive shell stays in
    /// `configure`.
    pub fn go_to(&mut self, depth: usize, pending: Pending) -> CommandResult {
        let mut result = Ok(());
        while self.path.len() > depth {
            let (above, here) = self.path.split_at(self.path.len() - 1);
            let leaves = here[0].name == "configure" && !above.iter().any(|level| level.name == "configure");
            if leaves && self.work.is_some() {
                if pending == Pending::Commit {
                    result = configure::leave(self);
                }
                if result.is_err() && self.interactive {
                    self.quit = false;
                    return result;
                }
                self.work = None;
            }
            self.path.pop();
        }
        result
    }

    /// The working copy, read when it is first needed.
    pub fn work(&mut self) -> Result<&mut WorkingCopy, Failure> {
        if self.work.is_none() {
            let cib = self.host.read()?;
            self.work = Some(WorkingCopy::new(cib));
            configure::warn_about_stray_comments(self);
        }
        self.work.as_mut().ok_or(Failure::Reported)
    }

    /// With `-w`, waits until the cluster is idle.
    pub fn wait(&mut self) -> CommandResult {
        if self.settings.wait && self.host.file().is_none() {
            code(self.host.command(&["status", "wait"]))
        } else {
            Ok(())
        }
    }

    /// Runs the lines of a script; the exit code says whether one of them failed.
    pub fn script(&mut self, text: &str) -> u8 {
        let mut failed = false;
        match crate::script::commands(text) {
            Ok(commands) => {
                for command in commands {
                    let skipped = usize::from(command.words[0] == "configure");
                    let result =
                        self.run(&command.words).map_err(|failure| failure.with_position(&command, skipped));
                    failed |= report_failure(result);
                    if self.quit {
                        break;
                    }
                }
            }
            Err(((line, column), problem)) => {
                say::error(format!("line {line}, column {column}: {problem}"));
                return 1;
            }
        }
        let result = self.go_to(0, Pending::Commit);
        failed |= report_failure(result);
        u8::from(failed)
    }

    /// Asks for confirmation. Returns true without asking if the shell is not interactive or `-F` is given.
    pub fn confirm(&self, question: &str) -> bool {
        if !self.interactive || self.settings.force || !std::io::stdin().is_terminal() {
            return true;
        }
        crate::interactive::ask_yes_no(question)
    }
}

/// Prints the error of a command, if any. Returns true if the command failed.
pub fn report_failure(result: CommandResult) -> bool {
    match result {
        Ok(()) => false,
        Err(Failure::Reported) => true,
        Err(Failure::Syntax(syntax)) => report_failure(Err(syntax.to_string().into())),
        Err(Failure::Text(text)) => {
            text.lines().for_each(say::error);
            true
        }
    }
}
