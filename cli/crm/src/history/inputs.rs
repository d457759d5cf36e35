//! Lists the stored scheduler inputs (`pe-input` files), and resolves a user's reference to one.

use crate::host::{Host, Input};
use crate::say;
use crate::shell::{CommandResult, Failure, Shell};
use rhapsody_cib::time::format_local;
use std::path::{Path, PathBuf};

/// The input that an argument refers to.
pub enum InputRef {
    /// The result of [`stored_inputs`], and an index into it.
    Stored(Vec<Input>, usize),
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

/// Lists a report's `NODE/transitions/*.bz2`. Times are read from the contents, because the files' own times are those
/// of the report.
fn report_inputs(host: &dyn Host, directory: &Path) -> Vec<Input> {
    let entries = |directory: PathBuf| std::fs::read_dir(directory).into_iter().flatten().flatten();
    let nodes = entries(directory.to_owned()).filter_map(|node| node.file_name().into_string().ok());
    let inputs_of_node = |node: String| {
        let files = entries(directory.join(&node).join("transitions"));
        files.filter_map(move |file| {
            let name = file.file_name().into_string().ok().filter(|name| name.ends_with(".bz2"))?;
            let at_ms = host
                .unpack(&file.path())
                .ok()
                .and_then(|text| execution_date(&text))
                .unwrap_or(0)
                .saturating_mul(1000);
            Some(Input { node: node.clone(), name, at_ms })
        })
    };
    nodes.flat_map(inputs_of_node).collect()
}

/// Returns a CIB's `execution-date`, in seconds since 1970.
fn execution_date(cib: &str) -> Option<u64> {
    cib.split_once(" execution-date=\"")?.1.split('"').next()?.parse().ok()
}

/// Resolves a path, a number or part of a name. The default, `0`, is the latest input, and `-1` is the one before it.
pub fn find(shell: &mut Shell, word: Option<&str>) -> Result<InputRef, Failure> {
    let word = word.unwrap_or("0");
    let steps_back =
        word.strip_prefix('-').or((word == "0").then_some("0")).and_then(|n| n.parse::<usize>().ok());
    if (word.contains('/') || steps_back.is_none()) && Path::new(word).is_file() {
        return Ok(InputRef::File(word.into()));
    }
    let inputs = stored_inputs(shell)?;
    if let Some(steps_back) = steps_back {
        let at = inputs.len().checked_sub(steps_back + 1);
        let at = at.ok_or_else(|| format!("{} inputs of transitions are kept, no more", inputs.len()))?;
        return Ok(InputRef::Stored(inputs, at));
    }
    let number = word.parse::<u64>().ok();
    let is_match = |input: &Input| match number {
        Some(number) => input.number() == Some(number),
        None => input.path().contains(word),
    };
    let matching: Vec<usize> = (0..inputs.len()).filter(|at| is_match(&inputs[*at])).collect();
    match matching[..] {
        [at] => Ok(InputRef::Stored(inputs, at)),
        [] => Err(format!("{word}: no such input of a transition; 'history peinputs' lists them").into()),
        _ => {
            let names: Vec<String> = matching.iter().map(|at| inputs[*at].path()).collect();
            Err(format!("{word} may be {}; name one of them", names.join(" or ")).into())
        }
    }
}

/// Returns the text of the CIB that the transition was calculated from.
pub fn text(shell: &mut Shell, reference: &InputRef) -> Result<String, Failure> {
    let file = match (reference, &shell.report) {
        (InputRef::File(file), _) => file.clone(),
        (InputRef::Stored(inputs, at), Some(directory)) => {
            directory.join(&inputs[*at].node).join("transitions").join(&inputs[*at].name)
        }
        (InputRef::Stored(inputs, at), None) => return Ok(shell.host.input(&inputs[*at])?),
    };
    Ok(shell.host.unpack(&file)?)
}

/// `peinputs [<range> ...] [v]`, `transitions`.
pub fn list(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut with_time = words[0] == "transitions";
    let mut ranges = Vec::new();
    for word in &words[1..] {
        let (from, to) = word.split_once(':').unwrap_or((word, word));
        match (from.parse::<u64>(), to.parse::<u64>()) {
            (Ok(from), Ok(to)) => ranges.push(from..=to),
            _ if word == "v" => with_time = true,
            _ => {
                return Err(
                    format!("history.peinputs: Expected a number, <from>:<to> or v, not {word}").into()
                );
            }
        }
    }
    let is_wanted = |input: &&Input| {
        ranges.is_empty()
            || input.number().is_some_and(|number| ranges.iter().any(|range| range.contains(&number)))
    };
    for input in stored_inputs(shell)?.iter().filter(is_wanted) {
        if with_time {
            say::line(format!("{} {}", format_local(input.seconds()), input.path()));
        } else {
            say::line(input.path());
        }
    }
    Ok(())
}
