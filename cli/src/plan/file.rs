//! The file of `plan` and `apply`: JSON in the form of `config --output-format json`.

use crate::failure::Failure;
use rhapsody_ops::configuration::Configuration;
use rhapsody_text::input::{self, Kind};
use rhapsody_text::typography;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Reads a file, or standard input for `-`.
pub fn read(path: &str) -> Result<Configuration, Failure> {
    let text = input::file_or_stdin(path, Kind::Commands)
        .map_err(|error| Failure::Message(format!("unable to read '{path}': {error}")))?;
    parse(&text).map_err(|problem| Failure::Message(format!("'{path}' is no configuration: {problem}")))
}

fn parse(text: &str) -> Result<Configuration, String> {
    let mut given: Value = serde_json::from_str(text).map_err(|error| {
        let line = text.lines().nth(error.line().saturating_sub(1)).unwrap_or_default();
        format!("{error}{}", typography::hint(line))
    })?;
    if !given.is_object() {
        return Err("the outermost thing is no object".to_owned());
    }
    // Resources are most of a large file. Checked one by one, they are not in memory twice as JSON.
    let primitives =
        given.pointer_mut("/resources/primitives").and_then(Value::as_array_mut).map(std::mem::take);
    let mut wanted: Configuration = strictly(&given, "")?;
    if let Some(resources) = &mut wanted.resources {
        for (at, primitive) in primitives.into_iter().flatten().enumerate() {
            resources.primitives.push(strictly(&primitive, &format!("resources.primitives[{at}]"))?);
        }
    }
    Ok(wanted)
}

/// Answers of other versions may have fields that are new; a file that people write may not.
fn strictly<T: Serialize + DeserializeOwned>(given: &Value, path: &str) -> Result<T, String> {
    let wanted = T::deserialize(given).map_err(|error| error.to_string())?;
    let known = serde_json::to_value(&wanted).map_err(|error| error.to_string())?;
    match stranger(given, &known, path) {
        Some(path) => Err(format!("there is no field '{path}'")),
        None => Ok(wanted),
    }
}

/// The first field that was given and is not understood.
fn stranger(given: &Value, known: &Value, path: &str) -> Option<String> {
    match (given, known) {
        (Value::Object(given), Value::Object(known)) => given.iter().find_map(|(name, value)| {
            let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
            match known.get(name) {
                Some(known) => stranger(value, known, &path),
                // A section that is null is as good as absent.
                None if value.is_null() => None,
                None => Some(path),
            }
        }),
        (Value::Array(given), Value::Array(known)) => given
            .iter()
            .zip(known)
            .enumerate()
            .find_map(|(at, (given, known))| stranger(given, known, &format!("{path}[{at}]"))),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn little_is_enough_and_unknown_fields_are_named() {
        let wanted = parse(
            r#"{"resources": {"primitives": [{"id": "a", "agent_name": {"standard": "ocf", "type": "D"}}]}}"#,
        );
        assert_eq!(wanted.unwrap().resources.unwrap().primitives[0].id, "a");
        let problem = parse(r#"{"resources": {"primitives": [{"id": "a", "atributes": []}]}}"#).unwrap_err();
        assert_eq!(problem, "there is no field 'resources.primitives[0].atributes'");
        assert!(parse(r#"{"resource": {}}"#).unwrap_err().contains("unknown field `resource`"));
        assert!(parse("[]").is_err() && parse("{").is_err());
    }
}
