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
mod upgrade;
mod witness;

use rhapsody_client::Client;
use rhapsody_host::Paths;
use rhapsody_protocol::Request;
use std::process::ExitCode;
use std::time::{Duration, Instant};

const HELP: &str = "\
rhapsody-core runs the cluster on this node.

Usage: rhapsody-core [--node-name NAME]     run in the foreground until the node leaves
       rhapsody-core --follow               the same for a service manager: if a core runs already,
                                            pass signals on to it and end with it
       rhapsody-core stop [--timeout S]     leave in order: stop or move resources, then end
       rhapsody-core detach                 end, and leave resources running (package upgrade)
       rhapsody-core check-upgrade          whether this program can replace the running core and read
                                            the stored data: exit code 0, or 1 with the reason
       rhapsody-core status                 whether it runs: exit code 0, or 3 if not
       rhapsody-core unit ACTION UNIT MS    what the cluster does with a unit of systemd: start, stop,
                                            monitor, reload; ends like an agent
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

struct Arguments {
    command: Option<String>,
    node_name: Option<String>,
    timeout: Option<u64>,
    successor: bool,
    follow: bool,
}

fn main() -> ExitCode {
    if let [_, subcommand, action, unit, timeout_ms] = &std::env::args().collect::<Vec<_>>()[..]
        && subcommand == "unit"
    {
        let unit_timeout = Duration::from_millis(timeout_ms.parse().unwrap_or(0));
        return ExitCode::from(u8::try_from(systemd::unit::run(action, unit, unit_timeout)).unwrap_or(1));
    }
    let code = match &std::env::args().skip(1).collect::<Vec<_>>()[..] {
        [subcommand, rest @ ..] if subcommand == "witness" => {
            witness::server::main(Paths::from_env(), rest).map(|()| 0)
        }
        [subcommand, node, id] if subcommand == "watchdog" => id
            .parse()
            .map_err(anyhow::Error::new)
            .and_then(|id| feeder::run(&Paths::from_env(), node, id))
            .map(|()| 0),
        [subcommand, id, feeder] if subcommand == "watchdog-standby" => {
            feeder::stand_by(&Paths::from_env(), id, feeder).map(|()| 0)
        }
        [subcommand] if subcommand == "stand-in" => stand_in::run(&Paths::from_env()).map(|()| 0),
        arguments => parse(arguments.iter().cloned()).map_err(anyhow::Error::msg).and_then(run),
    };
    match code {
        Ok(code) => ExitCode::from(u8::try_from(code).unwrap_or(1)),
        Err(error) => {
            let text = format!("{error:#}");
            eprintln!("Error: {text}");
            systemd::status(&text);
            let is_node_process = std::env::args().nth(1).is_some_and(|arg| arg == "node");
            ExitCode::from(if is_node_process { node_process::EXIT_CANNOT_START as u8 } else { 1 })
        }
    }
}

fn parse(mut args: impl Iterator<Item = String>) -> Result<Arguments, String> {
    let mut parsed =
        Arguments { command: None, node_name: None, timeout: None, successor: false, follow: false };
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or(format!("{arg} needs a value"));
        match arg.as_str() {
            "--node-name" => parsed.node_name = Some(value()?),
            "--timeout" => {
                let text = value()?;
                parsed.timeout =
                    Some(text.parse().map_err(|_| format!("'{text}' is not a number of seconds"))?);
            }
            "--successor" => parsed.successor = true,
            "--follow" => parsed.follow = true,
            "--help" | "-h" | "--version" | "-V" | "node" | "stop" | "detach" | "status"
            | "check-upgrade"
                if parsed.command.is_none() =>
            {
                parsed.command = Some(arg);
            }
            _ => return Err(format!("unknown argument '{arg}' (see rhapsody-core --help)")),
        }
    }
    Ok(parsed)
}

fn run(arguments: Arguments) -> anyhow::Result<i32> {
    let paths = Paths::from_env();
    let node_args =
        arguments.node_name.iter().flat_map(|name| ["--node-name".to_owned(), name.clone()]).collect();
    match arguments.command.as_deref() {
        None => {
            let Arguments { successor, follow, .. } = arguments;
            upgrade::check_stored(&paths)?;
            executor::run(executor::Options { paths, node_args, successor, follow })
        }
        Some("node") => {
            let options = node_process::Options { paths, node_name: arguments.node_name, args: node_args };
            node_process::run(options)
        }
        Some("stop") => {
            let timeout = arguments.timeout.map_or(STOP_TIMEOUT, Duration::from_secs);
            request_exit(&paths, Request::Stop, timeout)
        }
        Some("detach") => {
            upgrade::check(&paths)?;
            request_exit(
                &paths,
                Request::Detach,
                arguments.timeout.map_or(DETACH_TIMEOUT, Duration::from_secs),
            )
        }
        Some("check-upgrade") => upgrade::check(&paths).map(|()| 0),
        Some("status") => Ok(match executor::lock::owner(&paths.core_lock()) {
            Some(process) => {
                println!("running, process {}", process.pid);
                0
            }
            None => {
                println!("not running");
                EXIT_NOT_RUNNING
            }
        }),
        Some("--version" | "-V") => {
            println!("rhapsody-core {}", env!("CARGO_PKG_VERSION"));
            Ok(0)
        }
        Some(_) => {
            print!("{HELP}");
            Ok(0)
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
    if let Err(error @ rhapsody_client::ClientError::Core(_)) = client.request(request) {
        return Err(error.into());
    }
    let deadline = Instant::now() + timeout;
    let Some(watch) = core.watch() else { return Ok(0) };
    let mut wait = [rustix::event::PollFd::new(&watch, rustix::event::PollFlags::IN)];
    let remaining = executor::timespec(deadline.saturating_duration_since(Instant::now()));
    if rustix::event::poll(&mut wait, Some(&remaining)).is_ok_and(|n| n > 0) {
        return Ok(0);
    }
    anyhow::bail!("the cluster core has not ended within {} s", timeout.as_secs())
}
