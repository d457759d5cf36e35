//! Listeners to the cluster's events, and `GET /v1/events`.

mod event;
mod hub;
mod log;

pub use event::{ClusterEvent, EventKind};
pub use hub::Hub;
pub use log::LISTENERS_MAX;

use super::dispatch::{Call, HandlerResult};
use super::problem::Problem;
use super::{lock, view};
use crate::admission::{self, header_text};
use crate::app::App;
use crate::auth::User;
use crate::permissions::{Access, Permission};
use crate::serve::Peer;
use axum::body::Body;
use axum::http::{HeaderName, header};
use axum::response::IntoResponse;
use futures_util::{StreamExt, stream};
use rhapsody_api::messages;
use rhapsody_story::failover::Failover;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Notify, watch};

pub const CONTENT_TYPE: &str = "text/event-stream";
/// Proxies close idle connections, and only a write reveals a dead one.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
/// A change of permissions, ACLs or secrets applies to an open stream after this long.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time that a client has to read the end of its stream.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The secrets to hide from a user who may see events. Events cover the whole cluster, as the log does.
async fn authorize(app: &Arc<App>, user: &User) -> Result<Arc<BTreeSet<String>>, Problem> {
    if user.is_superuser() {
        return Ok(Arc::default());
    }
    if !Access::Needs(Permission::Read).allows(user, &app.paths) {
        return Err(messages::not_authorized_to_ask(&user.name).into());
    }
    let view = view::get(app, user).await?;
    if view.is_partial {
        Err(messages::not_authorized_to_see_log(&user.name).into())
    } else {
        Ok(view.hidden.clone())
    }
}

/// Returns the recent failovers, the newest first.
pub async fn failovers(app: &Arc<App>, user: &User) -> Result<Vec<Failover>, Problem> {
    authorize(app, user).await?;
    Ok(Hub::get(app).await.failovers())
}

pub struct Listener {
    app: Arc<App>,
    user: User,
    id: u64,
    gap: Option<Arc<ClusterEvent>>,
    published: watch::Receiver<bool>,
    hidden: Arc<BTreeSet<String>>,
    authorized: Instant,
    close: Arc<Notify>,
}

impl Listener {
    /// Registers a listener. The connection then counts against the limit for listeners instead of that of its address,
    /// and it ends with the listener.
    pub async fn new(
        app: &Arc<App>,
        user: &User,
        peer: &Peer,
        last_event_id: Option<&str>,
    ) -> Result<Listener, Problem> {
        let hidden = authorize(app, user).await?;
        let hub = Hub::get(app).await;
        let (mut log, close) = (lock(&hub.log), peer.slot.close.clone());
        let (position, gap) = log.position_after(last_event_id);
        let id = log.register(position, &user.name, close.clone());
        let id = id.ok_or_else(|| Problem::refused(429, "there are too many event listeners"))?;
        peer.slot.release();
        let (gap, published) = (gap.map(Arc::new), hub.published.subscribe());
        Ok(Listener {
            app: app.clone(),
            user: user.clone(),
            id,
            gap,
            published,
            hidden,
            authorized: Instant::now(),
            close,
        })
    }

    /// Returns the next events, or an empty list after a quiet period. Returns `None` if the listener fell behind or
    /// lost its permission.
    pub async fn next(&mut self) -> Option<Vec<Arc<ClusterEvent>>> {
        if let Some(gap) = self.gap.take() {
            return Some(vec![gap]);
        }
        let batch = loop {
            let batch = lock(&self.app.v1.events.log).read(self.id)?;
            if !batch.is_empty() || tokio::time::timeout(KEEP_ALIVE, self.published.changed()).await.is_err()
            {
                break batch;
            }
        };
        if !batch.is_empty() && self.authorized.elapsed() > RECHECK_INTERVAL {
            match Box::pin(authorize(&self.app, &self.user)).await {
                Ok(hidden) => self.hidden = hidden,
                Err(problem) if problem.status == 403 => return None,
                // The cluster is stopping, and the listener should still receive those events.
                Err(_) => {}
            }
            self.authorized = Instant::now();
        }
        Some(if self.hidden.is_empty() {
            batch
        } else {
            batch.iter().map(|event| Arc::new(event.without_secrets(&self.hidden))).collect()
        })
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        lock(&self.app.v1.events.log).unregister(self.id);
        let close = self.close.clone();
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(async move {
                tokio::time::sleep(CLOSE_TIMEOUT).await;
                close.notify_one();
            });
        }
    }
}

struct Stream {
    listener: Listener,
    /// The kinds to send. An empty list means all.
    kinds: Vec<EventKind>,
    /// The stream ends when this token is revoked or expires.
    token: Option<String>,
}

impl Stream {
    async fn next(&mut self) -> Option<String> {
        let started = Instant::now();
        loop {
            let batch = self.listener.next().await?;
            if let Some(token) = &self.token {
                admission::owner(&self.listener.app, token).await?;
            }
            let is_wanted =
                |kind| self.kinds.is_empty() || kind == EventKind::Gap || self.kinds.contains(&kind);
            let frames: String =
                batch.iter().filter(|event| is_wanted(event.kind)).map(|event| event.frame()).collect();
            if !frames.is_empty() {
                return Some(frames);
            }
            if started.elapsed() >= KEEP_ALIVE {
                return Some(":\n\n".to_owned());
            }
        }
    }
}

pub(super) async fn stream(call: Call) -> HandlerResult {
    let last =
        header_text(&call.headers, HeaderName::from_static("last-event-id")).filter(|id| !id.is_empty());
    let listener = Listener::new(&call.app, &call.user, &call.peer, last).await?;
    let token = admission::token(&call.headers).filter(|_| call.peer.user.is_none()).map(str::to_owned);
    let state = Stream { listener, kinds: call.query.kinds(), token };
    let frames = stream::unfold(state, |mut state| async move { Some((state.next().await?, state)) });
    let body = stream::iter(["retry: 1000\n\n".to_owned()]).chain(frames).map(Ok::<_, Infallible>);
    Ok(([(header::CONTENT_TYPE, CONTENT_TYPE)], Body::from_stream(body)).into_response())
}
