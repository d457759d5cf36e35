//! The "Node List" section as HTML: one item for each node, optionally with its resources.

use super::{items, span};
use crate::lines::nodes::{name, running};
use crate::show::Show;
use crate::types::{Health, Node, Status};

pub fn html(status: &Status, show: &Show) -> String {
    let line = |node: &Node| {
        let (name, state) = (format!("{}:", name(node, show)), state(node, show));
        if !show.by_node {
            return format!("<li>\n{}{state}\n</li>\n", span("bold", &name));
        }
        let running = running(status, node, show);
        let resources = if running.is_empty() {
            String::new()
        } else {
            format!("<li>\n<h3>Resources</h3>\n<ul>\n{}</ul>\n</li>", items(&running))
        };
        let name = super::escape(&name);
        format!(
            "<li>\n<h3>{name}</h3>\n<ul><li>\n<span>Status:</span>{state}{resources}\n</li></ul>\n</li>\n"
        )
    };
    status.nodes.iter().map(line).collect()
}

fn state(node: &Node, show: &Show) -> String {
    let mut html = if node.online { span("online", " online") } else { span("offline", " OFFLINE") };
    let active_note = if node.online && !node.resources.is_empty() { ", with active resources" } else { "" };
    if node.standby_onfail && node.online {
        html += &span("standby", &format!(" (in standby due to on-fail{active_note})"));
    } else if node.standby || node.pending {
        html += &span("standby", &format!(" (in standby{active_note})"));
    } else if node.maintenance {
        html += &span("maint", " (in maintenance mode)");
    }
    html += &match node.health {
        Health::Red if node.online => span("health_red", " (health is RED)"),
        Health::Yellow if node.online => span("health_yellow", " (health is YELLOW)"),
        _ => String::new(),
    };
    if let Some(feature_set) = node.feature_set.as_ref().filter(|_| show.detail) {
        html += &span("", &format!(", feature set {feature_set}"));
    }
    html
}
