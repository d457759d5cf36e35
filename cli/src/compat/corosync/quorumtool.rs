//! `corosync-quorumtool`: prints the votes and the members, or sets the expected votes.

use crate::compat::args::{Arg, Args, Opt};
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::store::{Store, unexpected};
use rhapsody_api::core::{Request, Response};
use rhapsody_status::{membership_device_text, membership_text, quorumtool_device_text, quorumtool_text};
use std::time::{SystemTime, UNIX_EPOCH};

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

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("Usage: corosync-quorumtool [-s] | -l | -e VOTES");
        return Ok(Exit::Ok);
    }
    if let Some(votes) = args.value("expected") {
        let votes = votes.parse().ok().filter(|votes| *votes > 0);
        let votes = votes.ok_or_else(|| Problem::new(Exit::Error, "-e needs a number of votes"))?;
        Store::open("corosync-quorumtool")?.request(Request::ExpectedVotes { votes })?;
        return Ok(Exit::Ok);
    }
    if args.has("votes") {
        let text = "the votes of a node are what corosync.conf says (quorum_votes in its nodelist); change them there, \
                    then 'corosync-cfgtool -R' has all nodes take the file";
        return Err(Problem::new(Exit::Error, text));
    }
    let quorum = match Store::open("corosync-quorumtool")?.request(Request::Quorum) {
        Ok(Response::Quorum(quorum)) => quorum,
        Ok(other) => return Err(unexpected(&other)),
        Err(problem) => return Err(Problem::new(Exit::Error, problem.text)),
    };
    let with_device = args.has("parseable");
    if args.has("list") {
        let text = if with_device { membership_device_text } else { membership_text };
        say_part!("\n{}", text(&quorum));
    } else {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |d| d.as_secs() as i64);
        let text = if with_device { quorumtool_device_text } else { quorumtool_text };
        say_part!("{}", text(&quorum, now));
    }
    // As in the original tool, the exit code shows whether there is quorum.
    Ok(if quorum.quorate { Exit::Ok } else { Exit::Unquorate })
}
