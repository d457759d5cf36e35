//! Resources: values are changed in place; what is built otherwise is removed and made anew.

use super::same::same;
use super::steps::Steps;
use crate::output::cmd::{pair, quote};
use crate::output::resources_text::operation_options;
use rhapsody_ops::dto::resources::{Bundle, Group, Op, Primitive, Resources};
use std::collections::{HashMap, HashSet};

fn by_id<T>(all: &[T], id: fn(&T) -> &String) -> HashMap<&String, &T> {
    all.iter().map(|thing| (id(thing), thing)).collect()
}

/// Pushes the commands for what goes and what changes; returns what is to be made.
pub fn steps(steps: &mut Steps, there: &Resources, wanted: &Resources) -> Resources {
    let gone = gone(there, wanted);
    remove(steps, there, wanted, &gone);
    let mut new = Resources::default();
    let primitives = by_id(&there.primitives, |old| &old.id);
    let groups = by_id(&there.groups, |old| &old.id);
    let clones = by_id(&there.clones, |old| &old.id);
    let bundles = by_id(&there.bundles, |old| &old.id);
    for primitive in &wanted.primitives {
        match primitives.get(&primitive.id).filter(|old| !gone.contains(&old.id)) {
            Some(old) => change_primitive(steps, old, primitive),
            None => new.primitives.push(primitive.clone()),
        }
    }
    let described = by_id(&wanted.primitives, |new| &new.id);
    for group in &wanted.groups {
        let unknown = group.member_ids.iter().filter(|member| !described.contains_key(member));
        steps.impossible.extend(unknown.map(|member| {
            format!("group '{}' has the member '{member}', which is no primitive of the file", group.id)
        }));
        match groups.get(&group.id).filter(|old| !gone.contains(&old.id)) {
            Some(old) => change_group(steps, old, group, &primitives, &gone),
            None => new.groups.push(group.clone()),
        }
    }
    for clone in &wanted.clones {
        match clones.get(&clone.id).filter(|old| !gone.contains(&old.id)) {
            Some(old) => {
                meta(steps, "resource", &clone.id, &old.meta_attributes, &clone.meta_attributes);
                describe(steps, &clone.id, &old.description, &clone.description);
            }
            None => new.clones.push(clone.clone()),
        }
    }
    for bundle in &wanted.bundles {
        match bundles.get(&bundle.id).filter(|old| !gone.contains(&old.id)) {
            Some(old) => {
                meta(steps, "resource", &bundle.id, &old.meta_attributes, &bundle.meta_attributes);
                describe(steps, &bundle.id, &old.description, &bundle.description);
            }
            None => new.bundles.push(bundle.clone()),
        }
    }
    // What is made inside of a bundle that stays needs it named.
    for bundle in &wanted.bundles {
        let kept = !new.bundles.iter().any(|other| other.id == bundle.id);
        if let Some(member) = &bundle.member_id
            && kept
            && let Some(at) = new.primitives.iter().position(|primitive| primitive.id == *member)
        {
            let mut commands = crate::output::resources_cmd::Commands::default();
            commands.primitive(&new.primitives.remove(at), Some(&bundle.id));
            commands.commands.iter().for_each(|lines| steps.push_exported(lines));
        }
    }
    new
}

