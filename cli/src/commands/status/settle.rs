//! `status wait`: waits until the cluster is idle.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_cib::time::input;
use rhapsody_requests as requests;
use rhapsody_requests::wait::{Idle, Wait};

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let wait_value = match words {
        [] => Wait::AsLongAsUsual,
        [timeout] => Wait::seconds(parse_seconds(timeout)?),
        _ => return Err(usage()),
    };
    context.run(requests::CLUSTER_WAIT_FOR_PCMK_IDLE, &Idle { wait_value })
}

/// Parses a duration, and rounds it up to whole seconds.
fn parse_seconds(text: &str) -> Result<u64, Failure> {
    input::duration_s(text).ok_or_else(|| {
        Failure::Message(format!(
            "'{text}' is not a valid interval value, use a number of seconds, or for example 2min"
        ))
    })
}
