//! The candidates for an argument or for the value of an option.

use super::candidates::Candidate;
use super::synopsis::{self, ACTIONS, ROLES};
use super::{TIMEOUT, cib, names, parameters};
use crate::help::{self, Topic};
use crate::live::Live;
use rhapsody_cib::Cib;
use rhapsody_rest::{self as rest, Nothing};
use std::cell::OnceCell;

/// Each kind of existing object, with the placeholders and options that take the name of such an object.
const KINDS: &[(&str, &[&str])] = &[
    (
        "resources",
        &["<resource id>", "<resource or pattern>", "<element id>", "--resource", "--before", "--after"],
    ),
    (
        "nodes",
        &["<node>", "<target>", "<old name>", "<remote node>", "<guest node>", "--node", "--fail", "--host"],
    ),
    ("stonith", &["<stonith id>"]),
    ("groups", &["<group id>", "--group"]),
    ("tags", &["<tag id>"]),
    ("constraints", &["<constraint id>"]),
    ("bundle", &["<bundle id>"]),
    ("op", &["<operation id>"]),
    ("alert", &["<alert id>"]),
    ("recipient", &["<recipient id>"]),
    ("acl_role", &["<role id>"]),
    ("acl_permission", &["<permission id>"]),
];
const FILES: &[&str] = &[
    "<file>",
    "<certificate file>",
    "<key file>",
    "<destination>",
    "-f",
    "--corosync_conf",
    "--booth-conf",
    "--booth-key",
    "--token",
];

/// The position in the command line that is being completed.
pub struct Position<'a> {
    /// The words before it, without options.
    words: &'a [&'a str],
    /// The words after the name of the command.
    arguments: &'a [&'a str],
    topic: &'a Topic,
    file: Option<&'a str>,
    cib: OnceCell<Option<Cib>>,
    /// Whether the shell should also offer file names.
    pub wants_files: bool,
}

/// Turns each value into `name=value`.
pub fn prefixed(name: &str, values: Vec<Candidate>) -> Vec<Candidate> {
    values.into_iter().map(|(value, about)| (format!("{name}={value}"), about)).collect()
}

/// Splits `a|b|c` into candidates.
pub fn listed(words: &str) -> Vec<Candidate> {
    words.split('|').filter(|word| !word.is_empty()).map(|word| (word.to_owned(), String::new())).collect()
}

impl<'a> Position<'a> {
    /// The first `used` words name the command.
    pub fn new(words: &'a [&'a str], used: usize, topic: &'a Topic, file: Option<&'a str>) -> Self {
        Position { words, arguments: &words[used..], topic, file, cib: OnceCell::new(), wants_files: false }
    }

    pub fn option_candidates(&mut self, option: &str) -> Vec<Candidate> {
        let about = self
            .topic
            .options
            .iter()
            .find(|(term, _)| help::name_of(term) == option)
            .map_or("", |(_, text)| text);
        let mentioned =
            |words| listed(words).into_iter().filter(|(word, _)| about.contains(word.as_str())).collect();
        match option {
            "--output-format" => mentioned("text|json|cmd"),
            "--engine" => mentioned("embedded|pacemaker"),
            _ => self.values(option),
        }
    }

    pub fn argument_candidates(&mut self, current: &str) -> Vec<Candidate> {
        let expected = synopsis::expected(self.topic.synopsis, self.arguments);
        expected.into_iter().flat_map(|word| self.word_candidates(word, current)).collect()
    }

    /// Returns the candidates for one word of the synopsis. `current` is the text typed so far.
    fn word_candidates(&mut self, word: &str, current: &str) -> Vec<Candidate> {
        let cib = || self.cib.get_or_init(|| cib(self.file)).as_ref();
        if let Some(candidates) = parameters::candidates(word, self.words, self.arguments, current, &cib) {
            return candidates;
        }
        match word.split_once('=') {
            _ if synopsis::is_list(word) => {
                let about =
                    self.topic.arguments.iter().find(|(term, _)| *term == word).map_or("", |(_, text)| text);
                parameters::described(about, current)
            }
            Some((name, _)) if name.starts_with('<') => self.values(name.trim_end_matches('[')),
            Some((name, value)) if current.split_once('=').is_some_and(|(typed, _)| typed == name) => {
                prefixed(name, if value.starts_with('<') { self.values(value) } else { listed(value) })
            }
            Some((name, _)) => vec![(format!("{name}="), String::new())],
            None if word.starts_with('<') => self.values(word),
            None => listed(word),
        }
    }

    fn values(&mut self, placeholder: &str) -> Vec<Candidate> {
        self.wants_files |= FILES.contains(&placeholder);
        match placeholder {
            "<action>" if self.words.first() == Some(&"constraint") => listed("start|stop|promote|demote"),
            "<action>" => listed(ACTIONS),
            "<role>" => listed(ROLES.trim_end_matches("|Stopped")),
            "<score>" => listed("INFINITY|-INFINITY"),
            "<checkpoint>" => {
                [checkpoints(), listed(if self.words.contains(&"diff") { "live" } else { "" })].concat()
            }
            "<code>" => rhapsody_api::code::ALL.iter().flat_map(|(code, _)| listed(code)).collect(),
            _ => {
                let Some((kind, _)) = KINDS.iter().find(|(_, all)| all.contains(&placeholder)) else {
                    return Vec::new();
                };
                let names = self.cib.get_or_init(|| cib(self.file)).iter().flat_map(|cib| names(cib, kind));
                names.map(|name| (name, kind.trim_end_matches('s').to_owned())).collect()
            }
        }
    }
}

fn checkpoints() -> Vec<Candidate> {
    let response =
        Live::local().ok().and_then(|live| live.run_for(rest::CONFIG_CHECKPOINTS, &Nothing {}, TIMEOUT).ok());
    let listing = response.and_then(|response| rest::CONFIG_CHECKPOINTS.answer(response.result).ok());
    let entries = listing.into_iter().flat_map(|listing| listing.checkpoints);
    entries
        .map(|checkpoint| {
            (checkpoint.number.to_string(), rhapsody_cib::time::format_local(checkpoint.written as i64))
        })
        .collect()
}
