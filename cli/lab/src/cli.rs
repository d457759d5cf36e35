//! The command line of `rhapsody lab`.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::{Parser, Subcommand};

use crate::lab::{Lab, Options};
use crate::monotonic_us;
use crate::paths::Dir;
use crate::probe::{self, ProbeOptions, Report};
use crate::state::{CLIENT, State};
use crate::unshare::{self, Kind};
use crate::{forward, init, keep, machine, power, supervise};

/// A cluster on one machine: each node has its own network, processes, files and power switch.
#[derive(Parser)]
#[command(
    name = "rhapsody lab",
    disable_version_flag = true,
    after_help = "Example: rhapsody lab up --nodes 3 --cluster"
)]
struct Cli {
    #[command(flatten)]
    selector: LabSelector,
    #[command(subcommand)]
    command: LabCommand,
}

#[derive(clap::Args)]
struct LabSelector {
    /// Name of the lab; by default `lab`, else the only one there is
    #[arg(long, global = true)]
    name: Option<String>,
}

#[derive(Subcommand)]
enum LabCommand {
    /// Create a lab and boot its nodes n1, n2, ... (10.77.0.11, .12, ...)
    #[command(after_help = "Example: rhapsody lab up --nodes 3 --cluster")]
    Up {
        /// The number of nodes
        #[arg(long, default_value_t = 3)]
        nodes: u8,
        /// The default token timeout of `cluster setup` on the nodes
        #[arg(long, value_name = "MS", value_parser = clap::value_parser!(u32).range(50..=600_000))]
        token: Option<u32>,
        /// Also set up and start a cluster of all nodes
        #[arg(long)]
        cluster: bool,
        /// Boot a real systemd in each node, with Rhapsody's units: for reboots, logins, services
        #[arg(long)]
        systemd: bool,
        /// Give each node a /dev/watchdog that cuts its power
        #[arg(long)]
        watchdog: bool,
        /// Namespaces only, no daemons (with --systemd: none of Rhapsody's)
        #[arg(long, conflicts_with_all = ["token", "cluster"])]
        bare: bool,
        /// Another directory that is private to each node (repeatable)
        #[arg(long, value_name = "DIR", conflicts_with = "systemd")]
        private: Vec<PathBuf>,
    },
    /// Show the labs and their nodes
    #[command(after_help = "Example: rhapsody lab list")]
    List,
    /// Run a command on a node, or on `client`
    #[command(after_help = "Example: rhapsody lab exec n1 -- rhapsody status")]
    Exec {
        /// The name of the node
        node: String,
        /// The command and its arguments
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, required = true)]
        command: Vec<OsString>,
    },
    /// Open a shell on a node, or on `client`
    #[command(after_help = "Example: rhapsody lab shell n1")]
    Shell {
        /// The name of the node
        node: String,
    },
    /// Forward a node's web console to this machine's loopback address, until the lab is down
    #[command(after_help = "Example: rhapsody lab console n1 --port 8224")]
    Console {
        /// The name of the node
        node: String,
        /// The port on 127.0.0.1 (default: a free one)
        #[arg(long)]
        port: Option<u16>,
    },
    /// Cut a node's power: its processes and its link die at once
    #[command(after_help = "Example: rhapsody lab crash n2")]
    Crash {
        /// The name of the node
        node: String,
    },
    /// Switch a node on again
    #[command(after_help = "Example: rhapsody lab boot n2")]
    Boot {
        /// The name of the node
        node: String,
    },
    /// Pull a node's network cable, or plug it in
    #[command(after_help = "Example: rhapsody lab link n2 down")]
    Link {
        /// The name of the node
        node: String,
        /// The new state of the link
        #[arg(value_parser = ["up", "down"])]
        to: String,
    },
    /// Drop the traffic between groups of nodes
    #[command(after_help = "Example: rhapsody lab partition n1,n2 / n3")]
    Partition {
        /// Lists of nodes, separated by `/`
        #[arg(required = true)]
        groups: Vec<String>,
    },
    /// End the partition
    #[command(after_help = "Example: rhapsody lab heal")]
    Heal,
    /// Suspend a node, as a hypervisor does with a virtual machine
    #[command(after_help = "Example: rhapsody lab pause n2")]
    Pause {
        /// The name of the node
        node: String,
        /// Also stop the timer of its watchdog, as happens to a software watchdog
        #[arg(long)]
        stop_watchdog: bool,
    },
    /// Resume a suspended node
    #[command(after_help = "Example: rhapsody lab resume n2")]
    Resume {
        /// The name of the node
        node: String,
    },
    /// Ping an address from the client, and print each outage
    #[command(after_help = "Example: rhapsody lab probe 10.77.0.100 --duration 8 --crash n2")]
    Probe {
        /// The address (not with --from)
        #[arg(required_unless_present = "from")]
        address: Option<String>,
        /// Once it answers steadily, cut this node's power; --duration counts from there
        #[arg(long, value_name = "NODE", requires = "duration", conflicts_with = "count")]
        crash: Option<String>,
        /// Stop after this many pings
        #[arg(long)]
        count: Option<u64>,
        /// Stop after this many seconds
        #[arg(long, value_name = "SECONDS")]
        duration: Option<f64>,
        /// The time between two pings
        #[arg(long, value_name = "MS", default_value_t = 5)]
        interval: u64,
        /// Keep the raw log here (default: in the lab's directory, which `down` deletes)
        #[arg(long, value_name = "FILE")]
        log: Option<PathBuf>,
        /// Compute the figures of a raw log again
        #[arg(long, value_name = "FILE", conflicts_with_all = ["address", "count", "duration", "log", "crash"])]
        from: Option<PathBuf>,
    },
    /// Stop a lab and delete everything in it
    #[command(after_help = "Example: rhapsody lab down")]
    Down {
        /// All labs of this user
        #[arg(long, conflicts_with = "name")]
        all: bool,
    },
}

