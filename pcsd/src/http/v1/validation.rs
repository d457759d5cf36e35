//! Checks a body against its route's schema, to name every field that is unknown, missing or mistyped.
//!
//! serde cannot do that here: it stops at the first error, loses the path in flattened types, and some types must
//! go on accepting unknown fields from `/api/v2`. Only the keywords that our types generate are covered, and serde
//! still reads the body afterwards. No value is quoted, because it may be a password.

use super::problem::FieldError;
use super::schema::{alternatives, fields, items, resolve};
use serde_json::{Map, Value};

/// The number of errors that are reported for one body.
const ERRORS_MAX: usize = 20;

/// Returns the errors in `value`. `definitions` holds the schemas that `schema` refers to.
pub fn check(value: &Value, schema: &Value, definitions: &Map<String, Value>) -> Vec<FieldError> {
    Validator { definitions }.check(value, schema, "")
}

struct Validator<'a> {
    definitions: &'a Map<String, Value>,
}

/// How badly a value fits one alternative of a schema. The fields are compared in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    /// The value itself is wrong, not only something in it.
    is_mismatch: bool,
    /// The field that selects the variant of an enum names another variant.
    has_other_tag: bool,
    error_count: usize,
}

fn error(pointer: &str, detail: String) -> Vec<FieldError> {
    vec![FieldError { pointer: pointer.to_owned(), detail }]
}

impl Validator<'_> {
    /// Checks the value at the JSON pointer `pointer` of the body.
    fn check(&self, value: &Value, schema: &Value, pointer: &str) -> Vec<FieldError> {
        let schema = resolve(schema, self.definitions);
        if let Some(expected) = mismatch(value, schema) {
            return error(pointer, format!("must be {expected}"));
        }
        if let Some(errors) = self.check_alternatives(value, schema, pointer) {
            return errors;
        }
        // A schema without a type accepts anything.
        if schema["type"].is_null() {
            return Vec::new();
        }
        match value {
            Value::Object(given) => self.check_fields(given, schema, pointer),
            Value::Array(given) => self.check_items(given, schema, pointer),
            _ => Vec::new(),
        }
    }

    /// Returns the errors against the alternative that fits best, which is probably the one that the client meant.
    /// Returns `None` if the schema has no alternatives.
    fn check_alternatives(&self, value: &Value, schema: &Value, pointer: &str) -> Option<Vec<FieldError>> {
        let candidates = alternatives(schema).iter().map(|alternative| {
            let errors = self.check(value, alternative, pointer);
            let distance = Distance {
                is_mismatch: errors.iter().any(|error| error.pointer == pointer),
                has_other_tag: fields(&alternative["properties"])
                    .any(|(name, field)| field.get("const").is_some_and(|tag| *tag != value[name])),
                error_count: errors.len(),
            };
            (distance, errors)
        });
        candidates.min_by_key(|(distance, _)| *distance).map(|(_, errors)| errors)
    }

    fn check_items(&self, given: &[Value], schema: &Value, pointer: &str) -> Vec<FieldError> {
        let errors = given.iter().enumerate().flat_map(|(index, item)| {
            // A tuple has a schema for each index.
            let item_schema = schema["prefixItems"].get(index).unwrap_or(&schema["items"]);
            self.check(item, item_schema, &format!("{pointer}/{index}"))
        });
        errors.take(ERRORS_MAX).collect()
    }

    fn check_fields(&self, given: &Map<String, Value>, schema: &Value, pointer: &str) -> Vec<FieldError> {
        let wrong = given
            .iter()
            .flat_map(|(name, value)| self.check_field(name, value, schema, &field_pointer(pointer, name)));
        let missing = items(&schema["required"])
            .iter()
            .filter_map(Value::as_str)
            .filter(|name| !given.contains_key(*name))
            .flat_map(|name| error(&field_pointer(pointer, name), "is required".to_owned()));
        wrong.chain(missing).take(ERRORS_MAX).collect()
    }

    /// Checks one field of an object that has `schema`. `pointer` is that of the field.
    fn check_field(&self, name: &str, value: &Value, schema: &Value, pointer: &str) -> Vec<FieldError> {
        let additional = schema.get("additionalProperties").filter(|additional| **additional != false);
        match schema["properties"].get(name).or(additional) {
            Some(field_schema) => self.check(value, field_schema, pointer),
            None => {
                let names: Vec<&str> = fields(&schema["properties"]).map(|(name, _)| name.as_str()).collect();
                error(pointer, format!("is not among the fields [{}]", names.join(", ")))
            }
        }
    }
}

