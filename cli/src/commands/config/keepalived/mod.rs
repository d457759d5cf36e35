//! `config import-keepalived`: converts keepalived.conf files to a cluster file. [`files`] reads a file, [`syntax`]
//! parses it, [`node`] interprets it as a [`model`], and [`convert`] merges the models of all nodes.

mod convert;
mod files;
mod model;
mod node;
mod notify;
mod syntax;
#[cfg(test)]
mod tests;

use crate::Done;
use crate::commands::{indented_list, usage};
use crate::context::Context;
use crate::failure::Failure;
use indexmap::IndexMap;
use rhapsody_text::printable;
use std::collections::BTreeSet;
use std::path::Path;

/// The parsed keepalived.conf of each node, by the node's name.
type NodeFiles = IndexMap<String, Vec<syntax::Item>>;

/// The settings that are not carried over to the cluster file.
#[derive(Default)]
struct Omissions {
    /// Settings without which the cluster would behave differently, each with its file and line.
    refused: Vec<String>,
    /// Keywords of the VRRP protocol and of the daemon itself.
    unneeded: BTreeSet<String>,
    /// Differences in behaviour that do not prevent the import.
    warnings: BTreeSet<String>,
}

impl Omissions {
    /// Returns the comment at the top of the cluster file.
    fn to_comment(&self) -> String {
        let mut lines = vec!["Imported from keepalived.".to_owned()];
        if !self.unneeded.is_empty() {
            let keywords: Vec<&str> = self.unneeded.iter().map(String::as_str).collect();
            lines.push(format!("Not needed without VRRP: {}", keywords.join(", ")));
        }
        lines.extend(self.refused.iter().map(|setting| format!("Left out: {setting}")));
        lines.extend(self.warnings.iter().cloned());
        lines.iter().map(|line| format!("# {}\n", printable::line(line))).collect()
    }
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let node_files = read_arguments(words).map_err(Failure::Message)?;
    let (text, omissions) = import(&node_files, context.options.force()).map_err(Failure::Message)?;
    for line in omissions.refused.iter().chain(&omissions.warnings) {
        eprintln!("Warning: {}", printable::line(line));
    }
    context.line(text.trim_end());
    Ok(())
}

/// Reads the file of each `NODE=FILE`.
fn read_arguments(words: &[String]) -> Result<NodeFiles, String> {
    let mut node_files = NodeFiles::new();
    for word in words {
        let pair = word.split_once('=').filter(|(node, path)| !node.is_empty() && !path.is_empty());
        let (node, path) = pair.ok_or_else(|| format!("write '{word}' as NODE=FILE"))?;
        if node_files.contains_key(node) {
            return Err(format!("the node '{node}' is given twice"));
        }
        node_files.insert(node.to_owned(), files::read(Path::new(path))?);
    }
    Ok(node_files)
}

/// Returns the text of the cluster file, and the settings that it lacks. A refused setting is an error without `force`.
fn import(node_files: &NodeFiles, force: bool) -> Result<(String, Omissions), String> {
    let mut omissions = Omissions::default();
    let nodes: Vec<_> =
        node_files.iter().map(|(name, items)| node::read(name, items, &mut omissions)).collect();
    let content = convert::cluster_file(&nodes, &mut omissions)?;
    if !force && !omissions.refused.is_empty() {
        let list = indented_list(&omissions.refused);
        return Err(format!("these settings cannot be imported; use --force to leave them out:{list}"));
    }
    if content["groups"].as_object().is_none_or(|groups| groups.is_empty()) {
        return Err("the files have no vrrp_instance with an address".to_owned());
    }
    Ok((omissions.to_comment() + &rhapsody_ops::plan::to_toml(content), omissions))
}
