//! The macro that turns the table of events into a type, a reader and a writer.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

/// Fields that select a variant. An event matches a row only if the row names each of these that the event has.
const TAGS: [&str; 2] = ["phase", "result"];

/// A row is `Variant "code" [tag = value]... if field { fields }`. Only the variant and the code are required.
///
/// The first row applies whose code and tags match, and whose `if` field is present. A missing field is read as
/// its default. `None` is left out when it is written, unless the field is marked `as null`.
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
            pub fn topic(&self) -> Topic {
                match self {
                    $($(EventData::$variant { .. } => Topic::$topic,)*)*
                    EventData::Other { .. } => Topic::Other,
                }
            }

            /// `None` if no row matches, or if a field has another type.
            fn read(code: &str, fields: &Value) -> Option<EventData> {
                $($(
                    if code == $code
                        $(&& fields[stringify!($tag)] == $value)*
                        $(&& fields.get(stringify!($present)).is_some())?
                        && declare::has_only_tags(fields, &[$(stringify!($tag)),*])
                    {
                        return Some(EventData::$variant $({
                            $($field: declare::get(fields, stringify!($field))?),*
                        })?);
                    }
                )*)*
                None
            }

            fn write(self) -> (String, Value) {
                match self {
                    $($(EventData::$variant $({ $($field),* })? => {
                        let tags = [$((stringify!($tag), Value::from($value))),*];
                        let fields: Option<Vec<declare::Field>> = None $(.or(Some(vec![$(
                            declare::field(stringify!($field), &$field, concat!($(stringify!($null))?) == "null")
                        ),*])))?;
                        ($code.to_owned(), declare::object(&tags, fields))
                    })*)*
                    EventData::Other { code, fields } => (code, fields),
                }
            }
        }
    };
}
pub(super) use events;

/// A field's name and value, or `None` if it is omitted.
pub(super) type Field = Option<(&'static str, Value)>;

/// Whether every tag that the event has is among `allowed`.
pub(super) fn has_only_tags(fields: &Value, allowed: &[&str]) -> bool {
    TAGS.iter().all(|tag| allowed.contains(tag) || fields.get(tag).is_none())
}

/// Reads a field, with its default if it is missing. `None` if it has another type.
pub(super) fn get<T: DeserializeOwned + Default>(fields: &Value, name: &str) -> Option<T> {
    fields.get(name).map_or_else(|| Some(T::default()), |value| T::deserialize(value).ok())
}

/// Serializes a field. A null value is omitted unless `keeps_null` is set.
pub(super) fn field(name: &'static str, value: &impl Serialize, keeps_null: bool) -> Field {
    // Plain data with names as keys cannot fail to serialize.
    let value = serde_json::to_value(value).unwrap_or_default();
    (keeps_null || !value.is_null()).then_some((name, value))
}

/// Builds an event's `fields`. The result is null for a row without braces.
pub(super) fn object(tags: &[(&'static str, Value)], fields: Option<Vec<Field>>) -> Value {
    let Some(fields) = fields else { return Value::Null };
    let entries = fields.into_iter().flatten().chain(tags.iter().cloned());
    entries.map(|(name, value)| (name.to_owned(), value)).collect::<Map<_, _>>().into()
}
