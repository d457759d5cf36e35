//! Messages about the names and values of `name=value` options.
//!
//! A parameter `kind` names the group of options (`totem`, `cluster property`). It is empty if the context makes that
//! clear.

use super::{as_strs, plural, quoted};
use crate::Message;
use crate::code::{self, Code};
use serde::Serialize;
use std::borrow::Cow;

/// The values that an option allows.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum Allowed<'a> {
    /// A list of all values.
    OneOf(&'a [&'a str]),
    /// A description, such as "a positive integer".
    Described(Cow<'a, str>),
}

impl<'a> From<&'a str> for Allowed<'a> {
    fn from(text: &'a str) -> Self {
        Allowed::Described(Cow::Borrowed(text))
    }
}

impl From<String> for Allowed<'_> {
    fn from(text: String) -> Self {
        Allowed::Described(Cow::Owned(text))
    }
}

impl<'a> From<&'a [&'a str]> for Allowed<'a> {
    fn from(values: &'a [&'a str]) -> Self {
        Allowed::OneOf(values)
    }
}

impl<'a, const N: usize> From<&'a [&'a str; N]> for Allowed<'a> {
    fn from(values: &'a [&'a str; N]) -> Self {
        Allowed::OneOf(values)
    }
}

/// Formats `kind` as a prefix for the word "option".
fn kind_prefix(kind: &str) -> String {
    if kind.is_empty() { String::new() } else { format!("{kind} ") }
}

// Invalid names.

/// The `invalid` options are not among the `allowed` ones.
pub fn invalid_options(kind: &str, invalid: &[impl AsRef<str>], allowed: &[impl AsRef<str>]) -> Message {
    let names = quoted(invalid);
    let start = match invalid.len() {
        1 => format!("invalid {}option {names}", kind_prefix(kind)),
        _ => format!("invalid {}options: {names}", kind_prefix(kind)),
    };
    let text = match allowed.len() {
        0 => format!("{start}, there are no options allowed"),
        1 => format!("{start}, allowed option is {}", quoted(allowed)),
        _ => format!("{start}, allowed options are: {}", quoted(allowed)),
    };
    Message::new(code::INVALID_OPTIONS, text)
        .with("option_names", as_strs(invalid))
        .with("allowed", as_strs(allowed))
        .with("option_type", kind)
}

/// As [`invalid_options`], and also lists the pattern of further allowed names.
pub fn invalid_options_or_patterns(
    kind: &str,
    invalid: &[impl AsRef<str>],
    allowed: &[impl AsRef<str>],
    pattern: &str,
) -> Message {
    let mut message = invalid_options(kind, invalid, allowed).with("allowed_patterns", [pattern]);
    message.message.push_str(&format!(" and options matching patterns: '{pattern}'"));
    message
}

/// The names of user-defined options contain forbidden characters.
pub fn invalid_userdefined_options(kind: &str, names: &[impl AsRef<str>]) -> Message {
    let noun = plural(names.len(), "option", "options:");
    let characters = "a-z A-Z 0-9 /_-";
    let text = format!(
        "invalid {kind} {noun} {}, {kind} options may contain {characters} characters only",
        quoted(names)
    );
    Message::new(code::INVALID_USERDEFINED_OPTIONS, text)
        .with("option_names", as_strs(names))
        .with("allowed_characters", characters)
        .with("option_type", kind)
}

/// The quorum device's model is a separate parameter, so the generic options must not contain one.
pub fn invalid_options_generic_model() -> Message {
    Message::new(code::INVALID_OPTIONS, "Model cannot be specified in generic options")
        .with("option_names", ["model"])
        .with("option_type", "quorum device")
}

// Invalid values.

pub fn invalid_option_value<'a>(name: &str, value: &str, allowed: impl Into<Allowed<'a>>) -> Message {
    let allowed = allowed.into();
    let hint = match &allowed {
        Allowed::OneOf(values) => quoted(*values),
        Allowed::Described(text) => text.to_string(),
    };
    invalid_value_message(name, value, format!("'{value}' is not a valid {name} value, use {hint}"))
        .with("allowed_values", allowed)
}

