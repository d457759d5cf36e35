//! The events that wake crm_mon's loop: cluster changes, keys and signals.

use crate::compat::exit::{Exit, Problem};
use rhapsody_client::ClientError;
use rhapsody_engine::session::Session;
use signal_hook::consts::{SIGCONT, SIGHUP, SIGINT, SIGTERM, SIGWINCH};
use signal_hook::iterator::Signals;
use std::io::Read;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

/// The interval between attempts to connect to the cluster.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout of one wait for a cluster event. When it expires, the wait simply starts again.
const EVENT_TIMEOUT: Duration = Duration::from_secs(3600);

pub enum Event {
    /// The cluster has changed, or the connection was lost or established.
    Changed,
    Key(u8),
    /// The terminal was resized, or the process was continued after a suspension.
    Resized,
    Quit,
}

/// Starts a thread for signals, and on request for cluster events and for keys. The threads end with the process.
pub fn listen(cluster: bool, keys: bool) -> Result<Receiver<Event>, Problem> {
    let (sender, receiver) = mpsc::channel();
    let mut signals = Signals::new([SIGINT, SIGTERM, SIGHUP, SIGWINCH, SIGCONT])
        .map_err(|error| Problem::new(Exit::Error, format!("cannot wait for signals: {error}")))?;
    let from_signals = sender.clone();
    thread::spawn(move || {
        for signal in signals.forever() {
            let event = if matches!(signal, SIGWINCH | SIGCONT) { Event::Resized } else { Event::Quit };
            if from_signals.send(event).is_err() {
                return;
            }
        }
    });
    if keys {
        let from_keys = sender.clone();
        thread::spawn(move || {
            let pressed = std::io::stdin().lock().bytes().map_while(Result::ok);
            let pressed = pressed.take_while(|key| *key != b'q');
            pressed.map(|key| from_keys.send(Event::Key(key))).take_while(Result::is_ok).for_each(drop);
            // The user pressed `q`, or the terminal was closed.
            let _ = from_keys.send(Event::Quit);
        });
    }
    if cluster {
        thread::spawn(move || {
            loop {
                // The error is ignored, because the main loop notices a lost connection when it reads the status.
                let _ = follow(&sender);
                if sender.send(Event::Changed).is_err() {
                    return;
                }
                thread::sleep(RECONNECT_INTERVAL);
            }
        });
    }
    Ok(receiver)
}

/// Sends `Changed` for each cluster event until the connection is lost.
fn follow(sender: &Sender<Event>) -> Result<(), ClientError> {
    let mut events = Session::connect("crm_mon")?.events(0)?;
    // The first `Changed` is sent at once, because no event covers the time before this connection.
    while sender.send(Event::Changed).is_ok() {
        while events.next(EVENT_TIMEOUT)?.is_none() {}
    }
    Ok(())
}
