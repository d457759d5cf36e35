//! Accepts connections over TLS and on the local socket, within the limits of [`Slots`].

use super::{bind, serve_connection};
use crate::app::App;
use crate::http::admission::Peer;
use crate::http::admission::connection_limits::Slots;
use crate::run::events::LISTENERS_MAX;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, UnixListener};
use tokio::sync::watch;

/// After SIGTERM, requests in flight may go on for this long.
const SHUTDOWN_GRACE: Duration = Duration::from_millis(500);
/// The pause after a failed `accept`. The usual cause is a lack of descriptors, until other connections close.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);
/// The descriptors that are reserved for files and for requests to other hosts.
const SPARE_DESCRIPTORS: usize = 2048;

/// The listening sockets, bound but not yet serving.
pub struct Listeners {
    tcp: Vec<TcpListener>,
    unix: UnixListener,
}

impl Listeners {
    pub fn bind(app: &App) -> anyhow::Result<Listeners> {
        raise_descriptor_limit(app);
        Ok(Listeners { tcp: bind::tcp(&app.settings)?, unix: bind::unix(app)? })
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
    let limit = getrlimit(Resource::Nofile);
    let needed = app.settings.limits.connections.saturating_add(LISTENERS_MAX + SPARE_DESCRIPTORS);
    let current =
        limit.current.map(|current| current.max(needed as u64).min(limit.maximum.unwrap_or(u64::MAX)));
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current, ..limit }) {
        tracing::warn!("cannot raise the limit of open files: {error}");
    }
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
                tracing::warn!("cannot accept a connection: {error}");
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        let address = address.ip().to_canonical();
        if !app.settings.site.clients.admit(address) {
            tracing::debug!("{address} is refused by IPAddressDeny of pcsd.service");
            continue;
        }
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
            let peer = Peer { name: address.to_string().into(), uid: None, slot: Arc::new(slot) };
            serve_connection(app, stream, peer, stop).await;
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
            tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
            continue;
        };
        let Ok(credentials) = stream.peer_cred() else { continue };
        let Some(slot) = slots.of_user(credentials.uid()) else { continue };
        let (app, stop) = (app.clone(), stop.clone());
        tokio::spawn(async move {
            let peer = Peer { name: "unix".into(), uid: Some(credentials.uid()), slot: Arc::new(slot) };
            serve_connection(app, stream, peer, stop).await;
        });
    }
}
