//! Formats resources as the commands that create them.

use super::cmd::{pair, quote};
use super::resources_text::{
    container_options, network_options, operation_options, port_options, storage_options,
};
use rhapsody_ops::dto::nvset::Nvset;
use rhapsody_ops::dto::resources::{Bundle, Clone, Group, Primitive, Resources};
use std::collections::{HashMap, HashSet};

/// A list of commands, each as its lines, and warnings about configuration that commands cannot express.
#[derive(Default)]
pub struct Commands {
    pub commands: Vec<Vec<String>>,
    pub warnings: Vec<String>,
}

impl Commands {
    pub fn extend(&mut self, other: Commands) {
        self.commands.extend(other.commands);
        self.warnings.extend(other.warnings);
    }

    fn describe(&mut self, id: &str, text: Option<&str>) {
        if let Some(text) = text {
            self.commands.push(vec![description(id, text)]);
        }
    }

    /// Adds the commands that create a primitive, inside `bundle` if one is given.
    pub fn primitive(&mut self, primitive: &Primitive, bundle: Option<&str>) {
        let stonith = primitive.agent_name.standard == "stonith";
        let (noun, agent) = match stonith {
            true => ("stonith", primitive.agent_name.kind.clone()),
            false => ("resource", primitive.agent_name.to_string()),
        };
        let mut lines = vec![format!(
            "rhapsody {noun} create --no-default-ops --force -- {} {}",
            quote(&primitive.id),
            quote(&agent)
        )];
        if let Some(options) = block_line(&primitive.instance_attributes) {
            lines.push(format!("  {options}"));
        }
        if !primitive.operations.is_empty() {
            lines.push("  op".to_owned());
            for op in &primitive.operations {
                let mut words = vec![quote(&op.name), pair("interval", &op.interval)];
                if let Some(text) = &op.description {
                    words.push(pair("description", text));
                }
                if !op.id.is_empty() {
                    words.push(pair("id", &op.id));
                }
                words.extend(operation_options(op).iter().map(|(name, value)| pair(name, value)));
                lines.push(format!("    {}", words.join(" ")));
            }
        }
        if let Some(options) = block_line(&primitive.meta_attributes) {
            lines.push(format!("  meta {options}"));
        }
        if let Some(bundle) = bundle {
            lines.push(format!("  bundle {}", quote(bundle)));
        }
        self.commands.push(lines);
        if let Some(options) = block_line(&primitive.utilization) {
            self.commands.push(vec![
                format!("rhapsody resource utilization {}", quote(&primitive.id)),
                format!("  {options}"),
            ]);
        }
        self.describe(&primitive.id, primitive.description.as_deref());
    }

    pub fn group(&mut self, group: &Group, members: &[String]) {
        let names: Vec<String> = members.iter().map(|member| quote(member)).collect();
        self.commands.push(vec![
            format!("rhapsody resource group add {}", quote(&group.id)),
            format!("  {}", names.join(" ")),
        ]);
        if let Some(options) = block_line(&group.meta_attributes) {
            self.commands
                .push(vec![format!("rhapsody resource meta {}", quote(&group.id)), format!("  {options}")]);
        }
        self.describe(&group.id, group.description.as_deref());
    }

    pub fn clone(&mut self, clone: &Clone) {
        let mut lines =
            vec![format!("rhapsody resource clone {} {}", quote(&clone.member_id), quote(&clone.id))];
        if let Some(options) = block_line(&clone.meta_attributes) {
            lines.push(format!("  meta {options}"));
        }
        self.commands.push(lines);
        self.describe(&clone.id, clone.description.as_deref());
    }

    pub fn bundle(&mut self, bundle: &Bundle) {
        let mut lines = vec![format!("rhapsody resource bundle create {}", quote(&bundle.id))];
        if let Some(kind) = &bundle.container_type {
            lines.push(format!("  container {kind}"));
            lines.push(format!("    {}", container_options(bundle, pair).join(" ")));
        }
        let network = network_options(bundle, pair);
        if !network.is_empty() {
            lines.push(format!("  network {}", network.join(" ")));
        }
        lines.extend(
            bundle
                .port_mappings
                .iter()
                .map(|port| format!("  port-map {}", port_options(port, pair).join(" "))),
        );
        lines.extend(
            bundle
                .storage_mappings
                .iter()
                .map(|storage| format!("  storage-map {}", storage_options(storage, pair).join(" "))),
        );
        if let Some(options) = block_line(&bundle.meta_attributes) {
            lines.push(format!("  meta {options}"));
        }
        self.commands.push(lines);
        self.describe(&bundle.id, bundle.description.as_deref());
    }
}

