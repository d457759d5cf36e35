//! Converts the request of an operation from JSON and its response to JSON, and reports a failure of either.

use crate::reports::Reports;
use crate::work::Stop;
use rhapsody_reports::messages;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

/// Deserializes a request. Null stands for a request without fields.
pub(crate) fn parse_request<R: DeserializeOwned>(params: Value, reports: &mut Reports) -> Result<R, Stop> {
    let params = if params.is_null() { Value::Object(Map::new()) } else { params };
    serde_json::from_value(params)
        .or_else(|error| reports.stop(messages::api_invalid_parameters(&error.to_string())))
}

pub(crate) fn serialize_response(response: impl Serialize, reports: &mut Reports) -> Result<Value, Stop> {
    serde_json::to_value(response)
        .or_else(|error| reports.stop(messages::api_invalid_result(&error.to_string())))
}
