//! The subcommands by which the lab starts its own processes, such as `__init` for the PID 1 of a node. They bypass
//! clap, so that its help and suggestions never offer them.
//!
//! Most take the lab's directory as their first argument, even if they do not use it, because `lab down` finds their
//! processes by that argument.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, bail};

use crate::paths::Dir;
use crate::unshare::{self, Kind};
use crate::{forward, init, keep, kind, machine, plain, probe, startup, supervise};

/// The beginning of the name of every internal subcommand.
pub const PREFIX: &str = "__";

pub fn run(subcommand: &str, raw_args: &[OsString]) -> Result<ExitCode> {
    let args: Vec<String> = raw_args.iter().map(|arg| arg.to_string_lossy().into_owned()).collect();
    match (subcommand, &args[..]) {
        ("__trial", []) => return kind::run_trial(),
        ("__trial-init", []) => kind::try_as_init()?,
        ("__boot", [dir, name]) => plain::run_first_process(&open_dir(dir)?, name)?,
        ("__enter", [dir, name, ..]) => plain::enter(&open_dir(dir)?, name, &raw_args[2..])?,
        ("__spawn", [dir, kind, name]) => return spawn(dir, kind, name),
        ("__init", [dir, node]) => init::run(&open_dir(dir)?, node)?,
        ("__hold", [_dir, _name]) => init::hold(),
        ("__supervise", [dir]) => supervise::run(open_dir(dir)?)?,
        ("__machine", [dir, node]) => {
            machine::run(&open_dir(dir)?, node).inspect_err(startup::report_error)?
        }
        ("__probe", [_dir, args @ ..]) => probe::ping::run(args)?,
        ("__forward", [address]) => forward::run(address)?,
        ("__keep", command) => keep::run(command)?,
        _ => bail!("{subcommand} is an internal subcommand; see: rhapsody lab --help"),
    }
    Ok(ExitCode::SUCCESS)
}

/// Creates the namespaces of `name`, with `__init` or `__hold` as their first process.
fn spawn(dir: &str, kind: &str, name: &str) -> Result<ExitCode> {
    let kind = Kind::parse(kind).context("unknown kind")?;
    let subcommand = if kind == Kind::Node { "__init" } else { "__hold" };
    let log = open_dir(dir)?.log(name);
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["lab", subcommand, dir, name]);
    if let Err(e) = unshare::run(kind, command, &log) {
        startup::report_error(&e);
        return Ok(ExitCode::FAILURE);
    }
    Ok(ExitCode::SUCCESS)
}

fn open_dir(path: &str) -> Result<Dir> {
    Dir::open(PathBuf::from(path))
}