/// Ids of what is not wanted, or is wanted in another build.
fn gone(there: &Resources, wanted: &Resources) -> HashSet<String> {
    let mut gone = HashSet::new();
    let primitives = by_id(&wanted.primitives, |new| &new.id);
    let groups = by_id(&wanted.groups, |new| &new.id);
    let clones = by_id(&wanted.clones, |new| &new.id);
    for old in &there.primitives {
        let stays = primitives.get(&old.id).is_some_and(|new| {
            new.agent_name == old.agent_name && bundle_of(there, &old.id) == bundle_of(wanted, &old.id)
        });
        if !stays {
            gone.insert(old.id.clone());
        }
    }
    for old in &there.groups {
        // A group goes with the last of its members.
        let stays =
            groups.contains_key(&old.id) && old.member_ids.iter().any(|member| !gone.contains(member));
        if !stays {
            gone.insert(old.id.clone());
        }
    }
    for old in &there.clones {
        let stays = clones.get(&old.id).is_some_and(|new| new.member_id == old.member_id)
            && !gone.contains(&old.member_id);
        if !stays {
            gone.insert(old.id.clone());
        }
    }
    for old in &there.bundles {
        let stays = wanted.bundles.iter().any(|new| new.id == old.id && same(&shape(new), &shape(old)));
        if !stays {
            gone.insert(old.id.clone());
            // Its resource cannot stand alone meanwhile.
            gone.extend(old.member_id.clone());
        }
    }
    gone
}

/// What no command changes in place.
fn shape(bundle: &Bundle) -> Bundle {
    Bundle { meta_attributes: Vec::new(), description: None, member_id: None, ..bundle.clone() }
}

fn bundle_of<'a>(all: &'a Resources, id: &str) -> Option<&'a str> {
    let found = all.bundles.iter().find(|bundle| bundle.member_id.as_deref() == Some(id));
    found.map(|bundle| bundle.id.as_str())
}

fn remove(steps: &mut Steps, there: &Resources, wanted: &Resources, gone: &HashSet<String>) {
    let is_gone = |id: &String| gone.contains(id);
    let groups = by_id(&there.groups, |group| &group.id);
    let mut rest: Vec<&String> = Vec::new();
    for clone in there.clones.iter().filter(|old| is_gone(&old.id)) {
        let member = &clone.member_id;
        let members = groups.get(member).map(|group| &group.member_ids);
        if is_gone(member) && members.is_none_or(|members| members.iter().all(is_gone)) {
            rest.push(&clone.id);
        } else {
            steps.push(format!("rhapsody resource unclone {}", quote(&clone.id)));
        }
    }
    for group in there.groups.iter().filter(|old| is_gone(&old.id)) {
        let kept = group.member_ids.iter().any(|id| !is_gone(id));
        match kept {
            // A group whose members all leave it is gone.
            true => steps.push(format!("rhapsody resource ungroup {}", quote(&group.id))),
            false => rest.push(&group.id),
        }
    }
    rest.extend(there.bundles.iter().map(|old| &old.id).filter(|id| is_gone(id)));
    // What goes with a clone, group or bundle around it.
    let removed: HashSet<&String> = rest.iter().copied().collect();
    let clones = there.clones.iter().filter(|clone| removed.contains(&clone.id));
    let mut covered: HashSet<&String> = clones.map(|clone| &clone.member_id).collect();
    for group in &there.groups {
        if removed.contains(&group.id) || covered.contains(&group.id) {
            covered.extend(&group.member_ids);
        }
    }
    covered.extend(there.bundles.iter().filter(|b| removed.contains(&b.id)).flat_map(|b| &b.member_id));
    let mut devices: Vec<&String> = Vec::new();
    let mut alone: Vec<&String> = Vec::new();
    for primitive in there.primitives.iter().filter(|old| is_gone(&old.id) && !covered.contains(&old.id)) {
        let list = if primitive.agent_name.standard == "stonith" { &mut devices } else { &mut alone };
        list.push(&primitive.id);
    }
    rest.retain(|id| !covered.contains(id));
    rest.extend(alone);
    // Removing the last fence device is refused, which must not prevent its replacement.
    let has_device = wanted.primitives.iter().any(|new| new.agent_name.standard == "stonith");
    let remove_devices = if has_device { "stonith remove --force" } else { "stonith remove" };
    for (verb, ids) in [("resource remove", rest), (remove_devices, devices)] {
        if !ids.is_empty() {
            let ids: Vec<String> = ids.into_iter().map(|id| quote(id)).collect();
            steps.push(format!("rhapsody {verb} -- {}", ids.join(" ")));
        }
    }
}

