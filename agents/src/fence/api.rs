//! The conventions that all fence agents share: their exit codes, and how they are called and report errors.

use super::options::Options;

pub const OK: u8 = 0;
pub const FAILED: u8 = 1;
/// The exit code of `status` for a node that is off.
pub const OFF: u8 = 2;

/// The exit code of an action, or the message of its error.
pub type Outcome = Result<u8, String>;

/// Passes the options of this process to `run`, prints any error, and returns the exit code.
pub fn main(args: &[String], run: impl FnOnce(&Options) -> Outcome) -> u8 {
    let outcome = Options::read(args, std::io::stdin().lock()).and_then(|options| run(&options));
    outcome.unwrap_or_else(|message| {
        eprintln!("Error: {message}");
        FAILED
    })
}
