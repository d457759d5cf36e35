//! The `/v1` API, with `/health`, `/metrics` and its own description.
//!
//! [`table`] has a row for each route. The router, the validation of requests and the OpenAPI document are all
//! made from those rows, so they cannot disagree. Every change is a declared command, run by [`execute`].

mod body;
mod cluster_file;
mod command;
mod conditions;
mod dispatch;
mod docs_page;
pub mod events;
mod examples;
pub mod execute;
mod health;
pub mod idempotency;
mod limited;
mod lists;
mod log;
mod login;
mod metrics;
mod openapi;
pub mod problem;
mod query;
pub mod readiness;
mod reads;
mod route;
mod schema;
mod services;
mod table;
mod tasks;
mod validation;
pub mod view;
mod vocabulary;
mod why;

pub use dispatch::router;

/// The API's state between requests.
#[derive(Default)]
pub struct State {
    views: view::Cache,
    idempotency: idempotency::Store,
    requests: metrics::Requests,
}
