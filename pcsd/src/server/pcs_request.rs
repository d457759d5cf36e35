//! A request for one of pcs's routes. It is authenticated and authorized before its body is read.

use crate::app::App;
use crate::auth::User;
use crate::auth::permissions::Access;
use crate::http::admission::Peer;
use crate::http::admission::{self, MemoryPermit};
use crate::http::pcs::{self, Route};
use crate::http::{Call, HTML, Reply};
use crate::run::audit::refusals;
use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, Request, Response, StatusCode, header};
use axum::response::IntoResponse;
use hyper::body::Incoming;
use std::sync::Arc;
use tokio::sync::watch;

/// Whether [`respond`] handles a path. That includes unknown paths below pcs's prefixes, whose 404 has pcs's format.
pub fn handles(path: &str) -> bool {
    path.starts_with("/api/") || path.starts_with("/remote/") || pcs::find(path).is_some()
}

pub async fn respond(app: Arc<App>, peer: Peer, request: Request<Incoming>) -> Response<Body> {
    let (outbox, close) = (app.outbox.clone(), peer.slot.close.clone());
    // The sender is dropped with this future, when the client disconnects.
    let (_connection, connected) = watch::channel(());
    let errors = ErrorFormat::for_path(request.uri().path());
    let is_head = request.method() == Method::HEAD;
    // Run in a separate task, so that a client that disconnects does not stop a change half way, and a panic becomes an
    // error response.
    let handling = tokio::spawn(async move {
        match admit(app, peer, request, connected, errors).await {
            Ok(Admitted { route, call, memory_permit }) => memory_permit.hold_during(route.call(call)).await,
            Err(reply) => reply,
        }
    });
    let reply = handling.await.unwrap_or_else(|_| errors.internal_error());
    let body = if is_head { Body::empty() } else { outbox.body(reply.body.clone(), &close) };
    let status = StatusCode::from_u16(reply.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    (status, [(header::CONTENT_TYPE, HeaderValue::from_static(reply.content_type))], body).into_response()
}

/// A request that is ready to run.
struct Admitted {
    route: &'static Route,
    call: Call,
    memory_permit: MemoryPermit,
}

/// Finds the route, checks the user, and then reads the body.
async fn admit(
    app: Arc<App>,
    peer: Peer,
    request: Request<Incoming>,
    connected: watch::Receiver<()>,
    errors: ErrorFormat,
) -> Result<Admitted, Reply> {
    let (head, body) = request.into_parts();
    let path = head.uri.path();
    let Some(route) = pcs::find(path) else {
        return Err(errors.reply(404, &format!("There is no '{path}' here")));
    };
    if !route.methods.allow(&head.method) {
        return Err(errors.reply(405, &format!("Method {} is not allowed here", head.method)));
    }
    let token = admission::token(&head.headers).map(str::to_owned);
    let user = authorize(&app, route.access, &peer, &head, errors).await?;
    let received = admission::read_body(&app, user.as_ref(), &head.headers, Body::new(body)).await;
    let (body, memory_permit) = received.map_err(|(status, reason)| errors.reply(status, &reason))?;
    let content_type = head.headers.get(header::CONTENT_TYPE);
    let call = Call {
        // An anonymous client has no name and no groups, and so no permission.
        user: user.unwrap_or_else(|| User::named("")),
        peer: peer.name,
        path: path.to_owned(),
        content_type: content_type.and_then(|value| Some(value.to_str().ok()?.to_owned())),
        query: head.uri.query().unwrap_or_default().to_owned(),
        body,
        has_idempotency_key: head.headers.contains_key(crate::http::v1::idempotency::HEADER),
        token,
        connected,
        app,
    };
    Ok(Admitted { route, call, memory_permit })
}

/// Returns the user of a request, if that user has `access`. A public route has none.
async fn authorize(
    app: &Arc<App>,
    access: Access,
    peer: &Peer,
    head: &Parts,
    errors: ErrorFormat,
) -> Result<Option<User>, Reply> {
    if access == Access::Public {
        return Ok(None);
    }
    let user = admission::authenticate(app, peer, &head.headers).await;
    let user = user
        .map_err(|error| errors.reply(503, &error.to_string()))?
        .ok_or_else(|| errors.not_authenticated())?;
    if !access.allows(&user, &app.paths) {
        Box::pin(refusals::log(app, &user, &format!("{} {}", head.method, head.uri.path()))).await;
        return Err(errors.reply(403, "Permission denied"));
    }
    Ok(Some(user))
}

/// The form of errors that the clients of a path expect.
#[derive(Clone, Copy)]
enum ErrorFormat {
    /// The JSON object of `/api/v2`.
    V2,
    /// The text of the older routes.
    Text,
}

impl ErrorFormat {
    fn for_path(path: &str) -> ErrorFormat {
        if path.starts_with("/api/v2/") { ErrorFormat::V2 } else { ErrorFormat::Text }
    }

    fn reply(self, status: u16, text: &str) -> Reply {
        match self {
            ErrorFormat::V2 => Reply::v2_error(status, Some(text)),
            ErrorFormat::Text => Reply::new(status, HTML, text.to_owned()),
        }
    }

    fn not_authenticated(self) -> Reply {
        match self {
            ErrorFormat::V2 => Reply::v2_error(401, None),
            ErrorFormat::Text => Reply::new(401, HTML, r#"{"notauthorized":"true"}"#),
        }
    }

    /// A lack of threads is named, because it makes the runtime panic, and the administrator can end it.
    fn internal_error(self) -> Reply {
        match (self, std::thread::Builder::new().spawn(|| ())) {
            (_, Err(error)) => self.reply(500, &format!("rhapsody-pcsd cannot start a thread: {error}")),
            (ErrorFormat::V2, _) => self.reply(500, "Internal error; see the log of rhapsody-pcsd."),
            (ErrorFormat::Text, _) => self.reply(500, "Internal error; see the log of rhapsody-pcsd"),
        }
    }
}
