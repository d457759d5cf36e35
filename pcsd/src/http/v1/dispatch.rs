//! The handler of all `/v1` routes. It authenticates, authorises and validates a request, and runs the route's action.

use super::conditions::{self, Conditions};
use super::execute::{self, Options};
use super::problem::Problem;
use super::query::{ASYNC, DRY_RUN, FORCE, Query};
use super::route::{Action, Body, Route, Run, Subject};
use super::view::{self, View};
use super::{cluster_file, reads, schema, table, tasks, validation};
use crate::admission::{self, header_text};
use crate::app::App;
use crate::auth::User;
use crate::commands::{self, Sink};
use crate::http::JSON;
use crate::permissions::Access;
use crate::serve::Peer;
use axum::Router;
use axum::body::Bytes;
use axum::extract::{FromRequestParts, RawPathParams, Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, on, options};
use futures_util::TryFutureExt;
use rhapsody_api::messages;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::resource::tree;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Instant;

/// The response of a handler, or the problem to send instead.
pub type HandlerResult = Result<Response, Problem>;

/// An authenticated and authorized request.
pub struct Call {
    pub app: Arc<App>,
    /// On a public route, a user without any permission.
    pub user: User,
    pub peer: Peer,
    /// The path's `{id}`; empty if it has none.
    pub id: String,
    pub query: Query,
    pub headers: HeaderMap,
}

impl Call {
    pub fn reply(&self, status: u16, content_type: &'static str, body: Bytes) -> Response {
        let mut response = Response::new(self.app.outbox.body(body, &self.peer.slot.close));
        *response.status_mut() = StatusCode::from_u16(status).unwrap_or_default();
        response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
        response
    }

    pub fn json(&self, status: u16, value: &impl serde::Serialize) -> Response {
        self.reply(status, JSON, serde_json::to_vec(value).unwrap_or_default().into())
    }
}

pub fn router() -> Router<Arc<App>> {
    let add = |router: Router<Arc<App>>, route: &'static Route| {
        let method = MethodFilter::try_from(route.method.clone()).expect("the table has standard methods");
        let method = if route.is_health_check() { method.or(MethodFilter::OPTIONS) } else { method };
        router.route(&route.path, on(method, move |State(app), request| handle(app, route, request)))
    };
    let no_method =
        async |method: Method| Problem::refused(405, &format!("Method {method} is not allowed here"));
    let no_path =
        async |uri: Uri| Problem::refused(404, &format!("There is no '{}' here; see /docs", uri.path()));
    let router = table::ROUTES.iter().fold(Router::new(), add).method_not_allowed_fallback(no_method);
    // HAProxy's `option httpchk` without arguments sends `OPTIONS /`.
    let health =
        table::ROUTES.iter().find(|route| route.path == "/health").expect("the table has this route");
    router.route("/", options(move |State(app), request| handle(app, health, request))).fallback(no_path)
}

async fn handle(app: Arc<App>, route: &'static Route, request: Request) -> Response {
    let started = Instant::now();
    let response = respond(app.clone(), route, request).await.into_response();
    app.v1.requests.observe(route, response.status().as_u16(), started.elapsed());
    response
}

async fn respond(app: Arc<App>, route: &'static Route, request: Request) -> HandlerResult {
    let (mut head, body) = request.into_parts();
    let peer: Peer = head.extensions.remove().ok_or_else(messages::internal_error)?;
    let user = match route.access {
        Access::Public => User::in_groups("", Some(Vec::new())),
        _ => admission::authenticate(&app, &peer, &head.headers)
            .await
            .ok_or_else(messages::not_authenticated)?,
    };
    if !route.access.allows(&user, &app.paths) {
        return Err(messages::not_authorized(&user.name, &format!("{} {}", route.method, route.path)).into());
    }
    let segments = RawPathParams::from_request_parts(&mut head, &()).await;
    let segments = segments.map_err(|error| Problem::refused(400, &error.body_text()))?;
    let id = segments.iter().next().map(|(_, id)| id.to_owned()).unwrap_or_default();
    let query = Query::parse(head.uri.query().unwrap_or_default(), &route.query)?;
    let conditions = Conditions::from_headers(&head.headers);
    let call = Call { app, user, peer, id, query, headers: head.headers };
    let response = match route.action {
        Action::List(kind) => read(&call, route, &|view| Ok(reads::list(view, kind))).await?,
        Action::Get(kind) => read(&call, route, &|view| reads::object(view, kind, &call.id)).await?,
        Action::ListItems(kind) => read(&call, route, &|view| Ok(reads::items(view, kind))).await?,
        Action::GetItem(kind) => read(&call, route, &|view| reads::item(view, kind, &call.id)).await?,
        Action::View(render, _) => read(&call, route, &render).await?,
        Action::Serve(handler, ..) => handler(call).await?,
        Action::Run(command) => Box::pin(run(call, route, command, body)).await?,
    };
    if matches!(head.method, Method::GET | Method::HEAD) { conditions.read(response) } else { Ok(response) }
}

