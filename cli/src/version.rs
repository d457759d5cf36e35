//! `--version`. Automation chooses its syntax and its parsers by the version that `pcs` prints.

use crate::context::Context;
use rhapsody_requests::capabilities;
use std::path::Path;

/// Returns whether the program was started under the name `pcs`, where it follows pcs's output more closely.
pub fn is_called_pcs() -> bool {
    std::env::args_os().next().is_some_and(|program| Path::new(&program).ends_with("pcs"))
}

/// Returns whether scripts for pcs or crmsh call the program, which expect none of our own refusals.
pub fn is_called_as_original() -> bool {
    is_called_pcs() || std::env::args_os().next().is_some_and(|program| Path::new(&program).ends_with("crm"))
}

/// With `--full`, a second line lists the capabilities.
pub fn print(context: &mut Context) {
    context.line(if is_called_pcs() { capabilities::PCS_VERSION } else { env!("CARGO_PKG_VERSION") });
    if context.options.has("--full") {
        context.line(capabilities::of_commands().collect::<Vec<_>>().join(" "));
    }
}
