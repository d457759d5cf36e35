//! The tables of all resources, constraints and tokens.

use super::Page;
use crate::state::State;
use crate::widgets::{base_id, button, commas, filter, node_link, resource_link, table, time};
use crate::{Context, Error, constraints};
use maud::{Markup, html};
use rhapsody_status::{Entry, Resource};
use std::collections::BTreeSet;

fn list_page(title: &str, buttons: Markup, table: Markup) -> Page {
    let content = html! {
        div.heading { h1 { (title) } div.buttons { (filter("Filter")) (buttons) } }
        div.card { (table) }
    };
    Page { title: title.to_owned(), content }
}

pub fn resources(context: &Context) -> Result<Page, Error> {
    let rows = html! { @for entry in &context.cluster()?.status.resources { (resource_rows(entry)) } };
    let buttons = html! {
        (button(context, "Add group", "group", &[]))
        (button(context, "Add clone", "clone", &[]))
        (button(context, "Add fence device", "fence-device", &[]))
        (button(context, "Add resource", "resource", &[]))
    };
    Ok(list_page("Resources", buttons, table("Resources", &["Name", "State", "Runs on", "Type"], rows)))
}

/// Renders links to the nodes that run these instances.
pub fn nodes_of(instances: &[&Resource]) -> Markup {
    let nodes: BTreeSet<_> = instances
        .iter()
        .flat_map(|instance| instance.nodes.iter().map(|node| (&node.name, instance.role == "Promoted")))
        .collect();
    commas(
        nodes.into_iter().map(|(name, promoted)| html! { (node_link(name)) @if promoted { " (promoted)" } }),
    )
}

/// Renders one row for a group, clone or bundle, and one for each of its primitives.
fn resource_rows(entry: &Entry) -> Markup {
    let row = |id: &str, kind: &str, description: &Option<String>, instances: &[&Resource]| {
        html! {
            tr data-filter data-key=(id) {
                td.member[id != entry.id()] { (resource_link(id)) @if let Some(text) = description { small { (text) } } }
                td { (State::of_all(instances)) }
                td { (nodes_of(instances)) }
                td.muted { (kind) }
            }
        }
    };
    let primitives = entry.primitives();
    let mut seen = BTreeSet::new();
    html! {
        @match entry {
            Entry::Resource(_) => {}
            Entry::Group(group) => { (row(&group.id, "group", &group.description, &primitives)) }
            Entry::Clone(clone) => { (row(&clone.id, "clone", &clone.description, &primitives)) }
            Entry::Bundle(bundle) => { (row(&bundle.id, "bundle", &bundle.description, &primitives)) }
        }
        @for first in primitives.iter().filter(|instance| seen.insert(base_id(&instance.id))) {
            @let id = base_id(&first.id);
            @let instances = primitives.iter().copied().filter(|instance| base_id(&instance.id) == id).collect::<Vec<_>>();
            (row(id, &first.agent, &first.description, &instances))
        }
    }
}

pub fn constraints(context: &Context) -> Result<Page, Error> {
    let all = constraints::all(context.cluster()?.cib);
    Ok(list_page("Constraints", constraints::add_buttons(context, ""), constraints::table(context, &all)))
}

pub fn tokens(context: &Context) -> Result<Page, Error> {
    let rows = html! {
        @for token in context.query(rhapsody_rest::TOKEN_LIST, &Default::default())? {
            tr data-filter data-key=(token.name) {
                td { b { (token.name) } }
                td { (token.scope.as_str()) }
                td { (time(token.created_at)) " by " (token.created_by) }
                td { "until " (time(token.expires_at)) }
                td { div.buttons { (button(context, "Revoke", "revoke-token", &[("id", &token.name)])) } }
            }
        }
    };
    let table = table("Tokens", &["Name", "Scope", "Created", "Valid", ""], rows);
    Ok(list_page("API tokens", button(context, "Add token", "token", &[]), table))
}
