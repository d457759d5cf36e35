//! `resource config`: prints resources as text, JSON or commands. `stonith config` shares this code.

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{cmd, json, resources_cmd, resources_text};
use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_ops::dto::resources::Resources;
use rhapsody_rest::secrets::SecretName;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let format = context.format(&["cmd", "json", "text"])?;
    let mut all = super::configured(context).map(|all| context.for_display(all))?;
    let stonith_ids: Vec<String> = stonith_alone(&all);
    let all_known = all.clone();
    remove(&mut all, &stonith_ids);
    if !words.is_empty() {
        all = select(&all, words, "resource")?;
    }
    print(context, format, &all, &all_known, words)
}

/// Returns the fence devices that are in no group, clone or bundle. `stonith config` shows those instead.
pub fn stonith_alone(all: &Resources) -> Vec<String> {
    let inside = inside(all);
    all.primitives
        .iter()
        .filter(|primitive| primitive.agent_name.standard == "stonith" && !inside.contains(&primitive.id))
        .map(|primitive| primitive.id.clone())
        .collect()
}

/// Returns the ids of the members of all groups, clones and bundles.
pub fn inside(all: &Resources) -> Vec<String> {
    let mut inside: Vec<String> = all.groups.iter().flat_map(|group| group.member_ids.clone()).collect();
    inside.extend(all.clones.iter().map(|clone| clone.member_id.clone()));
    inside.extend(all.bundles.iter().filter_map(|bundle| bundle.member_id.clone()));
    inside
}

fn remove(all: &mut Resources, ids: &[String]) {
    all.primitives.retain(|primitive| !ids.contains(&primitive.id));
}

/// Returns the named resources with their members, and warns of unknown names.
pub fn select(all: &Resources, words: &[String], what: &str) -> Result<Resources, Failure> {
    let mut wanted: Vec<String> = Vec::new();
    for word in words {
        if !known(all, word) {
            eprintln!("Warning: Unable to find {what} '{word}'");
            continue;
        }
        add(all, word, &mut wanted);
    }
    if wanted.is_empty() {
        return Err(Failure::Message(format!("No {what} found")));
    }
    Ok(Resources {
        primitives: all.primitives.iter().filter(|found| wanted.contains(&found.id)).cloned().collect(),
        clones: all.clones.iter().filter(|found| wanted.contains(&found.id)).cloned().collect(),
        groups: all.groups.iter().filter(|found| wanted.contains(&found.id)).cloned().collect(),
        bundles: all.bundles.iter().filter(|found| wanted.contains(&found.id)).cloned().collect(),
    })
}

fn known(all: &Resources, id: &str) -> bool {
    all.primitives.iter().any(|found| found.id == id)
        || all.clones.iter().any(|found| found.id == id)
        || all.groups.iter().any(|found| found.id == id)
        || all.bundles.iter().any(|found| found.id == id)
}

fn add(all: &Resources, id: &str, wanted: &mut Vec<String>) {
    if wanted.iter().any(|known| known == id) {
        return;
    }
    wanted.push(id.to_owned());
    for group in all.groups.iter().filter(|found| found.id == id) {
        for member in &group.member_ids {
            add(all, member, wanted);
        }
    }
    for clone in all.clones.iter().filter(|found| found.id == id) {
        add(all, &clone.member_id, wanted);
    }
    for bundle in all.bundles.iter().filter(|found| found.id == id) {
        if let Some(member) = &bundle.member_id {
            add(all, member, wanted);
        }
    }
}

pub fn with_secrets(
    context: &mut Context,
    format: &str,
    resources: &Resources,
) -> Result<Resources, Failure> {
    // Only text may show secrets, because importing the other formats would put the values into the CIB.
    let pairs =
        resources.primitives.iter().flat_map(|it| &it.instance_attributes).flat_map(|set| &set.nvpairs);
    let has_secrets = pairs.into_iter().any(|pair| pair.value == PLACEHOLDER);
    if format != "text" || (has_secrets && context.options.has("-f")) {
        return Err(Failure::message("--show-secrets needs a live cluster and the text format"));
    }
    let mut resources = resources.clone();
    for primitive in &mut resources.primitives {
        let pairs = primitive.instance_attributes.iter_mut().flat_map(|set| &mut set.nvpairs);
        for pair in pairs.filter(|pair| pair.value == PLACEHOLDER) {
            let name = SecretName { resource: primitive.id.clone(), parameter: pair.name.clone() };
            pair.value = context.run(rhapsody_rest::SECRET_GET, &name)?;
        }
    }
    Ok(resources)
}

/// Prints a selection. `words` are the requested ids, which are shown at the top level even if they have a parent.
pub fn print(
    context: &mut Context,
    format: &str,
    selected: &Resources,
    all: &Resources,
    words: &[String],
) -> Done {
    let revealed =
        context.options.has("--show-secrets").then(|| with_secrets(context, format, selected)).transpose()?;
    let (selected, all) = revealed.as_ref().map_or((selected, all), |revealed| (revealed, revealed));
    match format {
        "json" => context.line(json::line(selected)),
        "cmd" => {
            let commands = resources_cmd::all(selected);
            for warning in &commands.warnings {
                eprintln!("Warning: {warning}");
            }
            if !commands.commands.is_empty() {
                context.line(cmd::join_commands(&commands.commands));
            }
        }
        _ => {
            for line in text(selected, all, words) {
                context.line(line);
            }
        }
    }
    Ok(())
}

/// Formats a selection as text.
pub fn text(selected: &Resources, all: &Resources, words: &[String]) -> Vec<String> {
    let printer = resources_text::Printer { all };
    let inside = inside(selected);
    for bundle in &selected.bundles {
        if bundle.container_type.is_none() {
            eprintln!(
                "Warning: Bundle '{}' uses unsupported container type. Supported container types are: 'docker', 'podman'",
                bundle.id
            );
        }
    }
    let top = |id: &String| !inside.contains(id) || words.contains(id);
    let mut lines = Vec::new();
    if !words.is_empty() {
        let mut done: Vec<&String> = Vec::new();
        for word in words {
            if !done.contains(&word) && known(selected, word) {
                done.push(word);
                lines.extend(printer.resource(word).unwrap_or_default());
            }
        }
        return lines;
    }
    lines.extend(
        selected.primitives.iter().filter(|found| top(&found.id)).flat_map(|found| printer.primitive(found)),
    );
    lines
        .extend(selected.groups.iter().filter(|found| top(&found.id)).flat_map(|found| printer.group(found)));
    lines
        .extend(selected.clones.iter().filter(|found| top(&found.id)).flat_map(|found| printer.clone(found)));
    lines.extend(
        selected.bundles.iter().filter(|found| top(&found.id)).flat_map(|found| printer.bundle(found)),
    );
    lines
}
