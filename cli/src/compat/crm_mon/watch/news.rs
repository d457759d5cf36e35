//! What wakes a watching crm_mon: the cluster, keys, signals.

use crate::compat::exit::{Exit, Problem};
use rhapsody_client::ClientError;
use rhapsody_engine::session::Session;
use signal_hook::consts::{SIGCONT, SIGHUP, SIGINT, SIGTERM, SIGWINCH};
use signal_hook::iterator::Signals;
use std::io::Read;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

/// Between attempts to reach a cluster that is away.
const PAUSE: Duration = Duration::from_secs(1);
/// Nothing comes of it when nothing has happened for so long.
const PATIENCE: Duration = Duration::from_secs(3600);

pub enum News {
    /// Something happened in the cluster, or it went away or came back.
    Changed,
    Key(u8),
    /// The terminal has another size, or is ours again.
    Resized,
    Quit,
}

/// The threads end with the program.
pub fn listen(cluster: bool, keys: bool) -> Result<Receiver<News>, Problem> {
    let (tell, news) = mpsc::channel();
    let mut signals = Signals::new([SIGINT, SIGTERM, SIGHUP, SIGWINCH, SIGCONT])
        .map_err(|error| Problem::new(Exit::Error, format!("cannot wait for signals: {error}")))?;
    let from_signals = tell.clone();
    thread::spawn(move || {
        for signal in signals.forever() {
            let news = if matches!(signal, SIGWINCH | SIGCONT) { News::Resized } else { News::Quit };
            if from_signals.send(news).is_err() {
                return;
            }
        }
    });
    if keys {
        let from_keys = tell.clone();
        thread::spawn(move || {
            let pressed = std::io::stdin().lock().bytes().map_while(Result::ok);
            let pressed = pressed.take_while(|key| *key != b'q');
            pressed.map(|key| from_keys.send(News::Key(key))).take_while(Result::is_ok).for_each(drop);
            // It was asked for, or the terminal is gone.
            let _ = from_keys.send(News::Quit);
        });
    }
    if cluster {
        thread::spawn(move || {
            loop {
                // Whether the cluster is there is seen by who reads its state then.
                let _ = follow(&tell);
                if tell.send(News::Changed).is_err() {
                    return;
                }
                thread::sleep(PAUSE);
            }
        });
    }
    Ok(news)
}

/// As long as the connection lasts.
fn follow(tell: &Sender<News>) -> Result<(), ClientError> {
    let mut events = Session::connect("crm_mon")?.events(0)?;
    // The first news is that it is there: what has happened before this connection is told by no event.
    while tell.send(News::Changed).is_ok() {
        while events.next(PATIENCE)?.is_none() {}
    }
    Ok(())
}
