//! `resource relations`: prints a resource's parents, members and order constraints as a tree.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_ops::resource::relations::{Kind, Node, Request};
use rhapsody_ops::table;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let [id] = words else { return Err(usage()) };
    let root: Node = context.run(table::RESOURCE_RELATIONS, &Request { resource_id: id.clone() })?;
    if context.wants_json() {
        return context.json(&root);
    }
    print_subtree(context, &root, "", "");
    Ok(())
}

/// `title_prefix` precedes the node's own line, and `indent` precedes all lines below it.
fn print_subtree(context: &mut Context, node: &Node, title_prefix: &str, indent: &str) {
    let title = title(node, context.options.has("--full"));
    context.line(format!("{title_prefix}{title}"));
    let trunk = if node.members.is_empty() { "  " } else { "|  " };
    for detail in &node.details {
        context.line(format!("{indent}{trunk}{detail}"));
    }
    for (index, member) in node.members.iter().enumerate() {
        let is_last = index + 1 == node.members.len();
        let (branch, below) = if is_last { ("`- ", "   ") } else { ("|- ", "|  ") };
        print_subtree(context, member, &format!("{indent}{branch}"), &format!("{indent}{below}"));
    }
}

/// Returns the node's line. `full` adds the id of a relation, and the agent or type of a resource.
fn title(node: &Node, full: bool) -> String {
    let relation = |name: &str| if full { format!("{name} ({})", node.id) } else { name.to_owned() };
    let text = match (node.kind, &node.resource) {
        (Kind::Inner, _) => relation("inner resource(s)"),
        (Kind::Outer, _) => relation("outer resource"),
        (Kind::Order, _) => relation("order"),
        (Kind::OrderSet, _) => relation("order set"),
        (Kind::Resource, Some(resource_type)) if full => format!("{} (resource: {resource_type})", node.id),
        (Kind::Resource, _) => node.id.clone(),
    };
    if node.elsewhere { format!("{text} [displayed elsewhere]") } else { text }
}
