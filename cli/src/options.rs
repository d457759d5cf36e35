//! The table of global options, and the parser that finds them anywhere before `--`.
//!
//! Words that look like a negative number or score (`-INFINITY`, `-100`) are arguments. Everything after `--` is passed
//! to the command as arguments, because pcs scripts write `-- -INFINITY` in the middle of a line.

use crate::suggest;
use std::collections::BTreeMap;

/// How an option takes its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Takes {
    Nothing,
    Value,
    /// The value is optional and must follow `=`, as in `--wait` and `--wait=n`.
    Maybe,
}

use Takes::{Maybe, Nothing, Value};

/// Each option's name, one-letter form and kind of value. `cli/help/common.txt` describes the options.
pub const OPTIONS: &[(&str, Option<char>, Takes)] = &[
    ("--help", Some('h'), Nothing),
    ("--version", None, Nothing),
    ("--host", None, Value),
    ("--corosync_conf", None, Value),
    ("--debug", None, Nothing),
    ("--follow", None, Nothing),
    ("--force", None, Nothing),
    ("--skip-offline", None, Nothing),
    ("--request-timeout", None, Value),
    ("--wait", None, Maybe),
    ("--yes", None, Nothing),
    ("--output-format", None, Value),
    ("--full", None, Nothing),
    ("--all", None, Nothing),
    ("--dry-run", None, Nothing),
    ("--after", None, Value),
    ("--agent-validation", None, Nothing),
    ("--autodelete", None, Nothing),
    ("--before", None, Value),
    ("--booth-conf", None, Value),
    ("--booth-key", None, Value),
    ("--brief", None, Nothing),
    ("--config", None, Nothing),
    ("--corosync", None, Nothing),
    ("--defaults", None, Nothing),
    ("--disabled", None, Nothing),
    ("--enable", None, Nothing),
    ("--engine", None, Value),
    ("--exit-code", None, Nothing),
    ("--expired", None, Nothing),
    ("--fail", None, Value),
    ("--from", None, Value),
    ("--future", None, Nothing),
    ("--group", None, Value),
    ("--hide-inactive", None, Nothing),
    ("--interactive", None, Nothing),
    ("--list", None, Nothing),
    ("--local", None, Nothing),
    ("--master", None, Nothing),
    ("--monitor", None, Nothing),
    ("--name", None, Value),
    ("--no-cluster-uuid", None, Nothing),
    ("--no-default-ops", None, Nothing),
    ("--no-expire-check", None, Nothing),
    ("--no-keys-sync", None, Nothing),
    ("--no-probes", None, Nothing),
    ("--no-stop", None, Nothing),
    ("--no-strict", None, Nothing),
    ("--no-watchdog-validation", None, Nothing),
    ("--node", None, Value),
    ("--nodesc", None, Nothing),
    ("--off", None, Nothing),
    ("--overwrite", None, Nothing),
    ("--pacemaker", None, Nothing),
    ("--promoted", None, Nothing),
    ("--quiet", None, Nothing),
    ("--really", None, Nothing),
    ("--reason", None, Value),
    ("--resource", None, Value),
    ("--run", None, Value),
    ("--safe", None, Nothing),
    ("--show-secrets", None, Nothing),
    ("--simulate", None, Nothing),
    ("--since", None, Value),
    ("--skip-sync", None, Nothing),
    ("--start", None, Nothing),
    ("--strict", None, Nothing),
    ("--to", None, Value),
    ("--token", None, Value),
    ("--until", None, Value),
];

/// One-letter options that have no long form.
pub const LETTERS: &[(char, Takes)] =
    &[('f', Value), ('u', Value), ('p', Value), ('h', Nothing), ('V', Nothing)];

/// The options on a command line. Names keep their dashes, as in users' input and in messages.
#[derive(Debug, Default, Clone)]
pub struct Options {
    given: BTreeMap<&'static str, Option<String>>,
}