/// As [`invalid_option_value`], in the wording of the commands that constrain two resources.
pub fn invalid_option_value_allowed(name: &str, value: &str, allowed: &[&str]) -> Message {
    let text = format!("invalid {name} value '{value}', allowed values are: {}", quoted(allowed));
    Message { message: text, ..invalid_option_value(name, value, allowed) }
}

/// As [`invalid_option_value`], for an option whose valid values cannot be described.
pub fn invalid_option_value_without_hint(name: &str, value: &str) -> Message {
    invalid_value_message(name, value, format!("'{value}' is not a valid {name} value"))
}

/// The address of a booth site or arbitrator is invalid. The text escapes its unprintable characters.
pub fn invalid_option_value_no_address(address: &str) -> Message {
    invalid_value_message("address", address, format!("'{}' is not an address", address.escape_debug()))
}

/// The option was given without a value.
pub fn option_cannot_be_empty(name: &str) -> Message {
    invalid_value_message(name, "", format!("{name} cannot be empty")).with("cannot_be_empty", true)
}

/// As [`option_cannot_be_empty`], with a hint at the valid values.
pub fn option_cannot_be_empty_use(name: &str, hint: &str) -> Message {
    invalid_value_message(name, "", format!("{name} cannot be empty, use {hint}"))
        .with("cannot_be_empty", true)
        .with("allowed_values", hint)
}

/// As [`option_cannot_be_empty`], in the wording of the commands that constrain two resources.
pub fn option_cannot_be_empty_value(name: &str) -> Message {
    Message { message: format!("value of '{name}' option is empty"), ..option_cannot_be_empty(name) }
}

/// The value contains characters that would end a line or a section of a file.
pub fn option_cannot_contain(name: &str, value: &str, characters: &str) -> Message {
    invalid_value_message(name, value, format!("{name} cannot contain {characters} characters"))
        .with("forbidden_characters", characters)
}

/// Builds an `INVALID_OPTION_VALUE` message with the given text.
fn invalid_value_message(name: &str, value: &str, text: String) -> Message {
    Message::new(code::INVALID_OPTION_VALUE, text).with("option_name", name).with("option_value", value)
}

pub fn invalid_score(score: &str) -> Message {
    let text = format!("invalid score '{score}', use integer or INFINITY or -INFINITY");
    Message::new(code::INVALID_SCORE, text).with("score", score)
}

// Missing options.

pub fn required_options_are_missing(kind: &str, names: &[impl AsRef<str>]) -> Message {
    let prefix = kind_prefix(kind);
    let text = match names.len() {
        1 => format!("required {prefix}option {} is missing", quoted(names)),
        _ => format!("required {prefix}options {} are missing", quoted(names)),
    };
    Message::new(code::REQUIRED_OPTIONS_ARE_MISSING, text)
        .with("option_names", as_strs(names))
        .with("option_type", kind)
}

/// Neither the required option nor one of its deprecated names was given.
pub fn required_option_of_alternatives_is_missing(
    kind: &str,
    name: &str,
    deprecated: &[impl AsRef<str>],
) -> Message {
    let old: Vec<String> = deprecated.iter().map(|old| format!("'{}' (deprecated)", old.as_ref())).collect();
    let text = format!("{}option '{name}' or {} has to be specified", kind_prefix(kind), old.join(" or "));
    Message::new(code::REQUIRED_OPTIONS_OF_ALTERNATIVES_MISSING, text)
        .with("option_names", [name])
        .with("deprecated_names", as_strs(deprecated))
        .with("option_type", kind)
}

/// Exactly one of the options is required.
pub fn required_options_of_alternatives_missing(kind: &str, names: &[&str]) -> Message {
    let text = format!("exactly one of {kind} options {} has to be specified", quoted(names));
    Message::new(code::REQUIRED_OPTIONS_OF_ALTERNATIVES_MISSING, text)
        .with("option_names", names)
        .with("option_type", kind)
}

// Options that exclude or require each other.

pub fn mutually_exclusive_options(kind: &str, names: &[impl AsRef<str>]) -> Message {
    let text = format!("Only one of {}options {} can be used", kind_prefix(kind), quoted(names));
    Message::new(code::MUTUALLY_EXCLUSIVE_OPTIONS, text)
        .with("option_names", as_strs(names))
        .with("option_type", kind)
}

