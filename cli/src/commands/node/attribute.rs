//! `node attribute` and `node utilization`: show or set the nodes' attributes and capacities.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use crate::output::cmd::{self, quote};
use crate::output::json;
use crate::output::nvset_text::{self, indent};
use rhapsody_ops::dto::nvset::Nvset;
use rhapsody_ops::node::attribute::{Node, Nodes, Request};
use rhapsody_ops::table;

pub fn attribute(context: &mut Context, words: &[String]) -> Done {
    run(context, words, false)
}

pub fn utilization(context: &mut Context, words: &[String]) -> Done {
    if context.format(&["cmd", "json", "text"])? == "text" {
        warn_placement(context)?;
    }
    run(context, words, true)
}

/// Warns if `placement-strategy` makes the scheduler ignore utilization.
pub fn warn_placement(context: &mut Context) -> Done {
    let properties: rhapsody_ops::property::config::Properties =
        context.run(table::CLUSTER_PROPERTY_GET_PROPERTIES, &Default::default())?;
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

/// Shows or sets the nodes' utilization if `utilization` is true, and their attributes otherwise.
fn run(context: &mut Context, words: &[String], utilization: bool) -> Done {
    let format = context.format(&["cmd", "json", "text"])?;
    let name = context.options.value("--name").map(str::to_owned);
    if let [node, pairs @ ..] = words
        && !pairs.is_empty()
    {
        if format != "text" {
            return Err(usage());
        }
        let request = Request {
            name: node.clone(),
            attributes: grammar::pairs(pairs)?,
            force: context.options.force(),
        };
        return change(context, &request, utilization);
    }
    if format != "text" && (name.is_some() || !words.is_empty()) {
        return Err(Failure::message("filtering is not supported with --output-format=cmd|json"));
    }
    let config: Nodes = context.run_for_display(table::NODE_CONFIG, &Default::default())?;
    match format {
        "json" => context.line(json::line(&config)),
        "cmd" => context.commands(&commands(&config, utilization)),
        _ => print(context, &config, words.first(), name.as_deref(), utilization)?,
    }
    Ok(())
}

fn change(context: &mut Context, request: &Request, utilization: bool) -> Done {
    if utilization {
        context.change(table::NODE_UTILIZATION, request)?;
        return Ok(());
    }
    let response = context.run_raw(table::NODE_ATTRIBUTE, request)?;
    let absent = response.reports.iter().any(|report| report.message.code == "ATTRIBUTE_DOES_NOT_EXIST");
    crate::output::reports::print(&response.reports, false);
    match (response.succeeded, absent) {
        (true, _) => Ok(()),
        // As in pcs, removing an attribute that does not exist has its own exit code.
        (false, true) => Err(Failure::Code(2)),
        (false, false) => Err(Failure::Reported),
    }
}

fn blocks(node: &Node, utilization: bool) -> &[Nvset] {
    if utilization { &node.utilization } else { &node.instance_attributes }
}

/// Returns the commands that set the nodes' attributes or utilization.
pub fn commands(config: &Nodes, utilization: bool) -> Vec<Vec<String>> {
    config.nodes.iter().filter_map(|node| as_command(node, utilization)).map(|line| vec![line]).collect()
}

fn as_command(node: &Node, utilization: bool) -> Option<String> {
    let pairs: Vec<String> = blocks(node, utilization)
        .first()?
        .nvpairs
        .iter()
        .map(|nvpair| cmd::pair(&nvpair.name, &nvpair.value))
        .collect();
    let verb = if utilization { "utilization" } else { "attribute" };
    (!pairs.is_empty()).then(|| format!("rhapsody -- node {verb} {} {}", quote(&node.uname), pairs.join(" ")))
}

fn one_line(node: &Node, name: Option<&str>, utilization: bool) -> Option<String> {
    let pairs = blocks(node, utilization).first()?.nvpairs.iter();
    let pairs = pairs.filter(|pair| name.is_none_or(|name| pair.name == name));
    let mut pairs: Vec<String> = pairs.map(|pair| format!("{}={}", pair.name, pair.value)).collect();
    pairs.sort();
    (!pairs.is_empty()).then(|| format!(" {}: {}", node.uname, pairs.join(" ")))
}

fn print(
    context: &mut Context,
    config: &Nodes,
    node_filter: Option<&String>,
    name: Option<&str>,
    utilization: bool,
) -> Done {
    if let Some(node_filter) = node_filter
        && !config.nodes.iter().any(|node| node.uname == *node_filter)
    {
        return Err(Failure::Message(format!("Unable to find a node: {node_filter}")));
    }
    let title = if utilization { "Utilization" } else { "Attributes" };
    let mut nodes: Vec<&Node> = config
        .nodes
        .iter()
        .filter(|node| node_filter.is_none_or(|node_filter| node.uname == *node_filter))
        .collect();
    nodes.sort_by(|left, right| left.uname.cmp(&right.uname));
    // Automation parses the older form, with one line for each node.
    if crate::version::is_called_pcs() && !context.options.has("-f") {
        context.line(format!("Node {title}:"));
        nodes.iter().filter_map(|node| one_line(node, name, utilization)).for_each(|line| context.line(line));
        return Ok(());
    }
    for node in nodes {
        let mut lines = Vec::new();
        for block in blocks(node, utilization) {
            let mut block = block.clone();
            block.nvpairs.retain(|pair| name.is_none_or(|name| pair.name == name));
            if !block.nvpairs.is_empty() {
                lines.extend(nvset_text::block(title, &block));
            }
        }
        if !lines.is_empty() {
            context.line(format!("Node: {}", node.uname));
            for line in indent(lines) {
                context.line(line);
            }
        }
    }
    Ok(())
}
