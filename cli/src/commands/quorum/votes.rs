//! `quorum expected-votes` and `quorum unblock`: manual overrides of quorum. They affect only the running cluster.

use crate::Done;
use crate::commands::{confirm, no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::state::Votes;

pub fn expected(context: &mut Context, words: &[String]) -> Done {
    let [text] = words else { return Err(usage()) };
    let Some(votes) = text.parse::<u32>().ok().filter(|votes| *votes > 0) else {
        return Err(Failure::Message(format!("'{text}' is not a number of votes, use a positive integer")));
    };
    context.run(requests::QUORUM_EXPECTED_VOTES, &Votes { votes })
}

pub fn unblock(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let warning = "WARNING: Every missing node must be powered off or cut off from shared storage. One \
                   that still runs can corrupt data.";
    let hint = "if you have seen that they are down, repeat with --force";
    confirm::require_unless_forced(context, warning, hint)?;
    context.run(requests::QUORUM_UNBLOCK, &Nothing {})?;
    eprintln!("Quorum unblocked");
    eprintln!("Waiting for nodes canceled");
    Ok(())
}
