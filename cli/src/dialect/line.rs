//! A command line split into words and options, including the options that only older versions had.

use crate::options::{LETTERS, OPTIONS, Takes, is_option};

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

/// A command line that is being rewritten. Unlike [`crate::options::Options`], it accepts unknown and repeated options.
pub struct Line {
    /// The command and its arguments, without options.
    pub words: Vec<String>,
    options: Vec<GivenOption>,
}

impl Line {
    /// Separates the options from the words. Everything after `--` is a word.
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
        // An option that lacks its value would take `--` as the value. So the line ends with that option, without
        // the words, and the parser reports the missing value.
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

    /// Like [`Line::after`], for editing the words in place.
    pub fn after_mut(&mut self, command: &str) -> Option<&mut [String]> {
        let start = self.words.len() - self.after(command)?.len();
        Some(&mut self.words[start..])
    }

    /// The first of `commands` that the line begins with, and the words after it.
    pub fn after_any(&self, commands: &[&'static str]) -> Option<(&'static str, Vec<String>)> {
        commands.iter().find_map(|command| Some((*command, self.after(command)?.to_vec())))
    }

    /// Replaces the command `old`, which the line must begin with.
    pub fn rename(&mut self, old: &str, new: &str) {
        self.words.splice(..old.split(' ').count(), new.split(' ').map(str::to_owned));
    }

    /// Replaces all words.
    pub fn set(&mut self, command: &str, arguments: impl IntoIterator<Item = String>) {
        self.words = command.split(' ').map(str::to_owned).chain(arguments).collect();
    }

    /// Returns whether the option `name` is present.
    pub fn has(&self, name: &str) -> bool {
        self.options.iter().any(|option| option.name == name)
    }

    /// Removes a flag, and returns how many words stood before it.
    pub fn take_flag(&mut self, name: &str) -> Option<usize> {
        let index = self.options.iter().position(|option| option.name == name)?;
        Some(self.options.remove(index).position.min(self.words.len()))
    }

    /// Removes an option that has its value, and returns that value.
    pub fn take_value(&mut self, name: &str) -> Option<String> {
        let index = self.options.iter().position(|option| option.name == name && option.value.is_some())?;
        self.options.remove(index).value
    }

    /// Removes all occurrences of an option, and returns their values.
    pub fn take_values(&mut self, name: &str) -> Vec<String> {
        std::iter::from_fn(|| self.take_value(name)).collect()
    }

    /// Adds a flag unless it is already present.
    pub fn add_flag(&mut self, name: &str) {
        self.add(name, None);
    }

    /// Adds an option with a value, unless the option is already present.
    pub fn add_option(&mut self, name: &str, value: &str) {
        self.add(name, Some(value));
    }

    fn add(&mut self, name: &str, value: Option<&str>) {
        if !self.has(name) {
            let raw = [name].into_iter().chain(value).map(str::to_owned).collect();
            let value = value.map(str::to_owned);
            self.options.push(GivenOption { name: name.to_owned(), value, position: 0, raw });
        }
    }
}

/// Returns whether a current or former option needs a value. A current long option may be abbreviated.
fn takes_value(name: &str) -> bool {
    if !name.starts_with("--") {
        return LETTERS
            .iter()
            .any(|(letter, _, takes)| *takes == Takes::Value && name[1..].chars().eq([*letter]));
    }
    let current = OPTIONS
        .iter()
        .find(|(full_name, _)| *full_name == name)
        .or_else(|| OPTIONS.iter().find(|(full_name, _)| full_name.starts_with(name)));
    FORMER_WITH_VALUE.contains(&name) || current.is_some_and(|(_, takes)| *takes == Takes::Value)
}