async fn read(
    call: &Call,
    route: &Route,
    render: &(dyn Fn(&View) -> Result<Value, Problem> + Sync),
) -> HandlerResult {
    let view = view::get(&call.app, &call.user).await?;
    let (body, etag) = view.rendered(&[&*route.path, &call.id].concat(), || {
        let value = render(&view)?;
        let body = Bytes::from(value.to_string());
        let etag = conditions::etag(&view.version, reads::has_status(&value).then_some(&body[..]));
        Ok((body, etag))
    })?;
    Ok(view.mark_if_stale(with_etag(call.reply(200, JSON, body), etag)))
}

fn with_etag(mut response: Response, etag: Option<HeaderValue>) -> Response {
    response.headers_mut().extend(etag.map(|etag| (header::ETAG, etag)));
    response
}

async fn run(call: Call, route: &Route, run: Run, body: axum::body::Body) -> HandlerResult {
    let received = admission::read_body(&call.app, Some(&call.user), &call.headers, body).await;
    let (bytes, memory_permit) = received.map_err(|(status, reason)| Problem::refused(status, &reason))?;
    let (run, body) = match cluster_file::read(run, &call.headers, &bytes)? {
        Some(as_file) => as_file,
        None => (run, parse(&call, route, bytes)?),
    };
    let params = params(&call, run, body);
    require(&call, run.subject).await?;
    let conditions = Conditions::from_headers(&call.headers);
    let options = Options {
        dry_run: call.query.has(DRY_RUN),
        if_match: conditions.required_versions(),
        wait: call.query.wait(),
    };
    // Dropped when the client disconnects.
    let (_connected, client) = tokio::sync::watch::channel(());
    let sink = if call.query.has(ASYNC) { Sink::default() } else { Sink::for_client(client) };
    conditions.guard(&call, route, &sink).await?;
    let guarded = sink.clone();
    let work = execute::run(call.app.clone(), call.user.clone(), run.command, params, options, sink.clone());
    let work = memory_permit
        .hold_during(Box::pin(work.map_err(move |problem| conditions::refine(problem, &guarded))));
    if call.query.has(ASYNC) {
        return tasks::start(&call, run.command, sink, work);
    }
    let outcome = match commands::is_read(run.command) {
        true => work.await?,
        // A change runs to its end even if the client disconnects.
        false => tokio::spawn(work).await.map_err(|_| messages::internal_error())??,
    };
    let created = route.creates() && outcome.preview.is_none() && outcome.result["created"] != false;
    let etag = outcome.version.as_deref().and_then(|version| conditions::etag(version, None));
    Ok(with_etag(call.json(if created { 201 } else { 200 }, &outcome), etag))
}

/// Parses a JSON body, and validates it against the route's schema.
fn parse(call: &Call, route: &Route, bytes: Bytes) -> Result<Value, Problem> {
    // An empty PUT must not count as `{}`, which removes everything.
    let mut body = if bytes.is_empty() && matches!(route.method, Method::POST | Method::DELETE) {
        json!({})
    } else {
        let media_type =
            header_text(&call.headers, header::CONTENT_TYPE).and_then(|value| value.split(';').next());
        let media_type = media_type.unwrap_or_default().trim().to_ascii_lowercase();
        if !matches!(media_type.as_str(), JSON | "application/merge-patch+json") {
            return Err(Problem::refused(415, "send a body with 'Content-Type: application/json'"));
        }
        serde_json::from_slice(&bytes)
            .map_err(|error| Problem::refused(400, &format!("the body is not JSON: {error}")))?
    };
    match route.action {
        Action::Run(Run { body: Body::Spec(Kind::Properties | Kind::Property), .. }) => to_text(&mut body),
        Action::Run(Run { body: Body::Spec(_) | Body::ItemSpec(_), .. }) => {
            for field in ["meta", "parameters", "attributes", "utilization", "operations"] {
                body.get_mut(field).into_iter().for_each(to_text);
            }
        }
        _ => {}
    }
    let mut generator = schema::generator();
    let schema = route.request_schema(&mut generator).unwrap_or_else(|| json!({"type": "object"}));
    let errors = validation::check(&body, &schema, generator.definitions());
    if errors.is_empty() { Ok(body) } else { Err(Problem::of_fields(errors)) }
}

/// Converts booleans and integers to text, which is all that the CIB holds. A fraction stays an error, because JSON
/// does not distinguish `1.10` from `1.1`.
fn to_text(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(to_text),
        Value::Object(fields) => fields.values_mut().for_each(to_text),
        _ if value.is_boolean() || value.is_i64() => *value = value.to_string().into(),
        _ => {}
    }
}

/// Builds the command's parameters from the body, the path and the query.
fn params(call: &Call, run: Run, body: Value) -> Value {
    let mut params = match run.body {
        Body::ItemSpec(kind) => json!({"kind": kind, "spec": body}),
        Body::Spec(kind) => json!({"kind": kind, "spec": body}),
        Body::Configuration => json!({"configuration": body}),
        Body::Fields | Body::None => body,
    };
    for (name, value) in schema::fields(&(run.bound)(&call.id)) {
        params[name] = value.clone();
    }
    if call.query.has(FORCE) {
        params["force_flags"] = json!(["FORCE"]);
    }
    params
}

/// Fails with 404 unless the subject exists.
async fn require(call: &Call, subject: Subject) -> Result<(), Problem> {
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
