//! Converts between a value in an object's spec and the text of a form field.
//!
//! A path is either a key of the spec, such as `score`, or `MAP.KEY` for an entry of one of its maps, such as
//! `meta.priority`. The key of an entry may contain further dots.

use serde_json::{Map, Value, json};

/// Returns the value at `path` as a field's text. A list has one line for each item.
pub fn read(spec: &Value, path: &str) -> String {
    let value = match path.split_once('.') {
        Some((map, key)) => &spec[map][key],
        None => &spec[path],
    };
    match value {
        Value::Array(items) => items.iter().map(format_item).collect::<Vec<_>>().join("\n"),
        _ => as_text(value).to_owned(),
    }
}

/// Parses a field's text into the value at `path`. An empty text removes the value. An error is a message for the user.
pub fn write(spec: &mut Value, path: &str, text: &str) -> Result<(), String> {
    if let Some((map, key)) = path.split_once('.') {
        // A PUT keeps some meta attributes that a spec omits, and removes those with an empty value.
        if map == "meta" && spec[map].get(key).is_some() {
            spec[map][key] = json!(text);
        } else {
            write_entry(&mut spec[map], key, text);
        }
        return Ok(());
    }
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    match path {
        "members" => spec[path] = text.split_whitespace().collect(),
        "operations" => spec[path] = lines.map(parse_operation).collect::<Result<_, _>>()?,
        // This field only adds attributes. Each existing one has a field of its own.
        "meta" => {
            for line in lines {
                let (name, value) = parse_pair(line)?;
                spec[path][name] = json!(value);
            }
        }
        _ if text.is_empty() => spec[path] = Value::Null,
        _ => spec[path] = json!(text),
    }
    Ok(())
}

fn write_entry(map: &mut Value, key: &str, text: &str) {
    if !text.is_empty() {
        map[key] = json!(text);
    } else if let Some(entries) = map.as_object_mut() {
        entries.shift_remove(key);
    }
}

fn as_text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Formats an item of a list, which is an operation or the id of a member.
fn format_item(item: &Value) -> String {
    match item.as_object() {
        Some(operation) => format_operation(operation),
        None => as_text(item).to_owned(),
    }
}

/// Formats an operation as `monitor interval=10s`, with values quoted as for a shell.
fn format_operation(operation: &Map<String, Value>) -> String {
    let mut words = vec![operation.get("name").map_or("", as_text).to_owned()];
    for (option, value) in operation.iter().filter(|(option, _)| *option != "name") {
        let value = as_text(value);
        let quoted = shlex::try_quote(value).unwrap_or(value.into());
        words.push(format!("{option}={quoted}"));
    }
    words.join(" ")
}

/// The inverse of [`format_operation`].
fn parse_operation(line: &str) -> Result<Value, String> {
    let words = shlex::split(line).ok_or_else(|| format!("'{line}' has an unclosed quote."))?;
    let mut words = words.iter().map(String::as_str);
    let name = words
        .next()
        .filter(|name| !name.contains('='))
        .ok_or_else(|| format!("'{line}' must begin with an action, such as monitor."))?;
    [Ok(("name", name))].into_iter().chain(words.map(parse_pair)).collect()
}

/// Parses `name=value`.
fn parse_pair(text: &str) -> Result<(&str, &str), String> {
    let pair = text.split_once('=').map(|(name, value)| (name.trim(), value.trim()));
    pair.filter(|(name, _)| !name.is_empty())
        .ok_or_else(|| format!("'{text}' must have the form name=value."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_option_of_an_operation_may_have_spaces() {
        let spec = json!({"operations": [{"name": "monitor", "description": "it's two words"}]});
        let mut parsed = json!({});
        write(&mut parsed, "operations", &read(&spec, "operations")).unwrap();
        assert_eq!(parsed, spec);
    }

    #[test]
    fn accepted_text_survives_a_round_trip() {
        const SAMPLES: usize = 2000;
        let mut random = fastrand::Rng::with_seed(1);
        let pieces = ["monitor", " a=1", " b=", "=", " ", "\n", "é", "."];
        for _ in 0..SAMPLES {
            let text: String = (0..random.usize(..8)).map(|_| pieces[random.usize(..pieces.len())]).collect();
            for path in ["operations", "members", "description", "parameters.a.b"] {
                let (mut first, mut second) = (json!({}), json!({}));
                if write(&mut first, path, &text).is_ok() {
                    write(&mut second, path, &read(&first, path)).unwrap();
                    assert_eq!(first, second, "{path}: {text:?}");
                }
            }
        }
    }
}
