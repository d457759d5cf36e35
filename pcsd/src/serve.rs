//! Listeners and connections. A request becomes a [`Call`] by authentication and authorization, and only then is its
//! body read.

use crate::admission::{self, MemoryPermit};
use crate::app::App;
use crate::auth::{User, accounts};
use crate::connection_limits::{Slot, Slots};
use crate::event_stream;
use crate::http::pcs::{self, Route};
use crate::http::v1::problem::Problem;
use crate::http::{Call, Reply};
use crate::permissions::Access;
use anyhow::{Context, anyhow, bail};
use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, Request, Response, StatusCode, header};
use axum::response::IntoResponse;
use futures_util::FutureExt;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use std::convert::Infallible;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, UnixListener};
use tokio::sync::{Notify, mpsc, watch};
use tower::ServiceExt;

const HEAD_BYTES_MAX: usize = 64 << 10;
const HEADERS_MAX: usize = 100;
/// After SIGTERM, requests in flight may go on for this long.
const SHUTDOWN_GRACE: Duration = Duration::from_millis(500);

/// The listening sockets, bound but not yet serving.
pub struct Listeners {
    tcp: Vec<TcpListener>,
    unix: UnixListener,
}

impl Listeners {
    pub fn bind(app: &App) -> anyhow::Result<Listeners> {
        raise_descriptor_limit(app);
        let port = app.settings.port;
        let mut tcp = Vec::new();
        if app.settings.addresses.is_empty() {
            tcp.push(listen((Ipv4Addr::UNSPECIFIED, port).into())?);
            match listen((Ipv6Addr::UNSPECIFIED, port).into()) {
                Ok(listener) => tcp.push(listener),
                // A host without IPv6 is served over IPv4 only.
                Err(error) if is_unavailable(&error) => {}
                Err(error) => return Err(error),
            }
        }
        for address in &app.settings.addresses {
            tcp.push(listen((*address, port).into())?);
        }
        let unix = listen_unix(app)?;
        Ok(Listeners { tcp, unix })
    }

    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.tcp.iter().filter_map(|listener| listener.local_addr().ok()).collect()
    }

    /// Serves until `stop` becomes true.
    pub async fn serve(self, app: Arc<App>, stop: watch::Receiver<bool>) {
        let slots = Arc::new(Slots::default());
        let mut accepting = tokio::task::JoinSet::new();
        for listener in self.tcp {
            accepting.spawn(accept_tls(app.clone(), listener, slots.clone(), stop.clone()));
        }
        accepting.spawn(accept_local(app, self.unix, slots.clone(), stop));
        while accepting.join_next().await.is_some() {}
        let _ = tokio::time::timeout(SHUTDOWN_GRACE, slots.all_released()).await;
    }
}

/// Raises the limit of open files. The usual soft limit of 1024 is less than the event listeners alone may take.
fn raise_descriptor_limit(app: &App) {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    const FOR_FILES_AND_PEERS: usize = 2048;
    let limit = getrlimit(Resource::Nofile);
    let needed = app
        .settings
        .limits
        .connections
        .saturating_add(crate::http::v1::events::LISTENERS_MAX + FOR_FILES_AND_PEERS);
    let current =
        limit.current.map(|current| current.max(needed as u64).min(limit.maximum.unwrap_or(u64::MAX)));
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current, ..limit }) {
        tracing::warn!("cannot raise the limit of open files: {error}");
    }
}

fn is_unavailable(error: &anyhow::Error) -> bool {
    error.downcast_ref::<rustix::io::Errno>().is_some_and(|errno| {
        matches!(*errno, rustix::io::Errno::AFNOSUPPORT | rustix::io::Errno::ADDRNOTAVAIL)
    })
}

