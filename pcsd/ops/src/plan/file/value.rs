//! Values of a cluster file. The CIB holds only text, but people write numbers and booleans without quotes.

use indexmap::IndexMap;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use std::borrow::Cow;

/// A CIB value, which a file may write as a string, a number or a boolean.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Text(pub String);

impl Text {
    fn from_scalar(value: Value) -> Option<Text> {
        match value {
            Value::String(text) => Some(Text(text)),
            Value::Number(_) | Value::Bool(_) => Some(Text(value.to_string())),
            _ => None,
        }
    }
}

// Booleans and small integers are written without quotes.
impl Serialize for Text {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if let Ok(flag) = self.0.parse::<bool>() {
            return serializer.serialize_bool(flag);
        }
        match self.0.parse::<i32>() {
            // `007` and `+1` would not be read back as they are.
            Ok(number) if number.to_string() == self.0 => serializer.serialize_i32(number),
            _ => serializer.serialize_str(&self.0),
        }
    }
}

impl<'de> Deserialize<'de> for Text {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Text::from_scalar(Value::deserialize(deserializer)?)
            .ok_or_else(|| Error::custom("expected a string, number or boolean"))
    }
}

impl JsonSchema for Text {
    fn schema_name() -> Cow<'static, str> {
        "Text".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": ["string", "number", "boolean"]})
    }
}

/// A boolean, also in the spellings of the CIB.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(transparent)]
pub struct Flag(pub bool);

impl<'de> Deserialize<'de> for Flag {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let flag = Text::from_scalar(Value::deserialize(deserializer)?)
            .and_then(|text| rhapsody_cib::boolean::parse(&text.0));
        flag.map(Flag).ok_or_else(|| Error::custom("expected true or false"))
    }
}

/// Where to read a secret that the file does not contain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Reference {
    /// An environment variable. If it is not set, the cluster keeps its value.
    Env(String),
    /// A file, relative to the cluster file. Line breaks at its end do not count.
    File(String),
}

/// The value of an attribute, or a reference to a secret.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Setting {
    Plain(Text),
    Secret(Reference),
}

impl<'de> Deserialize<'de> for Setting {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let setting = match Value::deserialize(deserializer)? {
            table @ Value::Object(_) => serde_json::from_value(table).ok().map(Setting::Secret),
            value => Text::from_scalar(value).map(Setting::Plain),
        };
        setting.ok_or_else(|| {
            Error::custom("expected a string, number, boolean, { env = \"NAME\" } or { file = \"PATH\" }")
        })
    }
}

/// Attributes by their names, in the order of the file.
pub type Settings = IndexMap<String, Setting>;
