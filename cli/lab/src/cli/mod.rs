//! The command line of `rhapsody lab`: parses it, selects the lab, and dispatches.

mod args;
mod internal;
mod list;
mod probe;
mod up;

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, bail};
use clap::Parser;

use crate::daemons;
use crate::forward;
use crate::lab::Lab;
use args::{Cli, LabCommand, LabSelector};

const DEFAULT_NAME: &str = "lab";
/// Loads the completions before a shell's first prompt. With a start-up file, Bash would also read the machine's.
const LOAD_COMPLETIONS: &str = concat!(
    "unset PROMPT_COMMAND\n",
    "command -v rhapsody > /dev/null && eval \"$(rhapsody completion bash)\" && complete -F _rhapsody pcs\n",
    include_str!("../../../../completions/crm.bash"),
);

/// The entry point of `rhapsody lab`. `args` begins with the program's name; a following `lab` is skipped.
///
/// Call it before starting any thread: some internal subcommands create user namespaces, which needs a single thread.
pub fn main(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    let mut args: Vec<OsString> = args.into_iter().collect();
    if args.get(1).is_some_and(|arg| arg == "lab") {
        args.remove(1);
    }
    let result = match args.get(1).and_then(|word| word.to_str()) {
        Some(subcommand) if subcommand.starts_with(internal::PREFIX) => internal::run(subcommand, &args[2..]),
        _ => match Cli::try_parse_from(args) {
            Ok(cli) => run(cli.command, &cli.selector),
            Err(e) => return print_clap_message(&e),
        },
    };
    result.unwrap_or_else(|e| {
        eprintln!("Error: {e:#}");
        ExitCode::FAILURE
    })
}

/// Prints the requested help, or a usage error with the same prefix and exit code as all other errors.
fn print_clap_message(error: &clap::Error) -> ExitCode {
    if !error.use_stderr() {
        print!("{error}");
        return ExitCode::SUCCESS;
    }
    let text = error.to_string();
    eprint!("Error: {}", text.strip_prefix("error: ").unwrap_or(&text));
    ExitCode::FAILURE
}

fn run(subcommand: LabCommand, selector: &LabSelector) -> Result<ExitCode> {
    match subcommand {
        LabCommand::Up(args) => up::run(selector.name.as_deref().unwrap_or(DEFAULT_NAME), args)?,
        LabCommand::List => list::run(selector.name.as_deref()),
        LabCommand::Exec { node, command } => exec(selector.lab()?.command(&node)?.args(command))?,
        LabCommand::Shell { node } => exec_shell(&selector.lab()?, &node)?,
        LabCommand::Console { node, port } => forward_console(&selector.lab()?, &node, port)?,
        LabCommand::Crash { node } => {
            selector.lab()?.crash(&node)?;
        }
        LabCommand::Boot { node } => selector.lab()?.boot(&node)?,
        LabCommand::Link { node, to: None, impairment } => {
            impairment.apply(&selector.lab()?.state()?, &node)?
        }
        LabCommand::Link { node, to: Some(to), .. } => {
            let lab = selector.lab()?;
            lab.link(&node, to == "up")?;
            if to == "up" {
                crate::impair::remove(&lab.state()?, &node);
            }
        }
        LabCommand::Partition { groups } => selector.lab()?.partition(&groups.join(" "))?,
        LabCommand::Heal => selector.lab()?.heal()?,
        LabCommand::Pause { node, stop_watchdog: true } => selector.lab()?.pause_with_watchdog(&node)?,
        LabCommand::Pause { node, stop_watchdog: false } => selector.lab()?.pause(&node)?,
        LabCommand::Resume { node } => selector.lab()?.resume(&node)?,
        LabCommand::Probe(args) => return probe::run(selector, args),
        LabCommand::Down { all } => {
            let names = if all { Lab::list() } else { vec![selector.lab_name()?] };
            for name in names {
                Lab::down(&name)?;
                println!("lab {name} is gone");
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Replaces this process with a command from [`Lab::command`]. Returns only on failure.
fn exec(command: &mut Command) -> Result<()> {
    let error = command.exec();
    Err(error).with_context(|| format!("cannot run {}", command.get_program().display()))
}

fn exec_shell(lab: &Lab, node: &str) -> Result<()> {
    let prompt = format!("[{} {node}] \\w\\$ ", lab.name());
    let script = "command -v bash >/dev/null && exec bash --norc -i || exec sh -i";
    let mut shell = lab.command(node)?;
    if node == crate::state::CLIENT {
        crate::plain::tree::apply_to_client(&mut shell, &lab.state()?);
    }
    exec(shell.env("PS1", prompt).env("PROMPT_COMMAND", LOAD_COMPLETIONS).args(["sh", "-c", script]))
}

fn forward_console(lab: &Lab, node: &str, port: Option<u16>) -> Result<()> {
    let address = forward::start(lab, node, port)?;
    println!("console of {node}: https://{address}/");
    let password = daemons::password(&lab.state()?)?;
    println!("log in as hacluster with the password {password}; the certificate is self-signed");
    Ok(())
}

impl LabSelector {
    fn lab(&self) -> Result<Lab> {
        Lab::open(&self.lab_name()?)
    }

    /// The value of `--name`, or else the default lab if it exists, or else the only lab.
    fn lab_name(&self) -> Result<String> {
        if let Some(name) = &self.name {
            return Ok(name.clone());
        }
        match &Lab::list()[..] {
            names if names.iter().any(|name| name == DEFAULT_NAME) => Ok(DEFAULT_NAME.to_owned()),
            [only] => Ok(only.clone()),
            [] => bail!("there is no lab; make one with: rhapsody lab up"),
            several => bail!("there are several labs ({}); say which with --name", several.join(", ")),
        }
    }
}
