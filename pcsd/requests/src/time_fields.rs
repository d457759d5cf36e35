//! Numeric fields of requests that also accept the text of a duration or of a time. They are sent as numbers.

use rhapsody_cib::time::input;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde::de::Error;
use serde::{Deserialize, Deserializer};

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a number of seconds, or a text such as 2h")]
enum Given {
    Number(u64),
    Text(String),
}

impl Given {
    fn seconds<E: Error>(self) -> Result<u64, E> {
        match self {
            Given::Number(seconds) => Ok(seconds),
            Given::Text(text) => {
                input::duration_s(&text).ok_or_else(|| E::custom("expected a duration such as 1h30m"))
            }
        }
    }
}

pub(crate) fn seconds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    Given::deserialize(deserializer)?.seconds()
}

pub(crate) fn optional_seconds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    Option::<Given>::deserialize(deserializer)?.map(Given::seconds).transpose()
}

/// Seconds since 1970, a time, or an age.
pub(crate) fn past<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    match Given::deserialize(deserializer)? {
        Given::Number(seconds) => Ok(seconds),
        Given::Text(text) => {
            let time = input::past(&text, rhapsody_host::unix_seconds() as i64).map_err(D::Error::custom)?;
            Ok(u64::try_from(time).unwrap_or(0))
        }
    }
}

pub(crate) fn schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": ["integer", "string"], "minimum": 0})
}

pub(crate) fn optional_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": ["integer", "string", "null"], "minimum": 0})
}

#[cfg(test)]
mod tests {
    use crate::journal::Log;
    use crate::rolling::NodeDrain;
    use serde_json::{from_value, json};

    #[test]
    fn numbers_and_texts_are_accepted() {
        let drain: NodeDrain = from_value(json!({"wait_timeout": "1h30m", "watch_s": 5})).unwrap();
        assert_eq!((drain.wait_timeout, drain.watch_s), (5400, Some(5)));
        let log: Log = from_value(json!({"from": "1970-01-01T02:00+01:00", "to": 9})).unwrap();
        assert_eq!((log.from, log.to), (3600, 9));
        for invalid in [json!("soon"), json!(-1), json!(true)] {
            assert!(from_value::<NodeDrain>(json!({"wait_timeout": invalid})).is_err());
        }
    }
}