impl Options {
    /// Splits a command line into options and words.
    pub fn parse(line: Vec<String>) -> Result<(Options, Vec<String>), String> {
        let mut options = Options::default();
        let mut words = Vec::new();
        let mut line = line.into_iter();
        while let Some(word) = line.next() {
            if word == "--" {
                words.extend(line);
                break;
            }
            if let Some(long) = word.strip_prefix("--") {
                let (name, value) = match long.split_once('=') {
                    Some((name, value)) => (format!("--{name}"), Some(value.to_owned())),
                    None => (word.clone(), None),
                };
                let (name, takes) = find_long(&name)?;
                let value = match (takes, value) {
                    (Nothing, Some(_)) => return Err(format!("option {name} must not have an argument")),
                    (Nothing, None) | (Maybe, None) => None,
                    (Value, None) => {
                        Some(line.next().ok_or_else(|| format!("option {name} requires argument"))?)
                    }
                    (_, Some(value)) => Some(value),
                };
                options.add(name, value)?;
            } else if word.len() > 1 && word.starts_with('-') && !is_negative(&word) {
                options.parse_short_options(&word, &mut line)?;
            } else {
                if word.len() > 1 && word.starts_with('-') {
                    deprecated!("Put '--' before '{word}', which looks like an option");
                }
                words.push(word);
            }
        }
        options.request_timeout()?;
        Ok((options, words))
    }

    /// Parses a group of letters such as `-hf FILE`. A value is the rest of the word, or else the next word.
    fn parse_short_options(
        &mut self,
        word: &str,
        line: &mut impl Iterator<Item = String>,
    ) -> Result<(), String> {
        let mut rest = word[1..].chars();
        while let Some(letter) = rest.next() {
            let Some((_, takes)) = LETTERS.iter().find(|(known, _)| *known == letter) else {
                return Err(format!("option -{letter} not recognized"));
            };
            let name = match letter {
                'f' => "-f",
                'u' => "-u",
                'p' => "-p",
                'V' => "--version",
                _ => "--help",
            };
            if *takes == Value {
                let value: String = rest.collect();
                let value = match value.is_empty() {
                    true => line.next().ok_or_else(|| format!("option {name} requires argument"))?,
                    false => value,
                };
                return self.add(name, Some(value));
            }
            self.add(name, None)?;
        }
        Ok(())
    }

    fn add(&mut self, name: &'static str, value: Option<String>) -> Result<(), String> {
        if self.given.contains_key(name) {
            return Err(format!("{name} can only be used once"));
        }
        self.given.insert(name, value);
        Ok(())
    }

    pub fn has(&self, name: &str) -> bool {
        self.given.contains_key(name)
    }

    /// Sets an option as if it had been on the command line.
    pub fn set(&mut self, name: &'static str, value: Option<&str>) {
        self.given.insert(name, value.map(str::to_owned));
    }

    pub fn value(&self, name: &str) -> Option<&str> {
        self.given.get(name)?.as_deref()
    }

    pub fn force(&self) -> bool {
        self.has("--force")
    }

    /// Returns the given options that are neither in `allowed` nor accepted by every command.
    pub fn unsupported<'a>(&'a self, allowed: &'a [&'a str]) -> impl Iterator<Item = &'static str> + 'a {
        const EVERYWHERE: &[&str] = &["--help", "--debug", "--host", "--request-timeout", "--version"];
        self.given.keys().copied().filter(|name| !allowed.contains(name) && !EVERYWHERE.contains(name))
    }

    /// Returns the timeout, in seconds, for each request to another node.
    pub fn request_timeout(&self) -> Result<Option<u64>, String> {
        const DAY: u64 = 86_400;
        let Some(text) = self.value("--request-timeout") else { return Ok(None) };
        match text.parse() {
            Ok(seconds @ 1..=DAY) => Ok(Some(seconds)),
            _ => Err(format!(
                "'{text}' is not a valid --request-timeout value, use a number of seconds from 1 to {DAY}"
            )),
        }
    }

    /// Returns the value of `--wait` in seconds, or 0 if the option has no value.
    pub fn wait_seconds(&self) -> Result<Option<u64>, String> {
        match self.given.get("--wait") {
            None => Ok(None),
            Some(None) => Ok(Some(0)),
            Some(Some(text)) => {
                let (number, unit) =
                    text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
                let seconds = match unit {
                    "" | "s" | "sec" => Some(1),
                    "m" | "min" => Some(60),
                    "h" | "hr" => Some(3600),
                    _ => None,
                };
                let seconds =
                    seconds.zip(number.parse::<u64>().ok()).and_then(|(unit, n)| n.checked_mul(unit));
                seconds.map(Some).ok_or_else(|| {
                    format!("'{text}' is not a valid number of seconds to wait, use for example --wait=60")
                })
            }
        }
    }
}

