//! Parses and renders `fencing_topology`: `[TARGET: LEVEL ...] ...`. A level is a comma-separated list of devices.
//!
//! A target is a node, `pattern:REGEX` or `attr:NAME=VALUE`; levels without one are for all nodes.

use super::line::Line;
use super::words::{Syntax, Words};
use super::{ParseContext, RenderContext};
use rhapsody_cib::levels;
use rhapsody_xml::{Document, Element};
use std::collections::HashMap;

/// The nodes that fencing levels apply to.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Target {
    Node(String),
    Pattern(String),
    Attribute { name: String, value: String },
}

/// A target as it was typed, and the device lists that follow it.
struct Clause<'a> {
    target: Target,
    levels: Vec<&'a str>,
}

pub fn read(words: &mut Words, doc: &mut Document, context: &ParseContext) -> Result<(), Syntax> {
    // The numbering continues if a target is named again.
    let mut last_index: HashMap<Target, usize> = HashMap::new();
    for Clause { target, levels } in read_clauses(words, context.nodes)? {
        let index = last_index.entry(target.clone()).or_default();
        for devices in levels {
            *index += 1;
            append_level(doc, &target, *index, devices);
        }
    }
    Ok(())
}

/// Reads all clauses. Levels before the first target become one clause for each of `nodes`.
fn read_clauses<'a>(words: &mut Words<'a>, nodes: &[String]) -> Result<Vec<Clause<'a>>, Syntax> {
    let mut clauses: Vec<Clause<'a>> = Vec::new();
    let mut common_levels = Vec::new();
    while let Some(word) = words.next() {
        if let Some(target) = parse_target(word).map_err(|problem| words.fail_before(problem))? {
            clauses.push(Clause { target, levels: Vec::new() });
        } else if let Some(clause) = clauses.last_mut() {
            clause.levels.push(word);
        } else {
            common_levels.push(word);
        }
    }
    let mut nodes = nodes.to_vec();
    nodes.sort();
    let common =
        nodes.into_iter().map(|node| Clause { target: Target::Node(node), levels: common_levels.clone() });
    Ok(common.chain(clauses).collect())
}

/// Returns `None` if `word` is not a target, and therefore a level.
fn parse_target(word: &str) -> Result<Option<Target>, &'static str> {
    if let Some(pattern) = word.strip_prefix("pattern:") {
        return Ok(Some(Target::Pattern(pattern.to_owned())));
    }
    if let Some(pair) = word.strip_prefix("attr:") {
        let (name, value) = pair.split_once('=').ok_or("Expected attr:<name>=<value>")?;
        return Ok(Some(Target::Attribute { name: name.to_owned(), value: value.to_owned() }));
    }
    Ok(word.strip_suffix(':').map(|node| Target::Node(node.to_owned())))
}

fn append_level(doc: &mut Document, target: &Target, index: usize, devices: &str) {
    let root = doc.root();
    let level = doc.append(root, "fencing-level");
    match target {
        Target::Node(node) => doc.set_attr(level, "target", node),
        Target::Pattern(pattern) => doc.set_attr(level, "target-pattern", pattern),
        Target::Attribute { name, value } => {
            doc.set_attr(level, "target-attribute", name);
            doc.set_attr(level, "target-value", value);
        }
    }
    doc.set_attr(level, "index", &index.to_string());
    doc.set_attr(level, "devices", devices);
}

// ---- rendering

#[derive(PartialEq, Eq)]
struct Level<'a> {
    index: u32,
    devices: &'a str,
}

/// A rendered target, and its levels in the order of their indexes.
struct TargetLevels<'a> {
    target: String,
    levels: Vec<Level<'a>>,
}

/// Renders one line for each target. If all nodes have the same levels, they are written once, without targets.
pub fn write(context: &RenderContext, topology: Element, lines: &mut Vec<Line>) {
    let targets = levels_by_target(context.doc, topology);
    if let Some(levels) = levels_of_all_nodes(&targets, context.nodes) {
        write_levels(&mut lines[0], levels);
        return;
    }
    for TargetLevels { target, levels } in targets {
        let mut line = Line::new(1);
        line.word(target);
        write_levels(&mut line, &levels);
        lines.push(line);
    }
}

/// Groups the levels by their targets, which stay in the order of their first appearance.
fn levels_by_target(doc: &Document, topology: Element) -> Vec<TargetLevels<'_>> {
    let mut groups: Vec<TargetLevels> = Vec::new();
    for stored in levels::within(doc, topology) {
        let target = target_word(stored);
        // A level without a valid index sorts first. The round trip then fails, so the topology is shown as XML.
        let level = Level {
            index: stored.index().value().and_then(|index| index.try_into().ok()).unwrap_or(0),
            devices: stored.device_list(),
        };
        match groups.iter_mut().find(|group| group.target == target) {
            Some(group) => group.levels.push(level),
            None => groups.push(TargetLevels { target, levels: vec![level] }),
        }
    }
    for group in &mut groups {
        group.levels.sort_by_key(|level| level.index);
    }
    groups
}

/// Returns the common levels, if the targets are exactly the sorted `nodes` and all have the same levels.
fn levels_of_all_nodes<'a>(groups: &'a [TargetLevels<'a>], nodes: &[String]) -> Option<&'a [Level<'a>]> {
    let mut node_targets: Vec<String> = nodes.iter().map(|node| format!("{node}:")).collect();
    node_targets.sort();
    let levels = &groups.first()?.levels;
    let targets_all_nodes = groups.iter().map(|group| &group.target).eq(&node_targets);
    (targets_all_nodes && groups.iter().all(|group| group.levels == *levels)).then_some(levels.as_slice())
}

/// Renders the target of a `fencing-level`.
fn target_word(level: levels::Level<'_>) -> String {
    match level.target() {
        Some(levels::Target::Node(node)) => format!("{node}:"),
        Some(levels::Target::Pattern(pattern)) => format!("pattern:{}", pattern.text()),
        Some(levels::Target::Attribute(name, value)) => format!("attr:{name}={value}"),
        _ => "attr:=".to_owned(),
    }
}

fn write_levels(line: &mut Line, levels: &[Level]) {
    for level in levels {
        line.word(level.devices);
    }
}
