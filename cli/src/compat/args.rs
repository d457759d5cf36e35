//! Parses options as getopt does for the original tools: `-abc`, `-nVALUE`, `-n VALUE`, `--name=VALUE`, `--name VALUE`,
//! and unambiguous prefixes of long names. A required value may begin with a dash (`-v -INFINITY`).

use super::exit::Problem;
use crate::suggest::hint;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgAction, Command};
use std::collections::BTreeMap;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arg {
    No,
    Yes,
    /// The value is optional. The next word is the value, unless it begins with a dash.
    Maybe,
}

/// An option's letter (`\0` for none), its long name, and whether it takes a value.
pub type Opt = (char, &'static str, Arg);

/// This option overrides all others, wherever it is on the command line.
pub const VERSION: Opt = ('$', "version", Arg::No);
const TEXT_FANCY: Opt = ('\0', "text-fancy", Arg::No);

/// The parsed options by long name. The values of each are in command line order.
#[derive(Debug, Default)]
pub struct Args {
    given: BTreeMap<&'static str, Vec<Option<String>>>,
    /// All options in command line order, for tools in which the order matters.
    pub in_order: Vec<(&'static str, Option<String>)>,
    pub rest: Vec<String>,
}

impl Args {
    pub fn parse(table: &[Opt], words: &[String]) -> Result<Args, Problem> {
        // Pacemaker 2 accepts `--text-fancy` in every tool that has output formats. It only adds bullets to lists.
        let lacks_fancy = table.iter().any(|option| option.1 == "output-as") && !table.contains(&TEXT_FANCY);
        let table = &[table, lacks_fancy.then_some(TEXT_FANCY).as_slice()].concat();
        let matches = command(table).try_get_matches_from(words).map_err(|error| problem(&error, table))?;
        let mut placed = BTreeMap::new();
        for (_, name, takes) in table {
            let indices = matches.indices_of(name).into_iter().flatten();
            for (index, value) in indices.zip(matches.get_many::<String>(name).into_iter().flatten()) {
                let value = Some(value.clone()).filter(|value| value != MISSING);
                if *takes == Arg::No && value.is_some() {
                    return Err(Problem::unparsed(format!("--{name} takes no argument")));
                }
                placed.insert(index, (*name, value));
            }
        }
        let mut args = Args { in_order: placed.into_values().collect(), ..Args::default() };
        for (name, value) in &args.in_order {
            args.given.entry(name).or_default().push(value.clone());
        }
        if args.has("version") && table.contains(&VERSION) {
            return Err(Problem::version_requested());
        }
        args.rest = matches.get_many(REST).into_iter().flatten().cloned().collect();
        Ok(args)
    }

    pub fn has(&self, name: &str) -> bool {
        self.given.contains_key(name)
    }

    /// The last value of an option.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.given.get(name)?.last()?.as_deref()
    }

    /// All values of an option that may be repeated.
    pub fn values(&self, name: &str) -> Vec<String> {
        self.given.get(name).into_iter().flatten().flatten().cloned().collect()
    }
}

/// Lists the long options for a tool's help. pcs searches that text for the options that it needs.
pub fn long_options(table: &[Opt]) -> String {
    let names: Vec<String> = table.iter().map(|(_, name, _)| format!("--{name}")).collect();
    let lines: Vec<String> = names.chunks(5).map(|names| names.join(" ")).collect();
    format!("Long options:\n  {}", lines.join("\n  "))
}

/// The placeholder for a missing value.
const MISSING: &str = "\0";
/// The clap id of the positional arguments.
const REST: &str = "\0rest";

fn command(table: &[Opt]) -> Command {
    let options = table.iter().map(|(letter, name, takes)| {
        let option = clap::Arg::new(*name).long(*name).action(ArgAction::Append);
        let option = if *letter == '\0' { option } else { option.short(*letter) };
        match takes {
            Arg::No => option.num_args(0..=1).require_equals(true).default_missing_value(MISSING),
            Arg::Maybe => option.num_args(0..=1).default_missing_value(MISSING),
            Arg::Yes => option.num_args(1).allow_hyphen_values(true),
        }
    });
    Command::new("")
        .no_binary_name(true)
        .disable_help_flag(true)
        .disable_version_flag(true)
        .infer_long_args(true)
        .args(options)
        .arg(clap::Arg::new(REST).num_args(0..))
}

/// Converts a clap error to the message of the original tools.
fn problem(error: &clap::Error, table: &[Opt]) -> Problem {
    let option = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(option)) => option.split([' ', '=']).next().unwrap_or_default(),
        _ => "",
    };
    Problem::unparsed(match error.kind() {
        ErrorKind::UnknownArgument => {
            let known: Vec<String> = table.iter().map(|(_, name, _)| format!("--{name}")).collect();
            format!("Unknown option {option}{}", hint(option, known.iter().map(String::as_str)))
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
            let args = parse(line).unwrap_or_else(|e| panic!("{line}: {e:?}"));
            assert_eq!((args.value("update"), args.has("quiet")), (Some("5"), true), "{line}");
        }
        assert_eq!(parse("-v -INFINITY").unwrap().value("update"), Some("-INFINITY"));
        let twice = parse("-v 1 --update=2").unwrap();
        assert_eq!(
            (twice.value("update"), twice.values("update")),
            (Some("2"), vec!["1".into(), "2".into()])
        );
    }

    #[test]
    fn an_optional_value_is_the_next_word_only_if_it_is_no_option() {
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
