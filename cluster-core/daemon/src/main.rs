//! `rhapsody-core`: runs the cluster on one node. It does the I/O around the state machines of `rhapsody-node`.
//!
//! One program runs as two processes, the [`executor`] and the [`node_process`]. With a watchdog there is a third,
//! the [`feeder`]. During an upgrade, a [`stand_in`] runs. Start reading at [`node_process`], which has the event
//! loop.

mod agent;
mod alerts;
mod clock;
mod executor;
mod feeder;
mod links;
mod log;
mod node_process;
mod service_events;
mod stand_in;
mod store;
mod sys;
mod systemd;
mod threads;
mod upgrade;
mod witness;

use rhapsody_client::{Client, ClientError};
use rhapsody_host::{ExitWatch, Paths};
use rhapsody_protocol::Request;
use std::process::ExitCode;
use std::time::Duration;

// Cargo otherwise warns that these dependencies are unused.
use rhapsody_features as _;
#[cfg(test)]
use rhapsody_workspace_hack as _;

const HELP: &str = "\
rhapsody-core runs the cluster on this node.

Usage: rhapsody-core [--node-name NAME]     run in the foreground until the node leaves
       rhapsody-core --follow               the same for a service manager: if a core runs already,
                                            pass signals on to it and end with it
       rhapsody-core stop [--timeout S]     shut down cleanly: stop or move resources, then exit
       rhapsody-core detach                 end, and leave resources running (package upgrade)
       rhapsody-core check-upgrade          whether this program can replace the running core and read
                                            the stored data: exit code 0, or 1 with the reason
       rhapsody-core check-formats          the same, only for the formats of the data and the protocol
       rhapsody-core status                 whether it runs: exit code 0, or 3 if not
       rhapsody-core unit ACTION UNIT MS    start, stop, probe, monitor or reload a systemd unit as the
                                            cluster does, within MS milliseconds; exits with an OCF code
       rhapsody-core witness [--listen ADDRESS:PORT]
                                            run the witness that `rhapsody qdevice setup` has set up
       rhapsody-core witness status [--full] [CLUSTER]
                                            show its clients and their votes
       rhapsody-core --version | --help

SIGTERM is the same as `stop`, SIGHUP reads /etc/corosync/corosync.conf again. RHAPSODY_ROOT=DIR
moves all files below DIR.
";

/// The LSB status code for a program that is not running.
const EXIT_NOT_RUNNING: i32 = 3;
/// The default timeout of `stop`. Services may take long to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(20 * 60);
const DETACH_TIMEOUT: Duration = Duration::from_secs(10);

/// The subcommands that share the options in [`Arguments`].
#[derive(Clone, Copy)]
enum Subcommand {
    /// The node process, which only the executor starts.
    Node,
    Stop,
    Detach,
    Status,
    CheckUpgrade,
    CheckFormats,
    Version,
    Help,
}

impl Subcommand {
    fn parse(word: &str) -> Option<Subcommand> {
        match word {
            "node" => Some(Subcommand::Node),
            "stop" => Some(Subcommand::Stop),
            "detach" => Some(Subcommand::Detach),
            "status" => Some(Subcommand::Status),
            "check-upgrade" => Some(Subcommand::CheckUpgrade),
            "check-formats" => Some(Subcommand::CheckFormats),
            "--version" | "-V" => Some(Subcommand::Version),
            "--help" | "-h" => Some(Subcommand::Help),
            _ => None,
        }
    }
}

#[derive(Default)]
struct Arguments {
    /// Without one, the program runs as the executor.
    subcommand: Option<Subcommand>,
    node_name: Option<String>,
    timeout: Option<Duration>,
    /// See [`executor::Options::successor`].
    successor: bool,
    /// See [`executor::Options::follow`].
    follow: bool,
}

fn main() -> ExitCode {
    rhapsody_host::files::reset_umask();
    if let Err(error) = rhapsody_host::default_host::restart_without() {
        eprintln!("Error: {error}");
        return ExitCode::FAILURE;
    }
    let args: Vec<String> = std::env::args().skip(1).collect();
    let code = dispatch(&args).unwrap_or_else(|error| {
        let text = format!("{error:#}");
        eprintln!("Error: {text}");
        systemd::status(&text);
        let is_node_process = args.first().is_some_and(|arg| arg == "node");
        if is_node_process { node_process::EXIT_CANNOT_START } else { 1 }
    });
    u8::try_from(code).map_or(ExitCode::FAILURE, ExitCode::from)
}

/// Runs the subcommand, and returns the exit code. Those that are matched here have arguments of their own.
fn dispatch(args: &[String]) -> anyhow::Result<i32> {
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    match words[..] {
        ["unit", action, unit, timeout_ms] => {
            Ok(systemd::unit::run(action, unit, parse_milliseconds(timeout_ms)?))
        }
        ["witness", ..] => witness::server::main(Paths::from_env(), &args[1..]).map(|()| 0),
        ["watchdog", node, node_id] => {
            let node_id = node_id.parse()?;
            feeder::run(&Paths::from_env(), node, node_id).map(|()| 0)
        }
        ["watchdog-standby", node_id, feeder_process] => {
            feeder::stand_by(&Paths::from_env(), node_id, feeder_process).map(|()| 0)
        }
        ["stand-in"] => stand_in::run(&Paths::from_env()).map(|()| 0),
        _ => run(parse(&words).map_err(anyhow::Error::msg)?),
    }
}

