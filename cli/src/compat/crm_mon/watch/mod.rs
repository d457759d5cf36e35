//! `crm_mon` without `-1`: the state is shown again with each change. At a terminal keys choose what
//! is shown; in the background it goes to a file, or to a program that hears of operations.

mod daemonize;
mod keys;
mod news;
mod operations;
mod screen;

pub use daemonize::daemonize;

use super::options::{Asked, Form};
use super::{read, render, status, write};
use crate::compat::exit::{Exit, Outcome, Problem};
use news::News;
use rhapsody_api::core::FenceEvent;
use rhapsody_cib::Cib;
use screen::Screen;
use std::io::IsTerminal;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

/// Changes come in bursts; only the last of one is shown.
const BURST: Duration = Duration::from_millis(100);

/// In raw mode these arrive as keys, not as signals.
const CTRL_C: u8 = 0x03;
const CTRL_Z: u8 = 0x1a;

const NOT_YET: &str = "Waiting until cluster is available on this node ...";
const LOST: &str = "Connection to the cluster-daemons terminated\nReconnecting...";

/// Where the state goes.
enum To {
    Screen(Screen),
    /// One after the other, for a pipe or a simple terminal.
    Lines,
    File,
    /// Only the external agent is told.
    Nobody,
}

struct Watch<'a> {
    words: &'a [String],
    asked: Asked,
    to: To,
    /// The CIB as it was last seen.
    last: Option<Cib>,
    last_text: String,
    last_fencing: Vec<FenceEvent>,
    /// What is shown, or was when the cluster went away.
    shown: String,
    is_away: bool,
    /// The list of keys is on the screen.
    choosing: bool,
}

pub fn run(asked: Asked, words: &[String]) -> Outcome {
    let at_terminal = std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
    let to = match () {
        () if asked.to.is_some() => To::File,
        () if asked.agent.is_some() => To::Nobody,
        () if asked.fancy && asked.form == Form::Text && at_terminal => To::Screen(Screen::open()?),
        () => To::Lines,
    };
    let is_live = std::env::var_os("CIB_file").is_none_or(|file| file.is_empty());
    let news = news::listen(is_live, matches!(to, To::Screen(_)))?;
    let mut watch = Watch {
        words,
        asked,
        to,
        last: None,
        last_text: String::new(),
        last_fencing: Vec::new(),
        shown: String::new(),
        is_away: false,
        choosing: false,
    };
    watch.asked.show.colours = matches!(watch.to, To::Screen(_)) && crate::colour::is_wanted();
    watch.until_told(&news)
}

impl Watch<'_> {
    /// Until somebody ends it.
    fn until_told(&mut self, news: &Receiver<News>) -> Outcome {
        self.look()?;
        loop {
            match news.recv_timeout(self.asked.interval) {
                Ok(News::Quit | News::Key(CTRL_C)) | Err(RecvTimeoutError::Disconnected) => {
                    return Ok(Exit::Ok);
                }
                Ok(News::Key(key)) => self.pressed(key)?,
                Ok(News::Resized) => self.draw()?,
                Ok(News::Changed) => {
                    std::thread::sleep(BURST);
                    let mut later = Vec::new();
                    later.extend(news.try_iter().filter(|news| !matches!(news, News::Changed)));
                    self.look()?;
                    for news in later {
                        match news {
                            News::Quit | News::Key(CTRL_C) => return Ok(Exit::Ok),
                            News::Key(key) => self.pressed(key)?,
                            News::Resized | News::Changed => self.draw()?,
                        }
                    }
                }
                Err(RecvTimeoutError::Timeout) => self.look()?,
            }
        }
    }

    fn pressed(&mut self, key: u8) -> Result<(), Problem> {
        if let (CTRL_Z, To::Screen(screen)) = (key, &mut self.to) {
            screen.suspend()?;
            return self.draw();
        }
        let is_choice = keys::press(&mut self.asked, key);
        self.choosing = key == b'?' || (self.choosing && is_choice);
        self.last_text.clear();
        self.look()
    }

    /// Reads the state, and shows it if there is something new.
    fn look(&mut self) -> Result<(), Problem> {
        match read(&self.asked) {
            Ok((text, fencing)) => {
                let was_away = std::mem::replace(&mut self.is_away, false);
                // A screen also shows that time goes on.
                if text == self.last_text
                    && fencing == self.last_fencing
                    && !was_away
                    && !matches!(self.to, To::Screen(_))
                {
                    return Ok(());
                }
                self.tell_agent(&text, &fencing);
                self.last_fencing.clone_from(&fencing);
                let status = status(&text, fencing, &self.asked)?;
                self.shown = render(&status, &self.asked, self.words);
                self.last_text = text;
                self.draw()
            }
            Err(_) if self.is_away && !matches!(self.to, To::Screen(_)) => Ok(()),
            Err(_) => {
                self.is_away = true;
                self.draw()
            }
        }
    }

    fn tell_agent(&mut self, text: &str, fencing: &[FenceEvent]) {
        let Some(agent) = &self.asked.agent else { return };
        let Ok(cib) = Cib::parse(text) else { return };
        if let Some(last) = &self.last {
            let recipient = self.asked.recipient.as_deref().unwrap_or_default();
            let mut ended = operations::ended(last, &cib);
            if self.asked.watch_fencing {
                ended.extend(operations::fenced(&self.last_fencing, fencing));
            }
            ended.iter().for_each(|operation| operation.tell(agent, recipient));
        }
        self.last = Some(cib);
    }

    fn draw(&mut self) -> Result<(), Problem> {
        let away = match self.last_text.is_empty() {
            true => NOT_YET,
            false => LOST,
        };
        match &mut self.to {
            To::Screen(screen) if self.choosing => screen.draw(&keys::help(&self.asked)),
            // What was last known stays below.
            To::Screen(screen) if self.is_away => screen.draw(&format!("{away}\n\n{}", self.shown)),
            To::Screen(screen) => screen.draw(&self.shown),
            To::Lines if self.is_away => say!("{away}\n"),
            To::Lines => say!("{}", self.shown),
            To::File if !self.is_away => write(&self.asked, &self.shown)?,
            To::File | To::Nobody => {}
        }
        Ok(())
    }
}
