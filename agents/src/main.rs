//! `rhapsody-agent`: our own resource, fence and alert agents, one program under several names.
//!
//! The agent is selected by the program's own name (a link called `IPaddr2` in a provider's directory), or else by the
//! first argument (`rhapsody-agent ocf:rhapsody:IPaddr2 start`). Rhapsody's executor and Pacemaker both run agents as
//! separate processes. This program links few of the cluster's crates, so that it starts in a fraction of a
//! millisecond.
//!
//! Start reading at `AGENTS`. `ocf` has the conventions that resource agents share, and `dummy` is the simplest one.

mod account;
mod alert;
mod check;
mod child;
mod dummy;
mod fence;
mod glue;
mod hook;
mod http;
mod ip;
mod metadata;
mod ocf;
mod stateful;
mod tls;
mod web_server;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use glue::installed::InstalledPlugin;
use ocf::{Env, Exit, Outcome};

// Cargo otherwise warns that these dependencies are unused.
use rhapsody_features as _;
#[cfg(test)]
use rhapsody_workspace_hack as _;

/// Each agent's name in the cluster, and its entry point.
const AGENTS: &[(&str, Agent)] = &[
    ("ocf:rhapsody:IPaddr2", Agent::Ocf(ip::run)),
    ("ocf:rhapsody:Dummy", Agent::Ocf(dummy::run)),
    ("ocf:rhapsody:ServiceCheck", Agent::Ocf(check::service_check)),
    ("ocf:rhapsody:NodeCheck", Agent::Ocf(check::node_check)),
    ("ocf:rhapsody:Hook", Agent::Ocf(hook::run)),
    ("ocf:lab:WebServer", Agent::Ocf(web_server::run)),
    ("ocf:lab:Stateful", Agent::Ocf(stateful::run)),
    ("alert:webhook", Agent::Alert(alert::webhook::send)),
    ("alert:mail", Agent::Alert(alert::mail::send)),
    ("stonith:fence_rhapsody_lab", Agent::Fence(fence::main)),
    ("stonith:fence_sbd", Agent::Plugin(&glue::sbd::FENCE_SBD)),
    ("stonith:fence_watchdog", Agent::Plugin(&glue::sbd::FENCE_WATCHDOG)),
    ("stonith:external/sbd", Agent::Plugin(&glue::sbd::EXTERNAL_SBD)),
    ("stonith:external/ipmi", Agent::Plugin(&glue::ipmi::PLUGIN)),
    ("stonith:external/stonith-helper", Agent::Plugin(&glue::helper::PLUGIN)),
    ("stonith:meatware", Agent::Plugin(&glue::meatware::PLUGIN)),
];

const USAGE: &str = "\
usage: rhapsody-agent ocf:rhapsody:IPaddr2 start|stop|monitor|validate-all|meta-data
       rhapsody-agent ocf:rhapsody:Dummy start|stop|monitor|reload|validate-all|meta-data
       rhapsody-agent ocf:rhapsody:ServiceCheck|NodeCheck start|stop|monitor|test|validate-all|meta-data
       rhapsody-agent ocf:rhapsody:Hook start|stop|monitor|validate-all|meta-data
       rhapsody-agent ocf:lab:WebServer start|stop|monitor|validate-all|meta-data
       rhapsody-agent ocf:lab:Stateful start|stop|promote|demote|monitor|validate-all|meta-data
       rhapsody-agent alert:webhook|mail   (with CRM_alert_* variables)
       rhapsody-agent fence_rhapsody_lab [-o ACTION] [-n NODE]   (or key=value lines on stdin)
       rhapsody-agent list
Resource agents take their parameters from OCF_RESKEY_* variables.
";

/// An agent's entry point, by its calling convention.
#[derive(Clone, Copy)]
enum Agent {
    /// A resource agent, which takes the action and its environment.
    Ocf(fn(&str, &Env) -> Outcome),
    /// A fence agent, which takes the arguments and returns the exit code.
    Fence(fn(&[String]) -> u8),
    /// A fence agent whose metadata and validation are generated from its description.
    Plugin(&'static glue::Plugin),
    /// An alert program, which sends one alert.
    Alert(alert::Program),
}

impl Agent {
    /// Finds an agent by its full name, such as `ocf:rhapsody:IPaddr2`, or by the part after the last colon.
    fn find(name: &str) -> Option<Agent> {
        AGENTS
            .iter()
            .find(|(full_name, _)| *full_name == name || full_name.rsplit(':').next() == Some(name))
            .map(|(_, agent)| *agent)
    }

    fn run(self, args: &[String]) -> ExitCode {
        match self {
            Agent::Ocf(run) => match args.first() {
                Some(action) => ocf::main(action, run),
                None => usage_error("no action was named (start, stop, monitor, ...)"),
            },
            Agent::Fence(main) => ExitCode::from(main(args)),
            Agent::Plugin(plugin) => ExitCode::from(plugin.main(args)),
            Agent::Alert(send) => alert::main(send),
        }
    }
}

fn main() -> ExitCode {
    let mut args = std::env::args_os();
    let argv0 = args.next().unwrap_or_default();
    let args: Vec<String> = args.map(to_string_lossy).collect();
    let program_name = Path::new(&argv0).file_name().unwrap_or_default().to_string_lossy();
    if let Some(agent) = Agent::find(&program_name) {
        return agent.run(&args);
    }
    match args.split_first() {
        Some((subcommand, args)) => run_subcommand(subcommand, args),
        None => usage_error("no agent was named"),
    }
}

fn run_subcommand(subcommand: &str, args: &[String]) -> ExitCode {
    match subcommand {
        "list" => AGENTS.iter().for_each(|(name, _)| println!("{name}")),
        "-h" | "--help" | "help" => print!("{USAGE}"),
        "-V" | "--version" => println!("rhapsody-agent {}", env!("CARGO_PKG_VERSION")),
        ip::announce::SUBCOMMAND => return ip::announce::main(args),
        ip::survey::SUBCOMMAND => return ip::survey::main(args),
        web_server::SUBCOMMAND => return web_server::serve(args),
        name => return run_agent(name, args),
    }
    ExitCode::SUCCESS
}

/// Runs our own agent of this name, or else an installed plugin of cluster-glue.
fn run_agent(name: &str, args: &[String]) -> ExitCode {
    if let Some(agent) = Agent::find(name) {
        return agent.run(args);
    }
    match InstalledPlugin::find(name) {
        Some(plugin) => ExitCode::from(plugin.main(args)),
        None => usage_error(&format!("there is no agent {name} in this program")),
    }
}

fn usage_error(problem: &str) -> ExitCode {
    eprint!("Error: {problem}\n{USAGE}");
    ExitCode::from(Exit::Unimplemented as u8)
}

fn to_string_lossy(text: OsString) -> String {
    text.to_string_lossy().into_owned()
}