fn parse_milliseconds(text: &str) -> anyhow::Result<Duration> {
    let milliseconds =
        text.parse().map_err(|_| anyhow::anyhow!("'{text}' is not a number of milliseconds"))?;
    Ok(Duration::from_millis(milliseconds))
}

fn parse(words: &[&str]) -> Result<Arguments, String> {
    let mut parsed = Arguments::default();
    let mut words = words.iter().copied();
    while let Some(word) = words.next() {
        let mut value = || words.next().ok_or_else(|| format!("{word} needs a value"));
        match word {
            "--node-name" => parsed.node_name = Some(value()?.to_owned()),
            "--timeout" => {
                let text = value()?;
                let seconds = rhapsody_cib::time::input::duration_s(text).ok_or_else(|| {
                    format!("'{text}' is not a number of seconds, or a duration such as 2min")
                })?;
                parsed.timeout = Some(Duration::from_secs(seconds));
            }
            "--successor" => parsed.successor = true,
            "--follow" => parsed.follow = true,
            _ => match Subcommand::parse(word) {
                Some(subcommand) if parsed.subcommand.is_none() => parsed.subcommand = Some(subcommand),
                _ => return Err(format!("unknown argument '{word}' (see rhapsody-core --help)")),
            },
        }
    }
    Ok(parsed)
}

fn run(arguments: Arguments) -> anyhow::Result<i32> {
    let Arguments { subcommand, node_name, timeout, successor, follow } = arguments;
    let paths = Paths::from_env();
    let node_args = node_name.iter().flat_map(|name| ["--node-name".to_owned(), name.clone()]).collect();
    match subcommand {
        None => upgrade::check_stored(&paths)
            .and_then(|()| {
                executor::run(executor::Options { paths: paths.clone(), node_args, successor, follow })
            })
            .inspect_err(|error| {
                // A core that is refused because another one runs says nothing about that one.
                if executor::lock::owner(&paths.core_lock()).is_none_or(|core| core.pid == std::process::id())
                {
                    record_error(&paths, error);
                }
            }),
        Some(Subcommand::Node) => {
            node_process::run(node_process::Options { paths: paths.clone(), node_name, args: node_args })
                .inspect_err(|error| record_error(&paths, error))
        }
        Some(Subcommand::Stop) => request_exit(&paths, Request::Stop, timeout.unwrap_or(STOP_TIMEOUT)),
        Some(Subcommand::Detach) => {
            upgrade::check(&paths)?;
            request_exit(&paths, Request::Detach, timeout.unwrap_or(DETACH_TIMEOUT))
        }
        Some(Subcommand::CheckUpgrade) => upgrade::check(&paths).map(|()| 0),
        Some(Subcommand::CheckFormats) => upgrade::check_formats(&paths).map(|_| 0),
        Some(Subcommand::Status) => Ok(print_status(&paths)),
        Some(Subcommand::Version) => {
            println!("rhapsody-core {}", env!("CARGO_PKG_VERSION"));
            Ok(0)
        }
        Some(Subcommand::Help) => {
            print!("{HELP}");
            Ok(0)
        }
    }
}

/// Keeps the error for `cluster start` and `status`. systemd's journal may not know to which unit the last words of a
/// short-lived process belong. They are still there if this fails.
fn record_error(paths: &Paths, error: &anyhow::Error) {
    let _ = rhapsody_host::files::write_volatile(&paths.core_error(), format!("{error:#}").as_bytes(), 0o600);
}

/// Prints whether the core runs, and returns the LSB status code.
fn print_status(paths: &Paths) -> i32 {
    match executor::lock::owner(&paths.core_lock()) {
        Some(process) => {
            println!("running, process {}", process.pid);
            0
        }
        None => {
            println!("not running");
            EXIT_NOT_RUNNING
        }
    }
}

/// Asks the core to end and waits until it has.
fn request_exit(paths: &Paths, request: Request, timeout: Duration) -> anyhow::Result<i32> {
    let Some(core) = executor::lock::owner(&paths.core_lock()) else {
        eprintln!("the cluster core is not running on this node");
        return Ok(0);
    };
    let mut client = Client::connect_to(&paths.core_socket(), "rhapsody-core")?;
    client.set_timeout(timeout)?;
    // The core may exit before its response is read, so only a refusal is an error.
    if let Err(error @ ClientError::Core(_)) = client.request(request) {
        return Err(error.into());
    }
    if ExitWatch::of(core).is_some_and(|watch| !watch.wait(Some(timeout))) {
        anyhow::bail!("the cluster core has not ended within {} s", timeout.as_secs());
    }
    Ok(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_that_is_not_a_number_is_refused() {
        assert_eq!(parse_milliseconds("9000").unwrap(), Duration::from_secs(9));
        assert!(parse_milliseconds("9s").unwrap_err().to_string().contains("'9s'"));
    }
}
