//! Generates and inspects JSON schemas in the form that the OpenAPI document uses.

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};

/// The start of each `$ref`.
pub const PREFIX: &str = "#/components/schemas/";

pub type SchemaFn = fn(&mut SchemaGenerator) -> Value;

pub fn generator() -> SchemaGenerator {
    SchemaSettings::draft2020_12()
        .with(|settings| settings.definitions_path = "/components/schemas".into())
        .into_generator()
}

/// The schema of a type, which for a named type is a reference.
pub fn for_type<T: JsonSchema>(generator: &mut SchemaGenerator) -> Value {
    generator.subschema_for::<T>().into()
}

/// Gives a schema a name, and returns a reference to it.
pub fn define(generator: &mut SchemaGenerator, name: &str, schema: Value) -> Value {
    generator.definitions_mut().insert(name.to_owned(), schema);
    json!({"$ref": format!("{PREFIX}{name}")})
}

/// The name of the schema that this one refers to.
pub fn referenced(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.strip_prefix(PREFIX)
}

/// Follows a reference. Any other schema is returned as it is.
pub fn resolve<'a>(schema: &'a Value, definitions: &'a Map<String, Value>) -> &'a Value {
    referenced(schema).and_then(|name| definitions.get(name)).unwrap_or(schema)
}

/// The fields of an object. Any other value has none.
pub fn fields(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// The values of a keyword that takes either one value or a list.
pub fn items(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(items) => items,
        single => std::slice::from_ref(single),
    }
}

/// The alternatives of an enum or of an optional value.
pub fn alternatives(schema: &Value) -> &[Value] {
    items(schema.get("oneOf").unwrap_or(&schema["anyOf"]))
}

/// The schema of a JSON merge patch: no field is required, and `null` removes one.
pub fn merge_patch(mut schema: Value) -> Value {
    let Some(keywords) = schema.as_object_mut() else { return schema };
    keywords.retain(|keyword, _| !matches!(keyword.as_str(), "required" | "default"));
    if let Some(Value::Object(properties)) = keywords.get_mut("properties") {
        properties.values_mut().for_each(make_patch_field);
    }
    if let Some(values) = keywords.get_mut("additionalProperties") {
        make_patch_field(values);
    }
    schema
}

/// Turns the schema of a field into that of its patch, which also accepts `null`.
fn make_patch_field(field: &mut Value) {
    *field = merge_patch(field.take());
    if field["type"].is_string() {
        field["type"] = json!([field["type"], "null"]);
    }
}
