//! Reads the JSON of `config --output-format json`.

use crate::configuration::Configuration;
use rhapsody_text::typography;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Bounds the memory of a parse, because a parsed value takes up to a few hundred bytes.
const VALUES_MAX: usize = 4_000_000;

/// Estimates the number of values, by counting commas and opening brackets outside of strings.
fn count_values(text: &str) -> usize {
    let (mut count, mut in_string, mut escaped) = (0, false, false);
    for byte in text.bytes() {
        count += usize::from(!in_string && matches!(byte, b',' | b'[' | b'{'));
        in_string ^= byte == b'"' && !escaped;
        escaped = byte == b'\\' && !escaped;
    }
    count
}

/// Parses a configuration, and refuses unknown fields. An error names the field, but never quotes a value.
pub fn parse(text: &str) -> Result<Configuration, String> {
    if count_values(text) > VALUES_MAX {
        return Err(format!("it exceeds the limit of {VALUES_MAX} values"));
    }
    let mut given: Value = serde_json::from_str(text).map_err(|error| {
        let line = text.lines().nth(error.line().saturating_sub(1)).unwrap_or_default();
        format!("{error}{}", typography::hint(line))
    })?;
    // A `Value` has no line numbers, so the text is parsed again to locate an error.
    let with_location = |problem: String| {
        let mut json = serde_json::Deserializer::from_str(text);
        let error = serde_path_to_error::deserialize::<_, Configuration>(&mut json).err();
        error.map_or(problem, |error| {
            let (line, field) = (error.inner().line(), error.path().to_string());
            let text = error.inner().to_string();
            let text = text.rsplit_once(" at line ").map_or(&*text, |(text, _)| text);
            format!("line {line}, {field}: {}", without_value(text))
        })
    };
    // Resources are most of a large file. Checked one by one, they are not in memory twice as JSON.
    let primitives =
        given.pointer_mut("/resources/primitives").and_then(Value::as_array_mut).map(std::mem::take);
    let mut wanted: Configuration = strictly(&given, "").map_err(with_location)?;
    if let Some(resources) = &mut wanted.resources {
        for (index, primitive) in primitives.into_iter().flatten().enumerate() {
            let path = format!("resources.primitives[{index}]");
            resources.primitives.push(strictly(&primitive, &path).map_err(with_location)?);
        }
    }
    Ok(wanted)
}

/// Removes the string that serde quotes in a type error, because it may be a password.
fn without_value(error: &str) -> String {
    match error.strip_prefix("invalid type: string ").and_then(|rest| rest.rsplit_once(", expected ")) {
        Some((_, expected)) => format!("invalid type: string, expected {expected}"),
        None => error.to_owned(),
    }
}

/// Refuses unknown fields, which the types accept because responses of newer versions may have them.
pub fn strictly<T: Serialize + DeserializeOwned>(given: &Value, path: &str) -> Result<T, String> {
    let wanted = T::deserialize(given).map_err(|error| error.to_string())?;
    let known = serde_json::to_value(&wanted).map_err(|error| error.to_string())?;
    match unknown_field(given, &known, path) {
        Some(path) => Err(format!("there is no field '{path}'")),
        None => Ok(wanted),
    }
}

/// The first field that was given and is not understood.
fn unknown_field(given: &Value, known: &Value, path: &str) -> Option<String> {
    match (given, known) {
        (Value::Object(given), Value::Object(known)) => given.iter().find_map(|(name, value)| {
            let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
            match known.get(name) {
                Some(known) => unknown_field(value, known, &path),
                // A null section counts as absent.
                None if value.is_null() => None,
                None => Some(path),
            }
        }),
        (Value::Array(given), Value::Array(known)) => given
            .iter()
            .zip(known)
            .enumerate()
            .find_map(|(index, (given, known))| unknown_field(given, known, &format!("{path}[{index}]"))),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_values_are_refused_before_they_are_parsed() {
        assert_eq!(count_values(r#"{"a,[": [1, "\",", {}]}"#), 5);
        assert!(parse(&format!("{{\"a\": [{}1]}}", "1,".repeat(VALUES_MAX))).unwrap_err().contains("limit"));
    }

    #[test]
    fn fields_are_optional_and_unknown_ones_are_named() {
        let wanted = parse(
            r#"{"resources": {"primitives": [{"id": "a", "agent_name": {"standard": "ocf", "type": "D"}}]}}"#,
        );
        assert_eq!(wanted.unwrap().resources.unwrap().primitives[0].id, "a");
        let problem = parse(r#"{"resources": {"primitives": [{"id": "a", "atributes": []}]}}"#).unwrap_err();
        assert_eq!(problem, "there is no field 'resources.primitives[0].atributes'");
        assert!(parse(r#"{"resource": {}}"#).unwrap_err().contains("unknown field `resource`"));
        assert!(parse("{").is_err());
        let problem = parse("{\"tags\":\n{\"tags\": \"hunter2\"}}").unwrap_err();
        assert_eq!(problem, "line 2, tags.tags: invalid type: string, expected a sequence");
    }
}