fn listen(address: SocketAddr) -> anyhow::Result<TcpListener> {
    use rustix::net::{self, AddressFamily, SocketFlags, SocketType, sockopt};
    let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = net::socket_with(family, SocketType::STREAM, flags, None)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    if address.is_ipv6() {
        sockopt::set_ipv6_v6only(&socket, true)?;
    }
    let mut bound = net::bind(&socket, &address);
    // The address may appear later: from DHCP, after duplicate address detection, or as a resource of the cluster.
    if bound == Err(rustix::io::Errno::ADDRNOTAVAIL) && !address.ip().is_unspecified() {
        tracing::warn!(
            "{} is not an address of this host yet; if it is wrong, correct 'addresses' in pcsd.toml or PCSD_BIND_ADDR",
            address.ip()
        );
        bound = sockopt::set_ip_freebind(&socket, true).and_then(|()| net::bind(&socket, &address));
    }
    bound.map_err(|errno| {
        let port = address.port();
        match errno {
            rustix::io::Errno::ADDRINUSE => anyhow!(
                "port {port} of {} is in use by another program (pcsd, or a second rhapsody-pcsd?); stop it or set another 'port' in pcsd.toml",
                address.ip()
            ),
            rustix::io::Errno::ADDRNOTAVAIL if !address.ip().is_unspecified() => anyhow!(
                "{} is not an address of this host; correct 'addresses' in pcsd.toml",
                address.ip()
            ),
            errno => anyhow::Error::new(errno).context(format!("cannot listen on {address}")),
        }
    })?;
    net::listen(&socket, 256).map_err(|errno| match errno {
        rustix::io::Errno::ADDRINUSE => anyhow!(
            "port {} of {} is in use by another program; stop it or set another 'port' in pcsd.toml",
            address.port(),
            address.ip()
        ),
        errno => anyhow::Error::new(errno).context(format!("cannot listen on {address}")),
    })?;
    Ok(TcpListener::from_std(std::net::TcpListener::from(socket))?)
}

fn listen_unix(app: &App) -> anyhow::Result<UnixListener> {
    let path = app.paths.pcsd_socket();
    if let Some(directory) = path.parent() {
        std::fs::create_dir_all(directory).with_context(|| format!("cannot make {}", directory.display()))?;
    }
    if std::os::unix::net::UnixStream::connect(&path).is_ok() {
        bail!("another rhapsody-pcsd serves {}; stop it first", path.display());
    }
    let _ = std::fs::remove_file(&path);
    let listener =
        UnixListener::bind(&path).with_context(|| format!("cannot make the socket {}", path.display()))?;
    let group = accounts::group_id(crate::auth::GROUP);
    let is_root = rustix::process::geteuid().is_root();
    // A user namespace may not have the group. Only root can use the socket then.
    let has_group = group.is_some() && (!is_root || std::os::unix::fs::chown(&path, None, group).is_ok());
    let mode = if has_group { 0o660 } else { 0o600 };
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode))?;
    Ok(listener)
}

async fn accept_tls(
    app: Arc<App>,
    listener: TcpListener,
    slots: Arc<Slots>,
    mut stop: watch::Receiver<bool>,
) {
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            _ = stop.wait_for(|stop| *stop) => return,
        };
        let (stream, address) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                // The usual cause is a lack of descriptors, so wait for other connections to close.
                tracing::warn!("cannot accept a connection: {error}");
                tokio::time::sleep(Duration::from_millis(50)).await;
                continue;
            }
        };
        let address = address.ip().to_canonical();
        // Over the limit, close the connection at once, so that the client does not wait.
        let Some(slot) = slots.of_address(address, &app) else { continue };
        let (app, stop) = (app.clone(), stop.clone());
        let tls = tokio_rustls::TlsAcceptor::from(app.tls.config());
        tokio::spawn(async move {
            let _ = stream.set_nodelay(true);
            let timeout = Duration::from_secs(app.settings.limits.header_seconds);
            let stream = tokio::select! {
                stream = tokio::time::timeout(timeout, tls.accept(stream)) => stream,
                _ = slot.close.notified() => return,
            };
            let Ok(Ok(stream)) = stream else { return };
            let peer = Peer { name: address.to_string().into(), user: None, slot: Arc::new(slot) };
            connection(app, stream, peer, stop).await;
        });
    }
}

async fn accept_local(
    app: Arc<App>,
    listener: UnixListener,
    slots: Arc<Slots>,
    mut stop: watch::Receiver<bool>,
) {
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            _ = stop.wait_for(|stop| *stop) => return,
        };
        let Ok((stream, _)) = accepted else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        let Ok(credentials) = stream.peer_cred() else { continue };
        let Some(slot) = slots.of_user(credentials.uid()) else { continue };
        let (app, stop) = (app.clone(), stop.clone());
        tokio::spawn(async move {
            let user = match credentials.uid() {
                0 => Some(User::root()),
                uid => accounts::name_of(uid).map(|name| User::named(&name)),
            };
            let Some(user) = user else { return };
            connection(
                app,
                stream,
                Peer { name: "unix".into(), user: Some(user), slot: Arc::new(slot) },
                stop,
            )
            .await;
        });
    }
}

