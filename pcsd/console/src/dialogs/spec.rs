//! Binds a form to the spec of an object. Only edited fields are written, so what a form cannot express is kept.

use super::field::{Control, Field};
use super::form::{Errors, Form, force_flags};
use crate::{Context, Error, Input};
use rhapsody_cib::{Cib, secrets};
use rhapsody_ops::objects::{Kind, Request};
use rhapsody_ops::{ids, table};
use serde_json::{Map, Value, json};

/// An object that is being created or edited, with the submitted values.
pub struct Editor<'a> {
    pub cib: &'a Cib,
    pub spec: Value,
    /// `None` for a new object.
    pub id: Option<&'a str>,
    kind: Kind,
    input: &'a Input,
}

impl<'a> Editor<'a> {
    /// Edits the object that `id` names, or else creates one from `blank`.
    pub fn open(
        context: &Context<'a>,
        kind: Kind,
        input: &'a Input,
        blank: Value,
    ) -> Result<Editor<'a>, Error> {
        let (cib, id) = (context.cluster()?.cib, input.non_empty("id"));
        let spec =
            id.map_or(Ok(blank), |id| kind.get(cib, id).ok_or_else(|| Error::not_found(kind.noun(), id)))?;
        Ok(Editor { cib, spec, id, kind, input })
    }

    /// Adds a field for each entry of the map `group` that has none yet.
    pub fn add_existing(&self, fields: &mut Vec<Field>, group: &str, section: Option<&'static str>) {
        for key in self.spec[group].as_object().into_iter().flat_map(Map::keys) {
            let name = format!("{group}.{key}");
            if fields.iter().all(|field| field.name != name) {
                let control = if secrets::is_secret(key) { Control::Password } else { Control::Text };
                fields.push(Field { section, control, ..Field::new(&name, key, "") });
            }
        }
    }

    /// Writes the edited `fields` into the spec, and returns the form that saves it. A new object also gets a name
    /// field.
    pub fn form(self, noun: &str, mut fields: Vec<Field>) -> Form {
        let Editor { cib, mut spec, id, kind, input } = self;
        let mut errors = Errors::default();
        for field in &mut fields {
            field.initial = read(&spec, &field.name);
        }
        for field in fields.iter().filter(|field| field.value(input) != field.initial) {
            if let Err(text) = write(&mut spec, &field.name, field.value(input)) {
                errors.add(&field.name, text);
            }
        }
        let name = id.unwrap_or(input.text("name").trim());
        if id.is_none() {
            fields.insert(0, Field::new("name", "Name", "").required());
            // `OBJECT_PUT` would replace the existing object.
            if ids::find(cib, name).is_some() {
                errors.add("name", format!("'{name}' already exists."));
            }
        }
        let request = Request { kind, id: name.to_owned(), spec, force_flags: force_flags(input) };
        let (title, verb) = id.map_or((format!("Add {noun}"), "Create"), |id| (format!("Edit {id}"), "Save"));
        let form = Form { errors, ..Form::new(title, verb, table::OBJECT_PUT, &request).forceable() };
        if id.is_some() { form.editing(fields, input) } else { Form { fields, ..form } }
    }
}

/// Returns the value at `path` as a field's text. A list has one line for each item.
fn read(spec: &Value, path: &str) -> String {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let line = |item: &Value| match item.as_object() {
        Some(operation) => {
            let options = operation.iter().filter(|(name, _)| *name != "name");
            options.fold(text(&item["name"]), |line, (name, value)| {
                format!("{line} {name}={}", quoted(&text(value)))
            })
        }
        None => text(item),
    };
    match path.split_once('.').map_or(&spec[path], |(group, key)| &spec[group][key]) {
        Value::Array(items) => items.iter().map(line).collect::<Vec<_>>().join("\n"),
        value => text(value),
    }
}

fn quoted(value: &str) -> String {
    shlex::try_quote(value).unwrap_or(value.into()).into_owned()
}

/// Parses a field's text into the value at `path`. An empty text removes the value.
fn write(spec: &mut Value, path: &str, text: &str) -> Result<(), String> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    match (path, path.split_once('.')) {
        (_, Some((group, key))) if text.is_empty() => {
            drop(spec[group].as_object_mut().map(|map| map.shift_remove(key)))
        }
        (_, Some((group, key))) => spec[group][key] = json!(text),
        ("members", _) => spec[path] = text.split_whitespace().collect(),
        ("operations", _) => spec[path] = lines.map(operation).collect::<Result<_, _>>()?,
        ("meta", _) => {
            for line in lines {
                let (name, value) = pair(line)?;
                spec[path][name] = json!(value);
            }
        }
        _ => spec[path] = json!(Some(text).filter(|text| !text.is_empty())),
    }
    Ok(())
}

fn pair(text: &str) -> Result<(&str, &str), String> {
    let pair = text.split_once('=').map(|(name, value)| (name.trim(), value.trim()));
    pair.filter(|(name, _)| !name.is_empty())
        .ok_or_else(|| format!("'{text}' must have the form name=value."))
}

fn operation(line: &str) -> Result<Value, String> {
    let words = shlex::split(line).ok_or_else(|| format!("'{line}' has an unclosed quote."))?;
    let mut words = words.iter().map(String::as_str);
    let name = words
        .next()
        .filter(|name| !name.contains('='))
        .ok_or_else(|| format!("'{line}' must begin with an action, such as monitor."))?;
    [Ok(("name", name))].into_iter().chain(words.map(pair)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_option_of_an_operation_may_have_spaces() {
        let spec = json!({"operations": [{"name": "monitor", "description": "it's two words"}]});
        let mut again = json!({});
        write(&mut again, "operations", &read(&spec, "operations")).unwrap();
        assert_eq!(again, spec);
    }

    #[test]
    fn accepted_text_survives_a_round_trip() {
        let mut random = fastrand::Rng::with_seed(1);
        let pieces = ["monitor", " a=1", " b=", "=", " ", "\n", "é", "."];
        for _ in 0..2000 {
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