fn change_primitive(steps: &mut Steps, old: &Primitive, new: &Primitive) {
    let noun = if new.agent_name.standard == "stonith" { "stonith" } else { "resource" };
    let (what, id) = (format!("resource '{}'", new.id), quote(&new.id));
    steps.pairs(
        &what,
        &format!("rhapsody {noun} update -- {id}"),
        &old.instance_attributes,
        &new.instance_attributes,
    );
    meta(steps, noun, &new.id, &old.meta_attributes, &new.meta_attributes);
    steps.pairs(&what, &format!("rhapsody -- resource utilization {id}"), &old.utilization, &new.utilization);
    describe(steps, &new.id, &old.description, &new.description);
    let lacks = |op: &Op, from: &[Op]| {
        !from.contains(op)
            && !from.iter().any(|other| other.name == op.name && same(&nameless(other), &nameless(op)))
    };
    for op in old.operations.iter().filter(|op| lacks(op, &new.operations)) {
        steps.push(format!("rhapsody {noun} op delete {}", quote(&op.id)));
    }
    for op in new.operations.iter().filter(|op| lacks(op, &old.operations)) {
        let mut words = vec![quote(&op.name), pair("interval", &op.interval)];
        words.extend(op.description.iter().map(|text| pair("description", text)));
        if !op.id.is_empty() {
            words.push(pair("id", &op.id));
        }
        words.extend(operation_options(op).iter().map(|(name, value)| pair(name, value)));
        steps.push(format!("rhapsody {noun} op add -- {id} {}", words.join(" ")));
    }
}

/// An operation is what it does, not how it is called.
fn nameless(op: &Op) -> Op {
    Op { id: String::new(), ..op.clone() }
}

fn change_group(
    steps: &mut Steps,
    old: &Group,
    new: &Group,
    there: &HashMap<&String, &Primitive>,
    gone: &HashSet<String>,
) {
    let id = quote(&new.id);
    // Those that are made in this round join in the next; what is removed has left already.
    let known = |member: &&String| there.contains_key(*member) && !gone.contains(*member);
    let wanted: Vec<&String> = new.member_ids.iter().filter(known).collect();
    let mut members: Vec<&String> = old.member_ids.iter().filter(|member| !gone.contains(*member)).collect();
    let leaving: Vec<&String> = members.iter().copied().filter(|member| !wanted.contains(member)).collect();
    for (at, member) in wanted.iter().enumerate() {
        if members.get(at) == Some(member) {
            continue;
        }
        let place = match at.checked_sub(1) {
            Some(before) => format!("--after {}", quote(wanted[before])),
            None => match members.first() {
                Some(first) => format!("--before {}", quote(first)),
                None => String::new(),
            },
        };
        members.retain(|other| other != member);
        members.insert(at.min(members.len()), member);
        steps.push(format!("rhapsody resource group add {id} {} {place}", quote(member)).trim_end());
    }
    // A group that is left by all would be gone: then they leave when the others have come.
    if !leaving.is_empty() && !wanted.is_empty() {
        let leaving: Vec<String> = leaving.into_iter().map(|member| quote(member)).collect();
        steps.push(format!("rhapsody resource group remove {id} {}", leaving.join(" ")));
    }
    meta(steps, "resource", &new.id, &old.meta_attributes, &new.meta_attributes);
    describe(steps, &new.id, &old.description, &new.description);
}

fn meta(
    steps: &mut Steps,
    noun: &str,
    id: &str,
    old: &[rhapsody_ops::dto::nvset::Nvset],
    new: &[rhapsody_ops::dto::nvset::Nvset],
) {
    let command = format!("rhapsody {noun} meta {} --", quote(id));
    steps.pairs(&format!("resource '{id}'"), &command, old, new);
}

fn describe(steps: &mut Steps, id: &str, old: &Option<String>, new: &Option<String>) {
    if old.as_deref().unwrap_or("") != new.as_deref().unwrap_or("") {
        steps.push(crate::output::resources_cmd::description(id, new.as_deref().unwrap_or("")));
    }
}
