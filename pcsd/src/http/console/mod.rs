//! The routes of the web console. Its pages are in the crate `rhapsody-console`.

mod backend;
mod events;
mod session;

use super::admission::Peer;
use crate::app::App;
use axum::Router;
use axum::body::Body;
use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::middleware::map_response;
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use rhapsody_console::Input;
use session::Session;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// The pages use only their own assets, and may not be framed.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// The most pages and dialogs that are rendered at a time. The limits are separate, so that the slow commands of dialogs
/// do not hold up the pages that show their progress.
static PAGE_THREADS: Semaphore = Semaphore::const_new(16);
static DIALOG_THREADS: Semaphore = Semaphore::const_new(16);

/// An error status with a message that is sent as plain text.
type Refusal = (StatusCode, String);

pub fn router() -> Router<Arc<App>> {
    Router::new()
        .route("/", get(page))
        .route("/ui", get(page))
        .route("/ui/", get(page))
        .route("/ui/{page}", get(page))
        .route("/ui/dialog/{name}", post(dialog))
        .route("/ui/assets/{name}", get(asset))
        .route("/ui/events", get(events::stream))
        .route("/ui/login", post(session::login).get(async || Redirect::to("/")))
        .route("/ui/logout", post(session::logout))
        .route_layer(map_response(add_policies))
}

async fn add_policies(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(CONTENT_SECURITY_POLICY));
    // With `no-referrer`, browsers would not send the origin of a form.
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    response
}

async fn asset(Path(name): Path<String>) -> Result<Response, StatusCode> {
    let (content_type, text) = rhapsody_console::asset(&name).ok_or(StatusCode::NOT_FOUND)?;
    Ok(([(header::CONTENT_TYPE, content_type)], text).into_response())
}

/// Renders a page. Without a session it shows the login form, which then leads to that page.
async fn page(State(app): State<Arc<App>>, uri: Uri, headers: HeaderMap) -> Result<Response, Refusal> {
    let session = match Session::find(&app, &headers).await {
        Err((StatusCode::UNAUTHORIZED, _)) => {
            return Ok(Html(rhapsody_console::login(&uri.to_string(), "", None)).into_response());
        }
        session => session?,
    };
    let query = Input::parse(uri.query().unwrap_or_default().as_bytes());
    backend::render(app, session, &PAGE_THREADS, move |context| {
        rhapsody_console::page(context, uri.path(), &query)
    })
    .await
}

/// Handles the form of a dialog.
async fn dialog(
    State(app): State<Arc<App>>,
    Path(name): Path<String>,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Refusal> {
    let mut session = Session::find(&app, &headers).await?;
    session.user.origin.address = peer.uid.is_none().then_some(peer.name);
    let input = session.read_form(&app, &headers, body).await?;
    backend::render(app, session, &DIALOG_THREADS, move |context| {
        rhapsody_console::dialog(context, &name, &input)
    })
    .await
}

fn status_code(code: u16) -> StatusCode {
    StatusCode::from_u16(code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

/// Logs the error, and keeps its details from the browser.
fn internal_error(error: impl std::fmt::Display) -> Refusal {
    tracing::error!("a request of the console failed: {error:#}");
    (StatusCode::INTERNAL_SERVER_ERROR, "Internal error; see the log of rhapsody-pcsd.".to_owned())
}
