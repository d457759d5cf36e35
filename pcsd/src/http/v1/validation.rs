//! Checks a body against its route's schema, to name every field that is unknown, missing or mistyped.
//!
//! serde cannot do that here: it stops at the first error, loses the path in flattened types, and some types must
//! go on accepting unknown fields from `/api/v2`. Only the keywords that our types generate are covered, and serde
//! still reads the body afterwards. No value is quoted, because it may be a password.

use super::problem::FieldError;
use super::schema::{alternatives, fields, items, resolve};
use serde_json::{Map, Value};

const ERRORS_MAX: usize = 20;

pub fn check(value: &Value, schema: &Value, definitions: &Map<String, Value>) -> Vec<FieldError> {
    Validator { definitions }.check(value, schema, "")
}

struct Validator<'a> {
    definitions: &'a Map<String, Value>,
}

fn error(pointer: &str, detail: String) -> Vec<FieldError> {
    vec![FieldError { pointer: pointer.to_owned(), detail }]
}

impl Validator<'_> {
    fn check(&self, value: &Value, schema: &Value, pointer: &str) -> Vec<FieldError> {
        let schema = resolve(schema, self.definitions);
        if let Some(expected) = mismatch(value, schema) {
            return error(pointer, format!("must be {expected}"));
        }
        // The alternative that was meant is the one whose type and tag fit, and then the one with the fewest errors.
        let closest = alternatives(schema).iter().map(|alternative| {
            let errors = self.check(value, alternative, pointer);
            let has_other_tag = fields(&alternative["properties"])
                .any(|(name, field)| field.get("const").is_some_and(|tag| *tag != value[name]));
            ((errors.iter().any(|error| error.pointer == pointer), has_other_tag, errors.len()), errors)
        });
        if let Some((_, errors)) = closest.min_by_key(|(distance, _)| *distance) {
            return errors;
        }
        match value {
            Value::Object(given) if schema["type"] != Value::Null => {
                self.check_fields(given, schema, pointer)
            }
            Value::Array(given) if schema["type"] != Value::Null => {
                let item = |(at, item)| {
                    self.check(
                        item,
                        schema["prefixItems"].get::<usize>(at).unwrap_or(&schema["items"]),
                        &format!("{pointer}/{at}"),
                    )
                };
                given.iter().enumerate().flat_map(item).take(ERRORS_MAX).collect()
            }
            _ => Vec::new(),
        }
    }

    fn check_fields(&self, given: &Map<String, Value>, schema: &Value, pointer: &str) -> Vec<FieldError> {
        let below = |name: &str| format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1"));
        let others = schema.get("additionalProperties").filter(|others| **others != false);
        let wrong = given.iter().flat_map(|(name, value)| match schema["properties"].get(name).or(others) {
            Some(field) => self.check(value, field, &below(name)),
            None => {
                let known: Vec<&str> = fields(&schema["properties"]).map(|(name, _)| name.as_str()).collect();
                error(&below(name), format!("is not among the fields [{}]", known.join(", ")))
            }
        });
        let missing = items(&schema["required"])
            .iter()
            .filter_map(Value::as_str)
            .filter(|name| !given.contains_key(*name));
        wrong
            .chain(missing.flat_map(|name| error(&below(name), "is required".to_owned())))
            .take(ERRORS_MAX)
            .collect()
    }
}

/// Describes the expected value if this one does not fit the schema. Nested values are not checked.
fn mismatch(value: &Value, schema: &Value) -> Option<String> {
    let listed = |values: &[Value]| {
        values.iter().map(|allowed| allowed.to_string().replace('"', "")).collect::<Vec<_>>().join(" or ")
    };
    let is_of_type = |name: &Value| match value {
        Value::Null => name == "null",
        Value::Bool(_) => name == "boolean",
        Value::Number(number) => name == "number" || (name == "integer" && !number.is_f64()),
        Value::String(_) => name == "string",
        Value::Array(_) => name == "array",
        Value::Object(_) => name == "object",
    };
    let (types, values) = (items(&schema["type"]), items(schema.get("enum").unwrap_or(&schema["const"])));
    if !types.is_empty() && !types.iter().any(is_of_type) {
        return Some(format!("of type {}", listed(types)));
    }
    if !values.is_empty() && !values.contains(value) {
        return Some(listed(values));
    }
    let (size, least, most, unit) = match value {
        Value::Array(list) => (list.len() as f64, "minItems", "maxItems", " items"),
        _ => (value.as_f64()?, "minimum", "maximum", ""),
    };
    let most = schema[most].as_f64().or((schema["format"] == "uint32").then_some(u32::MAX.into()));
    let too_small =
        schema[least].as_f64().filter(|least| size < *least).map(|least| format!("at least {least}{unit}"));
    too_small.or_else(|| most.filter(|most| size > *most).map(|most| format!("at most {most}{unit}")))
}

#[cfg(test)]
mod tests {
    use super::super::{schema, table};
    use serde_json::{Value, json};

    fn pointers(command: &str, body: &Value) -> Vec<String> {
        let mut generator = schema::generator();
        let route = table::ROUTES.iter().find(|route| route.path == format!("/v1/commands/{command}"));
        let schema = route.expect(command).request_schema(&mut generator).unwrap();
        super::check(body, &schema, generator.definitions()).into_iter().map(|error| error.pointer).collect()
    }

    #[test]
    fn every_command_has_a_route_that_accepts_its_request_type() {
        let own = rhapsody_rest::COMMANDS.iter().map(|row| row.signature);
        let all = own.chain(rhapsody_ops::signatures()).chain(rhapsody_ops::conf::signatures());
        for command in all.filter(|command| crate::commands::access(command.name).is_some()) {
            let mut body = (command.blank)();
            body["no/such"] = json!(1);
            assert_eq!(pointers(command.name, &body), ["/no~1such"], "{}", command.name);
        }
    }

    #[test]
    fn nested_faults_are_located() {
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
            assert_eq!(pointers(command, &body).join(" "), expected);
        }
    }
}
