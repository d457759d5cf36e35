//! `corosync-qdevice-tool` and `corosync-qnetd-tool`. They go through pcsd, which knows whether Corosync's client or
//! server runs here, or ours.

use crate::compat::args::{Arg, Args, Opt};
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use rhapsody_rest as rest;
use rhapsody_rest::daemons::{ClientStatus, ControlServer, ServerStatus, ServiceAction};

const COMMON: &[Opt] = &[
    ('H', "shutdown", Arg::No),
    ('h', "help", Arg::No),
    ('s', "status", Arg::No),
    ('v', "verbose", Arg::No),
];
const SERVER_OPTIONS: &[Opt] = &[('l', "list", Arg::No), ('c', "cluster", Arg::Yes)];
/// The exit code of the original tools when their daemon does not respond.
const UNREACHABLE: Exit = Exit::Unimplemented;

pub fn client(words: &[String]) -> Outcome {
    let args = Args::parse(COMMON, words).map_err(|problem| Problem::new(Exit::Error, problem.text))?;
    if args.has("shutdown") {
        return Err(Problem::new(
            Exit::Error,
            "-H is not supported; 'rhapsody quorum device remove' ends the client",
        ));
    }
    if args.has("help") || !args.has("status") {
        return usage(&args, "corosync-qdevice-tool -s [-v]");
    }
    let request = ClientStatus { verbose: args.has("verbose") };
    let text = Context::new(Options::default()).run(rest::QUORUM_DEVICE_STATUS, &request).map_err(failed)?;
    say!("{}", text.trim_end());
    Ok(Exit::Ok)
}

pub fn server(words: &[String]) -> Outcome {
    let args = Args::parse(&[COMMON, SERVER_OPTIONS].concat(), words)
        .map_err(|problem| Problem::new(Exit::Error, problem.text))?;
    if args.has("help") || !["status", "list", "shutdown"].iter().any(|name| args.has(name)) {
        return usage(&args, "corosync-qnetd-tool -s [-v] | -l [-v] [-c CLUSTER] | -H");
    }
    let mut context = Context::new(Options::default());
    if args.has("shutdown") {
        let request = ControlServer { action: ServiceAction::Stop, force_flags: vec!["FORCE"].into() };
        return context.run(rest::QDEVICE_CONTROL, &request).map(|()| Exit::Ok).map_err(failed);
    }
    let request =
        ServerStatus { verbose: args.has("verbose"), cluster: args.value("cluster").map(str::to_owned) };
    let text = context.run(rest::QDEVICE_STATUS, &request).map_err(failed)?;
    let (summary, clusters) = text.split_at(text.find("\nCluster \"").map_or(text.len(), |at| at + 1));
    say_part!("{}", if args.has("list") { clusters } else { summary });
    Ok(Exit::Ok)
}

fn usage(args: &Args, synopsis: &str) -> Outcome {
    say!("Usage: {synopsis}");
    Ok(if args.has("help") { Exit::Ok } else { Exit::Error })
}

fn failed(failure: Failure) -> Problem {
    failure.report();
    Problem::new(UNREACHABLE, "")
}
