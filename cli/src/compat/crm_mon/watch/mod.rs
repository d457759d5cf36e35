//! `crm_mon` without `-1`: shows the status again after each change. On a terminal, keys select the sections. In the
//! background, the status goes to a file, or an external agent is called for each operation.

mod daemonize;
mod events;
mod keys;
mod operations;
mod screen;

pub use daemonize::daemonize;

use super::options::{Config, Form};
use super::{read, render, status, write};
use crate::compat::exit::{Exit, Outcome, Problem};
use events::Event;
use rhapsody_api::core::FenceEvent;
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
    Screen(Screen),
    /// Prints each status after the previous one, for a pipe or a simple terminal.
    Lines,
    File,
    /// Prints nothing, and only calls the external agent.
    AgentOnly,
}

struct Watch<'a> {
    words: &'a [String],
    config: Config,
    destination: Destination,
    /// The previous CIB, for finding the operations that have ended since.
    last_cib: Option<Cib>,
    last_text: String,
    last_fencing: Vec<FenceEvent>,
    /// The last rendered status. It is retained while the cluster is unreachable.
    shown: String,
    is_disconnected: bool,
    /// Whether the list of keys is on the screen.
    shows_keys: bool,
}

pub fn run(config: Config, words: &[String]) -> Outcome {
    let at_terminal = std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
    let destination = if config.to.is_some() {
        Destination::File
    } else if config.agent.is_some() {
        Destination::AgentOnly
    } else if config.fancy && config.form == Form::Text && at_terminal {
        Destination::Screen(Screen::open()?)
    } else {
        Destination::Lines
    };
    let is_live = std::env::var_os("CIB_file").is_none_or(|file| file.is_empty());
    let receiver = events::listen(is_live, matches!(destination, Destination::Screen(_)))?;
    let mut watch = Watch {
        words,
        config,
        destination,
        last_cib: None,
        last_text: String::new(),
        last_fencing: Vec::new(),
        shown: String::new(),
        is_disconnected: false,
        shows_keys: false,
    };
    watch.config.show.colours =
        matches!(watch.destination, Destination::Screen(_)) && crate::colour::is_enabled();
    watch.run_loop(&receiver)
}

impl Watch<'_> {
    /// Handles events until a key or a signal ends the program.
    fn run_loop(&mut self, receiver: &Receiver<Event>) -> Outcome {
        self.refresh()?;
        loop {
            match receiver.recv_timeout(self.config.interval) {
                Ok(Event::Quit | Event::Key(CTRL_C)) | Err(RecvTimeoutError::Disconnected) => {
                    return Ok(Exit::Ok);
                }
                Ok(Event::Key(key)) => self.handle_key(key)?,
                Ok(Event::Resized) => self.draw()?,
                Ok(Event::Changed) => {
                    std::thread::sleep(BURST_DELAY);
                    let mut deferred = Vec::new();
                    deferred.extend(receiver.try_iter().filter(|event| !matches!(event, Event::Changed)));
                    self.refresh()?;
                    for event in deferred {
                        match event {
                            Event::Quit | Event::Key(CTRL_C) => return Ok(Exit::Ok),
                            Event::Key(key) => self.handle_key(key)?,
                            Event::Resized | Event::Changed => self.draw()?,
                        }
                    }
                }
                Err(RecvTimeoutError::Timeout) => self.refresh()?,
            }
        }
    }

    fn handle_key(&mut self, key: u8) -> Result<(), Problem> {
        if let (CTRL_Z, Destination::Screen(screen)) = (key, &mut self.destination) {
            screen.suspend()?;
            return self.draw();
        }
        let is_option_key = keys::press(&mut self.config, key);
        self.shows_keys = key == b'?' || (self.shows_keys && is_option_key);
        self.last_text.clear();
        self.refresh()
    }

    /// Reads the status, and shows it if it has changed.
    fn refresh(&mut self) -> Result<(), Problem> {
        match read(&self.config) {
            Ok((text, fencing)) => {
                let was_disconnected = std::mem::replace(&mut self.is_disconnected, false);
                // A screen is redrawn even without a change, because it shows the current time.
                if text == self.last_text
                    && fencing == self.last_fencing
                    && !was_disconnected
                    && !matches!(self.destination, Destination::Screen(_))
                {
                    return Ok(());
                }
                self.notify_agent(&text, &fencing);
                self.last_fencing.clone_from(&fencing);
                let status = status(&text, fencing, &self.config)?;
                self.shown = render(&status, &self.config, self.words);
                self.last_text = text;
                self.draw()
            }
            Err(_) if self.is_disconnected && !matches!(self.destination, Destination::Screen(_)) => Ok(()),
            Err(_) => {
                self.is_disconnected = true;
                self.draw()
            }
        }
    }

    fn notify_agent(&mut self, text: &str, fencing: &[FenceEvent]) {
        let Some(agent) = &self.config.agent else { return };
        let Ok(cib) = Cib::parse(text) else { return };
        if let Some(last_cib) = &self.last_cib {
            let recipient = self.config.recipient.as_deref().unwrap_or_default();
            let mut ended = operations::ended(last_cib, &cib);
            if self.config.watch_fencing {
                ended.extend(operations::fenced(&self.last_fencing, fencing));
            }
            ended.iter().for_each(|operation| operation.notify(agent, recipient));
        }
        self.last_cib = Some(cib);
    }

    fn draw(&mut self) -> Result<(), Problem> {
        let notice = match self.last_text.is_empty() {
            true => WAITING_NOTICE,
            false => RECONNECTING_NOTICE,
        };
        match &mut self.destination {
            Destination::Screen(screen) if self.shows_keys => screen.draw(&keys::help(&self.config)),
            // The last known status stays below the message.
            Destination::Screen(screen) if self.is_disconnected => {
                screen.draw(&format!("{notice}\n\n{}", self.shown))
            }
            Destination::Screen(screen) => screen.draw(&self.shown),
            Destination::Lines if self.is_disconnected => say!("{notice}\n"),
            Destination::Lines => say!("{}", self.shown),
            Destination::File if !self.is_disconnected => write(&self.config, &self.shown)?,
            Destination::File | Destination::AgentOnly => {}
        }
        Ok(())
    }
}
