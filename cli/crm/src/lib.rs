//! crmsh's language: `crm configure primitive ...`, as one command, a script or a shell.
//!
//! - [`host`]: what the language acts on; the program that links this crate says how
//! - `language`: words of an object to XML and back; knows no configuration
//! - `work`: the configuration as it is changed, object by object
//! - `check`: what is doubtful before it is committed
//! - `levels`: the tables of commands, each level in a file or folder of its name
//! - `history`: transitions that were, of the cluster or of a report
//! - `shell`: what a line does; `interactive` is for people
//!
//! What is not here: how a cluster is reached (`remote` only starts the system's ssh), and what Pacemaker's
//! tools print.

mod bootstrap;
mod check;
mod complete;
mod configure;
mod corosync;
mod difference;
mod display;
mod elsewhere;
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
use shell::{Shell, tell};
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

/// What stands before the command.
#[derive(Default)]
struct Given {
    script: Option<String>,
    cib: Option<String>,
    report: Option<String>,
    completing: bool,
}

/// Runs a command line, without the program's name; the exit code.
pub fn run(words: &[String], host: &mut dyn Host) -> u8 {
    let mut settings = Settings::load();
    let mut given = Given::default();
    let mut rest = words;
    while let Some((option, more)) = rest.split_first().filter(|(option, _)| option.starts_with('-')) {
        rest = more;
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
            let (value, more) = rest.split_first()?;
            rest = more;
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
            // Nothing more is told than otherwise.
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
        let place = if cib.contains('/') || Path::new(cib).exists() {
            Ok(Path::new(cib).to_owned())
        } else {
            shadow::existing(cib)
        };
        match place {
            Ok(path) => shell.host.act_on(Some(&path)),
            Err(failure) => return u8::from(tell(Err(failure))),
        }
    }
    if let Some(folder) = &given.report {
        let done = history::look_at(&mut shell, folder);
        if done.is_err() {
            return u8::from(tell(done));
        }
    }
    if given.completing {
        let words: Vec<&str> = rest.iter().map(String::as_str).collect();
        let (last, before) = words.split_last().unwrap_or((&"", &[]));
        complete::candidates(&mut shell, before, last).iter().for_each(say::line);
        return 0;
    }
    if let Some(file) = &given.script {
        return script(shell, file);
    }
    if !rest.is_empty() {
        shell.interactive = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
        shell.one_shot = true;
        let is_xml = rest.iter().any(|word| word.starts_with('<'));
        let words =
            if is_xml { rest.to_vec() } else { rest.iter().map(|word| script::unquoted(word)).collect() };
        let failed = tell(shell.run(&words));
        shell.one_shot = false;
        // Words that end at a level enter it.
        if failed || shell.path.is_empty() {
            return u8::from(failed);
        }
    }
    if std::io::stdin().is_terminal() { interactive::run(shell) } else { script(shell, "-") }
}

fn script(mut shell: Shell, file: &str) -> u8 {
    let text = input::file_or_stdin(file, input::Kind::Commands);
    match text {
        Ok(text) => shell.script(&text),
        Err(error) => {
            say::error(format!("cannot read {file}: {error}"));
            1
        }
    }
}
