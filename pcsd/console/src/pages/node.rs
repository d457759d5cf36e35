//! One node: its resources, links, attributes and fencing.

use super::Page;
use crate::state::{State, Tone};
use crate::widgets::{button, resource_link, table, time};
use crate::{Cluster, Context, Error};
use maud::{Markup, html};
use rhapsody_status::{Entry, Node};

pub fn page(context: &Context, name: &str) -> Result<Page, Error> {
    let cluster = context.cluster()?;
    let status = cluster.status;
    let node =
        status.nodes.iter().find(|node| node.name == name).ok_or_else(|| Error::not_found("node", name))?;
    let instances = status.resources.iter().flat_map(Entry::primitives);
    let resources = html! {
        @for instance in instances.filter(|instance| instance.nodes.iter().any(|location| location.name == name)) {
            tr { td { (resource_link(&instance.id)) } td { (State::of_resource(instance)) } td { (instance.agent) } }
        }
    };
    let attributes = html! {
        @for attribute in status.node_attributes.iter().filter(|set| set.node == name).flat_map(|set| &set.attributes) {
            tr { td { (attribute.name) } td { (attribute.value) } }
        }
    };
    let fencing = html! {
        @for event in status.fencing.iter().filter(|event| event.target == name) {
            tr {
                td { @if let Some(seconds) = event.completed { (time(seconds as u64)) } }
                td { (event.action) }
                td { (event.state.as_str()) @if let Some(reason) = &event.reason { small { (reason) } } }
            }
        }
    };
    let content = html! {
        div.heading {
            h1 { (name) }
            (State::of_node(node))
            div.buttons {
                @if !node.is_remote() {
                    @if node.standby { (button(context, "Return", "return", &[("id", name)])) }
                    @else if node.online { (button(context, "Drain", "drain", &[("id", name)])) }
                }
                (buttons(context, node))
                @if node.unclean { (button(context, "Confirm it is off", "confirm-off", &[("id", name)])) }
            }
        }
        (links(cluster, node))
        section.card { h2 { "Resources" } (table("Resources", &["Name", "State", "Agent"], resources)) }
        (crate::readiness::without_node(context, cluster, name))
        div.columns {
            section.card { h2 { "Attributes" } (table("Attributes", &["Name", "Value"], attributes)) }
            section.card { h2 { "Fencing" } (table("Fencing actions", &["Time", "Action", "Result"], fencing)) }
        }
    };
    Ok(Page { title: name.to_owned(), content })
}

/// Renders a node's addresses, with the state of each link as seen from the node that serves the console.
pub fn links(cluster: Cluster, node: &Node) -> Markup {
    let Some(member) = cluster.members.members.iter().find(|member| member.name == node.name) else {
        return html! {};
    };
    html! {
        p.links {
            @for (index, address) in member.addresses.iter().enumerate() {
                span {
                    (address)
                    @if let Some(up) = member.links.get(index).map(|up| *up && member.online) {
                        " · " span.state.(if up { Tone::Idle } else { Tone::Bad }) { @if up { "link up" } @else { "link down" } }
                    }
                }
            }
        }
    }
}

pub fn buttons(context: &Context, node: &Node) -> Markup {
    let action = |label, dialog| button(context, label, dialog, &[("id", &node.name)]);
    html! {
        @if node.standby { (action("End standby", "end-standby")) } @else { (action("Standby", "standby")) }
        @if node.maintenance { (action("End maintenance", "end-maintenance")) }
        @else if node.online { (action("Maintenance", "maintenance")) }
        @if !node.online && !node.is_remote() { (action("Start node", "start-node")) }
        @if node.online && !node.is_remote() { (action("Stop node", "stop-node")) }
        (action("Fence", "fence"))
    }
}
