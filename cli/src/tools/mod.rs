//! The low-level tools that agents and automation call, such as `crm_attribute`, `crm_mon` and `cibadmin`. A tool is
//! selected by the name that this program was called with, or by `rhapsody tools NAME ARGS`.
//!
//! Like Pacemaker's, the tools use this node's engine through its socket, or the file that `CIB_file` names. [`store`]
//! makes that choice. Options, stdout and exit codes are those of Pacemaker 3.0, and an unimplemented feature gives a
//! clear error.

pub mod args;
mod attrd_updater;
mod attributes;
mod cib_file;
mod cibadmin;
mod cibsecret;
mod corosync;
mod crm_attribute;
mod crm_diff;
mod crm_error;
mod crm_failcount;
mod crm_mon;
mod crm_node;
mod crm_resource;
mod crm_rule;
mod crm_shadow;
mod crm_simulate;
mod crm_ticket;
mod crm_verify;
mod crmadmin;
mod daemons;
pub mod exit;
mod fence_metadata;
mod install;
mod iso8601;
mod live_attributes;
mod meatclient;
mod option_lists;
pub mod output_to;
mod patchset;
mod printer;
mod stonith_admin;
pub mod store;
mod tickets;
mod timeout;
mod transient;
mod wrappers;
mod xml;

use exit::{Exit, Outcome, Problem};
use rhapsody_client::Client;
use rhapsody_reports::core::Request;
use std::path::Path;

/// The Pacemaker release that the tools report as their version.
const PACEMAKER_VERSION: &str = "3.0.2";
/// The width of the list of tools in the usage message.
const USAGE_WIDTH: usize = 78;

/// A tool's entry point, which takes the arguments after the program's name.
type Tool = fn(&[String]) -> Outcome;

/// Each tool's name and entry point.
const TOOLS: &[(&str, Tool)] = &[
    ("attrd_updater", attrd_updater::run),
    ("cibadmin", cibadmin::run),
    ("cibsecret", cibsecret::run),
    ("corosync", corosync::daemon::run),
    ("corosync-cfgtool", corosync::cfgtool::run),
    ("corosync-cmapctl", corosync::cmapctl::run),
    ("corosync-keygen", corosync::keygen::run),
    ("corosync-qdevice-tool", corosync::qdevice::client),
    ("corosync-qnetd-tool", corosync::qdevice::server),
    ("corosync-quorumtool", corosync::quorumtool::run),
    ("crm", crate::crm::tool),
    ("crm_attribute", crm_attribute::run),
    ("crm_diff", crm_diff::run),
    ("crm_error", crm_error::run),
    ("crm_failcount", crm_failcount::run),
    ("crm_master", wrappers::crm_master),
    ("crm_mon", crm_mon::run),
    ("crm_node", crm_node::run),
    ("crm_resource", crm_resource::run),
    ("crm_rule", crm_rule::run),
    ("crm_shadow", crm_shadow::run),
    ("crm_simulate", crm_simulate::run),
    ("crm_standby", wrappers::crm_standby),
    ("crm_ticket", crm_ticket::run),
    ("crm_verify", crm_verify::run),
    ("crmadmin", crmadmin::run),
    ("iso8601", iso8601::run),
    ("meatclient", meatclient::run),
    ("pacemaker-based", daemons::based),
    ("pacemaker-controld", daemons::controld),
    ("pacemaker-fenced", daemons::fenced),
    ("pacemaker-schedulerd", daemons::schedulerd),
    ("pacemakerd", daemons::pacemakerd),
    ("stonith_admin", stonith_admin::run),
];

/// Seconds since 1970.
fn now() -> i64 {
    rhapsody_host::unix_seconds() as i64
}

/// Runs the tool that `program` or `tools NAME` selects. Returns `None` if the command line is not for a tool.
pub fn run(program: &str, words: &[String]) -> Option<u8> {
    let name = Path::new(program).file_name().and_then(|name| name.to_str()).unwrap_or_default();
    if let Some(tool) = find_tool(name) {
        return Some(run_tool(name, tool, words));
    }
    match words {
        [first, rest @ ..] if first == "tools" => Some(run_tools_command(rest)),
        _ => None,
    }
}

fn find_tool(name: &str) -> Option<Tool> {
    TOOLS.iter().find(|(tool_name, _)| *tool_name == name).map(|(_, tool)| *tool)
}

