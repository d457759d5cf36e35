//! The macro that turns the table of events into a type, a reader and a writer.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The fields that distinguish events with the same code. If a stored event has one of them, only a row that names that
/// field as a tag can match. So a `fence` event with a `phase` from a later release becomes `EventData::Other`, and is
/// not mistaken for the `fence` row that has no tags.
const TAGS: [&str; 2] = ["phase", "result"];

/// Declares `EventData` from rows that are grouped by topic.
///
/// A row is `Variant "code" [tag = value]... if field { fields }`. Only the variant and the code are required.
///
/// The first row applies whose code and tags match, and whose `if` field is present. A missing field is read as
/// its default. `None` is left out when it is written, unless the field is marked `as null`.
///
/// For example, `OperationLost "operation" [phase = "lost"] { node: String };` declares the variant
/// `OperationLost { node }`. It is stored with the code `operation` and the fields `{"node": "n1", "phase": "lost"}`.
///
/// The expansion names the helpers below as `declare::NAME`, so it must be invoked in the parent module.
macro_rules! events {
    ($($topic:ident {$(
        $(#[$doc:meta])*
        $variant:ident $code:literal $([$tag:ident = $value:literal])* $(if $present:ident)?
        $({ $($(#[$field_doc:meta])* $field:ident: $type:ty $(as $null:ident)?),* $(,)? })?;
    )*})*) => {
        /// The typed content of an [`Event`].
        #[derive(Debug, Clone, PartialEq)]
        pub enum EventData {
            $($(
                $(#[$doc])*
                $variant $({ $($(#[$field_doc])* $field: $type),* })?,
            )*)*
            /// An event that this build does not know, such as one from a later release.
            Other { code: String, fields: Value },
        }

        impl EventData {
            /// The group that the event belongs to.
            pub fn topic(&self) -> Topic {
                match self {
                    $($(EventData::$variant { .. } => Topic::$topic,)*)*
                    EventData::Other { .. } => Topic::Other,
                }
            }

            /// Parses a stored event. `None` if no row matches, or if a field has another type.
            fn read(code: &str, fields: &Value) -> Option<EventData> {
                $($(
                    if code == $code
                        $(&& fields[stringify!($tag)] == $value)*
                        $(&& fields.get(stringify!($present)).is_some())?
                        && declare::has_only_tags(fields, &[$(stringify!($tag)),*])
                    {
                        return Some(EventData::$variant $({
                            $($field: declare::read_field(fields, stringify!($field))?),*
                        })?);
                    }
                )*)*
                None
            }

            /// Returns the `code` and the `fields` of the stored event.
            fn write(self) -> (String, Value) {
                match self {
                    $($(EventData::$variant $({ $($field),* })? => {
                        let stored = declare::stored_fields!(
                            [$($tag = $value),*] $({ $($field $(as $null)?),* })?
                        );
                        ($code.to_owned(), stored)
                    })*)*
                    EventData::Other { code, fields } => (code, fields),
                }
            }
        }
    };
}
pub(super) use events;

/// The `fields` of a stored event: the row's fields, then its tags. It is null for a row without braces.
macro_rules! stored_fields {
    ([]) => {
        Value::Null
    };
    ([$($tag:ident = $value:literal),*] { $($field:ident $(as $null:ident)?),* }) => {
        declare::object([
            $((stringify!($field), declare::stored_value!($field $(as $null)?)),)*
            $((stringify!($tag), Some(Value::from($value))),)*
        ])
    };
}
pub(super) use stored_fields;

/// The stored value of one field, or `None` if the field is left out.
macro_rules! stored_value {
    ($field:ident) => {
        declare::unless_null(declare::to_value(&$field))
    };
    ($field:ident as null) => {
        Some(declare::to_value(&$field))
    };
}
pub(super) use stored_value;

/// Whether every tag that the event has is among `allowed`.
pub(super) fn has_only_tags(fields: &Value, allowed: &[&str]) -> bool {
    TAGS.iter().all(|tag| allowed.contains(tag) || fields.get(tag).is_none())
}

/// Reads a field, with its default if it is missing. `None` if it has another type.
pub(super) fn read_field<T: DeserializeOwned + Default>(fields: &Value, name: &str) -> Option<T> {
    fields.get(name).map_or_else(|| Some(T::default()), |value| T::deserialize(value).ok())
}

pub(super) fn to_value(value: &impl Serialize) -> Value {
    // Plain data with names as keys cannot fail to serialize.
    serde_json::to_value(value).unwrap_or_default()
}

pub(super) fn unless_null(value: Value) -> Option<Value> {
    (!value.is_null()).then_some(value)
}

/// Builds a JSON object of the entries that have a value.
pub(super) fn object<const N: usize>(entries: [(&str, Option<Value>); N]) -> Value {
    let present = entries.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
    Value::Object(present.collect())
}
