//! `rhapsody-agent`: our own resource, fence and alert agents, one program under several names.
//!
//! The agent is selected by the program's own name (a link called `IPaddr2` in a provider's directory), or else by the
//! first argument (`rhapsody-agent ocf:rhapsody:IPaddr2 start`). Rhapsody's executor and Pacemaker both run agents as
//! separate processes. This program links few of the cluster's crates, so that it starts in a fraction of a
//! millisecond.
//!
//! Start reading at `AGENTS`. `ocf` has the conventions that resource agents share, and `dummy` is the simplest one.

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

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use ocf::{Env, Exit, Failure, Outcome};

/// Each agent's name in the cluster, and its entry point.
const AGENTS: &[(&str, Agent)] = &[
    ("ocf:rhapsody:IPaddr2", Agent::Ocf(ip::run)),
    ("ocf:rhapsody:Dummy", Agent::Ocf(dummy::run)),
    ("ocf:rhapsody:ServiceCheck", Agent::Ocf(check::service_check)),
    ("ocf:rhapsody:NodeCheck", Agent::Ocf(check::node_check)),
    ("ocf:rhapsody:Hook", Agent::Ocf(hook::run)),
    ("alert:webhook", Agent::Alert(alert::webhook::send)),
    ("alert:mail", Agent::Alert(alert::mail::send)),
    ("stonith:fence_rhapsody_lab", Agent::Fence(fence::main)),
    ("stonith:fence_sbd", Agent::Fence(glue::fence_sbd)),
    ("stonith:fence_watchdog", Agent::Fence(glue::fence_watchdog)),
    ("stonith:external/sbd", Agent::Fence(glue::external_sbd)),
    ("stonith:external/ipmi", Agent::Fence(glue::ipmi)),
    ("stonith:external/stonith-helper", Agent::Fence(glue::helper)),
    ("stonith:meatware", Agent::Fence(glue::meatware)),
];

#[derive(Clone, Copy)]
enum Agent {
    Ocf(fn(&str, &Env) -> Outcome),
    Fence(fn(Vec<String>) -> u8),
    Alert(fn(&alert::Alert) -> Result<(), String>),
}

fn main() -> ExitCode {
    let mut args = std::env::args_os();
    let argv0 = args.next().unwrap_or_default();
    let mut args: Vec<String> = args.map(lossy).collect();
    let program_name =
        Path::new(&argv0).file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default();
    let agent = match find(&program_name) {
        Some(agent) => agent,
        None if args.is_empty() => return usage("no agent was named"),
        None => {
            let first = args.remove(0);
            match first.as_str() {
                "list" => {
                    for (name, _) in AGENTS {
                        println!("{name}");
                    }
                    return ExitCode::SUCCESS;
                }
                "-h" | "--help" | "help" => {
                    print!("{}", USAGE);
                    return ExitCode::SUCCESS;
                }
                "-V" | "--version" => {
                    println!("rhapsody-agent {}", env!("CARGO_PKG_VERSION"));
                    return ExitCode::SUCCESS;
                }
                ip::announce::SUBCOMMAND => return ExitCode::from(ip::announce::main(&args)),
                name => match find(name) {
                    Some(agent) => agent,
                    None => {
                        return match glue::installed::Installed::find(name) {
                            Some(plugin) => ExitCode::from(plugin.main(&args)),
                            None => usage(&format!("there is no agent {name} in this program")),
                        };
                    }
                },
            }
        }
    };
    match agent {
        Agent::Fence(main) => ExitCode::from(main(args)),
        Agent::Alert(send) => alert::main(send),
        Agent::Ocf(run) => {
            let Some(action) = args.first() else {
                return usage("no action was named (start, stop, monitor, ...)");
            };
            match Env::from_process().and_then(|env| run(action, &env)) {
                Ok(exit) => ExitCode::from(exit as u8),
                Err(failure) => {
                    eprintln!("ocf-exit-reason:{}", failure.reason);
                    ExitCode::from(failure.exit as u8)
                }
            }
        }
    }
}

const USAGE: &str = "\
usage: rhapsody-agent ocf:rhapsody:IPaddr2 start|stop|monitor|validate-all|meta-data
       rhapsody-agent ocf:rhapsody:Dummy start|stop|monitor|reload|validate-all|meta-data
       rhapsody-agent ocf:rhapsody:ServiceCheck|NodeCheck start|stop|monitor|test|validate-all|meta-data
       rhapsody-agent ocf:rhapsody:Hook start|stop|monitor|validate-all|meta-data
       rhapsody-agent alert:webhook|mail   (with CRM_alert_* variables)
       rhapsody-agent fence_rhapsody_lab [-o ACTION] [-n NODE]   (or key=value lines on stdin)
       rhapsody-agent list
Resource agents take their parameters from OCF_RESKEY_* variables.
";

fn usage(problem: &str) -> ExitCode {
    eprint!("Error: {problem}\n{USAGE}");
    ExitCode::from(Exit::Unimplemented as u8)
}

/// Finds an agent by its full name, such as `ocf:rhapsody:IPaddr2`, or by the last part of it.
fn find(name: &str) -> Option<Agent> {
    AGENTS
        .iter()
        .find(|(full, _)| *full == name || full.rsplit(':').next() == Some(name))
        .map(|(_, agent)| *agent)
}

fn lossy(arg: OsString) -> String {
    arg.to_string_lossy().into_owned()
}

/// The error for an unsupported action. `supported` lists the supported ones.
fn unimplemented(agent: &str, action: &str, supported: &str) -> Failure {
    Failure::new(Exit::Unimplemented, format!("{agent} has no action {action}; it has {supported}"))
}
