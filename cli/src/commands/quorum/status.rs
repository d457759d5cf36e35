//! `quorum status` and `status corosync`: print the votes and the members of the running cluster.

use crate::Done;
use crate::commands::no_arguments;
use crate::context::Context;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let response = context.run(requests::QUORUM_STATUS, &Nothing {})?;
    if context.wants_json() {
        return context.json(&response.quorum);
    }
    context.line(response.text.trim_end());
    Ok(())
}

/// Runs `status corosync`, which prints only the members.
pub fn membership(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let response = context.run(requests::QUORUM_STATUS, &Nothing {})?;
    if context.wants_json() {
        return context.json(&response.quorum);
    }
    context.line(format!("\n{}", rhapsody_status::membership_text(&response.quorum).trim_end()));
    Ok(())
}