/// The command that sets a description.
pub fn description(id: &str, text: &str) -> String {
    let end_of_options = if text.starts_with('-') { " --" } else { "" };
    format!("rhapsody cib element description{end_of_options} {} {}", quote(id), quote(text))
}

/// Formats the pairs of the first block, because commands can set only one.
fn block_line(blocks: &[Nvset]) -> Option<String> {
    let pairs = &blocks.first()?.nvpairs;
    if pairs.is_empty() {
        return None;
    }
    Some(pairs.iter().map(|nvpair| pair(&nvpair.name, &nvpair.value)).collect::<Vec<_>>().join(" "))
}

/// Returns the commands for a set of resources, in dependency order.
pub fn all(resources: &Resources) -> Commands {
    let mut out = Commands::default();
    let devices = resources.primitives.iter().filter(|primitive| primitive.agent_name.standard == "stonith");
    let devices: HashSet<&str> = devices.map(|device| device.id.as_str()).collect();
    let is_stonith = |id: &str| devices.contains(id);
    let groups: HashMap<&String, &Group> = resources.groups.iter().map(|group| (&group.id, group)).collect();
    for bundle in &resources.bundles {
        if let Some(member) = bundle.member_id.as_ref().filter(|member| is_stonith(member)) {
            out.warnings.push(format!(
                "Bundle '{}' is left out: no command puts the fence device '{member}' into a bundle",
                bundle.id
            ));
            continue;
        }
        out.bundle(bundle);
        let member =
            resources.primitives.iter().find(|primitive| Some(&primitive.id) == bundle.member_id.as_ref());
        if let Some(member) = member {
            out.primitive(member, Some(&bundle.id));
        }
    }
    let in_bundle: Vec<&String> =
        resources.bundles.iter().filter_map(|bundle| bundle.member_id.as_ref()).collect();
    for primitive in &resources.primitives {
        if !in_bundle.contains(&&primitive.id) && primitive.agent_name.standard != "stonith" {
            out.primitive(primitive, None);
        }
    }
    let mut omitted: Vec<&str> = Vec::new();
    for group in &resources.groups {
        let (stonith, members): (Vec<String>, Vec<String>) =
            group.member_ids.iter().cloned().partition(|id| is_stonith(id));
        if !stonith.is_empty() {
            let has_only_devices = members.is_empty();
            let names = stonith.iter().map(|id| format!("'{id}'")).collect::<Vec<_>>().join(", ");
            let s = if stonith.len() == 1 { "" } else { "s" };
            let what = if has_only_devices { "group".to_owned() } else { format!("stonith resource{s}") };
            out.warnings.push(format!(
                "No command can give group '{}' its fence device{s} {names}, so the {what} is left out",
                group.id
            ));
            if has_only_devices {
                omitted.push(&group.id);
                continue;
            }
        }
        out.group(group, &members);
    }
    for clone in &resources.clones {
        let members: Vec<String> = match groups.get(&clone.member_id) {
            Some(group) => group.member_ids.clone(),
            None => vec![clone.member_id.clone()],
        };
        let stonith: Vec<&String> = members.iter().filter(|id| is_stonith(id)).collect();
        if !stonith.is_empty()
            && (omitted.contains(&clone.member_id.as_str()) || stonith.len() == members.len())
        {
            let names = stonith.iter().map(|id| format!("'{id}'")).collect::<Vec<_>>().join(", ");
            let s = if stonith.len() == 1 { "" } else { "s" };
            out.warnings.push(format!(
                "No command can give clone '{}' its fence device{s} {names}, so the clone is left out",
                clone.id
            ));
            continue;
        }
        out.clone(clone);
    }
    out
}
