//! `property config`: shows the cluster properties as text, JSON or a command.

use super::describe::{print_defaults, read_metadata};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::nvset_text::{self, Ids, pair};
use crate::output::{cmd, json};
use rhapsody_ops::dto::nvset::Nvset;
use rhapsody_ops::property::config::{Properties, READONLY, Request};
use rhapsody_ops::table;

/// One property of the text output. The order is by name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Row {
    name: String,
    text: String,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let format = context.format(&["cmd", "json", "text"])?;
    if format != "text" && !words.is_empty() {
        return Err(Failure::Message(format!(
            "Cannot specify properties when using '--output-format={format}'"
        )));
    }
    if context.options.has("--defaults") {
        deprecated!("--defaults is deprecated; use 'rhapsody property defaults'");
        let metadata = read_metadata(context)?;
        print_defaults(context, metadata.properties_metadata.iter().collect());
        return Ok(());
    }
    let mut properties: Properties =
        context.run_for_display(table::CLUSTER_PROPERTY_GET_PROPERTIES, &Request::default())?;
    // The `property` commands read and write only the first set. Further sets belong to rules and other tools.
    properties.nvsets.truncate(1);
    for block in &mut properties.nvsets {
        block.nvpairs.sort_by(|left, right| left.name.cmp(&right.name));
    }
    match format {
        "json" => context.line(json::line(&properties)),
        "cmd" => context.commands(&commands(&properties)),
        _ => print_text(context, properties.nvsets.first(), words)?,
    }
    Ok(())
}

/// Returns the command that creates the first property set, without the properties that the cluster sets itself.
pub fn commands(properties: &Properties) -> Vec<Vec<String>> {
    let pairs = properties.nvsets.first().map(|block| block.nvpairs.as_slice()).unwrap_or_default();
    let mut pairs: Vec<String> = pairs
        .iter()
        .filter(|nvpair| !READONLY.contains(&nvpair.name.as_str()))
        .map(|nvpair| format!("  {}", cmd::pair(&nvpair.name, &nvpair.value)))
        .collect();
    if pairs.is_empty() {
        return Vec::new();
    }
    pairs.sort();
    let mut lines = vec!["rhapsody property set --force --".to_owned()];
    lines.extend(pairs);
    vec![lines]
}

/// Prints the named properties of `set`, or without names all of them.
fn print_text(context: &mut Context, set: Option<&Nvset>, names: &[String]) -> Done {
    let mut rows = default_rows(context, set, names)?;
    match set {
        Some(set) => {
            let score = set.options.get("score").map(|score| format!(" score={score}")).unwrap_or_default();
            context.line(format!("Cluster Properties: {}{score}", set.id));
            let requested =
                set.nvpairs.iter().filter(|nvpair| names.is_empty() || names.contains(&nvpair.name));
            rows.extend(
                requested
                    .map(|nvpair| Row { name: nvpair.name.clone(), text: pair(&nvpair.name, &nvpair.value) }),
            );
        }
        None if rows.is_empty() => return Ok(()),
        None => context.line("Cluster Properties:"),
    }
    rows.sort();
    for row in rows {
        context.line(format!("  {}", row.text));
    }
    if let Some(rule) = set.and_then(|set| set.rule.as_ref()) {
        for line in nvset_text::rule(rule, Ids::Hidden) {
            context.line(format!("  {line}"));
        }
    }
    Ok(())
}

/// Returns the defaults of the named properties, or with `--all` of all properties, unless `set` has a value for them.
fn default_rows(context: &mut Context, set: Option<&Nvset>, names: &[String]) -> Result<Vec<Row>, Failure> {
    let all = context.options.has("--all");
    if !all && names.is_empty() {
        return Ok(Vec::new());
    }
    let mut rows = Vec::new();
    for parameter in read_metadata(context)?.properties_metadata {
        let is_requested = all || names.contains(&parameter.name);
        let is_set = set.is_some_and(|set| set.get(&parameter.name).is_some());
        if is_requested
            && !is_set
            && let Some(value) = &parameter.default
        {
            let text = format!("{} (default)", pair(&parameter.name, value));
            rows.push(Row { name: parameter.name, text });
        }
    }
    Ok(rows)
}
