//! The routes that run a command: from the request to the command's parameters, and from its outcome to the response.

use super::conditions::{self, Conditions};
use super::dispatch::{Call, HandlerResult};
use super::execute::{self, Options, Outcome};
use super::problem::Problem;
use super::query::{ASYNC, DRY_RUN, FORCE};
use super::route::{Body, Route, Run, Subject};
use super::{body, reads, schema, tasks, view};
use crate::admission;
use crate::commands::{self, Sink};
use axum::response::Response;
use futures_util::TryFutureExt;
use rhapsody_api::messages;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::resource::tree;
use serde_json::{Value, json};

/// Validates the request and runs its command. With `?async=true`, it starts a task and responds at once.
pub async fn handle(call: Call, route: &Route, run: Run, stream: axum::body::Body) -> HandlerResult {
    let received = admission::read_body(&call.app, Some(&call.user), &call.headers, stream).await;
    let (bytes, memory_permit) = received.map_err(|(status, reason)| Problem::refused(status, &reason))?;
    let (run, body) = body::parse(route, run, &call.headers, bytes)?;
    let params = params(&call, run, body);
    require_subject(&call, run.subject).await?;

    let conditions = Conditions::from_headers(&call.headers);
    let options = Options {
        dry_run: call.query.is_set(DRY_RUN),
        if_match: conditions.required_versions(),
        wait_s: call.query.wait_s(),
    };
    // The sender is dropped with this future, when the client disconnects.
    let (_connected, client) = tokio::sync::watch::channel(());
    let is_async = call.query.is_set(ASYNC);
    let sink = if is_async { Sink::default() } else { Sink::for_client(client) };
    conditions.enforce_for_write(&call, route, &sink).await?;

    let guarded_sink = sink.clone();
    let work = execute::run(call.app.clone(), call.user.clone(), run.command, params, options, sink.clone())
        .map_err(move |problem| conditions::take_unmet(&guarded_sink).unwrap_or(problem));
    let work = memory_permit.hold_during(Box::pin(work));
    if is_async {
        return tasks::start(&call, run.command, sink, work);
    }
    let outcome = if commands::is_read(run.command) {
        work.await?
    } else {
        // A change runs to its end even if the client disconnects.
        tokio::spawn(work).await.map_err(|_| messages::internal_error())??
    };
    Ok(response(&call, route, &outcome))
}

/// Builds the command's parameters from the body, the path and the query.
fn params(call: &Call, run: Run, body: Value) -> Value {
    let mut params = match run.body {
        Body::ItemSpec(kind) => json!({"kind": kind, "spec": body}),
        Body::Spec(kind) => json!({"kind": kind, "spec": body}),
        Body::Configuration => json!({"configuration": body}),
        Body::Fields | Body::None => body,
    };
    for (name, value) in schema::fields(&(run.path_fields)(&call.id)) {
        params[name] = value.clone();
    }
    if call.query.is_set(FORCE) {
        params["force_flags"] = json!(["FORCE"]);
    }
    params
}

/// Fails with 404 unless the subject exists.
async fn require_subject(call: &Call, subject: Subject) -> Result<(), Problem> {
    let view = || view::get(&call.app, &call.user);
    let (kind, element) = match subject {
        Subject::Unchecked => return Ok(()),
        Subject::Object(kind) => (kind, kind.find(&view().await?.cib, &call.id)),
        Subject::Item(kind) => {
            let view = view().await?;
            return reads::item(&view, kind, &call.id).map(drop);
        }
        Subject::AnyResource => (Kind::Resource, tree::find(&view().await?.cib, &call.id)),
    };
    match element {
        Some(_) => Ok(()),
        None => Err(reads::not_found(&*view().await?, kind, &call.id)),
    }
}

fn response(call: &Call, route: &Route, outcome: &Outcome) -> Response {
    // A command that may also replace an object reports in `created` which of the two it did.
    let is_created = route.creates() && outcome.preview.is_none() && outcome.result["created"] != false;
    let etag = outcome.version.as_deref().and_then(|version| conditions::etag(version, None));
    conditions::with_etag(call.json(if is_created { 201 } else { 200 }, outcome), etag)
}
