//! `batch`: runs commands from standard input, and applies either all their changes or none.

use super::{Noun, Verb, find};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use crate::{dialect, shell};
use rhapsody_text::input::{self, Kind};

/// Options that apply to the whole batch, and are refused on a single line.
const BATCH_OPTIONS: &[&str] = &["-f", "--host", "--dry-run", "--wait", "--request-timeout"];

pub const NOUN: Noun = Noun {
    name: "batch",
    verbs: &[Verb { words: "", options: &["-f", "--dry-run", "--force", "--wait"], run }],
};

fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(super::usage());
    }
    let text = input::stdin(Kind::Commands)
        .map_err(|error| Failure::Message(format!("unable to read the commands: {error}")))?;
    let line_error = |number: usize, text: &str| Failure::Message(format!("line {number}: {text}"));
    let lines = shell::commands(&text).map_err(|(number, problem)| line_error(number, &problem))?;
    context.hold()?;
    let refused = |line: &shell::Line| {
        line_error(line.number, &format!("'{}' did not succeed, nothing was changed", line.words.join(" ")))
    };
    // Maps each change to the line that made it.
    let mut origins = Vec::new();
    for line in &lines {
        command(context, line.words.clone()).map_err(|failure| {
            if let Failure::Message(text) = failure {
                return line_error(line.number, &format!("{text}\nNothing was changed"));
            }
            failure.report();
            refused(line)
        })?;
        origins.resize(context.change_count(), line);
    }
    context
        .verify_held()
        .map_err(|change| origins.get(change).map_or(Failure::Reported, |line| refused(line)))?;
    context.commit()?;
    Ok(())
}

/// Runs one command on the held copy.
pub fn command(context: &mut Context, mut words: Vec<String>) -> Done {
    if words.first().is_some_and(|word| word == "rhapsody" || word == "pcs") {
        words.remove(0);
    }
    let (options, words) = Options::parse(dialect::modernize(words)).map_err(Failure::Message)?;
    if let Some(option) = BATCH_OPTIONS.iter().find(|option| options.has(option)) {
        return Err(Failure::Message(format!("option {option} belongs to the whole batch")));
    }
    if let Some(verb) = find(&words) {
        let works_on_cib = verb.options.contains(&"-f");
        if !works_on_cib || super::NOUNS_WITHOUT_VERBS.contains(&words[0].as_str()) {
            let text = format!(
                "'{}' does not act on the configuration alone, it cannot be in a batch",
                words.join(" ")
            );
            return Err(Failure::Message(text));
        }
    }
    let batch_options = std::mem::replace(&mut context.options, options);
    if batch_options.has("-f") {
        context.options.set("-f", batch_options.value("-f"));
    }
    let result = super::dispatch(context, &words);
    context.options = batch_options;
    result
}
