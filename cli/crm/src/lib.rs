//! crmsh's language: `crm configure primitive ...`, as one command, a script or a shell.
//!
//! Start reading at [`run`], which passes each command to `shell`.
//!
//! - [`host`]: the interface to the cluster, implemented by the program that links this crate
//! - `language`: translates between an object's command and its XML, without knowing a configuration
//! - `work`: the working copy of the configuration
//! - `check`: the checks before a commit
//! - `levels`: the tables of commands, each level in a file or directory of its name
//! - `history`: past transitions, from the cluster or from a report
//! - `shell`: dispatches commands; `interactive` adds line editing and prompts
//!
//! This crate does not connect to a cluster (`remote` only starts the system's ssh), and does not implement Pacemaker's
//! low-level tools.

mod bootstrap;
mod check;
mod complete;
mod configure;
mod corosync;
mod delegated;
mod difference;
mod display;
mod help;
mod history;
mod interactive;
mod language;
mod levels;
mod navigate;
mod node;
mod options;
mod ra;
mod remote;
mod report;
mod resource;
pub mod say;
mod sbd;
mod scratch;
mod script;
mod settings;
mod shadow;
mod shell;
mod status;
pub mod suggest;
mod work;

#[cfg(test)]
mod tests;

pub mod host;

pub use host::{Host, Input, Node, Sbd};

use rhapsody_text::input;
use settings::Settings;
use shell::{Shell, report_failure};
use std::io::IsTerminal;
use std::path::Path;

const USAGE: &str = "Usage: crm [-F] [-w] [-c <file>] [-f <script>] [-D <output>]
           [<level>] [<command> ...]

Run a command in crmsh's language, or start the interactive shell.

  -c, --cib <file>      act on this file, or on a copy made by 'cib new'
  -f, --file <script>   run the commands of a file, - is standard input
  -F, --force           do not ask, and override refusals
  -w, --wait            wait until the cluster has done what was asked
  -D, --display <type>  plain, color or uppercase
  -H, --history <dir>   'history' looks at an unpacked report
  -h, --help            this text; 'crm help' lists all commands

Example: crm configure show
";

/// The options before the command, other than those in `Settings`.
#[derive(Default)]
struct GlobalOptions {
    script: Option<String>,
    cib: Option<String>,
    report: Option<String>,
    /// Print the completions of the last argument, for bash, instead of running a command.
    completing: bool,
}

/// Runs a command line, given without the program's name, and returns the exit code.
pub fn run(words: &[String], host: &mut dyn Host) -> u8 {
    let mut settings = Settings::load();
    let mut given = GlobalOptions::default();
    let mut rest = words;
    while let Some((option, tail)) = rest.split_first().filter(|(option, _)| option.starts_with('-')) {
        rest = tail;
        // `--display=plain` is the same as `--display plain`, and `-fFILE` as `-f FILE`.
        let (option, attached) = match option.split_once('=').filter(|_| option.starts_with("--")) {
            Some((option, value)) => (option, Some(value)),
            None => match option.split_at_checked(2) {
                Some((short @ ("-f" | "-c" | "-D" | "-H" | "-o"), value)) if !value.is_empty() => {
                    (short, Some(value))
                }
                _ => (option.as_str(), None),
            },
        };
        let mut value = || {
            if let Some(value) = attached {
                return Some(value.to_owned());
            }
            let (value, tail) = rest.split_first()?;
            rest = tail;
            Some(value.clone())
        };
        match option {
            "-h" | "--help" => {
                say::line(USAGE.trim_end());
                return 0;
            }
            "--version" => {
                say::line(format!("crm (rhapsody {})", env!("CARGO_PKG_VERSION")));
                return 0;
            }
            "-F" | "--force" => settings.force = true,
            "-w" | "--wait" => settings.wait = true,
            // Accepted for compatibility with crmsh, and ignored.
            "-d" | "--debug" | "-R" | "--regression-tests" | "-n" | "--no" => {}
            "-D" | "--display" => {
                let styles = value().unwrap_or_default();
                if let Err(problem) = display::check(&styles) {
                    say::error(problem);
                    return 1;
                }
                settings.display = Some(styles);
            }
            "-o" | "--opt" => _ = value(),
            "-H" | "--history" => given.report = value().filter(|source| source != "live"),
            "-f" | "--file" => given.script = value(),
            "-c" | "--cib" => given.cib = value(),
            "--complete" => given.completing = true,
            other => {
                say::error(format!("{other}: no such option; 'crm --help' shows those there are"));
                return 1;
            }
        }
    }
    settings.wait |= settings.is_on("wait");
    let mut shell = Shell::new(host, settings);
    if let Some(cib) = &given.cib {
        let file = if cib.contains('/') || Path::new(cib).exists() {
            Ok(Path::new(cib).to_owned())
        } else {
            shadow::existing(cib)
        };
        match file {
            Ok(path) => shell.host.act_on(Some(&path)),
            Err(failure) => return u8::from(report_failure(Err(failure))),
        }
    }
    if let Some(directory) = &given.report {
        let result = history::select_report(&mut shell, directory);
        if result.is_err() {
            return u8::from(report_failure(result));
        }
    }
    if given.completing {
        let words: Vec<&str> = rest.iter().map(String::as_str).collect();
        let (last, before) = words.split_last().unwrap_or((&"", &[]));
        complete::candidates(&mut shell, before, last).iter().for_each(say::line);
        return 0;
    }
    if let Some(file) = &given.script {
        return run_script(shell, file);
    }
    if !rest.is_empty() {
        shell.interactive = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
        shell.one_shot = true;
        // Quotes in XML are significant, so they are not removed.
        let is_xml = rest.iter().any(|word| word.starts_with('<'));
        let words =
            if is_xml { rest.to_vec() } else { rest.iter().map(|word| script::unquoted(word)).collect() };
        let failed = report_failure(shell.run(&words));
        shell.one_shot = false;
        // If the arguments name only a level, continue with a shell at that level.
        if failed || shell.path.is_empty() {
            return u8::from(failed);
        }
    }
    if std::io::stdin().is_terminal() { interactive::run(shell) } else { run_script(shell, "-") }
}

/// Runs the commands of a file, where `-` is standard input, and returns the exit code.
fn run_script(mut shell: Shell, file: &str) -> u8 {
    let text = input::file_or_stdin(file, input::Kind::Commands);
    match text {
        Ok(text) => shell.script(&text),
        Err(error) => {
            say::error(format!("cannot read {file}: {error}"));
            1
        }
    }
}
