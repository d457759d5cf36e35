//! `status --follow`: prints the status again whenever it changes.

use crate::Done;
use crate::colour;
use crate::context::Context;
use crate::output::json;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::io::{IsTerminal, Write};

const REFRESH_INTERVAL: Timespec = Timespec { tv_sec: 1, tv_nsec: 0 };
/// The interval after an error, such as a stopped cluster.
const RETRY_INTERVAL: Timespec = Timespec { tv_sec: 5, tv_nsec: 0 };
const CLEAR_SCREEN: &[u8] = b"\x1b[H\x1b[2J";

/// Runs until it is interrupted or stdout is closed. Only the first request must succeed.
pub fn run(context: &mut Context, is_json: bool) -> Done {
    let (mut next, mut last) = (Some(super::full::get(context)?), None);
    loop {
        let state = next.as_ref().map(|shown| without_time(&shown.text));
        if let Some(shown) = next.as_ref().filter(|_| state != last) {
            if is_json {
                context.line(json::line(&shown.status));
            } else {
                if std::io::stdout().is_terminal() {
                    let _ = std::io::stdout().write_all(CLEAR_SCREEN);
                }
                colour::print_status(context, &shown.text)?;
            }
            context.flush()?;
        }
        last = state;
        // No events are requested, so only a closed pipe or terminal ends the wait early.
        let pause = if next.is_some() { REFRESH_INTERVAL } else { RETRY_INTERVAL };
        if poll(&mut [PollFd::new(&std::io::stdout(), PollFlags::empty())], Some(&pause)) == Ok(1) {
            return Ok(());
        }
        next = super::full::get(context).map_err(|failure| failure.report()).ok();
    }
}

/// Drops the line that changes with every request, so that it does not count as a change.
fn without_time(text: &str) -> Vec<String> {
    text.lines().filter(|line| !line.contains("* Last updated:")).map(str::to_owned).collect()
}
