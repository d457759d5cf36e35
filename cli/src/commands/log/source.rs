//! The new events of one node, for `--follow`.

use crate::client::{Live, Remote, error_of};
use rhapsody_client::ClientError;
use rhapsody_engine::session::Session;
use rhapsody_reports::core::Event;
use rhapsody_requests::EVENTS;
use rhapsody_requests::journal::Events;
use std::time::Duration;

/// The timeout of one wait for the local engine. When it expires, the wait starts again.
const EVENT_TIMEOUT: Duration = Duration::from_secs(3600);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const POLL_TIMEOUT: Duration = Duration::from_secs(10);

/// Waits for the next events, of which there may be none.
pub type Source = Box<dyn FnMut() -> Result<Vec<Event>, String>>;

/// Returns the events after number `since`. Each node has its own numbers, so a source never changes its host.
pub fn open(remote: Option<&Remote>, since: u64) -> Result<Source, String> {
    match remote {
        Some(remote) => Ok(poll(remote.chosen().ok_or("no host has answered")?, since)),
        None => subscribe(since),
    }
}

fn subscribe(since: u64) -> Result<Source, String> {
    let explain = |error: ClientError| {
        format!("{error}\n--follow needs --host, or root on a node of a running cluster")
    };
    let mut events = Session::connect("rhapsody log").and_then(|core| core.events(since)).map_err(explain)?;
    Ok(Box::new(move || events.next(EVENT_TIMEOUT).map(Vec::from_iter).map_err(explain)))
}

fn poll(host: Live, mut since: u64) -> Source {
    Box::new(move || {
        std::thread::sleep(POLL_INTERVAL);
        let request = Events { since, limit: None };
        let task = host.run_for(EVENTS, &request, POLL_TIMEOUT).map_err(|error| error.to_string())?;
        if let Some(error) = error_of(&task.reports) {
            return Err(error.message.clone());
        }
        let page = EVENTS.answer(task.result)?;
        since = page.next;
        Ok(page.events)
    })
}
