//! `corosync-quorumtool`: prints the votes and the members, or sets the expected votes.

use super::tool_error;
use crate::tools::args::{Arg, Args, Opt};
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::now;
use crate::tools::store::{Store, unexpected};
use rhapsody_reports::core::{Quorum, Request, Response};
use rhapsody_status::{membership_device_text, membership_text, quorumtool_device_text, quorumtool_text};

const OPTIONS: &[Opt] = &[
    ('s', "status", Arg::No),
    ('l', "list", Arg::No),
    ('p', "parseable", Arg::No),
    ('i', "addresses", Arg::No),
    ('e', "expected", Arg::Yes),
    ('v', "votes", Arg::Yes),
    ('n', "nodeid", Arg::Yes),
    ('h', "help", Arg::No),
    ('V', "version", Arg::No),
];

/// Exit code 2, which in this tool means that the partition has no quorum.
const UNQUORATE: Exit = Exit::InvalidParameter;

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("Usage: corosync-quorumtool [-s] | -l | -e VOTES");
        return Ok(Exit::Ok);
    }
    if let Some(votes) = args.value("expected") {
        return set_expected_votes(votes);
    }
    if args.has("votes") {
        return Err(tool_error(
            "a node's votes are set by quorum_votes in the nodelist of corosync.conf; change them there, \
             then run 'corosync-cfgtool -R' to reload the file on all nodes",
        ));
    }
    let quorum = read_quorum()?;
    say_part!("{}", status_text(&quorum, &args));
    // As in the original tool, the exit code shows whether there is quorum.
    Ok(if quorum.quorate { Exit::Ok } else { UNQUORATE })
}

fn set_expected_votes(text: &str) -> Outcome {
    let votes = text.parse().ok().filter(|votes| *votes > 0);
    let votes = votes.ok_or_else(|| tool_error("-e needs a number of votes"))?;
    Store::open("corosync-quorumtool")?.request(Request::ExpectedVotes { votes })?;
    Ok(Exit::Ok)
}

fn read_quorum() -> Result<Quorum, Problem> {
    match Store::open("corosync-quorumtool")?.request(Request::Quorum) {
        Ok(Response::Quorum(quorum)) => Ok(quorum),
        Ok(other) => Err(unexpected(&other)),
        Err(problem) => Err(tool_error(problem.text)),
    }
}

/// Formats the whole status, or with `-l` only the members. `-p` selects the layout for a quorum device.
fn status_text(quorum: &Quorum, args: &Args) -> String {
    let with_device = args.has("parseable");
    if args.has("list") {
        let members = if with_device { membership_device_text(quorum) } else { membership_text(quorum) };
        format!("\n{members}")
    } else if with_device {
        quorumtool_device_text(quorum, now())
    } else {
        quorumtool_text(quorum, now())
    }
}
