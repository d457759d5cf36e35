//! `property config`: shows the cluster properties as text, JSON or a command.

use super::describe::{defaults_by_name, print_defaults, read_metadata};
use crate::Done;
use crate::commands::config::omissions::{self, Scope};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::nvset_text::{self, Ids, pair};
use crate::output::{cmd, json};
use crate::target::file::now;
use crate::version::is_called_pcs;
use rhapsody_cib::{Cib, ClusterOptions};
use rhapsody_ops::dto::nvset::{Nvpair, Nvset};
use rhapsody_ops::property::config::{Properties, READONLY, Request};
use rhapsody_ops::table;
use rhapsody_requests as requests;
use std::collections::HashMap;

/// The id of the set that takes precedence over all others.
const BOOTSTRAP_SET_ID: &str = "cib-bootstrap-options";

/// For each property whose value does not simply come from the first set, a remark that says so.
type Remarks = HashMap<String, String>;

/// One property of the text output. The order is by name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Row {
    name: String,
    text: String,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let format = context.format(&["cmd", "json", "text"])?;
    if format != "text" && !context.wants_own_json() && !words.is_empty() {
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
    // The command form recreates what is stored. It must not turn a value that a rule sets for a while into a fixed one.
    let remarks = if format == "cmd" { Remarks::new() } else { put_in_force(context, &mut properties)? };
    // The `property` commands write only the first set. Further sets belong to rules and other tools.
    properties.nvsets.truncate(1);
    for block in &mut properties.nvsets {
        block.nvpairs.sort_by(|left, right| left.name.cmp(&right.name));
    }
    match format {
        "json" if !words.is_empty() => print_named_json(context, properties, words)?,
        "json" => context.line(json::line(&properties)),
        "cmd" => {
            // pcs exports only the first set of properties, and prints nothing on standard error.
            if !crate::version::is_called_pcs() {
                omissions::warn(context, &Scope::Section("crm_config"), &[])?;
            }
            context.commands(&commands(&properties));
        }
        _ => print_text(context, properties.nvsets.first(), &remarks, words)?,
    }
    Ok(())
}

/// Prints the named properties that are set. Their defaults are apart, so that none passes for a setting.
fn print_named_json(context: &mut Context, mut properties: Properties, names: &[String]) -> Done {
    for set in &mut properties.nvsets {
        set.nvpairs.retain(|pair| names.contains(&pair.name));
    }
    let known = read_metadata(context)?.properties_metadata;
    let defaults = defaults_by_name(known.iter().filter(|it| names.contains(&it.name)));
    context.json(&serde_json::json!({"nvsets": properties.nvsets, "defaults": defaults}))
}

/// Gives the first set the values that are in force, and adds the cluster properties that only other sets have.
fn put_in_force(context: &mut Context, properties: &mut Properties) -> Result<Remarks, Failure> {
    let mut remarks = Remarks::new();
    let Some((first, others)) = properties.nvsets.split_first_mut() else { return Ok(remarks) };
    let has_both_names = |pair: &Nvpair| {
        let mut names = rhapsody_options::property(&pair.name).into_iter().flat_map(|known| known.names());
        names.any(|name| name != pair.name && first.get(name).is_some())
    };
    if others.is_empty() && first.rule.is_none() && !first.nvpairs.iter().any(has_both_names) {
        return Ok(remarks);
    }
    let cib = whole_cib(context)?;
    let options = ClusterOptions::at(&cib, now());
    // pcs shows no other set. Its output is kept as long as that set is the one that overrides them.
    if !(is_called_pcs() && first.id == BOOTSTRAP_SET_ID) {
        for pair in others.iter().flat_map(|set| &set.nvpairs) {
            let is_property = rhapsody_options::property(&pair.name).is_some();
            if is_property && first.get(&pair.name).is_none() && options.origin(&pair.name).is_some() {
                first.nvpairs.push(pair.clone());
            }
        }
    }
    for pair in &mut first.nvpairs {
        let remark = match options.origin(&pair.name) {
            None => "not in force".to_owned(),
            Some(origin) if origin.set == first.id && origin.value == pair.value => continue,
            Some(origin) => {
                origin.value.clone_into(&mut pair.value);
                let other_name =
                    if origin.name == pair.name { String::new() } else { format!("{} in ", origin.name) };
                format!("from {other_name}the set {}", origin.set)
            }
        };
        remarks.insert(pair.name.clone(), remark);
    }
    Ok(remarks)
}

fn whole_cib(context: &mut Context) -> Result<Cib, Failure> {
    if let Some(cib) = context.cib()? {
        return Ok(cib.clone());
    }
    let text = context.run(requests::CLUSTER_CIB, &Default::default())?;
    Cib::parse(&text).map_err(|error| Failure::Message(format!("unable to parse the live CIB: {error}")))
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
fn print_text(context: &mut Context, set: Option<&Nvset>, remarks: &Remarks, names: &[String]) -> Done {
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
        let remark = remarks.get(&row.name).map(|remark| format!(" ({remark})")).unwrap_or_default();
        context.line(format!("  {}{remark}", row.text));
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
