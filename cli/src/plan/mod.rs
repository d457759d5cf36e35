//! From one configuration to another, as commands.
//!
//! [`steps::between`] compares what there is with what is wanted and names commands; [`carry_out`]
//! runs them on a held copy and compares again, for what one command removes another may have to
//! make anew. It is done when there is no difference left: what commands cannot say is told, and
//! nothing is written.

pub mod file;
mod hidden;
mod pairs;
mod resources;
mod same;
mod steps;

use crate::commands::{self, batch, config};
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use crate::shell;
use rhapsody_ops::configuration::Configuration;
use steps::Steps;

/// Removing, changing and making are a round each at most; one more for what depends on them.
const ROUNDS_MAX: usize = 4;

/// Brings the held copy to what is wanted; returns the commands that it took. Each validates as it does alone, and
/// is forced only with `force`.
pub fn carry_out(context: &mut Context, wanted: &Configuration, force: bool) -> Result<Vec<String>, Failure> {
    let wanted = hidden::put_back(&config::export::get(context)?, wanted)
        .map_err(|error| Failure::Message(format!("the configuration cannot be compared: {error}")))?;
    let mut done = Vec::new();
    for _ in 0..ROUNDS_MAX {
        let mut steps = left(context, &wanted)?;
        for command in steps.commands.iter_mut().filter(|command| force && can_be_forced(command)) {
            *command = command.replacen("rhapsody ", "rhapsody --force ", 1);
        }
        if let Some(text) = steps.impossible.first() {
            return Err(Failure::Message(format!("{text}; nothing was changed")));
        }
        if steps.commands.is_empty() {
            return Ok(done);
        }
        // The command of each change in this round.
        let (earlier, mut origins) = (context.changes(), Vec::new());
        for command in &steps.commands {
            run(context, command)?;
            origins.resize(context.changes() - earlier, command);
        }
        context.verify_held().map_err(|change| match origins.get(change.saturating_sub(earlier)) {
            Some(command) => Failure::Message(format!("'{command}': did not succeed; nothing was changed")),
            None => Failure::Told,
        })?;
        done.extend(steps.commands);
    }
    let steps = left(context, &wanted)?;
    match steps.commands.first() {
        None => Ok(done),
        Some(command) => Err(Failure::Message(format!(
            "commands cannot produce the configuration in the file; this one makes no progress: \
             {command}; nothing was changed"
        ))),
    }
}

fn can_be_forced(command: &str) -> bool {
    let words = shell::commands(command).into_iter().flatten().flat_map(|line| line.words).skip(1);
    Options::parse(words.collect::<Vec<_>>()).is_ok_and(|(options, words)| {
        !options.force() && commands::find(&words).is_some_and(|verb| verb.options.contains(&"--force"))
    })
}

fn left(context: &mut Context, wanted: &Configuration) -> Result<Steps, Failure> {
    let there = config::export::get(context)?;
    Ok(steps::between(&there, wanted))
}

fn run(context: &mut Context, command: &str) -> Result<(), Failure> {
    let refused = |problem: String| Failure::Message(format!("'{command}': {problem}; nothing was changed"));
    let lines = shell::commands(command).map_err(|(_, problem)| refused(problem))?;
    for line in lines {
        batch::command(context, line.words).map_err(|failure| match failure {
            Failure::Message(text) => refused(text),
            failure => {
                failure.tell();
                refused("did not succeed".to_owned())
            }
        })?;
    }
    Ok(())
}
