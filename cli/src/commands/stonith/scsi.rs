//! `stonith update-scsi-devices`, which in pcs changes the disks of fence_scsi and fence_mpath while resources run.

use crate::Done;
use crate::commands::config::export;
use crate::commands::resource::configured;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::Groups;
use rhapsody_ops::dto::resources::Primitive;

/// The fence agents that have a list of disks in their parameter `devices`.
const AGENTS: &[&str] = &["fence_mpath", "fence_scsi"];

/// Validates the arguments, and then always refuses with a hint. Without unfencing on every node, the resources would
/// lose their disks.
pub fn update(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let changes = parse_changes(rest)?;
    let resources = export::get(context)?.resources.unwrap_or_default();
    let primitive = configured::find_primitive(&resources, id);
    let Some(fence_device) = primitive.filter(|primitive| configured::is_fence_device(primitive)) else {
        return Err(Failure::Message(format!("stonith '{id}' does not exist")));
    };
    let agent = fence_device.agent_name.kind.as_str();
    if !AGENTS.contains(&agent) {
        return Err(Failure::Message(format!(
            "The devices of '{id}' (type '{agent}') cannot be updated; only these fence agents allow it: {}",
            AGENTS.join(", ")
        )));
    }
    Err(Failure::Message(format!(
        "the devices of '{id}' cannot be changed while resources run: this command cannot unfence \
         nodes yet; stop what uses the disks and run 'rhapsody stonith update {id} devices={}'",
        changed_disks(fence_device, &changes)
    )))
}

/// Accepts either one `set DISK...`, or any sequence of `add DISK...` and `delete|remove DISK...`.
fn parse_changes(words: &[String]) -> Result<Groups, Failure> {
    let changes = Groups::split(words, &["set", "add", "delete", "remove"]);
    let begins_with_keyword = changes.head.is_empty() && !changes.groups.is_empty();
    let has_empty_list = changes.groups.iter().any(|(_, disks)| disks.is_empty());
    let mixes_set = changes.has("set") && changes.groups.len() > 1;
    if begins_with_keyword && !has_empty_list && !mixes_set { Ok(changes) } else { Err(usage()) }
}

/// Returns the value that the parameter `devices` has after the changes.
fn changed_disks(fence_device: &Primitive, changes: &Groups) -> String {
    let mut disks = if changes.has("set") { Vec::new() } else { configured_disks(fence_device) };
    for (keyword, arguments) in &changes.groups {
        for disk in arguments.iter().map(String::as_str) {
            if keyword == "delete" || keyword == "remove" {
                disks.retain(|other| *other != disk);
            } else if !disks.contains(&disk) {
                disks.push(disk);
            }
        }
    }
    disks.join(",")
}

fn configured_disks(fence_device: &Primitive) -> Vec<&str> {
    let pairs = fence_device.instance_attributes.iter().flat_map(|set| &set.nvpairs);
    let disks = pairs.filter(|pair| pair.name == "devices").flat_map(|pair| pair.value.split(','));
    disks.filter(|disk| !disk.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_ops::dto::nvset::{Nvpair, Nvset};

    fn parse(line: &str) -> Result<Groups, Failure> {
        parse_changes(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn disks_are_set_or_added_and_deleted() {
        let pair = Nvpair { name: "devices".to_owned(), value: "/a,/b".to_owned(), ..Nvpair::default() };
        let set = Nvset { nvpairs: vec![pair], ..Nvset::default() };
        let fence_device = Primitive { instance_attributes: vec![set], ..Primitive::default() };
        assert_eq!(changed_disks(&fence_device, &parse("set /c /d").unwrap()), "/c,/d");
        assert_eq!(changed_disks(&fence_device, &parse("add /c /a delete /b").unwrap()), "/a,/c");
    }

    #[test]
    fn each_keyword_needs_a_disk_and_set_stands_alone() {
        for line in ["", "set", "/a", "add delete /a", "set /a add /b", "add /a delete"] {
            assert!(parse(line).is_err(), "{line}");
        }
        assert!(parse("delete /a add /b").is_ok());
    }
}
