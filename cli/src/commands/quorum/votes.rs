//! `quorum expected-votes` and `quorum unblock`: manual overrides of quorum. They affect only the running cluster.

use crate::Done;
use crate::commands::{confirm, usage};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::state::Votes;

pub fn expected(context: &mut Context, words: &[String]) -> Done {
    let [votes] = words else { return Err(usage()) };
    let number = votes.parse::<u32>().ok().filter(|number| *number > 0);
    let number = number.ok_or_else(|| {
        Failure::Message(format!("'{votes}' is not a number of votes, use a positive integer"))
    })?;
    context.run(rest::QUORUM_EXPECTED_VOTES, &Votes { votes: number })
}

pub fn unblock(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let warning = "WARNING: Every missing node must be powered off or cut off from shared storage. One \
                   that still runs can corrupt data.";
    let is_confirmed = context.options.force() || context.options.has("--yes");
    if !is_confirmed
        && !confirm::confirmed(warning, "if you have seen that they are down, repeat with --force")?
    {
        return Err(Failure::message("Canceled, nothing was changed"));
    }
    context.run(rest::QUORUM_UNBLOCK, &Nothing {})?;
    eprintln!("Quorum unblocked");
    eprintln!("Waiting for nodes canceled");
    Ok(())
}
