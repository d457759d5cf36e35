//! `crm_mon` without `-1`: shows the status again after each change. On a terminal, keys select the sections. In the
//! background, the status goes to a file, or an external agent is called for each operation.

mod daemonize;
mod events;
mod keys;
mod operations;
mod screen;

use super::options::{Config, Format};
use super::{Snapshot, render, write_output};
use crate::tools::exit::{Exit, Outcome, Problem};
use events::{Event, Sources};
use rhapsody_cib::Cib;
use screen::Screen;
use std::io::IsTerminal;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

/// Changes come in bursts. This delay lets a burst end, so that only its final state is shown.
const BURST_DELAY: Duration = Duration::from_millis(100);

/// In raw mode these arrive as keys, not as signals.
const CTRL_C: u8 = 0x03;
const CTRL_Z: u8 = 0x1a;

const WAITING_NOTICE: &str = "Waiting until cluster is available on this node ...";
const RECONNECTING_NOTICE: &str = "Connection to the cluster-daemons terminated\nReconnecting...";

/// The destination of the status.
enum Destination {
    /// The interactive full-screen display.
    Screen(Screen),
    /// Prints each status after the previous one, for a pipe or a simple terminal.
    Lines,
    /// Replaces the file of `--output-to`.
    File,
    /// Prints nothing, and only calls the external agent.
    AgentOnly,
}

impl Destination {
    fn open(config: &Config) -> Result<Destination, Problem> {
        let is_terminal = std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
        Ok(if config.output_file.is_some() {
            Destination::File
        } else if config.external_agent.is_some() {
            Destination::AgentOnly
        } else if config.interactive && config.format == Format::Text && is_terminal {
            Destination::Screen(Screen::open()?)
        } else {
            Destination::Lines
        })
    }

    fn is_screen(&self) -> bool {
        matches!(self, Destination::Screen(_))
    }
}

/// The state of the loop.
struct Watch<'a> {
    /// The command line, which the XML output repeats.
    words: &'a [String],
    config: Config,
    destination: Destination,
    /// The previous CIB, for finding the operations that have ended since.
    last_cib: Option<Cib>,
    /// The inputs of `rendered`. Its CIB is empty until the cluster has been reached.
    last_snapshot: Snapshot,
    /// The last rendered status. It is retained while the cluster is unreachable.
    rendered: String,
    is_disconnected: bool,
    /// Whether the list of keys is on the screen.
    shows_keys: bool,
}

pub fn run(mut config: Config, words: &[String]) -> Outcome {
    if config.daemonize {
        if !daemonize::is_background_process() {
            return daemonize::start_background_process(words);
        }
        daemonize::detach(config.pid_file.as_deref())?;
    }
    let destination = Destination::open(&config)?;
    let is_live = std::env::var_os("CIB_file").is_none_or(|file| file.is_empty());
    let receiver = events::listen(Sources { cluster: is_live, keys: destination.is_screen() })?;
    config.show.colours = destination.is_screen() && crate::colour::is_enabled();
    let mut watch = Watch {
        words,
        config,
        destination,
        last_cib: None,
        last_snapshot: Snapshot::default(),
        rendered: String::new(),
        is_disconnected: false,
        shows_keys: false,
    };
    watch.run_loop(&receiver)
}

