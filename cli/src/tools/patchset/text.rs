//! Formats a patch as the text that `crm_shadow --diff` prints.

use crate::tools::attributes::VERSION_ATTRIBUTES;
use rhapsody_cib::{Document, Element};

/// Returns a header with the two versions, followed by the lines of each change.
pub fn lines(patch: &Document) -> Vec<String> {
    let mut lines = Vec::new();
    // The 2 is the number of the patch format.
    lines.extend(version(patch, "source").map(|version| format!("Diff: --- {version} 2")));
    lines.extend(version(patch, "target").map(|version| format!("Diff: +++ {version} (no digest)")));
    for change in patch.children_named(patch.root(), "change") {
        lines.extend(change_lines(patch, change));
    }
    lines
}

/// Returns the version of the `source` or the `target` of the patch, such as `0.12.3`.
fn version(patch: &Document, side: &str) -> Option<String> {
    let element = patch.child(patch.child(patch.root(), "version")?, side)?;
    let numbers = VERSION_ATTRIBUTES.iter().map(|name| patch.attr(element, name).unwrap_or_default());
    Some(numbers.collect::<Vec<_>>().join("."))
}

fn change_lines(patch: &Document, change: Element) -> Vec<String> {
    let path = patch.attr(change, "path").unwrap_or_default();
    match (patch.attr(change, "operation"), patch.attr(change, "position")) {
        (Some("delete"), Some(position)) => vec![format!("-- {path} ({position})")],
        (Some("delete"), None) => vec![format!("-- {path}")],
        (Some("move"), position) => {
            vec![format!("+~ {path} moved to offset {}", position.unwrap_or_default())]
        }
        (Some("create"), _) => creation_lines(patch, change, path),
        _ => modification_lines(patch, change, path),
    }
}

/// Returns the XML of the created element. The first line has the path, and the others are aligned with it.
fn creation_lines(patch: &Document, change: Element, path: &str) -> Vec<String> {
    let xml: String = patch.nodes(change).map(|node| patch.write(node)).collect();
    let label = format!("{path}:");
    let padding = " ".repeat(label.chars().count());
    xml.lines()
        .filter(|line| !line.trim().is_empty())
        .enumerate()
        .map(|(index, line)| format!("++ {}  {line}", if index == 0 { &label } else { &padding }))
        .collect()
}

/// Returns one line for the attributes that are set, and one for those that are removed.
fn modification_lines(patch: &Document, change: Element, path: &str) -> Vec<String> {
    let (mut set, mut unset) = (Vec::new(), Vec::new());
    for attribute in patch.child(change, "change-list").into_iter().flat_map(|list| patch.children(list)) {
        let name = patch.attr(attribute, "name").unwrap_or_default();
        if patch.attr(attribute, "operation") == Some("set") {
            set.push(format!("@{name}={}", patch.attr(attribute, "value").unwrap_or_default()));
        } else {
            unset.push(format!("@{name}"));
        }
    }
    let mut lines = Vec::new();
    if !set.is_empty() {
        lines.push(format!("+  {path}:  {}", set.join(", ")));
    }
    if !unset.is_empty() {
        lines.push(format!("-- {path}:  {}", unset.join(", ")));
    }
    lines
}
