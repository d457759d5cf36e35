//! Writes a request as the command line that sends it, such as `resource disable shop`, for the log.
//!
//! Readers see the log, so `mask` first hides every kind of secret. `template` then fills in [`Declaration::words`].
//! Without those, the line is the command's name and its first field, if that names a target. The other fields follow
//! unless they have their default.

mod mask;
mod template;
#[cfg(test)]
mod tests;

use crate::Declaration;
use rhapsody_text::printable;
use serde_json::Value;

const LINE_CHARS_MAX: usize = 2000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// Only the targets and flags, and the names of the other fields.
    Targets,
    Values,
}

pub fn of_command(command: &Declaration, params: &Value, detail: Detail) -> String {
    let defaults = (command.signature.blank)();
    let mut fields = params.as_object().cloned().unwrap_or_default();
    // The summary of the change stands for a whole configuration.
    fields.retain(|_, value| !command.replaces_cib || value.is_boolean());
    fields.retain(|name, value| *value != defaults[name.as_str()]);
    let words = command.words.map_or_else(|| usual_words(command, &defaults), str::to_owned);
    let line = template::fill(&words, &mask::request(&fields, command.secret, detail), &defaults);
    let end = line.char_indices().nth(LINE_CHARS_MAX).map_or(line.len(), |(end, _)| end);
    format!("{}{}", printable::line(&line[..end]), if end < line.len() { "..." } else { "" })
}

/// A command's name in the API, as words for a message.
pub fn of_name(command: &str) -> String {
    command.trim_start_matches("rhapsody.").replace(['.', '_'], " ")
}

fn usual_words(command: &Declaration, defaults: &Value) -> String {
    let name = of_name(command.name());
    match defaults.as_object().and_then(|fields| fields.keys().next()) {
        Some(first) if mask::is_target(first) && first != "force_flags" => format!("{name} {{{first}}}"),
        _ => name,
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        _ => false,
    }
}
