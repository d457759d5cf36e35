//! One resource, group or clone: its failures, placement, constraints and settings.

use super::{Page, board, graph, lists, placement};
use crate::problems::failure_text;
use crate::state::State;
use crate::widgets::{base_id, button, commas, resource_link, time};
use crate::{Cluster, Context, Error, constraints};
use maud::{Markup, html};
use rhapsody_cib::{Cib, Element, secrets};
use rhapsody_ops::resource::tree;
use rhapsody_scheduler::explain::explain;
use rhapsody_status::{AgentStderr, Entry, Resource};

pub fn page(context: &Context, id: &str) -> Result<Page, Error> {
    let cluster = context.cluster()?;
    let Cluster { cib, status, .. } = cluster;
    // Orphans and the parts of a bundle have a state, but no configuration.
    let element = tree::find(cib, id);
    let mut instances = status.find(id);
    if instances.is_empty() {
        instances.extend(
            status
                .resources
                .iter()
                .flat_map(Entry::primitives)
                .filter(|instance| base_id(&instance.id) == id),
        );
    }
    if element.is_none() && instances.is_empty() {
        return Err(Error::not_found("resource", id));
    }
    let reasons = explain(cib, context.now as i64, id);
    let family = element.map(|element| family(cluster, element)).unwrap_or_default();
    // The scheduler also names the constraints that match by pattern.
    let parts = reasons.iter().flatten().flat_map(|reasons| &reasons.nodes).flat_map(|node| &node.parts);
    let causes: Vec<&str> = parts.filter_map(|part| part.cause.id()).collect();
    let mut related = constraints::all(cib);
    related.retain(|constraint| {
        constraint.resources().any(|id| family.contains(&id))
            || (constraint.spec.resource_pattern.is_some() && causes.contains(&constraint.id))
    });
    let content = html! {
        div.heading {
            h1 { (id) }
            (State::of_all(&instances))
            @if instances.iter().any(|instance| instance.active) { span { "on " (lists::nodes_of(&instances)) } }
            div.buttons id="actions" {
                @if let Some(element) = element { (buttons(context, cluster, element, &instances)) }
                @else { (button(context, "Clean up", "cleanup", &[])) }
            }
        }
        @if let Some(text) = element.and_then(|element| cib.attr(element, "description")) { p.muted { (text) } }
        (failures(cluster, &instances))
        (super::units::failures(context, status, id))
        div.columns.wide-left id="details" {
            section.card id="why" {
                h2 { @if instances.iter().any(|instance| instance.active) { "Why it runs here" } @else { "Why it is not running" } }
                @match &reasons {
                    Ok(reasons) => { (placement::render(reasons)) }
                    Err(reason) => { p.empty { (reason) } }
                }
            }
            @if let Some(element) = element { section.card { h2 { "Settings" } (settings(cib, element)) } }
        }
        section.card id="constraints" {
            div.heading { h2 { "Constraints" } div.buttons { (constraints::add_buttons(context, id)) } }
            (graph::render(id, &family, &related))
            (constraints::table(context, &related))
        }
    };
    Ok(Page { title: id.to_owned(), content })
}

/// The ids whose constraints apply to a resource: its own, its parents', its members' and their tags.
fn family(Cluster { cib, status, .. }: Cluster<'_>, element: Element) -> Vec<&str> {
    let upwards = std::iter::successors(Some(element), |child| tree::parent(cib, *child));
    let relatives = upwards.chain(cib.descendants(element).filter(|inner| tree::is_resource(cib, *inner)));
    let ids: Vec<&str> = relatives.filter_map(|relative| cib.attr(relative, "id")).collect();
    let tags = status.tags.iter().filter(|(_, members)| members.iter().any(|id| ids.contains(&id.as_str())));
    tags.map(|(tag, _)| tag.as_str()).chain(ids.iter().copied()).collect()
}

