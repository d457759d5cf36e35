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
    let mut selected = super::configured(context).map(|resources| context.for_display(resources))?;
    let stonith_ids: Vec<String> = top_level_fence_devices(&selected);
    let configured = selected.clone();
    remove_primitives(&mut selected, &stonith_ids);
    if !words.is_empty() {
        selected = select(&selected, words, "resource")?;
    }
    print(context, format, &selected, &configured, words)
}

/// Returns the fence devices that are in no group, clone or bundle. `stonith config` shows those instead.
pub fn top_level_fence_devices(resources: &Resources) -> Vec<String> {
    let members = member_ids(resources);
    resources
        .primitives
        .iter()
        .filter(|primitive| primitive.agent_name.standard == "stonith" && !members.contains(&primitive.id))
        .map(|primitive| primitive.id.clone())
        .collect()
}

/// Returns the ids of the members of all groups, clones and bundles.
pub fn member_ids(resources: &Resources) -> Vec<String> {
    let mut members: Vec<String> =
        resources.groups.iter().flat_map(|group| group.member_ids.clone()).collect();
    members.extend(resources.clones.iter().map(|clone| clone.member_id.clone()));
    members.extend(resources.bundles.iter().filter_map(|bundle| bundle.member_id.clone()));
    members
}

fn remove_primitives(resources: &mut Resources, ids: &[String]) {
    resources.primitives.retain(|primitive| !ids.contains(&primitive.id));
}

/// Returns the named resources with their members, and warns of unknown names.
pub fn select(resources: &Resources, words: &[String], what: &str) -> Result<Resources, Failure> {
    let mut ids: Vec<String> = Vec::new();
    for word in words {
        if !contains(resources, word) {
            eprintln!("Warning: Unable to find {what} '{word}'");
            continue;
        }
        add_with_members(resources, word, &mut ids);
    }
    if ids.is_empty() {
        return Err(Failure::Message(format!("No {what} found")));
    }
    Ok(Resources {
        primitives: resources
            .primitives
            .iter()
            .filter(|primitive| ids.contains(&primitive.id))
            .cloned()
            .collect(),
        clones: resources.clones.iter().filter(|clone| ids.contains(&clone.id)).cloned().collect(),
        groups: resources.groups.iter().filter(|group| ids.contains(&group.id)).cloned().collect(),
        bundles: resources.bundles.iter().filter(|bundle| ids.contains(&bundle.id)).cloned().collect(),
    })
}

fn contains(resources: &Resources, id: &str) -> bool {
    resources.primitives.iter().any(|primitive| primitive.id == id)
        || resources.clones.iter().any(|clone| clone.id == id)
        || resources.groups.iter().any(|group| group.id == id)
        || resources.bundles.iter().any(|bundle| bundle.id == id)
}

fn add_with_members(resources: &Resources, id: &str, ids: &mut Vec<String>) {
    if ids.iter().any(|other| other == id) {
        return;
    }
    ids.push(id.to_owned());
    for group in resources.groups.iter().filter(|group| group.id == id) {
        for member in &group.member_ids {
            add_with_members(resources, member, ids);
        }
    }
    for clone in resources.clones.iter().filter(|clone| clone.id == id) {
        add_with_members(resources, &clone.member_id, ids);
    }
    for bundle in resources.bundles.iter().filter(|bundle| bundle.id == id) {
        if let Some(member) = &bundle.member_id {
            add_with_members(resources, member, ids);
        }
    }
}

/// Returns a copy in which the placeholders of secrets are replaced by their values.
pub fn with_secrets(
    context: &mut Context,
    format: &str,
    resources: &Resources,
) -> Result<Resources, Failure> {
    // Only text may show secrets, because importing the other formats would put the values into the CIB.
    let pairs = resources
        .primitives
        .iter()
        .flat_map(|primitive| &primitive.instance_attributes)
        .flat_map(|set| &set.nvpairs);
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
    resources: &Resources,
    words: &[String],
) -> Done {
    let revealed =
        context.options.has("--show-secrets").then(|| with_secrets(context, format, selected)).transpose()?;
    let (selected, resources) =
        revealed.as_ref().map_or((selected, resources), |revealed| (revealed, revealed));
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
            for line in text(selected, resources, words) {
                context.line(line);
            }
        }
    }
    Ok(())
}

/// Formats a selection as text.
pub fn text(selected: &Resources, resources: &Resources, words: &[String]) -> Vec<String> {
    let printer = resources_text::Printer { all: resources };
    let members = member_ids(selected);
    for bundle in &selected.bundles {
        if bundle.container_type.is_none() {
            eprintln!(
                "Warning: Bundle '{}' uses unsupported container type. Supported container types are: 'docker', 'podman'",
                bundle.id
            );
        }
    }
    let is_top_level = |id: &String| !members.contains(id) || words.contains(id);
    let mut lines = Vec::new();
    if !words.is_empty() {
        let mut printed: Vec<&String> = Vec::new();
        for word in words {
            if !printed.contains(&word) && contains(selected, word) {
                printed.push(word);
                lines.extend(printer.resource(word).unwrap_or_default());
            }
        }
        return lines;
    }
    lines.extend(
        selected
            .primitives
            .iter()
            .filter(|primitive| is_top_level(&primitive.id))
            .flat_map(|primitive| printer.primitive(primitive)),
    );
    lines.extend(
        selected.groups.iter().filter(|group| is_top_level(&group.id)).flat_map(|group| printer.group(group)),
    );
    lines.extend(
        selected.clones.iter().filter(|clone| is_top_level(&clone.id)).flat_map(|clone| printer.clone(clone)),
    );
    lines.extend(
        selected
            .bundles
            .iter()
            .filter(|bundle| is_top_level(&bundle.id))
            .flat_map(|bundle| printer.bundle(bundle)),
    );
    lines
}