/// The other end of a connection.
#[derive(Clone)]
pub struct Peer {
    pub name: Arc<str>,
    /// The user of a local socket. Over TLS it is `None`, and a token identifies the user.
    pub user: Option<User>,
    pub slot: Arc<Slot>,
}

/// Serves the requests of one connection, until it closes, is evicted, or becomes an event stream.
async fn connection<S>(app: Arc<App>, stream: S, peer: Peer, mut stop: watch::Receiver<bool>)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let header_timeout = Duration::from_secs(app.settings.limits.header_seconds);
    let (slot, service_close) = (peer.slot.clone(), peer.slot.close.clone());
    let (hand_over, mut handed_over) = mpsc::channel(1);
    let service = service_fn(move |request: Request<hyper::body::Incoming>| {
        let (app, peer, close) = (app.clone(), peer.clone(), service_close.clone());
        let hand_over = hand_over.clone();
        // Box the future, so that an idle connection does not reserve its memory.
        Box::pin(async move {
            let is_get = request.method() == axum::http::Method::GET;
            let has_body = !hyper::body::Body::is_end_stream(request.body());
            let is_pcs_path =
                ["/api/", "/remote/"].iter().any(|prefix| request.uri().path().starts_with(prefix));
            let response = match is_pcs_path || pcs::find(request.uri().path()).is_some() {
                true => respond(app, peer, request, &close).await,
                false => respond_by_router(app, peer, request).await,
            };
            let mut response = with_default_headers(response);
            // A refusal may leave the body unread. hyper then closes the connection, which the client would use again.
            if has_body && response.status().as_u16() >= 400 {
                response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
            }
            if is_get && event_stream::is_event_stream(&response) {
                let _ = hand_over.try_send(Box::new(response));
                return std::future::pending().await;
            }
            Ok::<_, Infallible>(response)
        })
    });
    let mut serving = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(header_timeout)
        .max_headers(HEADERS_MAX)
        .max_buf_size(HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    let (stopping, events) = tokio::select! {
        _ = &mut serving => return,
        _ = slot.close.notified() => return,
        stopping = stop.wait_for(|stop| *stop) => (stopping.is_ok(), None),
        events = handed_over.recv() => (false, events),
    };
    if let Some(response) = events {
        let sending = Box::pin(event_stream::send(Box::new(serving.into_parts().io.into_inner()), *response));
        // Send from a new task, so that the memory of this one is freed.
        tokio::spawn(async move {
            tokio::select! {
                _ = sending => {}
                _ = slot.close.notified() => {}
            }
        });
    } else if stopping {
        std::pin::Pin::new(&mut serving).graceful_shutdown();
        let _ = serving.await;
    }
}

async fn respond_by_router(
    app: Arc<App>,
    peer: Peer,
    mut request: Request<hyper::body::Incoming>,
) -> Response<Body> {
    request.extensions_mut().insert(peer);
    match AssertUnwindSafe(crate::http::router::get(&app).oneshot(request)).catch_unwind().await {
        Ok(Ok(response)) => response,
        _ => Problem::from(rhapsody_api::messages::internal_error()).into_response(),
    }
}

