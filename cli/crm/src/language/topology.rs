//! Parses and renders `fencing_topology`: `[TARGET: LEVEL ...] ...`. A level is a comma-separated list of devices.
//!
//! A target is a node, `pattern:REGEX` or `attr:NAME=VALUE`; levels without one are for all nodes.

use super::line::Line;
use super::words::{Syntax, Words};
use super::{ParseContext, RenderContext};
use rhapsody_xml::{Document, Element};
use std::collections::HashMap;

#[derive(Clone, PartialEq, Eq, Hash)]
enum Target {
    Node(String),
    Pattern(String),
    Attribute(String, String),
}

pub fn read(words: &mut Words, doc: &mut Document, context: &ParseContext) -> Result<(), Syntax> {
    let mut targets: Vec<(Target, Vec<&str>)> = Vec::new();
    let mut common_levels: Vec<&str> = Vec::new();
    while let Some(word) = words.next() {
        let target = if let Some(pattern) = word.strip_prefix("pattern:") {
            Target::Pattern(pattern.to_owned())
        } else if let Some(pair) = word.strip_prefix("attr:") {
            let Some((name, value)) = pair.split_once('=') else {
                return Err(words.fail_before("Expected attr:<name>=<value>"));
            };
            Target::Attribute(name.to_owned(), value.to_owned())
        } else if let Some(node) = word.strip_suffix(':') {
            Target::Node(node.to_owned())
        } else {
            match targets.last_mut() {
                Some((_, levels)) => levels.push(word),
                None => common_levels.push(word),
            }
            continue;
        };
        targets.push((target, Vec::new()));
    }
    if !common_levels.is_empty() {
        let mut nodes: Vec<&String> = context.nodes.iter().collect();
        nodes.sort();
        let everywhere = nodes.into_iter().map(|node| (Target::Node(node.clone()), common_levels.clone()));
        targets.splice(0..0, everywhere);
    }
    let root = doc.root();
    // A target that is named again gets further levels.
    let mut last_index: HashMap<Target, usize> = HashMap::new();
    for (target, levels) in targets {
        let index = last_index.entry(target.clone()).or_default();
        for devices in levels {
            *index += 1;
            let e = doc.append(root, "fencing-level");
            match &target {
                Target::Node(node) => doc.set_attr(e, "target", node),
                Target::Pattern(pattern) => doc.set_attr(e, "target-pattern", pattern),
                Target::Attribute(name, value) => {
                    doc.set_attr(e, "target-attribute", name);
                    doc.set_attr(e, "target-value", value);
                }
            }
            doc.set_attr(e, "index", &index.to_string());
            doc.set_attr(e, "devices", devices);
        }
    }
    Ok(())
}

/// Renders the target of a `fencing-level`.
fn target_word(doc: &Document, level: Element) -> String {
    let attr = |name: &str| doc.attr(level, name);
    match (attr("target"), attr("target-pattern"), attr("target-attribute")) {
        (Some(node), _, _) => format!("{node}:"),
        (_, Some(pattern), _) => format!("pattern:{pattern}"),
        (_, _, name) => {
            format!("attr:{}={}", name.unwrap_or_default(), attr("target-value").unwrap_or_default())
        }
    }
}

pub fn write(context: &RenderContext, topology: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    let mut targets: Vec<(String, Vec<(u32, &str)>)> = Vec::new();
    for level in doc.children_named(topology, "fencing-level") {
        let name = target_word(doc, level);
        let index = doc.attr(level, "index").and_then(|i| i.parse().ok()).unwrap_or(0);
        let devices = (index, doc.attr(level, "devices").unwrap_or_default());
        match targets.iter_mut().find(|(known, _)| *known == name) {
            Some((_, levels)) => levels.push(devices),
            None => targets.push((name, vec![devices])),
        }
    }
    for (_, levels) in &mut targets {
        levels.sort_by_key(|(index, _)| *index);
    }
    let write_levels = |line: &mut Line, levels: &[(u32, &str)]| {
        for (_, devices) in levels {
            line.word(*devices);
        }
    };
    // If all nodes have the same levels, they are written once, without targets.
    let mut nodes: Vec<String> = context.nodes.iter().map(|node| format!("{node}:")).collect();
    nodes.sort();
    let names: Vec<&String> = targets.iter().map(|(name, _)| name).collect();
    if let Some((_, first)) = targets.first()
        && nodes.iter().eq(names)
        && targets.iter().all(|(_, levels)| levels == first)
    {
        return write_levels(&mut lines[0], first);
    }
    for (name, levels) in &targets {
        let mut line = Line::new(1);
        line.word(name.clone());
        write_levels(&mut line, levels);
        lines.push(line);
    }
}