/// Finds a long option by its name, or by an unambiguous prefix of at least two letters.
fn find_long(name: &str) -> Result<(&'static str, Takes), String> {
    if let Some((known, _, takes)) = OPTIONS.iter().find(|(known, ..)| *known == name) {
        return Ok((known, *takes));
    }
    let mut completions = OPTIONS.iter().filter(|(known, ..)| name.len() > 3 && known.starts_with(name));
    if let (Some((known, _, takes)), None) = (completions.next(), completions.next()) {
        return Ok((known, *takes));
    }
    let near = suggest::nearest(name, OPTIONS.iter().map(|(known, ..)| *known));
    Err(match near {
        Some(near) => format!("option {name} not recognized, did you mean {near}?"),
        None => format!("option {name} not recognized"),
    })
}

/// Recognizes negative numbers such as `-5`, `-12.3` and `-INFINITY`, which are not options.
fn is_negative(word: &str) -> bool {
    let rest = &word[1..];
    rest.starts_with(|first: char| first.is_ascii_digit())
        || (rest.len() >= 3 && rest.to_ascii_lowercase().starts_with("inf"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<(Options, Vec<String>), String> {
        Options::parse(line.split_whitespace().map(str::to_owned).collect())
    }

    #[test]
    fn options_are_found_anywhere_and_scores_are_words() {
        let (options, words) =
            parse("-f cib.xml constraint colocation add a with b -INFINITY --force").unwrap();
        assert_eq!(options.value("-f"), Some("cib.xml"));
        assert!(options.force());
        assert_eq!(words.join(" "), "constraint colocation add a with b -INFINITY");
    }

    #[test]
    fn after_two_dashes_everything_is_a_word() {
        let (options, words) = parse("node attribute -- n1 --force").unwrap();
        assert!(!options.force());
        assert_eq!(words, ["node", "attribute", "n1", "--force"]);
    }

    #[test]
    fn wait_takes_a_value_only_with_an_equals_sign() {
        let (options, words) = parse("resource enable --wait vip").unwrap();
        assert_eq!(options.wait_seconds(), Ok(Some(0)));
        assert_eq!(words, ["resource", "enable", "vip"]);
        assert_eq!(parse("--wait=10").unwrap().0.wait_seconds(), Ok(Some(10)));
        assert!(parse("--wait=x").unwrap().0.wait_seconds().is_err());
    }

    #[test]
    fn a_request_timeout_is_a_number_of_seconds() {
        assert_eq!(parse("--request-timeout=5 status").unwrap().0.request_timeout(), Ok(Some(5)));
        for bad in ["abc", "0", "-1", "", "1.5", "90000"] {
            assert!(parse(&format!("--request-timeout={bad} status")).is_err(), "{bad}");
        }
    }

    #[test]
    fn unknown_options_name_the_nearest() {
        assert_eq!(parse("--forse").unwrap_err(), "option --forse not recognized, did you mean --force?");
        assert_eq!(parse("--force=1").unwrap_err(), "option --force must not have an argument");
        assert_eq!(parse("-f").unwrap_err(), "option -f requires argument");
    }
}
