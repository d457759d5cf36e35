//! Errors as problem details (RFC 9457), and the HTTP status of each report code.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use rhapsody_api::{Message, Report, messages};
use rhapsody_engine::EngineError;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub const CONTENT_TYPE: &str = "application/problem+json";

/// An error, as RFC 9457 defines it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Problem {
    #[serde(rename = "type")]
    pub kind: Box<str>,
    pub title: Box<str>,
    pub status: u16,
    pub detail: String,
    /// The code of the first error; `rhapsody explain CODE` describes it.
    pub code: String,
    /// The configuration was changed before the error, as when a wait times out.
    pub changed: bool,
    /// The fields of the body that are unknown, missing or of the wrong type.
    pub errors: Box<[FieldError]>,
    pub reports: Box<[Report]>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FieldError {
    /// A JSON pointer into the body.
    pub pointer: String,
    pub detail: String,
}

impl Problem {
    pub fn new(status: u16, message: Message) -> Problem {
        let title = StatusCode::from_u16(status).ok().and_then(|status| status.canonical_reason());
        Problem {
            kind: format!("urn:rhapsody:report:{}", message.code).into(),
            title: title.unwrap_or_default().into(),
            status,
            detail: message.message.clone(),
            code: message.code.clone(),
            changed: false,
            errors: Box::default(),
            reports: Box::new([Report::error(message)]),
        }
    }

    pub fn refused(status: u16, reason: &str) -> Problem {
        Problem::new(status, messages::request_refused(reason))
    }

    pub fn of_reports(reports: Vec<Report>) -> Problem {
        let first = reports.iter().find(|report| report.is_error()).map(|report| report.message.clone());
        Problem { reports: reports.into(), ..first.unwrap_or_else(messages::internal_error).into() }
    }

    pub fn of_fields(errors: Vec<FieldError>) -> Problem {
        let all: Vec<String> =
            errors.iter().map(|error| format!("body{} {}", error.pointer, error.detail)).collect();
        Problem { errors: errors.into(), ..messages::api_invalid_parameters(&all.join("; ")).into() }
    }
}

impl From<Message> for Problem {
    fn from(message: Message) -> Problem {
        Problem::new(status_of(&message.code), message)
    }
}

impl From<EngineError> for Problem {
    /// For reads, which fail only if the engine is unavailable.
    fn from(error: EngineError) -> Problem {
        Problem::new(503, error.message())
    }
}

/// A missing object is a 404 only if the path names it, which the caller decides.
fn status_of(code: &str) -> u16 {
    let has = |parts: &[&str]| parts.iter().any(|part| code.contains(part));
    match code {
        "NOT_AUTHENTICATED" => 401,
        "NOT_AUTHORIZED" => 403,
        "TOKEN_NOT_FOUND" => 404,
        "CONFIG_VERSION_MISMATCH" => 412,
        "INTERNAL_ERROR" | "API_INVALID_RESULT" | "CIB_LOAD_ERROR" => 500,
        "CLUSTER_NOT_RUNNING"
        | "CLUSTER_NOT_READY"
        | "NO_QUORUM"
        | "CIB_NOT_DURABLE"
        | "WAIT_FOR_IDLE_ERROR" => 503,
        "CLUSTER_TIMED_OUT" | "CLUSTER_OUTCOME_UNKNOWN" => 504,
        "CONFIG_APPLY_FAILED" => 422,
        _ if has(&["_TO_SAVE_", "_NOT_SAVED"]) => 500,
        // Another node, a fence device or an agent has failed.
        _ if has(&["_COMMUNICATION_", "_FAILED", "_DISTRIBUTION_", "_RESTART_ERROR"]) => 424,
        // The request is valid, but the state of the cluster stands against it.
        _ if has(&[
            "_ALREADY_",
            "DUPLICATE_",
            "_MEANWHILE",
            "_IN_PROGRESS",
            "_TIMED_OUT",
            "_RUN",
            "_MOVE_",
            "_NOT_STOPPED",
            "_BE_LOST",
        ]) =>
        {
            409
        }
        _ => 422,
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let body = serde_json::to_vec(&self).unwrap_or_default();
        let mut response = (status, [(header::CONTENT_TYPE, CONTENT_TYPE)], body).into_response();
        if status == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}