const DEFAULT_NAME: &str = "lab";
/// How long an address must respond without an outage before `probe --crash` cuts the power.
const STEADY_FOR: Duration = Duration::from_secs(1);
const STEADY_TIMEOUT: Duration = Duration::from_secs(30);

/// The entry point of `rhapsody lab`. `args` begins with the program's name; a following `lab` is skipped.
///
/// Call it before starting any thread: some internal subcommands create user namespaces, which needs a single thread.
pub fn main(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    ExitCode::from(exit_code(args))
}

fn exit_code(args: impl IntoIterator<Item = OsString>) -> u8 {
    let mut args: Vec<OsString> = args.into_iter().collect();
    if args.get(1).is_some_and(|a| a == "lab") {
        args.remove(1);
    }
    let result = match args.get(1).map(|a| a.to_string_lossy().into_owned()) {
        Some(word) if word.starts_with("__") => {
            let rest: Vec<String> = args.drain(2..).map(|a| a.to_string_lossy().into_owned()).collect();
            run_internal(&word, &rest)
        }
        _ => match Cli::try_parse_from(args) {
            Ok(cli) => run(cli.command, &cli.selector),
            Err(e) if !e.use_stderr() => {
                print!("{e}");
                return 0;
            }
            Err(e) => {
                let text = e.to_string();
                eprint!("Error: {}", text.strip_prefix("error: ").unwrap_or(&text));
                return 1;
            }
        },
    };
    result.unwrap_or_else(|e| {
        eprintln!("Error: {e:#}");
        1
    })
}

fn run(subcommand: LabCommand, selector: &LabSelector) -> Result<u8> {
    match subcommand {
        LabCommand::Up { nodes, token, cluster, systemd, watchdog, bare, private } => {
            let name = selector.name.as_deref().unwrap_or(DEFAULT_NAME);
            let options =
                Options { bare, systemd, watchdog, token_ms: token, private, ..Options::new(name, nodes) };
            up(&options, cluster)?;
        }
        LabCommand::List => list(selector.name.as_deref()),
        LabCommand::Exec { node, command } => {
            let lab = selector.lab()?;
            let error = lab.command(&node)?.args(&command).exec();
            return Err(error).context("cannot run nsenter");
        }
        LabCommand::Shell { node } => {
            let lab = selector.lab()?;
            let prompt = format!("[{} {node}] \\w\\$ ", lab.name());
            let error = lab
                .command(&node)?
                .env("PS1", prompt)
                .args(["sh", "-c"])
                .arg("command -v bash >/dev/null && exec bash --norc -i || exec sh -i")
                .exec();
            return Err(error).context("cannot run nsenter");
        }
        LabCommand::Console { node, port } => {
            let address = forward::start(&selector.lab()?, &node, port.unwrap_or(0))?;
            println!("console of {node}: https://{address}/");
            println!("log in as hacluster with the password rhapsody; the certificate is self-signed");
        }
        LabCommand::Crash { node } => {
            selector.lab()?.crash(&node)?;
        }
        LabCommand::Boot { node } => selector.lab()?.boot(&node)?,
        LabCommand::Link { node, to } => {
            selector.lab()?.link(&node, to == "up")?;
        }
        LabCommand::Partition { groups } => selector.lab()?.partition(&groups.join(" "))?,
        LabCommand::Heal => selector.lab()?.heal()?,
        LabCommand::Pause { node, stop_watchdog: true } => selector.lab()?.pause_with_watchdog(&node)?,
        LabCommand::Pause { node, .. } => selector.lab()?.pause(&node)?,
        LabCommand::Resume { node } => selector.lab()?.resume(&node)?,
        LabCommand::Probe { from: Some(file), .. } => println!("{}", Report::read(&file, probe::GAP, None)?),
        LabCommand::Probe { address, crash, count, duration, interval, log, from: None } => {
            let address = address.unwrap_or_default();
            let options = ProbeOptions {
                interval: Duration::from_millis(interval),
                count,
                duration: match duration {
                    None => None,
                    Some(s) => Some(Duration::try_from_secs_f64(s).context("--duration is not a time")?),
                },
                log,
            };
            let lab = selector.lab()?;
            return match crash {
                Some(node) => probe_during_crash(&lab, &address, &node, options),
                None => probe_in_foreground(&lab, &address, &options),
            };
        }
        LabCommand::Down { all: true } => {
            for name in Lab::list() {
                Lab::down(&name)?;
                println!("lab {name} is gone");
            }
        }
        LabCommand::Down { all: false } => {
            let name = selector.name()?;
            Lab::down(&name)?;
            println!("lab {name} is gone");
        }
    }
    Ok(0)
}

