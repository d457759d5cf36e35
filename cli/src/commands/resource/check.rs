//! `resource check add`, `resource check steer` and `resource create-service`, which all take an id and options.

use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::grammar;
use rhapsody_ops::Call;
use rhapsody_ops::resource::check::CheckRequest;

/// The options that all three commands accept.
pub const OPTIONS: &[&str] = &["-f", "--dry-run", "--force", "--wait"];

/// Parses `ID NAME=VALUE...`, and runs `call` with it.
pub fn run(context: &mut Context, words: &[String], call: Call<CheckRequest, ()>) -> Done {
    let [id, options @ ..] = words else { return Err(usage()) };
    if options.is_empty() {
        return Err(usage());
    }
    wait::check_option(context)?;
    let request = CheckRequest::new(id, grammar::pairs(options)?, context.force_flags());
    context.change(call, &request)
}
