//! The command line of `bench`.

use crate::clusters::Size;
use crate::start::{DEFAULT_SIZES, parse_sizes};
use std::path::PathBuf;

const DEFAULT_RUNS: usize = 5;

/// A benchmark that `--only` can select. `docs/internals/benchmarks.md` describes each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    Files,
    Probed,
    Input,
    Scheduler,
    Check,
    Round,
    Http,
    Ours,
    Peer,
    Engines,
    Split,
    Watchdog,
    Recovery,
    Detection,
    Neighbours,
    Pauses,
    Loss,
    Start,
    Large,
    Nodes,
    Churn,
    Idle,
    Rolling,
    Releases,
    Api,
    Distance,
    Console,
    Machines,
    Reboots,
}

const PART_NAMES: [(&str, Part); 29] = [
    ("files", Part::Files),
    ("probed", Part::Probed),
    ("input", Part::Input),
    ("scheduler", Part::Scheduler),
    ("check", Part::Check),
    ("round", Part::Round),
    ("http", Part::Http),
    ("ours", Part::Ours),
    ("peer", Part::Peer),
    ("engines", Part::Engines),
    ("split", Part::Split),
    ("watchdog", Part::Watchdog),
    ("recovery", Part::Recovery),
    ("detection", Part::Detection),
    ("neighbours", Part::Neighbours),
    ("pauses", Part::Pauses),
    ("loss", Part::Loss),
    ("start", Part::Start),
    ("large", Part::Large),
    ("nodes", Part::Nodes),
    ("churn", Part::Churn),
    ("idle", Part::Idle),
    ("rolling", Part::Rolling),
    ("releases", Part::Releases),
    ("api", Part::Api),
    ("distance", Part::Distance),
    ("console", Part::Console),
    ("machines", Part::Machines),
    ("reboots", Part::Reboots),
];

impl Part {
    fn parse(name: &str) -> Result<Part, String> {
        match PART_NAMES.iter().find(|(known, _)| *known == name) {
            Some((_, part)) => Ok(*part),
            None => {
                let names = PART_NAMES.map(|(name, _)| name).join(", ");
                Err(format!("there is no part '{name}'; use one of: {names}"))
            }
        }
    }

    /// Whether the part can measure nothing without live nodes.
    pub fn needs_lab(self) -> bool {
        !matches!(self, Part::Files | Part::Probed | Part::Input | Part::Scheduler | Part::Check | Part::Http)
    }
}

/// `PEER=no` leaves the original stack out, which takes most of the time of a benchmark.
pub fn wants_peer() -> bool {
    std::env::var_os("PEER").is_none_or(|value| value != "no")
}

pub struct Options {
    /// How often each measurement is repeated.
    pub runs: usize,
    /// `None` selects all parts.
    pub only: Option<Part>,
    /// The directory that may contain the recorded scheduler cases.
    pub shared: Option<PathBuf>,
    /// Older builds of `rhapsody`, which replace the peer in the comparison.
    pub older: Vec<PathBuf>,
    /// The clusters of [`Part::Start`].
    pub sizes: Vec<Size>,
}

impl Options {
    /// Parses the arguments after the program's name. The error is a message for the user.
    pub fn parse(mut arguments: impl Iterator<Item = String>) -> Result<Options, String> {
        let sizes = parse_sizes(DEFAULT_SIZES).expect("the default sizes are valid");
        let mut options = Options { runs: DEFAULT_RUNS, only: None, shared: None, older: Vec::new(), sizes };
        while let Some(option) = arguments.next() {
            let value = arguments.next().ok_or_else(|| format!("{option} needs a value"));
            match option.as_str() {
                "--runs" => {
                    let runs = value?.parse::<usize>().ok().filter(|runs| *runs > 0);
                    options.runs = runs.ok_or("--runs takes a positive number")?;
                }
                "--only" => options.only = Some(Part::parse(&value?)?),
                "--shared" => options.shared = Some(PathBuf::from(value?)),
                "--older" => options.older = value?.split(',').map(PathBuf::from).collect(),
                "--sizes" => {
                    options.sizes = parse_sizes(&value?).ok_or_else(|| {
                        format!("--sizes takes nodes and resources, such as {DEFAULT_SIZES}")
                    })?;
                }
                _ => return Err(format!("unknown option '{option}'")),
            }
        }
        Ok(options)
    }

    pub fn selects(&self, part: Part) -> bool {
        self.only.is_none_or(|only| only == part)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Options, String> {
        Options::parse(line.split(' ').map(str::to_owned))
    }

    #[test]
    fn only_selects_one_part() {
        let options = parse("--runs 3 --only api").unwrap();
        assert_eq!(options.runs, 3);
        assert!(options.selects(Part::Api));
        assert!(!options.selects(Part::Files));
    }

    #[test]
    fn bad_arguments_are_refused() {
        for line in ["--run 3", "--runs", "--runs many", "--runs 0", "--only flies", "--sizes 16"] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