/// Runs `rhapsody tools NAME ARGS` or `rhapsody tools --install DIR [--program PATH]`.
fn run_tools_command(words: &[String]) -> u8 {
    match words {
        [option, dir] if option == "--install" => {
            report_outcome("tools", &[], install::run(Path::new(dir), None, TOOLS))
        }
        [option, dir, second_option, program] if option == "--install" && second_option == "--program" => {
            report_outcome("tools", &[], install::run(Path::new(dir), Some(Path::new(program)), TOOLS))
        }
        [name, rest @ ..] => find_tool(name).map_or_else(print_usage, |tool| run_tool(name, tool, rest)),
        [] => print_usage(),
    }
}

/// Prints the help of `rhapsody tools` with the names of all tools, and returns the exit code.
fn print_usage() -> u8 {
    let names: Vec<&str> = TOOLS.iter().map(|(name, _)| *name).collect();
    let layout = textwrap::Options::new(USAGE_WIDTH).word_splitter(textwrap::WordSplitter::NoHyphenation);
    let names = textwrap::indent(&textwrap::fill(&names.join(" "), layout), "  ");
    eprintln!("{}\nNames:\n{names}", crate::help::text::help(&["tools"]));
    Exit::Usage as u8
}

/// Runs a tool, prints its error if it fails, and returns the exit code.
fn run_tool(name: &str, tool: Tool, words: &[String]) -> u8 {
    let mut outcome = run_with_common_options(name, tool, words);
    if let Err(problem) = &mut outcome {
        if problem.unparsed || problem.exit == Exit::Usage {
            log_refusal(name, problem);
        }
        // Corosync's tools have no separate exit code for a daemon that is not running.
        if name.starts_with("corosync-") && problem.exit == Exit::Disconnect {
            problem.exit = Exit::Error;
        }
    }
    report_outcome(name, words, outcome)
}

/// Handles the options that all of Pacemaker's tools share. pcs and agents use `--version` and `--help` to detect
/// features.
fn run_with_common_options(name: &str, tool: Tool, words: &[String]) -> Outcome {
    if is_pacemaker_tool(name) {
        // These two tools handle `--output-to` themselves, by replacing the whole file.
        if !matches!(name, "crm_mon" | "crm_simulate") {
            output_to::redirect(words)?;
        }
        output_to::discard_if_unwanted(words)?;
        match words {
            [word] if word == "--version" || word == "-$" => return print_version(),
            [word] if word == "-h" || word.starts_with("--help-") => return tool(&["--help".to_owned()]),
            _ => {}
        }
    }
    match tool(words) {
        Err(problem) if problem.is_version_request() => print_version(),
        outcome => outcome,
    }
}

/// Returns whether `name` is one of Pacemaker's command line tools, as opposed to a daemon's stub or another program.
fn is_pacemaker_tool(name: &str) -> bool {
    name.starts_with("crm_")
        || matches!(name, "attrd_updater" | "cibadmin" | "crmadmin" | "iso8601" | "stonith_admin")
}

/// Records an agent's invalid command line in the cluster's log, because agents discard the stderr of most calls.
/// Does nothing unless an agent is the caller. A failure to log is ignored, so that it cannot hide the original error.
fn log_refusal(tool: &str, problem: &Problem) {
    let Ok(resource) = std::env::var("OCF_RESOURCE_INSTANCE") else { return };
    // The arguments stay out of the log: they may hold secrets.
    let reason = problem.text.lines().next().unwrap_or_default().to_owned();
    if let Ok(mut core) = Client::connect(tool) {
        let _ = core.request(Request::LogRefusedCall { resource, tool: tool.to_owned(), reason });
    }
}

fn print_version() -> Outcome {
    say!("Pacemaker {PACEMAKER_VERSION} (rhapsody {})", env!("CARGO_PKG_VERSION"));
    Ok(Exit::Ok)
}

/// Prints an error in the tools' format, and returns the exit code.
fn report_outcome(name: &str, words: &[String], outcome: Outcome) -> u8 {
    match outcome {
        Ok(exit) => exit as u8,
        Err(problem) if xml::is_requested(words) && !problem.unparsed => {
            xml::print_problem(name, words, &problem);
            problem.exit as u8
        }
        Err(problem) => {
            if !problem.text.is_empty() {
                eprintln!("{name}: {}", problem.text);
            }
            problem.exit as u8
        }
    }
}
