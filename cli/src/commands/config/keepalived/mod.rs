//! `config import-keepalived`: converts keepalived.conf files to a cluster file. [`syntax`] parses a file, [`node`]
//! interprets it, and [`convert`] merges the results of all nodes.

mod convert;
mod node;
mod syntax;
#[cfg(test)]
mod tests;

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_text::input::{self, Kind};
use rhapsody_text::printable;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The settings that are not carried over to the cluster file.
#[derive(Default)]
struct Omissions {
    /// Settings without which the cluster would behave differently, each with its file and line.
    refused: Vec<String>,
    /// Keywords of the VRRP protocol and of the daemon itself.
    unneeded: BTreeSet<String>,
    notes: BTreeSet<String>,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let mut files = Vec::new();
    for word in words {
        let named = word.split_once('=').filter(|(node, path)| !node.is_empty() && !path.is_empty());
        let (node, path) = named.ok_or_else(|| Failure::Message(format!("write '{word}' as NODE=FILE")))?;
        if files.iter().any(|(other, _)| other == node) {
            return Err(Failure::Message(format!("the node '{node}' is given twice")));
        }
        files.push((node.to_owned(), read(Path::new(path)).map_err(Failure::Message)?));
    }
    let (text, omissions) = import(&files, context.options.force()).map_err(Failure::Message)?;
    for line in omissions.refused.iter().chain(&omissions.notes) {
        eprintln!("Warning: {}", printable::line(line));
    }
    context.line(text.trim_end());
    Ok(())
}

fn read(main: &Path) -> Result<Vec<syntax::Item>, String> {
    let text = |path: PathBuf| match input::file(&path, Kind::Settings) {
        Ok(text) => Ok((path, text)),
        Err(error) => Err(format!("cannot read {}: {error}", path.display())),
    };
    let included = |from: &Path, pattern: &str| {
        // The files of other nodes are copies, so the directory of the main file stands for /etc/keepalived.
        let (base, pattern) =
            pattern.strip_prefix("/etc/keepalived/").map_or((from, pattern), |rest| (main, rest));
        let directory = glob::Pattern::escape(&base.parent().unwrap_or(base).to_string_lossy());
        let full = Path::new(&directory).join(pattern);
        if !pattern.contains(['*', '?', '[']) {
            return Ok(vec![text(base.with_file_name(pattern))?]);
        }
        let options = glob::MatchOptions { require_literal_leading_dot: true, ..glob::MatchOptions::new() };
        let matches = glob::glob_with(&full.to_string_lossy(), options).map_err(|error| error.to_string())?;
        let matches: Vec<PathBuf> = matches.collect::<Result<_, _>>().map_err(|error| error.to_string())?;
        if matches.is_empty() {
            eprintln!("Warning: no file matches the include {}", printable::line(&full.to_string_lossy()));
        }
        matches.into_iter().filter(|path| !path.is_dir()).map(text).collect()
    };
    let (path, content) = text(main.to_owned())?;
    syntax::parse(&path, &content, &included)
}

fn import(files: &[(String, Vec<syntax::Item>)], force: bool) -> Result<(String, Omissions), String> {
    let mut omissions = Omissions::default();
    let nodes: Vec<_> = files.iter().map(|(name, items)| node::read(name, items, &mut omissions)).collect();
    let content = convert::cluster_file(&nodes, &mut omissions)?;
    if !force && !omissions.refused.is_empty() {
        let list: String =
            omissions.refused.iter().map(|line| format!("\n  {}", printable::line(line))).collect();
        return Err(format!("these settings cannot be imported; use --force to leave them out:{list}"));
    }
    if content["groups"].as_object().is_none_or(|groups| groups.is_empty()) {
        return Err("the files have no vrrp_instance with an address".to_owned());
    }
    let unneeded = Vec::from_iter(omissions.unneeded.clone()).join(", ");
    let unneeded = (!unneeded.is_empty()).then(|| format!("Not needed without VRRP: {unneeded}"));
    let refused = omissions.refused.iter().map(|line| format!("Left out: {line}"));
    let comments = ["Imported from keepalived.".to_owned()].into_iter().chain(unneeded).chain(refused);
    let comments =
        comments.chain(omissions.notes.clone()).map(|line| format!("# {}\n", printable::line(&line)));
    Ok((comments.collect::<String>() + &rhapsody_ops::plan::to_toml(content), omissions))
}