/// Handles a request for one of pcs's routes.
async fn respond(
    app: Arc<App>,
    peer: Peer,
    request: Request<hyper::body::Incoming>,
    close: &Arc<Notify>,
) -> Response<Body> {
    let outbox = app.outbox.clone();
    // Dropped when the client hangs up.
    let (_connection, connected) = watch::channel(());
    let is_v2 = request.uri().path().starts_with("/api/v2/");
    let is_head = request.method() == axum::http::Method::HEAD;
    // Run in a separate task, so that a client that disconnects does not stop a change half way, and a panic becomes an
    // error response.
    let handling = tokio::spawn(async move {
        match admit(app, peer, request, connected).await {
            Ok((route, call, memory_permit)) => memory_permit.hold_during(route.call(call)).await,
            Err(reply) => reply,
        }
    });
    let reply = match handling.await {
        Ok(reply) => reply,
        Err(_) if is_v2 => Reply::v2_error(500, Some("Internal error; see the log of rhapsody-pcsd.")),
        Err(_) => Reply::new(500, crate::http::HTML, "Internal error; see the log of rhapsody-pcsd"),
    };
    let body = if is_head { Body::empty() } else { outbox.body(reply.body.clone(), close) };
    let status = StatusCode::from_u16(reply.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    (status, [(header::CONTENT_TYPE, HeaderValue::from_static(reply.content_type))], body).into_response()
}

/// Finds the route, authenticates and authorizes the user, and then reads the body.
async fn admit(
    app: Arc<App>,
    peer: Peer,
    request: Request<hyper::body::Incoming>,
    connected: watch::Receiver<()>,
) -> Result<(&'static Route, Call, MemoryPermit), Reply> {
    let (head, body) = request.into_parts();
    let path = head.uri.path();
    let is_v2 = path.starts_with("/api/v2/");
    let error = |status: u16, text: &str| {
        if is_v2 {
            Reply::v2_error(status, Some(text))
        } else {
            Reply::new(status, crate::http::HTML, text.to_owned())
        }
    };
    let Some(route) = pcs::find(path) else {
        return Err(error(404, &format!("There is no '{path}' here")));
    };
    if !route.methods.allow(&head.method) {
        return Err(error(405, &format!("Method {} is not allowed here", head.method)));
    }
    let token = admission::token(&head.headers).map(str::to_owned);
    let user = match route.access {
        Access::Public => peer.user.clone(),
        _ => Some(admission::authenticate(&app, &peer, &head.headers).await.ok_or_else(|| match is_v2 {
            true => Reply::v2_error(401, None),
            false => Reply::new(401, crate::http::HTML, r#"{"notauthorized":"true"}"#),
        })?),
    };
    let permitted = match &user {
        Some(user) => route.access.allows(user, &app.paths),
        None => route.access == Access::Public,
    };
    if !permitted {
        return Err(if is_v2 {
            Reply::v2_error(403, Some("Permission denied"))
        } else {
            Reply::new(403, crate::http::HTML, "Permission denied")
        });
    }
    let received = admission::read_body(&app, user.as_ref(), &head.headers, Body::new(body)).await;
    let (body, memory_permit) = received.map_err(|(status, reason)| error(status, &reason))?;
    let content_type = head.headers.get(header::CONTENT_TYPE);
    let call = Call {
        user: user.unwrap_or_else(|| User::in_groups("", Some(Vec::new()))),
        peer: peer.name,
        path: path.to_owned(),
        content_type: content_type.and_then(|value| Some(value.to_str().ok()?.to_owned())),
        query: head.uri.query().unwrap_or_default().to_owned(),
        body,
        token,
        connected,
        app,
    };
    Ok((route, call, memory_permit))
}

/// Converts bytes to KiB, the unit of the memory budget for large requests.
pub fn kib(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(1 << 10)).unwrap_or(u32::MAX)
}

/// Adds the headers that every response carries, unless its handler has set them.
fn with_default_headers(mut response: Response<Body>) -> Response<Body> {
    let headers = response.headers_mut();
    for (name, value) in [
        ("strict-transport-security", "max-age=63072000"),
        ("x-content-type-options", "nosniff"),
        ("x-frame-options", "SAMEORIGIN"),
        ("content-security-policy", "frame-ancestors 'self'; default-src 'self'"),
        ("x-xss-protection", "1; mode=block"),
        ("cache-control", "no-store, no-cache"),
        ("pragma", "no-cache"),
        ("referrer-policy", "no-referrer"),
    ] {
        headers.entry(HeaderName::from_static(name)).or_insert(HeaderValue::from_static(value));
    }
    response
}

#[cfg(test)]
mod tests {
    #[tokio::test]
    async fn listens_on_an_address_that_the_host_does_not_have_yet() {
        let listener = super::listen("192.0.2.77:0".parse().unwrap()).unwrap();
        assert_eq!(listener.local_addr().unwrap().ip().to_string(), "192.0.2.77");
    }
}
