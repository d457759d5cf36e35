//! `node attribute` and `node utilization`: show or set the nodes' attributes and capacities.

use crate::Done;
use crate::commands::config::omissions::{self, Scope};
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use crate::output::cmd::{self, quote};
use crate::output::json;
use crate::output::nvset_text::{self, indent};
use rhapsody_ops::dto::nvset::Nvset;
use rhapsody_ops::node::attribute::{Node, Nodes, Request};
use rhapsody_ops::property::config::Properties;
use rhapsody_ops::table;

/// The exit code for removing an attribute that does not exist, as in pcs.
const NO_SUCH_ATTRIBUTE: u8 = 2;

/// The two kinds of name-value pairs that a node has.
#[derive(Clone, Copy)]
pub enum NodeValues {
    Attributes,
    Utilization,
}

impl NodeValues {
    fn sets(self, node: &Node) -> &[Nvset] {
        match self {
            NodeValues::Attributes => &node.instance_attributes,
            NodeValues::Utilization => &node.utilization,
        }
    }

    fn verb(self) -> &'static str {
        match self {
            NodeValues::Attributes => "attribute",
            NodeValues::Utilization => "utilization",
        }
    }

    fn title(self) -> &'static str {
        match self {
            NodeValues::Attributes => "Attributes",
            NodeValues::Utilization => "Utilization",
        }
    }
}

pub fn attribute(context: &mut Context, words: &[String]) -> Done {
    run(context, words, NodeValues::Attributes)
}

pub fn utilization(context: &mut Context, words: &[String]) -> Done {
    if context.format(&["cmd", "json", "text"])? == "text" {
        warn_placement(context)?;
    }
    run(context, words, NodeValues::Utilization)
}

/// Warns if `placement-strategy` makes the scheduler ignore utilization.
pub fn warn_placement(context: &mut Context) -> Done {
    let properties: Properties = context.run(table::CLUSTER_PROPERTY_GET_PROPERTIES, &Default::default())?;
    let strategy =
        properties.nvsets.iter().find_map(|block| block.get("placement-strategy")).unwrap_or("default");
    if strategy == "default" {
        eprintln!(
            "Warning: The cluster ignores utilization until 'placement-strategy' is 'balanced', \
             'minimal' or 'utilization'"
        );
    }
    Ok(())
}

/// Sets values for `NODE NAME=VALUE...`, and otherwise shows those of one node or of all.
fn run(context: &mut Context, words: &[String], kind: NodeValues) -> Done {
    let format = context.format(&["cmd", "json", "text"])?;
    match words {
        [] => show(context, format, None, kind),
        [node] => show(context, format, Some(node.as_str()), kind),
        _ if format != "text" && context.dry_run.is_none() => Err(usage()),
        [node, pairs @ ..] => {
            let request = Request {
                name: node.clone(),
                attributes: grammar::pairs(pairs)?,
                force: context.options.force(),
            };
            match kind {
                NodeValues::Attributes => set_attributes(context, &request),
                NodeValues::Utilization => context.change(table::NODE_UTILIZATION, &request),
            }
        }
    }
}

fn set_attributes(context: &mut Context, request: &Request) -> Done {
    let response = context.run_raw(table::NODE_ATTRIBUTE, request)?;
    let is_missing = response.reports.iter().any(|report| report.message.code == "ATTRIBUTE_DOES_NOT_EXIST");
    match context.handle_response(response) {
        Err(_) if is_missing => Err(Failure::Code(NO_SUCH_ATTRIBUTE)),
        result => result.map(drop),
    }
}

fn show(context: &mut Context, format: &str, node_name: Option<&str>, kind: NodeValues) -> Done {
    if format != "text" && !context.wants_own_json() && (context.options.has("--name") || node_name.is_some())
    {
        return Err(Failure::message("filtering is not supported with --output-format=cmd|json"));
    }
    let config: Nodes = context.run_for_display(table::NODE_CONFIG, &Default::default())?;
    match format {
        "json" => context.line(json::line(&only_named(config, node_name, context.options.value("--name"))?)),
        "cmd" => {
            omissions::warn(context, &Scope::Section("nodes"), &[])?;
            context.commands(&commands(&config, kind));
        }
        _ => print_text(context, &select_nodes(&config, node_name)?, kind),
    }
    Ok(())
}