impl Watch<'_> {
    /// Handles events until a key or a signal ends the program.
    fn run_loop(&mut self, receiver: &Receiver<Event>) -> Outcome {
        self.refresh()?;
        loop {
            let events = match receiver.recv_timeout(self.config.interval) {
                Ok(Event::Changed) => self.refresh_after_burst(receiver)?,
                Ok(event) => vec![event],
                Err(RecvTimeoutError::Timeout) => {
                    self.refresh()?;
                    continue;
                }
                Err(RecvTimeoutError::Disconnected) => return Ok(Exit::Ok),
            };
            for event in events {
                match event {
                    Event::Quit | Event::Key(CTRL_C) => return Ok(Exit::Ok),
                    Event::Key(key) => self.handle_key(key)?,
                    Event::Resized | Event::Changed => self.draw()?,
                }
            }
        }
    }

    /// Refreshes once for a burst of changes, and returns the other events that have arrived meanwhile.
    fn refresh_after_burst(&mut self, receiver: &Receiver<Event>) -> Result<Vec<Event>, Problem> {
        std::thread::sleep(BURST_DELAY);
        let other_events = receiver.try_iter().filter(|event| !matches!(event, Event::Changed)).collect();
        self.refresh()?;
        Ok(other_events)
    }

    fn handle_key(&mut self, key: u8) -> Result<(), Problem> {
        if let (CTRL_Z, Destination::Screen(screen)) = (key, &mut self.destination) {
            screen.suspend()?;
            return self.draw();
        }
        let is_option_key = keys::press(&mut self.config.show, key);
        self.shows_keys = key == b'?' || (self.shows_keys && is_option_key);
        // Forget the CIB, so that `refresh` sees a change and renders the status with the new options.
        self.last_snapshot.cib_text.clear();
        self.refresh()
    }

    /// Reads the status, and shows it if it has changed. A screen is always redrawn, because it shows the current time.
    ///
    /// Any error in reading counts as a lost connection and does not end the program, because crm_mon must outlast a
    /// restart of the cluster.
    fn refresh(&mut self) -> Result<(), Problem> {
        let was_disconnected = self.is_disconnected;
        let snapshot = Snapshot::from_store(&self.config).ok();
        self.is_disconnected = snapshot.is_none();
        let has_changed = self.is_disconnected != was_disconnected
            || snapshot.as_ref().is_some_and(|snapshot| *snapshot != self.last_snapshot);
        if !has_changed && !self.destination.is_screen() {
            return Ok(());
        }
        if let Some(snapshot) = snapshot {
            self.notify_agent(&snapshot);
            self.rendered = render(&snapshot.status(&self.config)?, &self.config, self.words);
            self.last_snapshot = snapshot;
        }
        self.draw()
    }

    /// Runs the external agent for each operation that has ended since the previous snapshot. The first snapshot only
    /// serves as the baseline. A CIB that cannot be parsed is skipped here, and reported when it is rendered.
    fn notify_agent(&mut self, snapshot: &Snapshot) {
        let Some(agent) = &self.config.external_agent else { return };
        let Ok(cib) = Cib::parse(&snapshot.cib_text) else { return };
        if let Some(last_cib) = &self.last_cib {
            let mut ended = operations::ended_operations(last_cib, &cib);
            if self.config.watch_fencing {
                let last_history = &self.last_snapshot.fence_history;
                ended.extend(operations::ended_fence_actions(last_history, &snapshot.fence_history));
            }
            for operation in ended {
                operation.notify(agent, self.config.external_recipient.as_deref().unwrap_or_default());
            }
        }
        self.last_cib = Some(cib);
    }

    fn draw(&mut self) -> Result<(), Problem> {
        let notice =
            if self.last_snapshot.cib_text.is_empty() { WAITING_NOTICE } else { RECONNECTING_NOTICE };
        match &mut self.destination {
            Destination::Screen(screen) if self.shows_keys => screen.draw(&keys::help(&self.config.show)),
            // The last known status stays below the message.
            Destination::Screen(screen) if self.is_disconnected => {
                screen.draw(&format!("{notice}\n\n{}", self.rendered))
            }
            Destination::Screen(screen) => screen.draw(&self.rendered),
            Destination::Lines if self.is_disconnected => say!("{notice}\n"),
            Destination::Lines => say!("{}", self.rendered),
            Destination::File if !self.is_disconnected => write_output(&self.config, &self.rendered)?,
            Destination::File | Destination::AgentOnly => {}
        }
        Ok(())
    }
}
