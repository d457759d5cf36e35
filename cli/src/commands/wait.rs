//! `--wait`: only where there is something to wait for.

use crate::context::Context;
use crate::failure::Failure;

/// Tells that `--wait` is on its way out, and refuses it on a file.
pub fn refuse_on_file(context: &Context) -> Result<(), Failure> {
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