/// As [`mutually_exclusive_options`], for exactly two options.
pub fn mutually_exclusive_pair(kind: &str, one: &str, other: &str) -> Message {
    let text = format!("Only one of {kind} options '{one}' and '{other}' can be used");
    Message { message: text, ..mutually_exclusive_options(kind, &[one, other]) }
}

/// `name` cannot be set together with `other`.
pub fn prerequisite_option_must_not_be_set(kind: &str, name: &str, other: &str) -> Message {
    let text = format!("Cannot set {kind} option '{name}' because {kind} option '{other}' is already set");
    Message::new(code::PREREQUISITE_OPTION_MUST_NOT_BE_SET, text)
        .with("option_name", name)
        .with("option_type", kind)
        .with("prerequisite_name", other)
        .with("prerequisite_type", kind)
}

pub fn prerequisite_option_is_missing(kind: &str, name: &str, prerequisite: &str) -> Message {
    let text = format!(
        "If {kind} option '{name}' is specified, {kind} option '{prerequisite}' must be specified as well"
    );
    prerequisite_message(code::PREREQUISITE_OPTION_IS_MISSING, text, kind, name, prerequisite)
}

pub fn prerequisite_option_must_be_disabled(kind: &str, name: &str, prerequisite: &str) -> Message {
    let text =
        format!("If {kind} option '{name}' is enabled, {kind} option '{prerequisite}' must be disabled");
    prerequisite_message(code::PREREQUISITE_OPTION_MUST_BE_DISABLED, text, kind, name, prerequisite)
}

pub fn prerequisite_option_must_be_enabled_as_well(kind: &str, name: &str, prerequisite: &str) -> Message {
    let text = format!(
        "If {kind} option '{name}' is enabled, {kind} option '{prerequisite}' must be enabled as well"
    );
    prerequisite_message(code::PREREQUISITE_OPTION_MUST_BE_ENABLED_AS_WELL, text, kind, name, prerequisite)
}

/// Builds a message about the option `name`, which depends on the option `prerequisite` of the same `kind`.
fn prerequisite_message(code: Code, text: String, kind: &str, name: &str, prerequisite: &str) -> Message {
    Message::new(code, text)
        .with("option_name", name)
        .with("prerequisite_name", prerequisite)
        .with("option_type", kind)
        .with("prerequisite_type", kind)
}

// Deprecated names and values.

pub fn deprecated_option(kind: &str, name: &str, replaced_by: &[impl AsRef<str>]) -> Message {
    let instead = match replaced_by.len() {
        0 => String::new(),
        _ => format!(", use {} instead", quoted(replaced_by)),
    };
    let text = format!("{}option '{name}' is deprecated{instead}", kind_prefix(kind));
    Message::new(code::DEPRECATED_OPTION, text)
        .with("option_name", name)
        .with("replaced_by", as_strs(replaced_by))
        .with("option_type", kind)
}

pub fn deprecated_option_value(name: &str, value: &str, replaced_by: &str) -> Message {
    let text = format!("Value '{value}' of option {name} is deprecated, use '{replaced_by}'");
    Message::new(code::DEPRECATED_OPTION_VALUE, text)
        .with("option_name", name)
        .with("deprecated_value", value)
        .with("replaced_by", replaced_by)
}

/// `role` is a role name from before Pacemaker 2.1.
pub fn deprecated_option_value_role(role: &str, replaced_by: &str) -> Message {
    let text = format!("role '{role}' is the old name of '{replaced_by}', please use '{replaced_by}'");
    Message::new(code::DEPRECATED_OPTION_VALUE, text)
        .with("option_name", "role")
        .with("deprecated_value", role)
        .with("replaced_by", replaced_by)
}

pub fn deprecated_option_value_to_be_removed(name: &str, value: &str) -> Message {
    let text = format!("Value '{value}' of option {name} is deprecated");
    Message::new(code::DEPRECATED_OPTION_VALUE, text)
        .with("option_name", name)
        .with("deprecated_value", value)
}