fn buttons(
    context: &Context,
    Cluster { cib, status, .. }: Cluster,
    element: Element,
    instances: &[&Resource],
) -> Markup {
    let (id, top) = (tree::id(cib, element), tree::id(cib, tree::top(cib, element)));
    let action = |label, dialog| button(context, label, dialog, &[("id", &id)]);
    html! {
        @if status.resources.iter().any(|entry| entry.id() == top && board::is_movable(entry, instances)) {
            (button(context, "Move", "move", &[("id", &top)]))
        }
        @if instances.iter().any(|instance| instance.active) { (action("Restart", "restart")) }
        @if instances.iter().any(|instance| instance.disabled) { (action("Enable", "enable")) }
        @if instances.iter().any(|instance| !instance.disabled) { (action("Disable", "disable")) }
        @if instances.iter().all(|instance| instance.managed) { (action("Unmanage", "unmanage")) } @else { (action("Manage", "manage")) }
        (action("Clean up", "cleanup"))
        @match cib.name(element) {
            "primitive" => { (action("Edit", if tree::is_stonith(cib, element) { "fence-device" } else { "resource" })) }
            "group" => { (action("Edit", "group")) (action("Ungroup", "ungroup")) }
            "clone" | "master" => { (action("Edit", "clone")) (action("Unclone", "unclone")) }
            _ => {}
        }
        @if !tree::is_stonith(cib, element) { (action("Add check", "check")) }
        (action("Delete", "delete"))
    }
}

fn failures(cluster: Cluster, instances: &[&Resource]) -> Markup {
    let is_own = |id: &str| instances.iter().any(|instance| base_id(&instance.id) == base_id(id));
    let outputs = AgentStderr::all(cluster.cib);
    let stderr =
        |output: &AgentStderr| html! { @if !output.lines.is_empty() { pre { (output.lines.join("\n")) } } };
    let items = html! {
        @for failure in cluster.status.failures.iter().filter(|failure| is_own(failure.resource())) {
            div.heading {
                p.mark.bad { (failure_text(failure)) }
                @if let Some(seconds) = failure.last_rc_change { span.more { (time(seconds as u64)) } }
            }
            @for output in outputs.iter().filter(|output| output.node == failure.node && output.call == failure.call) {
                (stderr(output))
            }
        }
        @for output in outputs.iter().filter(|output| is_own(&output.resource)) {
            @if let Some(result) = &output.probe_result {
                p.mark.bad { "The probe of " (output.resource) " failed on " (output.node) ": " (result) }
                (stderr(output))
            }
        }
    };
    html! { @if !items.0.is_empty() { section.card id="failures" { h2 { "Failures" } (items) } } }
}

fn settings(cib: &Cib, element: Element) -> Markup {
    let link = |resource| resource_link(&tree::id(cib, resource));
    let entries = |name| cib.children(element).flat_map(move |set| cib.children_named(set, name));
    let text = |entry, name| cib.attr(entry, name).unwrap_or_default();
    html! {
        dl.settings {
            @if cib.name(element) == "primitive" { dt { "Agent" } dd { (tree::agent_of(cib, element)) } }
            @else { dt { "Members" } dd { (commas(tree::members(cib, element).into_iter().map(link))) } }
            @if let Some(parent) = tree::parent(cib, element) { dt { "Part of" } dd { (link(parent)) } }
            @for pair in entries("nvpair") {
                dt { (text(pair, "name")) }
                // The page may be on a screen that others can see.
                dd { @if secrets::is_secret(text(pair, "name")) { "(hidden)" } @else { code { (text(pair, "value")) } } }
            }
            @for op in entries("op") {
                dt { "op " (text(op, "name")) }
                dd { code {
                    @for (name, value) in cib.attrs(op).filter(|pair| !matches!(pair, ("id" | "name", _) | ("interval", "0s"))) {
                        (name) "=" (value) " "
                    }
                } }
            }
        }
    }
}
