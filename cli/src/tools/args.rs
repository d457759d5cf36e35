//! Parses options as getopt does for the original tools: `-abc`, `-nVALUE`, `-n VALUE`, `--name=VALUE`, `--name VALUE`,
//! and unambiguous prefixes of long names. A required value may begin with a dash (`-v -INFINITY`).

use super::exit::Problem;
use super::store::guards::Override;
use crate::cib_writer;
use crate::suggest::hint;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgAction, ArgMatches, Command};
use std::collections::BTreeMap;

/// Whether an option takes a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arg {
    No,
    Yes,
    /// The value is optional. The next word is the value, unless it begins with a dash.
    Maybe,
}

/// An option's letter, its long name, and whether it takes a value.
pub type Opt = (char, &'static str, Arg);

/// The letter of an option that has only a long name.
pub const NO_LETTER: char = '\0';

/// This option overrides all others, wherever it is on the command line.
pub const VERSION: Opt = ('$', "version", Arg::No);
/// Pacemaker 2 accepts this option in every tool that has output formats. It only adds bullets to lists.
const TEXT_FANCY: Opt = (NO_LETTER, "text-fancy", Arg::No);

/// The value that clap stores for an option without one. No command line can contain it.
const MISSING_VALUE: &str = "\0";
/// The clap id of the positional arguments, which cannot collide with the name of an option.
const POSITIONAL_ID: &str = "\0rest";
/// The number of options on each line of [`long_options`].
const OPTIONS_PER_LINE: usize = 5;

/// One use of an option: its long name and its value.
pub type Occurrence = (&'static str, Option<String>);

/// A parsed command line.
#[derive(Debug)]
pub struct Args {
    /// The options, in command line order.
    pub in_order: Vec<Occurrence>,
    /// The positional arguments.
    pub rest: Vec<String>,
}

impl Args {
    pub fn parse(table: &[Opt], words: &[String]) -> Result<Args, Problem> {
        Args::parse_with(table, words, forces_own_copy(words))
    }

    /// For a tool whose changes a guard can refuse, although its original has no `--force`.
    pub fn parse_forceable(table: &[Opt], words: &[String]) -> Result<Args, Problem> {
        Args::parse_with(table, words, words.iter().any(|word| word == "--force"))
    }

    fn parse_with(table: &[Opt], words: &[String], adds_force: bool) -> Result<Args, Problem> {
        let mut table = with_text_fancy(table);
        if adds_force && !table.iter().any(|(_, name, _)| *name == "force") {
            table.push((NO_LETTER, "force", Arg::No));
        }
        let matches =
            clap_command(&table).try_get_matches_from(words).map_err(|error| usage_error(&error, &table))?;
        let args = Args {
            in_order: occurrences(&matches, &table)?,
            rest: matches.get_many::<String>(POSITIONAL_ID).into_iter().flatten().cloned().collect(),
        };
        if args.has("version") && table.contains(&VERSION) {
            return Err(Problem::version_requested());
        }
        if args.has("force") {
            cib_writer::force();
        }
        Override::of_force(args.count("force")).set();
        Ok(args)
    }

    /// Keeps only the last use in each group of options, as the originals do for their commands and for the several
    /// names of one option.
    pub fn last_of_each(mut self, groups: &[&[&str]]) -> Args {
        for group in groups {
            let last = self.in_order.iter().map(|(name, _)| *name).rfind(|name| group.contains(name));
            self.in_order.retain(|(name, _)| !group.contains(name) || Some(*name) == last);
        }
        self
    }

    /// Warns of each of these options that is given. A refusal could fail an agent's stop, and so fence its node.
    pub fn warn_ignored(&self, names: &[&str], reason: &str) {
        for name in names.iter().filter(|name| self.has(name)) {
            eprintln!("Warning: --{name} is ignored, because {reason}");
        }
    }

    pub fn has(&self, name: &str) -> bool {
        self.in_order.iter().any(|(option, _)| *option == name)
    }

    pub fn count(&self, name: &str) -> usize {
        self.in_order.iter().filter(|(option, _)| *option == name).count()
    }

    pub fn has_any(&self, names: &[&str]) -> bool {
        names.iter().any(|name| self.has(name))
    }

    /// Returns the value of the last use of an option.
    pub fn value(&self, name: &str) -> Option<&str> {
        let (_, value) = self.in_order.iter().rfind(|(option, _)| *option == name)?;
        value.as_deref()
    }

    /// Returns all values of an option that may be repeated.
    pub fn values(&self, name: &str) -> Vec<String> {
        let uses = self.in_order.iter().filter(|(option, _)| *option == name);
        uses.filter_map(|(_, value)| value.clone()).collect()
    }

    /// Splits each value of a repeated `NAME=VALUE` option. A value without `=` is ignored.
    pub fn pairs(&self, option: &str) -> Vec<(String, String)> {
        let values = self.values(option);
        let pairs = values.iter().filter_map(|pair| pair.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }
}

/// Lists the long options for a tool's help. pcs searches that text for the options that it needs.
pub fn long_options(table: &[Opt]) -> String {
    let lines: Vec<String> =
        long_names(table).chunks(OPTIONS_PER_LINE).map(|names| names.join(" ")).collect();
    format!("Long options:\n  {}", lines.join("\n  "))
}

fn long_names(table: &[Opt]) -> Vec<String> {
    table.iter().map(|(_, name, _)| format!("--{name}")).collect()
}

/// Whether `--force` is given, and `CIB_file` or an option's value is the core's copy of the CIB.
fn forces_own_copy(words: &[String]) -> bool {
    words.iter().any(|word| word == "--force")
        && (std::env::var_os("CIB_file").is_some_and(cib_writer::is_own_copy)
            || words.iter().filter_map(|word| word.rsplit('=').next()).any(cib_writer::is_own_copy))
}

/// Adds [`TEXT_FANCY`] to the options of a tool that has output formats.
fn with_text_fancy(table: &[Opt]) -> Vec<Opt> {
    let mut table = table.to_vec();
    if table.iter().any(|(_, name, _)| *name == "output-as") && !table.contains(&TEXT_FANCY) {
        table.push(TEXT_FANCY);
    }
    table
}

/// Returns the options that clap has matched, in command line order. Refuses a value for an option that takes none.
fn occurrences(matches: &ArgMatches, table: &[Opt]) -> Result<Vec<Occurrence>, Problem> {
    let mut by_position = BTreeMap::new();
    for (_, name, takes) in table {
        let positions = matches.indices_of(name).into_iter().flatten();
        let values = matches.get_many::<String>(name).into_iter().flatten();
        for (position, value) in positions.zip(values) {
            let value = (value != MISSING_VALUE).then(|| value.clone());
            if *takes == Arg::No && value.is_some() {
                return Err(Problem::unparsed(format!("--{name} takes no argument")));
            }
            by_position.insert(position, (*name, value));
        }
    }
    Ok(by_position.into_values().collect())
}

fn clap_command(table: &[Opt]) -> Command {
    let options = table.iter().map(|(letter, name, takes)| {
        let option = clap::Arg::new(*name).long(*name).action(ArgAction::Append);
        let option = if *letter == NO_LETTER { option } else { option.short(*letter) };
        match takes {
            // A flag is declared with a value too, so that all options can be read alike. `occurrences` refuses it.
            Arg::No => option.num_args(0..=1).require_equals(true).default_missing_value(MISSING_VALUE),
            Arg::Maybe => option.num_args(0..=1).default_missing_value(MISSING_VALUE),
            Arg::Yes => option.num_args(1).allow_hyphen_values(true),
        }
    });
    Command::new("")
        .no_binary_name(true)
        .disable_help_flag(true)
        .disable_version_flag(true)
        .infer_long_args(true)
        .args(options)
        .arg(clap::Arg::new(POSITIONAL_ID).num_args(0..))
}

/// Converts a clap error to the message of the original tools.
fn usage_error(error: &clap::Error, table: &[Opt]) -> Problem {
    let option = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(option)) => option.split([' ', '=']).next().unwrap_or_default(),
        _ => "",
    };
    Problem::unparsed(match error.kind() {
        ErrorKind::UnknownArgument => {
            let names = long_names(table);
            format!("Unknown option {option}{}", hint(option, names.iter().map(String::as_str)))
        }
        ErrorKind::InvalidValue | ErrorKind::NoEquals => format!("Missing argument for {option}"),
        _ => error.to_string(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &[Opt] = &[
        ('v', "update", Arg::Yes),
        ('p', "promotion", Arg::Maybe),
        ('q', "quiet", Arg::No),
        ('Q', "query", Arg::No),
    ];

    fn parse(line: &str) -> Result<Args, Problem> {
        Args::parse(TABLE, &line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn options_are_read_in_every_spelling() {
        for line in ["-v 5 -q", "-qv5", "--update=5 --quiet", "--update 5 --qui", "-qv 5"] {
            let args = parse(line).unwrap_or_else(|problem| panic!("{line}: {problem:?}"));
            assert_eq!((args.value("update"), args.has("quiet")), (Some("5"), true), "{line}");
        }
    }

    #[test]
    fn a_required_value_may_begin_with_a_dash() {
        assert_eq!(parse("-v -INFINITY").unwrap().value("update"), Some("-INFINITY"));
    }

    #[test]
    fn the_last_value_of_a_repeated_option_counts() {
        let args = parse("-v 1 --update=2").unwrap();
        assert_eq!(args.value("update"), Some("2"));
        assert_eq!(args.values("update"), ["1", "2"]);
    }

    #[test]
    fn the_last_option_of_a_group_displaces_the_others() {
        let args = parse("-Q -v 1 -q -Q").unwrap().last_of_each(&[&["update", "query"]]);
        assert_eq!(["update", "query", "quiet"].map(|name| args.has(name)), [false, true, true]);
    }

    #[test]
    fn an_optional_value_is_the_next_word_unless_that_is_an_option() {
        let args = parse("--promotion -v 1").unwrap();
        assert_eq!((args.has("promotion"), args.value("promotion")), (true, None));
        assert_eq!(parse("-p redis").unwrap().value("promotion"), Some("redis"));
        assert_eq!(parse("-p -v 1").unwrap().value("update"), Some("1"));
    }

    #[test]
    fn mistakes_are_usage_errors() {
        for line in ["-x", "--nosuch", "-v", "--quiet=1", "--qu=1"] {
            assert!(parse(line).is_err(), "{line}");
        }
        assert_eq!(parse("--qeury").unwrap_err().text, "Unknown option --qeury; did you mean '--query'?");
    }
}
