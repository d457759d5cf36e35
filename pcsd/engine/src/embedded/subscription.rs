//! Streams the core's events to a subscriber.

use super::READ_TIMEOUT;
use super::connection::Connection;
use crate::types::SUBSCRIPTION_CAPACITY;
use crate::{EngineError, Result, Subscription};
use rhapsody_reports::core::{Event, Request, Response};
use std::path::Path;
use tokio::sync::mpsc;

/// Subscribes to the events numbered above `since`. A subscription has its own connection, which closes when the
/// subscription ends.
pub async fn open(socket: &Path, since: u64) -> Result<Subscription> {
    let connection = Connection::open(socket).await?;
    let mut responses = connection.stream(Request::Events { since }).await?;
    // Once the first response has arrived, no event can be missed.
    let first = match tokio::time::timeout(READ_TIMEOUT, responses.recv()).await {
        Ok(Some(Response::Error(error))) => return Err(EngineError::Core(error)),
        Ok(first) => first,
        Err(_) => return Err(EngineError::Timeout(READ_TIMEOUT)),
    };
    let (subscriber, subscription) = mpsc::channel(SUBSCRIPTION_CAPACITY);
    tokio::spawn(async move {
        forward_events(first, &mut responses, &subscriber).await;
        drop(connection);
    });
    Ok(subscription)
}

/// Passes on the events among `first` and the further responses, until the core or the subscriber closes.
async fn forward_events(
    first: Option<Response>,
    responses: &mut mpsc::Receiver<Response>,
    subscriber: &mpsc::Sender<Event>,
) {
    let mut next = first;
    while let Some(response) = next {
        if let Response::Event(event) = response
            && subscriber.send(event).await.is_err()
        {
            break;
        }
        next = tokio::select! {
            response = responses.recv() => response,
            () = subscriber.closed() => None,
        };
    }
}
