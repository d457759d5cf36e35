//! The events that wake crm_mon's loop: cluster changes, keys and signals.

use crate::tools::exit::{Exit, Problem};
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

/// The optional sources of events. Signals are always a source.
pub struct Sources {
    pub cluster: bool,
    pub keys: bool,
}

/// Starts a thread for each source of events. The threads end with the process.
pub fn listen(sources: Sources) -> Result<Receiver<Event>, Problem> {
    let (sender, receiver) = mpsc::channel();
    let signals = Signals::new([SIGINT, SIGTERM, SIGHUP, SIGWINCH, SIGCONT])
        .map_err(|error| Problem::new(Exit::Error, format!("cannot wait for signals: {error}")))?;
    let signal_sender = sender.clone();
    thread::spawn(move || forward_signals(signals, &signal_sender));
    if sources.keys {
        let key_sender = sender.clone();
        thread::spawn(move || forward_keys(&key_sender));
    }
    if sources.cluster {
        thread::spawn(move || forward_cluster_changes(&sender));
    }
    Ok(receiver)
}

fn forward_signals(mut signals: Signals, sender: &Sender<Event>) {
    for signal in signals.forever() {
        let event = if matches!(signal, SIGWINCH | SIGCONT) { Event::Resized } else { Event::Quit };
        if sender.send(event).is_err() {
            return;
        }
    }
}

/// Sends each key, and then `Quit` when the user presses `q` or the terminal is closed.
fn forward_keys(sender: &Sender<Event>) {
    for key in std::io::stdin().lock().bytes().map_while(Result::ok) {
        if key == b'q' || sender.send(Event::Key(key)).is_err() {
            break;
        }
    }
    let _ = sender.send(Event::Quit);
}

/// Follows the cluster, and reconnects whenever the connection is lost.
fn forward_cluster_changes(sender: &Sender<Event>) {
    loop {
        // The error is ignored, because the main loop notices a lost connection when it reads the status.
        let _ = follow_connection(sender);
        if sender.send(Event::Changed).is_err() {
            return;
        }
        thread::sleep(RECONNECT_INTERVAL);
    }
}

/// Sends `Changed` for each cluster event until the connection is lost.
fn follow_connection(sender: &Sender<Event>) -> Result<(), ClientError> {
    let mut events = Session::connect("crm_mon")?.events(0)?;
    // The first `Changed` is sent at once, because no event covers the time before this connection.
    while sender.send(Event::Changed).is_ok() {
        while events.next(EVENT_TIMEOUT)?.is_none() {}
    }
    Ok(())
}
