//! The check of `--wait` that the configuration commands share.

use crate::context::Context;
use crate::failure::Failure;

/// Warns that `--wait` is deprecated, validates its value, and refuses it together with `-f`.
pub fn check_option(context: &Context) -> Result<(), Failure> {
    if !context.options.has("--wait") {
        return Ok(());
    }
    deprecated!(
        "'--wait' is deprecated; 'rhapsody status wait' waits until the cluster is \
         idle, and 'rhapsody status query resource' checks the result"
    );
    if context.options.has("-f") {
        return Err(Failure::message("Cannot use '-f' together with '--wait'"));
    }
    context.wait_seconds()?;
    Ok(())
}
