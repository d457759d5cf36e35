//! The variables of sbd's file that say when a node starts and how it goes down.
//!
//! No other node relies on them, so a bad value keeps its default and is reported, and the node still starts.

use crate::format::Command;
use crate::sysconfig;
use rhapsody_host::Paths;
use rhapsody_text::input::{self, Kind};

/// The limit of ignored settings that are reported. Each is cut to [`IGNORED_CHARS_MAX`].
const IGNORED_MAX: usize = 16;
const IGNORED_CHARS_MAX: usize = 80;

/// The value of `SBD_DELAY_START`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delay {
    Seconds(u32),
    /// As long as the `msgwait` timeout.
    Msgwait,
}

/// The settings of sbd's file that concern only this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Policy {
    /// `SBD_DELAY_START`.
    pub start_delay: Delay,
    /// `SBD_TIMEOUT_ACTION`: the action at a timeout, as the pill with the same effect.
    pub timeout_action: Command,
    /// Whether cached data is written to disk before the timeout action.
    pub flushes: bool,
    /// `-C` in `SBD_OPTS`: the watchdog's timeout during a crash dump; 0 stops it.
    pub dump_timeout_s: u32,
    /// Unknown variables, bad values and unsupported options.
    pub ignored: Vec<String>,
}

/// A setting is unknown or unsupported, or has an invalid value.
struct Unusable;

impl Policy {
    /// Returns the defaults if the file cannot be read. [`sysconfig::Settings::read`] reports that error.
    pub fn read(paths: &Paths) -> Policy {
        Policy::parse(&input::file(sysconfig::path(paths), Kind::Settings).unwrap_or_default())
    }

    /// Parses the text of the file.
    pub fn parse(text: &str) -> Policy {
        let mut policy = Policy {
            start_delay: Delay::Seconds(0),
            timeout_action: Command::Reset,
            flushes: true,
            dump_timeout_s: 0,
            ignored: Vec::new(),
        };
        let variables = sysconfig::variables(text);
        for (name, value) in variables.iter().filter(|(name, _)| name.starts_with("SBD_")) {
            if policy.set_variable(name, value.trim()).is_err() {
                policy.ignore(&format!("{name}={value}"));
            }
        }
        // Last, because options take precedence over variables.
        policy.set_options(variables.get("SBD_OPTS").map_or("", String::as_str));
        policy
    }

    /// Applies a variable. An empty one keeps its default, and a known one that is no part of the policy is skipped.
    fn set_variable(&mut self, name: &str, value: &str) -> Result<(), Unusable> {
        if value.is_empty() {
            return Ok(());
        }
        match name {
            "SBD_DELAY_START" => self.start_delay = parse_delay(value).ok_or(Unusable)?,
            "SBD_TIMEOUT_ACTION" => self.set_action(value)?,
            _ if rhapsody_options::SBD.iter().any(|known| known.name == name) => {}
            _ => return Err(Unusable),
        }
        Ok(())
    }

    /// Applies a value of `SBD_TIMEOUT_ACTION`. It changes nothing if any word of it is invalid.
    fn set_action(&mut self, value: &str) -> Result<(), Unusable> {
        let (mut action, mut flushes) = (Command::Reset, true);
        for word in value.split(',').map(str::trim) {
            match word {
                "flush" | "noflush" => flushes = word == "flush",
                "reboot" => action = Command::Reset,
                "off" => action = Command::Off,
                "crashdump" => action = Command::Crashdump,
                _ => return Err(Unusable),
            }
        }
        (self.timeout_action, self.flushes) = (action, flushes);
        Ok(())
    }

    /// Applies `SBD_OPTS`. An option's value may be attached (`-C60`) or be the next word.
    fn set_options(&mut self, options: &str) {
        let mut words = options.split_whitespace().peekable();
        while let Some(word) = words.next() {
            let (option, attached) = word.split_at_checked("-C".len()).unwrap_or((word, ""));
            let value =
                words.next_if(|next| attached.is_empty() && !next.starts_with('-')).unwrap_or(attached);
            if self.set_option(option, value).is_err() {
                self.ignore(&format!("{word} in SBD_OPTS"));
            }
        }
    }

    fn set_option(&mut self, option: &str, value: &str) -> Result<(), Unusable> {
        match option {
            // `sysconfig` reads the slot name of `-n`, and `-v` only makes sbd verbose.
            "-n" | "-v" => {}
            "-r" => self.set_action(value)?,
            "-C" => self.dump_timeout_s = value.parse().map_err(|_| Unusable)?,
            _ => return Err(Unusable),
        }
        Ok(())
    }

    /// Records an ignored setting in a form that fits into a node attribute, where `;` is the separator.
    fn ignore(&mut self, setting: &str) {
        if self.ignored.len() < IGNORED_MAX {
            let printable = setting.chars().map(|c| if c.is_ascii_graphic() && c != ';' { c } else { ' ' });
            self.ignored.push(printable.take(IGNORED_CHARS_MAX).collect());
        }
    }
}

/// Parses `SBD_DELAY_START`: a boolean, or a number of seconds. `1` counts as a boolean.
fn parse_delay(value: &str) -> Option<Delay> {
    match value.to_ascii_lowercase().as_str() {
        word if sysconfig::YES.contains(&word) => Some(Delay::Msgwait),
        word if sysconfig::NO.contains(&word) => Some(Delay::Seconds(0)),
        number => number.strip_suffix('s').unwrap_or(number).parse().ok().map(Delay::Seconds),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_of_one_means_yes() {
        let delays = ["1", "Yes", "no", "40"]
            .map(|value| Policy::parse(&format!("SBD_DELAY_START={value}")).start_delay);
        assert_eq!(delays, [Delay::Msgwait, Delay::Msgwait, Delay::Seconds(0), Delay::Seconds(40)]);
    }

    #[test]
    fn options_take_precedence() {
        let parsed = |text| {
            let policy = Policy::parse(text);
            (policy.timeout_action, policy.flushes, policy.dump_timeout_s)
        };
        assert_eq!(parsed("SBD_TIMEOUT_ACTION=off,noflush"), (Command::Off, false, 0));
        assert_eq!(
            parsed("SBD_OPTS='-C60 -r crashdump'\nSBD_TIMEOUT_ACTION=off"),
            (Command::Crashdump, true, 60)
        );
    }

    #[test]
    fn ignored_settings_are_reported() {
        let policy =
            Policy::parse("SBD_DELAY=3\nSBD_TIMEOUT_ACTION=off,x\nSBD_OPTS=-n a -I 9 -Z\nSBD_PACEMAKER=no");
        assert_eq!(
            policy.ignored,
            ["SBD_DELAY=3", "SBD_TIMEOUT_ACTION=off,x", "-I in SBD_OPTS", "-Z in SBD_OPTS"]
        );
        assert_eq!(policy.timeout_action, Command::Reset);
    }

    #[test]
    fn any_text_gives_a_printable_report() {
        let parts = [
            "\nSBD_OPTS=",
            "\nSBD_DELAY_START=",
            "\nSBD_",
            "=",
            "-",
            "C",
            "r",
            "é",
            ";",
            " ",
            "\x1b",
            "99999",
        ];
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..5000 {
            let text: String = (0..rng.usize(..14)).map(|_| parts[rng.usize(..parts.len())]).collect();
            assert!(!Policy::parse(&text).ignored.concat().contains([';', '\x1b']), "{text}");
        }
    }
}
