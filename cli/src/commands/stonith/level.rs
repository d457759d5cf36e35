//! `stonith level config`: prints the fencing levels as text, JSON or commands. Other commands that show levels share
//! this code.

use crate::Done;
use crate::commands::no_arguments;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::cmd::{pair, quote, quote_but_patterns};
use crate::output::json;
use rhapsody_ops::dto::levels::Levels;
use rhapsody_ops::table;
use rhapsody_ops::work::Nothing;

pub fn config(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let format = context.format(&["cmd", "json", "text"])?;
    let levels = read(context)?;
    match format {
        "json" => context.line(json::line(&levels)),
        "cmd" => context.commands(&commands(&levels)),
        _ => text(&levels).iter().for_each(|line| context.line(line)),
    }
    Ok(())
}

/// Prints the section that follows the devices in `stonith config` and `stonith status`, if there are any levels.
pub fn print_section(context: &mut Context) -> Done {
    let lines = text(&read(context)?);
    if lines.is_empty() {
        return Ok(());
    }
    context.line("");
    context.line("Fencing Levels:");
    for line in lines {
        context.line(format!("  {line}"));
    }
    Ok(())
}

/// Returns the configured levels, prepared for display.
pub fn read(context: &mut Context) -> Result<Levels, Failure> {
    context.run_for_display(table::FENCING_TOPOLOGY_GET_CONFIG_DTO, &Nothing {})
}

/// Returns the commands that create the levels.
pub fn commands(levels: &Levels) -> Vec<Vec<String>> {
    flatten(levels).iter().map(|level| vec![add_command(level)]).collect()
}

fn add_command(level: &Level<'_>) -> String {
    let target = quote_but_patterns(&level.target.argument());
    let devices: Vec<String> = level.devices.iter().map(|device| quote(device)).collect();
    let id = if level.id.is_empty() { String::new() } else { format!(" {}", pair("id", level.id)) };
    format!("rhapsody stonith level add --force -- {} {target} {}{id}", level.index, devices.join(" "))
}

/// Formats the levels as text, grouped by their target.
pub fn text(levels: &Levels) -> Vec<String> {
    let mut levels = flatten(levels);
    levels.sort_by(|left, right| left.target.cmp(&right.target).then(left.index.cmp(&right.index)));
    let mut lines = Vec::new();
    for same_target in levels.chunk_by(|left, right| left.target == right.target) {
        lines.push(same_target[0].target.heading());
        for level in same_target {
            lines.push(format!("  Level {}: {}", level.index, level.devices.join(" ")));
        }
    }
    lines
}

/// A fencing level with any type of target.
struct Level<'a> {
    target: Target<'a>,
    id: &'a str,
    index: i64,
    devices: &'a [String],
}

/// The nodes to which a level applies. The text format lists the variants in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Target<'a> {
    Node(&'a str),
    Pattern(&'a str),
    /// A node attribute, as `NAME=VALUE`.
    Attribute(String),
}

impl Target<'_> {
    /// Returns the target as an argument of `stonith level add`.
    fn argument(&self) -> String {
        match self {
            Target::Node(name) => (*name).to_owned(),
            Target::Pattern(pattern) => format!("regexp%{pattern}"),
            Target::Attribute(attribute) => format!("attrib%{attribute}"),
        }
    }

    fn heading(&self) -> String {
        match self {
            Target::Node(name) => format!("Target (node): {name}"),
            Target::Pattern(pattern) => format!("Target (regexp): {pattern}"),
            Target::Attribute(attribute) => format!("Target (attribute): {attribute}"),
        }
    }
}

/// Returns the levels of all three types of target as one list.
fn flatten(levels: &Levels) -> Vec<Level<'_>> {
    let mut list = Vec::new();
    for level in &levels.target_node {
        let target = Target::Node(&level.target);
        list.push(Level { target, id: &level.id, index: level.index, devices: &level.devices });
    }
    for level in &levels.target_regex {
        let target = Target::Pattern(&level.target_pattern);
        list.push(Level { target, id: &level.id, index: level.index, devices: &level.devices });
    }
    for level in &levels.target_attribute {
        let target = Target::Attribute(format!("{}={}", level.target_attribute, level.target_value));
        list.push(Level { target, id: &level.id, index: level.index, devices: &level.devices });
    }
    list
}
