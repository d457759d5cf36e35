//! Describes syntax and type errors of a cluster file in TOML's terms. No message quotes a value, because it may be a
//! password.

use rhapsody_text::typography;
use serde_json::Value;

/// Bounds the memory of a parse, because a parsed token takes up to a few hundred bytes.
const TOKENS_MAX: usize = 4_000_000;
/// The sections whose entries are tables with names.
const NAMED_SECTIONS: &[&str] =
    &["nodes", "fence_devices", "resources", "groups", "clones", "bundles", "alerts"];
const TABLE_SECTIONS: &[&str] = &["properties", "tags", "acls"];
const ARRAY_SECTIONS: &[&str] = &["constraints", "fencing_levels"];

pub fn check_size(text: &str) -> Result<(), String> {
    match toml_parser::Source::new(text).lex().nth(TOKENS_MAX) {
        Some(_) => Err(format!("it exceeds the limit of {TOKENS_MAX} tokens")),
        None => Ok(()),
    }
}

/// Formats a syntax error with its line and column, and with advice for common mistakes.
pub fn describe(text: &str, error: &toml::de::Error) -> String {
    let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
    let (line, column) = rhapsody_text::position(before);
    let hint = typography::hint(text.lines().nth(line - 1).unwrap_or_default());
    let problem = match unquoted_value(text, before.len()).filter(|_| is_about_value(error.message())) {
        Some(word) if word.trim_start_matches(['+', '-']).eq_ignore_ascii_case("infinity") => {
            format!("write it in quotes: \"{}\"", word.to_ascii_uppercase())
        }
        Some(word) if rhapsody_cib::boolean::parse(word).is_some() => {
            "write true or false, in lower case".to_owned()
        }
        Some(_) => "string values must be quoted".to_owned(),
        None if error.message().contains("escape") || error.message().contains("unicode") => {
            "a backslash between double quotes begins an escape; put this value in single quotes".to_owned()
        }
        None => error.message().to_owned(),
    };
    format!("line {line}, column {column}: {problem}{hint}")
}

/// Whether the parser's message is about a value. It reports an unquoted word as a malformed number, date or boolean.
fn is_about_value(message: &str) -> bool {
    ["quoted", "float", "integer", "number", "boolean", "date", "time", "zero", "radix", "`_`"]
        .iter()
        .any(|word| message.contains(word))
}

/// The word around an offset, if it has no quotes and stands where a value does.
fn unquoted_value(text: &str, offset: usize) -> Option<&str> {
    let is_in_word = |c: char| !c.is_whitespace() && !"=,[]{}\"'#".contains(c);
    let before = text[..offset].trim_end_matches(is_in_word);
    let word = text[before.len()..].split(|c| !is_in_word(c)).next()?;
    (!word.is_empty() && before.trim_end().ends_with(['=', ',', '['])).then_some(word)
}

/// The path of a header with the wrong number of brackets, and the right header.
pub fn wrong_brackets(file: &Value) -> Option<(Vec<String>, String)> {
    let single_brackets_hint = |header: &str| format!("double brackets make an array; write [{header}]");
    file.as_object()?.iter().find_map(|(section, value)| {
        let is_section_in = |kind: &[&str]| kind.contains(&section.as_str());
        match value {
            Value::Array(_) if is_section_in(NAMED_SECTIONS) => {
                Some((vec![section.clone()], single_brackets_hint(&format!("{section}.NAME"))))
            }
            Value::Array(_) if is_section_in(TABLE_SECTIONS) => {
                Some((vec![section.clone()], single_brackets_hint(section)))
            }
            Value::Object(_) if is_section_in(ARRAY_SECTIONS) => Some((
                vec![section.clone()],
                format!("this is an array; begin each entry with [[{section}]]"),
            )),
            Value::Object(entries) if is_section_in(NAMED_SECTIONS) => {
                let (name, _) = entries.iter().find(|(_, entry)| entry.is_array())?;
                Some((
                    vec![section.clone(), name.clone()],
                    single_brackets_hint(&format!("{section}.{}", name.escape_debug())),
                ))
            }
            _ => None,
        }
    })
}

/// Rewrites a serde error, which names Rust types, in TOML's terms.
pub fn in_toml_terms(error: &str) -> String {
    let Some((found, expected)) =
        error.strip_prefix("invalid type: ").and_then(|rest| rest.rsplit_once(", expected "))
    else {
        return error.to_owned();
    };
    let found = match found.split(' ').next().unwrap_or_default() {
        "sequence" => "array",
        "map" => "table",
        other => other,
    };
    let expected = match expected {
        "a sequence" => "an array, as in [\"a\", \"b\"]",
        "i64" => "a whole number",
        _ if expected == "a map" || expected.starts_with("struct ") => "a table, as in { name = \"value\" }",
        other => other,
    };
    format!("invalid type: {found}, expected {expected}")
}
