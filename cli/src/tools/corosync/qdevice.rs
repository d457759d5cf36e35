//! `corosync-qdevice-tool` and `corosync-qnetd-tool`. They go through pcsd, which knows whether Corosync's client or
//! server runs here, or ours.

use super::{parse_args, tool_error};
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use crate::tools::args::{Arg, Args, Opt};
use crate::tools::exit::{Exit, Outcome, Problem};
use rhapsody_requests as requests;
use rhapsody_requests::daemons::{ClientStatus, ControlServer, ServerStatus, ServiceAction};

const COMMON_OPTIONS: &[Opt] = &[
    ('H', "shutdown", Arg::No),
    ('h', "help", Arg::No),
    ('s', "status", Arg::No),
    ('v', "verbose", Arg::No),
];
const SERVER_OPTIONS: &[Opt] = &[('l', "list", Arg::No), ('c', "cluster", Arg::Yes)];

/// Exit code 3, which the original tools return when their daemon does not respond.
const UNREACHABLE: Exit = Exit::Unimplemented;

/// Runs `corosync-qdevice-tool`.
pub fn client(words: &[String]) -> Outcome {
    let args = parse_args(COMMON_OPTIONS, words)?;
    if args.has("shutdown") {
        return Err(tool_error("-H is not supported; 'rhapsody quorum device remove' stops the client"));
    }
    if args.has("help") || !args.has("status") {
        return print_usage(&args, "corosync-qdevice-tool -s [-v]");
    }
    let mut context = Context::new(Options::default());
    let request = ClientStatus { verbose: args.has("verbose") };
    let text = context.run(requests::QUORUM_DEVICE_STATUS, &request).map_err(report_unreachable)?;
    say!("{}", text.trim_end());
    Ok(Exit::Ok)
}

/// Runs `corosync-qnetd-tool`.
pub fn server(words: &[String]) -> Outcome {
    let args = parse_args(&[COMMON_OPTIONS, SERVER_OPTIONS].concat(), words)?;
    if args.has("help") || !args.has_any(&["status", "list", "shutdown"]) {
        return print_usage(&args, "corosync-qnetd-tool -s [-v] | -l [-v] [-c CLUSTER] | -H");
    }
    let mut context = Context::new(Options::default());
    if args.has("shutdown") {
        let request = ControlServer { action: ServiceAction::Stop, force_flags: vec!["FORCE"].into() };
        context.run(requests::QDEVICE_CONTROL, &request).map_err(report_unreachable)?;
        return Ok(Exit::Ok);
    }
    let request =
        ServerStatus { verbose: args.has("verbose"), cluster: args.value("cluster").map(str::to_owned) };
    let text = context.run(requests::QDEVICE_STATUS, &request).map_err(report_unreachable)?;
    let (summary, clusters) = split_server_status(&text);
    say_part!("{}", if args.has("list") { clusters } else { summary });
    Ok(Exit::Ok)
}

/// Splits pcsd's text into the summary of `--status` and the output of `--list`, which begins at the first cluster.
fn split_server_status(text: &str) -> (&str, &str) {
    let list_start = text.find("\nCluster \"").map_or(text.len(), |newline| newline + 1);
    text.split_at(list_start)
}

/// Prints the usage. That is an error unless `--help` was given.
fn print_usage(args: &Args, synopsis: &str) -> Outcome {
    say!("Usage: {synopsis}");
    Ok(if args.has("help") { Exit::Ok } else { Exit::Error })
}

/// Prints the failure, and returns an error that only sets the exit code.
fn report_unreachable(failure: Failure) -> Problem {
    failure.report();
    Problem::new(UNREACHABLE, "")
}
