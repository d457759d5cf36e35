//! Confirmation prompts for irreversible actions.

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use std::io::{IsTerminal, Write};

/// Fails unless `--yes` was given or the user confirms.
pub fn require(context: &Context, warning: &str) -> Done {
    if context.options.has("--yes") || prompt_on_terminal(warning, "use --yes to proceed")? {
        return Ok(());
    }
    Err(cancelled())
}

/// Returns whether `--force` or `--yes` was given, for the commands that accept either as confirmation.
pub fn is_forced(context: &Context) -> bool {
    context.options.force() || context.options.has("--yes")
}

/// Like [`require`], but also accepts `--force`. If stdin is not a terminal, fails with `hint`.
pub fn require_unless_forced(context: &Context, warning: &str, hint: &str) -> Done {
    if is_forced(context) || prompt_on_terminal(warning, hint)? {
        return Ok(());
    }
    Err(Failure::message("Canceled, nothing was changed"))
}

/// Returns the failure of a command that the user did not confirm.
pub fn cancelled() -> Failure {
    Failure::message("cancelled; nothing was changed")
}

/// Shows the warning and returns whether the user confirms. If stdin is not a terminal, fails with `hint`.
pub fn prompt_on_terminal(warning: &str, hint: &str) -> Result<bool, Failure> {
    if !std::io::stdin().is_terminal() {
        return Err(Failure::Message(format!("{warning}; {hint}")));
    }
    prompt(warning)
}

/// Like [`prompt_on_terminal`], but reads the reply without checking for a terminal.
pub fn prompt(warning: &str) -> Result<bool, Failure> {
    if let Some(heading) = crate::client::selection::heading()? {
        eprintln!("{heading}");
    }
    eprint!("{warning}\nType 'yes' or 'y' to proceed, anything else to cancel: ");
    let _ = std::io::stderr().flush();
    let line = rhapsody_text::input::stdin_line()
        .map_err(|error| Failure::Message(format!("cannot read the reply: {error}")))?;
    Ok(matches!(line.trim(), "yes" | "y"))
}
