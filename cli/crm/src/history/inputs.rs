//! Lists the stored scheduler inputs (`pe-input` files), and resolves a user's reference to one.

use crate::host::{Host, Input};
use crate::say;
use crate::shell::{CommandResult, Failure, Shell};
use rhapsody_cib::time::format_local;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

/// The directory of a report, below that of each node, that holds the node's inputs.
const REPORT_INPUTS_DIRECTORY: &str = "transitions";

/// The input that an argument refers to.
pub enum InputRef {
    /// An input of the cluster or of the selected report, with that of the following transition.
    Stored { input: Input, next: Option<Input> },
    /// Any file that holds a CIB.
    File(PathBuf),
}

impl Input {
    /// `NODE/NAME`, the form in which an input is listed and can be named.
    pub fn path(&self) -> String {
        format!("{}/{}", self.node, self.name)
    }

    /// The sequence number in the file name.
    fn number(&self) -> Option<u64> {
        self.name.trim_end_matches(".bz2").rsplit('-').next()?.parse().ok()
    }

    /// The time of the transition, in seconds since 1970.
    pub fn seconds(&self) -> i64 {
        i64::try_from(self.at_ms / 1000).unwrap_or(i64::MAX)
    }
}

/// Lists the inputs of the cluster or of the selected report, oldest first.
pub fn stored_inputs(shell: &mut Shell) -> Result<Vec<Input>, Failure> {
    let mut inputs = match &shell.report {
        Some(directory) => report_inputs(shell.host, directory),
        None => shell.host.inputs()?,
    };
    inputs.sort_by_key(|input| (input.at_ms, input.node.clone(), input.number()));
    Ok(inputs)
}

/// Lists a report's `NODE/transitions/*.bz2`. An input that is unreadable or has no `execution-date` is listed with the
/// time 0, so that one damaged file does not hide the others.
fn report_inputs(host: &dyn Host, report: &Path) -> Vec<Input> {
    let mut inputs = Vec::new();
    for node in file_names(report) {
        let directory = report.join(&node).join(REPORT_INPUTS_DIRECTORY);
        for name in file_names(&directory).into_iter().filter(|name| name.ends_with(".bz2")) {
            // The file's modification time is that of the report, so the time is read from the contents.
            let seconds = host.unpack(&directory.join(&name)).ok().and_then(|cib| execution_date(&cib));
            inputs.push(Input { node: node.clone(), name, at_ms: seconds.unwrap_or(0).saturating_mul(1000) });
        }
    }
    inputs
}

/// Lists the names in a directory. Anything that cannot be read is skipped.
fn file_names(directory: &Path) -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(directory) else { return Vec::new() };
    entries.flatten().filter_map(|entry| entry.file_name().into_string().ok()).collect()
}

/// Returns a CIB's `execution-date`, in seconds since 1970.
fn execution_date(cib: &str) -> Option<u64> {
    cib.split_once(" execution-date=\"")?.1.split('"').next()?.parse().ok()
}

/// Resolves a path, a number or part of a name. The default, `0`, is the latest input, and `-1` is the one before it.
pub fn resolve(shell: &mut Shell, argument: Option<&str>) -> Result<InputRef, Failure> {
    let argument = argument.unwrap_or("0");
    let steps_back = match argument {
        "0" => Some(0),
        _ => argument.strip_prefix('-').and_then(|steps| steps.parse::<usize>().ok()),
    };
    if steps_back.is_none() && Path::new(argument).is_file() {
        return Ok(InputRef::File(argument.into()));
    }
    let inputs = stored_inputs(shell)?;
    let index = match steps_back {
        Some(steps) => inputs
            .len()
            .checked_sub(steps.saturating_add(1))
            .ok_or_else(|| format!("{} inputs of transitions are kept, no more", inputs.len()))?,
        None => index_of_only_match(&inputs, argument)?,
    };
    Ok(InputRef::Stored { input: inputs[index].clone(), next: inputs.get(index + 1).cloned() })
}

/// Finds the input that has the sequence number `argument`, or else whose path contains it. Fails if that is ambiguous.
fn index_of_only_match(inputs: &[Input], argument: &str) -> Result<usize, String> {
    let number = argument.parse::<u64>().ok();
    let is_match = |input: &Input| match number {
        Some(number) => input.number() == Some(number),
        None => input.path().contains(argument),
    };
    let matching: Vec<usize> = (0..inputs.len()).filter(|index| is_match(&inputs[*index])).collect();
    match matching[..] {
        [index] => Ok(index),
        [] => Err(format!("{argument}: no such input of a transition; 'history peinputs' lists them")),
        _ => {
            let paths: Vec<String> = matching.iter().map(|index| inputs[*index].path()).collect();
            Err(format!("{argument} may be {}; name one of them", paths.join(" or ")))
        }
    }
}

/// Returns the text of the CIB that the transition was calculated from.
pub fn read_cib(shell: &mut Shell, reference: &InputRef) -> Result<String, Failure> {
    let text = match (reference, &shell.report) {
        (InputRef::File(file), _) => shell.host.unpack(file)?,
        (InputRef::Stored { input, .. }, Some(report)) => {
            shell.host.unpack(&report.join(&input.node).join(REPORT_INPUTS_DIRECTORY).join(&input.name))?
        }
        (InputRef::Stored { input, .. }, None) => shell.host.input(input)?,
    };
    Ok(text)
}

/// `peinputs [<range> ...] [v]` lists inputs, and `v` adds their times. `transitions` is the same as `peinputs v`.
pub fn list(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut with_time = words[0] == "transitions";
    let mut ranges = Vec::new();
    for word in &words[1..] {
        if word == "v" {
            with_time = true;
        } else if let Some(range) = parse_range(word) {
            ranges.push(range);
        } else {
            return Err(format!("history.peinputs: Expected a number, <from>:<to> or v, not {word}").into());
        }
    }
    let is_in_ranges = |number: u64| ranges.iter().any(|range| range.contains(&number));
    for input in stored_inputs(shell)? {
        if !ranges.is_empty() && !input.number().is_some_and(is_in_ranges) {
            continue;
        }
        if with_time {
            say::line(format!("{} {}", format_local(input.seconds()), input.path()));
        } else {
            say::line(input.path());
        }
    }
    Ok(())
}

/// Parses `NUMBER` or `FROM:TO`.
fn parse_range(word: &str) -> Option<RangeInclusive<u64>> {
    let (from, to) = word.split_once(':').unwrap_or((word, word));
    Some(from.parse().ok()?..=to.parse().ok()?)
}