/// Runs an internal subcommand, such as `__init` (PID 1 of a node) or `__supervise`. These are hidden from clap so that
/// its help and suggestions never offer them.
fn run_internal(word: &str, args: &[String]) -> Result<u8> {
    let dir = |text: &String| Dir::at(PathBuf::from(text));
    match (word, args) {
        ("__spawn", [path, kind, name]) => {
            let kind = Kind::parse(kind).context("unknown kind")?;
            let word = if kind == Kind::Node { "__init" } else { "__hold" };
            let log = dir(path)?.log(name);
            let mut child = Command::new(std::env::current_exe()?);
            child.args(["lab", word, path, name]);
            if let Err(e) = unshare::spawn(kind, child, &log) {
                println!("error {e:#}");
                return Ok(1);
            }
        }
        ("__init", [path, name]) => init::init(&dir(path)?, name)?,
        ("__hold", [_, _]) => init::hold(),
        ("__supervise", [path]) => supervise::run(dir(path)?)?,
        ("__machine", [path, name]) => {
            if let Err(e) = machine::run(&dir(path)?, name) {
                println!("error {e:#}");
                return Err(e);
            }
        }
        ("__probe", [_, args @ ..]) => probe::run(args)?,
        ("__forward", [address]) => forward::run(address)?,
        ("__keep", words) => keep::run(words)?,
        _ => bail!("{word} is a word of the lab's own; see: rhapsody lab --help"),
    }
    Ok(0)
}

impl LabSelector {
    fn lab(&self) -> Result<Lab> {
        Lab::open(&self.name()?)
    }

    fn name(&self) -> Result<String> {
        if let Some(name) = &self.name {
            return Ok(name.clone());
        }
        match &Lab::list()[..] {
            names if names.iter().any(|n| n == DEFAULT_NAME) => Ok(DEFAULT_NAME.to_owned()),
            [only] => Ok(only.clone()),
            [] => bail!("there is no lab; make one with: rhapsody lab up"),
            several => bail!("there are several labs ({}); say which with --name", several.join(", ")),
        }
    }
}

fn up(options: &Options, cluster: bool) -> Result<()> {
    let began = Instant::now();
    let mut lab = Lab::up(options)?;
    let state = lab.state()?;
    if !options.bare
        && let Some(text) = power::pcsd_missing(&state)
    {
        if cluster {
            bail!("--cluster needs the daemons, but there is {text}");
        }
        eprintln!("Warning: {text}");
    }
    if state.rootless {
        eprintln!(
            "Warning: without root only our own agents (ocf:rhapsody:...) work in the nodes: \
             others need more than one user"
        );
    }
    if cluster {
        form_cluster(&lab)?;
    }
    lab.keep();
    let name = lab.name();
    let name_option = match name {
        DEFAULT_NAME => String::new(),
        name => format!(" --name {name}"),
    };
    println!(
        "lab {name} is up after {:.1} s: {}",
        began.elapsed().as_secs_f64(),
        state.nodes.iter().map(|(name, n)| format!("{name} {}", n.address)).collect::<Vec<_>>().join(", ")
    );
    println!("look inside:  rhapsody lab shell n1{name_option}");
    println!("end it:       rhapsody lab down{name_option}");
    Ok(())
}

/// Sets up a cluster of all nodes, with the commands that a user would run on n1.
fn form_cluster(lab: &Lab) -> Result<()> {
    let state = lab.state()?;
    let with_addresses: Vec<String> =
        state.nodes.iter().flat_map(|(name, n)| [name.clone(), format!("addr={}", n.address)]).collect();
    let mut auth = vec!["rhapsody", "host", "auth"];
    auth.extend(with_addresses.iter().map(String::as_str));
    auth.extend(["-u", "hacluster", "-p", "rhapsody"]);
    let mut setup = vec!["rhapsody", "cluster", "setup", lab.name()];
    setup.extend(with_addresses.iter().map(String::as_str));
    setup.extend(["--start", "--enable", "--wait"]);
    for words in [auth, setup] {
        let out = lab.exec("n1", &words)?;
        if !out.status.success() {
            bail!("`{}` failed on n1: {}", words[..3].join(" "), String::from_utf8_lossy(&out.stderr).trim());
        }
    }
    Ok(())
}

