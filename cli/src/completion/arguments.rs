//! The candidates for an argument or for the value of an option.

use super::candidates::{Candidate, assigned_to, plain};
use super::line::Line;
use super::objects::{self, Kind, LazyCib};
use super::parameters;
use super::synopsis::{self, ACTIONS, ORDER_ACTIONS, ROLES, SCORES};
use crate::help::{self, Topic};
use crate::live::{Remote, known_hosts};
use rhapsody_cib::time::format_local;
use rhapsody_rest::{self as rest, Nothing};

/// Each kind of existing object, with the placeholders and options that take the name of such an object.
const KINDS: &[(Kind<'static>, &[&str])] = &[
    (
        Kind::Resource,
        &["<resource id>", "<resource or pattern>", "<element id>", "--resource", "--before", "--after"],
    ),
    (
        Kind::Node,
        &["<node>", "<target>", "<old name>", "<remote node>", "<guest node>", "--node", "--fail", "--host"],
    ),
    (Kind::FenceDevice, &["<stonith id>"]),
    (Kind::Group, &["<group id>", "--group"]),
    (Kind::Tag, &["<tag id>"]),
    (Kind::Constraint, &["<constraint id>"]),
    (Kind::Element("bundle"), &["<bundle id>"]),
    (Kind::Element("op"), &["<operation id>"]),
    (Kind::Element("alert"), &["<alert id>"]),
    (Kind::Element("recipient"), &["<recipient id>"]),
    (Kind::Element("acl_role"), &["<role id>"]),
    (Kind::Element("acl_permission"), &["<permission id>"]),
];
/// The placeholders and options that take a file name.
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
    line: &'a Line<'a>,
    /// The help of the typed command.
    topic: Topic,
    cib: LazyCib<'a>,
    /// Whether the shell should also offer file names. Looking up candidates sets this.
    pub wants_files: bool,
}

impl<'a> Position<'a> {
    pub fn new(line: &'a Line<'a>) -> Self {
        Position { line, topic: line.topic(), cib: LazyCib::new(line.file, line.host), wants_files: false }
    }

    /// Returns the candidates for the value of `option`.
    pub fn option_values(&mut self, option: &str) -> Vec<Candidate> {
        let choices: &[&str] = match option {
            "--output-format" => &["text", "json", "cmd"],
            "--engine" => &["embedded", "pacemaker"],
            _ => return self.values(option),
        };
        // A command may support only some of the choices, which its help for the option then mentions.
        let term = self.topic.options.iter().find(|(term, _)| help::name_of(term) == option);
        let help_text = term.map_or("", |(_, text)| text);
        plain(choices.iter().copied().filter(|choice| help_text.contains(choice)))
    }

    /// Returns the candidates for the next argument. `current` is the text typed so far.
    pub fn arguments(&mut self, current: &str) -> Vec<Candidate> {
        let expected = synopsis::expected(self.topic.synopsis, self.line.arguments());
        expected.into_iter().flat_map(|word| self.word_candidates(word, current)).collect()
    }

    /// Returns the candidates for one word of the synopsis.
    fn word_candidates(&mut self, word: &str, current: &str) -> Vec<Candidate> {
        if let Some(candidates) = parameters::from_metadata(word, self.line, current, &self.cib) {
            return candidates;
        }
        if synopsis::is_list(word) {
            let term = self.topic.arguments.iter().find(|(term, _)| *term == word);
            return parameters::from_help_text(term.map_or("", |(_, text)| text), current);
        }
        let Some((name, value)) = word.split_once('=') else { return self.placeholder_or_keywords(word) };
        if name.starts_with('<') {
            // In a word such as `<node>[=<score>]`, only the name is completed.
            self.values(name.trim_end_matches('['))
        } else if current.split_once('=').is_some_and(|(typed_name, _)| typed_name == name) {
            assigned_to(name, self.placeholder_or_keywords(value))
        } else {
            vec![Candidate::new(format!("{name}="), "")]
        }
    }

    /// Returns the candidates for `<placeholder>` or for `a|b|c`.
    fn placeholder_or_keywords(&mut self, word: &str) -> Vec<Candidate> {
        if word.starts_with('<') { self.values(word) } else { plain(word.split('|')) }
    }

    /// Returns the values of a placeholder or an option. If it takes a file name, sets `wants_files`.
    fn values(&mut self, placeholder: &str) -> Vec<Candidate> {
        self.wants_files |= FILES.contains(&placeholder);
        let words = &self.line.words;
        match placeholder {
            "<action>" if words.first() == Some(&"constraint") => plain(ORDER_ACTIONS.iter().copied()),
            "<action>" => plain(ACTIONS.iter().copied()),
            // A constraint or an operation applies to a role in which the resource runs.
            "<role>" => plain(ROLES.iter().copied().filter(|role| *role != "Stopped")),
            "<score>" => plain(SCORES.iter().copied()),
            "<checkpoint>" => {
                let mut candidates = checkpoints(self.cib.remote.as_ref()).unwrap_or_default();
                if words.contains(&"diff") {
                    candidates.push(Candidate::new("live", ""));
                }
                candidates
            }
            "--host" | "<new node>" => {
                let logins = known_hosts::load().unwrap_or_default().known_hosts.into_keys();
                logins
                    .map(|name| Candidate::new(name, "host"))
                    .chain(self.object_names(placeholder))
                    .collect()
            }
            "<code>" => plain(rhapsody_api::code::ALL.iter().map(|(code, _)| *code)),
            _ => self.object_names(placeholder),
        }
    }

    /// Returns the existing objects that `placeholder` can name, with their kind as the description.
    fn object_names(&self, placeholder: &str) -> Vec<Candidate> {
        let Some((kind, _)) = KINDS.iter().find(|(_, placeholders)| placeholders.contains(&placeholder))
        else {
            return Vec::new();
        };
        let names = self.cib.get().map(|cib| objects::names(cib, *kind)).unwrap_or_default();
        names.into_iter().map(|name| Candidate::new(name, kind.label())).collect()
    }
}

/// Returns the number of each configuration checkpoint, with its date. Returns `None` if pcsd cannot provide them.
fn checkpoints(remote: Option<&Remote>) -> Option<Vec<Candidate>> {
    let listing = objects::ask(remote, rest::CONFIG_CHECKPOINTS, &Nothing {})?;
    let candidates = listing.checkpoints.into_iter().map(|checkpoint| {
        Candidate::new(checkpoint.number.to_string(), format_local(checkpoint.written as i64))
    });
    Some(candidates.collect())
}
