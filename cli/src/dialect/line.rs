//! A command line split into words and options, including the options that only older versions had.

use crate::options::{LETTERS, OPTIONS, Takes};

/// Former options that take a value. Any other unknown option counts as a flag.
const FORMER_WITH_VALUE: &[&str] = &[
    "--auto_tie_breaker",
    "--cloneopt",
    "--consensus",
    "--device",
    "--encryption",
    "--fail_recv_const",
    "--join",
    "--last_man_standing",
    "--last_man_standing_window",
    "--miss_count_const",
    "--rrpmode",
    "--token_coefficient",
    "--transport",
    "--wait_for_all",
    "--watchdog",
];

struct GivenOption {
    name: String,
    value: Option<String>,
    /// The number of words before the option.
    position: usize,
    /// The option as it was typed, in one or two arguments.
    raw: Vec<String>,
}

pub struct Line {
    pub words: Vec<String>,
    options: Vec<GivenOption>,
}

impl Line {
    pub fn split(arguments: &[String]) -> Line {
        let mut line = Line { words: Vec::new(), options: Vec::new() };
        let mut arguments = arguments.iter().cloned();
        while let Some(argument) = arguments.next() {
            if argument == "--" {
                line.words.extend(arguments);
                break;
            }
            if !is_option(&argument) {
                line.words.push(argument);
                continue;
            }
            let (name, mut value) = match argument.split_once('=') {
                Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
                None => (argument.clone(), None),
            };
            let mut raw = vec![argument];
            if value.is_none() && takes_value(&name) {
                value = arguments.next();
                raw.extend(value.clone());
            }
            line.options.push(GivenOption { name, value, position: line.words.len(), raw });
        }
        line
    }

    /// Returns the arguments: the options first, and the words after `--`.
    pub fn join(self) -> Vec<String> {
        // An option that lacks its value comes last, where the parser reports it.
        let (incomplete, complete): (Vec<GivenOption>, Vec<GivenOption>) =
            self.options.into_iter().partition(|option| option.value.is_none() && takes_value(&option.name));
        let options = complete.into_iter().flat_map(|option| option.raw);
        match incomplete.into_iter().next() {
            Some(option) => options.chain(option.raw).collect(),
            None => options.chain(["--".to_owned()]).chain(self.words).collect(),
        }
    }

    /// The words after `command`, if the line begins with it.
    pub fn after(&self, command: &str) -> Option<&[String]> {
        command.split(' ').try_fold(self.words.as_slice(), |rest, word| match rest {
            [first, rest @ ..] if first == word => Some(rest),
            _ => None,
        })
    }

    /// The first of `commands` that the line begins with, and the words after it.
    pub fn after_any(&self, commands: &[&'static str]) -> Option<(&'static str, Vec<String>)> {
        commands.iter().find_map(|command| Some((*command, self.after(command)?.to_vec())))
    }

    /// Replaces `old`, which the line begins with.
    pub fn rename(&mut self, old: &str, new: &str) {
        self.words.splice(..old.split(' ').count(), new.split(' ').map(str::to_owned));
    }

    /// Replaces all words.
    pub fn set(&mut self, command: &str, arguments: impl IntoIterator<Item = String>) {
        self.words = command.split(' ').map(str::to_owned).chain(arguments).collect();
    }

    pub fn has(&self, name: &str) -> bool {
        self.options.iter().any(|option| option.name == name)
    }

    /// Removes a flag, and returns how many words stood before it.
    pub fn take_flag(&mut self, name: &str) -> Option<usize> {
        let at = self.options.iter().position(|option| option.name == name)?;
        Some(self.options.remove(at).position.min(self.words.len()))
    }

    /// Removes an option that has its value, and returns that value.
    pub fn take_value(&mut self, name: &str) -> Option<String> {
        let at = self.options.iter().position(|option| option.name == name && option.value.is_some())?;
        self.options.remove(at).value
    }

    /// Removes all occurrences of an option, and returns their values.
    pub fn take_values(&mut self, name: &str) -> Vec<String> {
        std::iter::from_fn(|| self.take_value(name)).collect()
    }

    /// Adds an option unless it is already present.
    pub fn add(&mut self, name: &str, value: Option<&str>) {
        if !self.has(name) {
            let raw = [name].into_iter().chain(value).map(str::to_owned).collect();
            self.options.push(GivenOption {
                name: name.to_owned(),
                value: value.map(str::to_owned),
                position: 0,
                raw,
            });
        }
    }
}

/// Returns whether the argument is an option. Negative numbers and scores are not.
fn is_option(argument: &str) -> bool {
    argument.strip_prefix('-').is_some_and(|rest| {
        rest.starts_with(|first: char| !first.is_ascii_digit())
            && !rest.to_ascii_lowercase().starts_with("inf")
    })
}

fn takes_value(name: &str) -> bool {
    if !name.starts_with("--") {
        return LETTERS
            .iter()
            .any(|(letter, takes)| *takes == Takes::Value && name[1..].chars().eq([*letter]));
    }
    let exact = OPTIONS.iter().find(|(known, ..)| *known == name);
    let known = exact.or_else(|| OPTIONS.iter().find(|(known, ..)| known.starts_with(name)));
    FORMER_WITH_VALUE.contains(&name) || known.is_some_and(|(_, _, takes)| *takes == Takes::Value)
}
