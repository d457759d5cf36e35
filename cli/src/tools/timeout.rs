//! `--timeout`, for the tools that make a few requests and end.

use super::args::Args;
use super::exit::Exit;
use rhapsody_cib::duration;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;

/// Ends the process if the time is over before the result is dropped. A change that has been sent may still take effect.
/// Work on a file is never cut short.
pub fn start(tool: &'static str, args: &Args) -> Option<Sender<()>> {
    let is_file = ["CIB_file", "CIB_shadow"].iter().filter_map(std::env::var_os).any(|name| !name.is_empty());
    let text = args.value("timeout").filter(|_| !is_file)?;
    let Some(ms) = duration::parse_ms(text) else {
        args.warn_ignored(&["timeout"], &format!("'{text}' is not a duration"));
        return None;
    };
    let (sender, dropped) = mpsc::channel();
    let timer = std::thread::Builder::new().spawn(move || {
        if ms > 0 && dropped.recv_timeout(Duration::from_millis(ms)) == Err(RecvTimeoutError::Timeout) {
            eprintln!("{tool}: the cluster has not answered within --timeout");
            std::process::exit(Exit::Timeout as i32);
        }
    });
    if let Err(error) = timer {
        args.warn_ignored(&["timeout"], &format!("no timer can be started: {error}"));
    }
    Some(sender)
}