/// Keeps only the node and the values with the given names.
fn only_named(mut config: Nodes, node_name: Option<&str>, name: Option<&str>) -> Result<Nodes, Failure> {
    if node_name.is_some() {
        config.nodes = select_nodes(&config, node_name)?.into_iter().cloned().collect();
    }
    for node in &mut config.nodes {
        for set in node.instance_attributes.iter_mut().chain(&mut node.utilization) {
            set.nvpairs.retain(|pair| name.is_none_or(|name| pair.name == name));
        }
    }
    Ok(config)
}

/// Returns the commands that set the nodes' attributes or utilization.
pub fn commands(config: &Nodes, kind: NodeValues) -> Vec<Vec<String>> {
    config.nodes.iter().filter_map(|node| as_command(node, kind)).map(|line| vec![line]).collect()
}

fn as_command(node: &Node, kind: NodeValues) -> Option<String> {
    let set = kind.sets(node).first().filter(|set| !set.nvpairs.is_empty())?;
    let pairs: Vec<String> =
        set.nvpairs.iter().map(|nvpair| cmd::pair(&nvpair.name, &nvpair.value)).collect();
    Some(format!("rhapsody -- node {} {} {}", kind.verb(), quote(&node.uname), pairs.join(" ")))
}

/// Returns the named node, or all nodes sorted by name.
fn select_nodes<'a>(config: &'a Nodes, name: Option<&str>) -> Result<Vec<&'a Node>, Failure> {
    let mut nodes: Vec<&Node> = config
        .nodes
        .iter()
        .filter(|node| name.is_none_or(|name| node.uname.eq_ignore_ascii_case(name)))
        .collect();
    if let Some(name) = name
        && nodes.is_empty()
    {
        return Err(Failure::Message(format!("Unable to find a node: {name}")));
    }
    nodes.sort_by(|left, right| left.uname.cmp(&right.uname));
    Ok(nodes)
}

fn print_text(context: &mut Context, nodes: &[&Node], kind: NodeValues) {
    let name = context.options.value("--name");
    let mut lines = Vec::new();
    // Automation parses the older form, with one line for each node.
    if crate::version::is_called_pcs() && !context.options.has("-f") {
        lines.push(format!("Node {}:", kind.title()));
        lines.extend(nodes.iter().filter_map(|node| one_line(node, name, kind)));
    } else {
        lines.extend(nodes.iter().flat_map(|node| node_lines(node, name, kind)));
    }
    lines.iter().for_each(|line| context.line(line));
}

/// Formats the node's first set on one line. With `name`, only that pair is shown.
fn one_line(node: &Node, name: Option<&str>, kind: NodeValues) -> Option<String> {
    let set = filtered(kind.sets(node).first()?, name)?;
    let mut pairs: Vec<String> =
        set.nvpairs.iter().map(|pair| format!("{}={}", pair.name, pair.value)).collect();
    pairs.sort();
    Some(format!(" {}: {}", node.uname, pairs.join(" ")))
}

/// Formats all sets of the node below its name. With `name`, only that pair is shown.
fn node_lines(node: &Node, name: Option<&str>, kind: NodeValues) -> Vec<String> {
    let sets = kind.sets(node).iter().filter_map(|set| filtered(set, name));
    let mut lines = indent(sets.flat_map(|set| nvset_text::block(kind.title(), &set)).collect());
    if !lines.is_empty() {
        lines.insert(0, format!("Node: {}", node.uname));
    }
    lines
}

/// Returns a copy of the set with only the pair `name`, or with all pairs. Returns `None` if no pair remains.
fn filtered(set: &Nvset, name: Option<&str>) -> Option<Nvset> {
    let mut set = set.clone();
    set.nvpairs.retain(|pair| name.is_none_or(|name| pair.name == name));
    (!set.nvpairs.is_empty()).then_some(set)
}