fn list(only: Option<&str>) {
    let mut names = Lab::list();
    names.retain(|name| only.is_none_or(|only| only == name));
    if names.is_empty() {
        println!("no labs; make one with: rhapsody lab up");
    }
    for name in names {
        let Ok(state) = State::load(&Dir::of(&name)) else {
            println!("{name}: its state is damaged; end it with: rhapsody lab down --name {name}");
            continue;
        };
        let supervisor = if state.supervisor.is_some_and(|p| p.is_alive()) {
            ""
        } else {
            " (supervisor dead: nodes cannot be fenced)"
        };
        println!("{name}{supervisor}");
        for (node, n) in &state.nodes {
            let mut notes = vec![if n.is_on() { "on" } else { "off" }];
            notes.extend(n.watchdog_expired.then_some("watchdog expired"));
            notes.extend(n.paused.then_some("paused"));
            notes.extend((!n.link).then_some("link down"));
            println!("  {node}  {}  {}", n.address, notes.join(", "));
        }
        if !state.cuts.is_empty() {
            let cuts: Vec<String> = state.cuts.iter().map(|(a, b)| format!("{a}->{b}")).collect();
            println!("  cut: {}", cuts.join(" "));
        }
    }
}

/// Runs a probe in the foreground. It prints each outage when it ends, and a summary at the end.
fn probe_in_foreground(lab: &Lab, address: &str, options: &ProbeOptions) -> Result<u8> {
    let state = lab.state()?;
    state.holder(CLIENT)?;
    let dir = Dir::of(lab.name());
    let (mut command, log) = probe::command(&dir, &state, address, options, probe::Mode::PrintOutages)?;
    println!("raw log: {}", log.display());
    let status = command.stdin(Stdio::null()).status().context("cannot start the probe")?;
    if !status.success() {
        return Ok(1);
    }
    let report = Report::read(&log, probe::GAP, None)?;
    // The probe has already printed every outage except one that never ended.
    if let Some(open) = report.outages.last().filter(|o| o.to_us.is_none()) {
        println!("{open}");
    }
    println!("{}", report.summary());
    Ok(u8::from(report.answers == 0))
}

/// Cuts a node's power and measures how long an address is unreachable.
fn probe_during_crash(lab: &Lab, address: &str, node: &str, mut options: ProbeOptions) -> Result<u8> {
    let duration = options.duration.take().unwrap_or_default();
    lab.state()?.holder(node)?;
    let probe = lab.probe(address, &options)?;
    println!("raw log: {}", probe.log().display());
    probe.wait_steady(STEADY_FOR, STEADY_TIMEOUT)?;
    let crash_us = lab.crash(node)?;
    println!("power of {node} cut");
    std::thread::sleep(duration.saturating_sub(Duration::from_micros(monotonic_us() - crash_us)));
    let report = probe.stop()?;
    let mut is_ongoing = false;
    for outage in report.outages.iter().filter(|o| o.to_us.is_none_or(|to| to > crash_us)) {
        let ms_since_crash = |us: u64| (us as f64 - crash_us as f64) / 1000.0;
        let to = outage.to_us.unwrap_or(report.ended_us);
        let late = match outage.late_us {
            0 => String::new(),
            us => format!("; the probe itself was late by {} ms", us / 1000),
        };
        is_ongoing = outage.to_us.is_none();
        println!(
            "outage {:.0} ms (no answer from {:+.0} ms to {:+.0} ms{}{late})",
            (to - outage.from_us) as f64 / 1000.0,
            ms_since_crash(outage.from_us),
            ms_since_crash(to),
            if is_ongoing { ", the end of the probe" } else { "" },
        );
    }
    println!("{}", report.summary());
    Ok(u8::from(is_ongoing))
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn the_command_line_is_consistent_and_parses() {
        Cli::command().debug_assert();
        let exec = ["lab", "exec", "n1", "--", "ls", "-l"];
        let LabCommand::Exec { node, command, .. } = Cli::try_parse_from(exec).unwrap().command else {
            panic!("not exec");
        };
        assert_eq!((node.as_str(), command.len()), ("n1", 2));
        let groups = ["lab", "partition", "n1,n2", "/", "n3"];
        assert!(Cli::try_parse_from(groups).is_ok());
        assert!(Cli::try_parse_from(["lab", "link", "n1", "sideways"]).is_err());
    }
}