/// Appends a field's name to a JSON pointer, with the escapes of RFC 6901.
fn field_pointer(parent: &str, name: &str) -> String {
    format!("{parent}/{}", name.replace('~', "~0").replace('/', "~1"))
}

/// Describes the expected value if this one does not fit the schema. Nested values are not checked.
fn mismatch(value: &Value, schema: &Value) -> Option<String> {
    let types = items(&schema["type"]);
    if !types.is_empty() && !types.iter().any(|name| has_type(value, name)) {
        return Some(format!("of type {}", join_choices(types)));
    }
    let allowed = items(schema.get("enum").unwrap_or(&schema["const"]));
    if !allowed.is_empty() && !allowed.contains(value) {
        return Some(join_choices(allowed));
    }
    exceeded_bound(value, schema)
}

fn has_type(value: &Value, name: &Value) -> bool {
    match value {
        Value::Null => name == "null",
        Value::Bool(_) => name == "boolean",
        Value::Number(number) => name == "number" || (name == "integer" && !number.is_f64()),
        Value::String(_) => name == "string",
        Value::Array(_) => name == "array",
        Value::Object(_) => name == "object",
    }
}

fn join_choices(choices: &[Value]) -> String {
    choices.iter().map(|choice| choice.to_string().replace('"', "")).collect::<Vec<_>>().join(" or ")
}

/// Describes the bound that a number, or the length of an array, exceeds.
fn exceeded_bound(value: &Value, schema: &Value) -> Option<String> {
    let (size, min_keyword, max_keyword, unit) = match value {
        Value::Array(list) => (list.len() as f64, "minItems", "maxItems", " items"),
        _ => (value.as_f64()?, "minimum", "maximum", ""),
    };
    if let Some(min) = schema[min_keyword].as_f64().filter(|min| size < *min) {
        return Some(format!("at least {min}{unit}"));
    }
    // The schema of a `u32` has no maximum, only a format.
    let format_max = (schema["format"] == "uint32").then_some(f64::from(u32::MAX));
    let max = schema[max_keyword].as_f64().or(format_max)?;
    (size > max).then(|| format!("at most {max}{unit}"))
}

#[cfg(test)]
mod tests {
    use super::super::{schema, table};
    use serde_json::{Value, json};

    fn error_pointers(command: &str, body: &Value) -> Vec<String> {
        let mut generator = schema::generator();
        let route = table::ROUTES.iter().find(|route| route.path == format!("/v1/commands/{command}"));
        let schema = route.expect(command).request_schema(&mut generator).unwrap();
        super::check(body, &schema, generator.definitions()).into_iter().map(|error| error.pointer).collect()
    }

    #[test]
    fn every_command_has_a_route_that_accepts_its_request_type() {
        let pcsd_commands = rhapsody_requests::COMMANDS.iter().map(|row| row.signature);
        let signatures =
            pcsd_commands.chain(rhapsody_ops::signatures()).chain(rhapsody_ops::conf::signatures());
        for command in signatures.filter(|command| crate::run::access(command.name).is_some()) {
            let mut body = (command.blank)();
            // The unknown field must be the only error.
            body["no/such"] = json!(1);
            assert_eq!(error_pointers(command.name, &body), ["/no~1such"], "{}", command.name);
        }
    }

    #[test]
    fn each_error_has_the_pointer_of_its_field() {
        for (command, body, expected) in [
            (
                "resource.create_in_group",
                json!({"operation_list": [{}, {"interval": 5}]}),
                "/operation_list/1/interval",
            ),
            (
                "rhapsody.config.apply",
                json!({"resources": {"groups": [{"a": 1, "id": 2}]}}),
                "/resources/groups/0/a /resources/groups/0/id",
            ),
            ("rhapsody.stonith.fence", json!({"action": "melt"}), "/action /node"),
            ("rhapsody.quorum.expected_votes", json!({"votes": 1_u64 << 32}), "/votes"),
            ("rhapsody.core.request", json!({"request": {"do": "fence"}}), "/request/node /request/action"),
        ] {
            assert_eq!(error_pointers(command, &body).join(" "), expected);
        }
    }
}
