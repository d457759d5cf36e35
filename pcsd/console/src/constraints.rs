//! Constraints as sentences.

use crate::Context;
use crate::widgets::{self, button};
use maud::{Markup, html};
use rhapsody_cib::Cib;
use rhapsody_ops::objects::{ConstraintSpec, ConstraintType, Kind};

pub struct Constraint<'a> {
    pub id: &'a str,
    pub spec: ConstraintSpec,
}

/// Reads all constraints of a configuration. One whose spec cannot be parsed is left out.
pub fn all(cib: &Cib) -> Vec<Constraint<'_>> {
    let read = |(id, element)| {
        Some(Constraint { id, spec: serde_json::from_value(Kind::Constraint.spec(cib, element)).ok()? })
    };
    Kind::Constraint.elements(cib).into_iter().filter_map(read).collect()
}

impl Constraint<'_> {
    pub fn resources(&self) -> impl Iterator<Item = &str> {
        let spec = &self.spec;
        let in_sets = spec.sets.iter().flatten().flat_map(|set| &set.ids);
        [&spec.resource, &spec.with, &spec.first, &spec.then]
            .into_iter()
            .flatten()
            .chain(in_sets)
            .map(String::as_str)
    }

    pub fn kind(&self) -> &'static str {
        match self.spec.kind {
            ConstraintType::Location => "Location",
            ConstraintType::Colocation => "Colocation",
            ConstraintType::Order => "Order",
            ConstraintType::Ticket => "Ticket",
        }
    }

    /// The resource that is constrained; `None` with sets and patterns.
    pub fn subject(&self) -> Option<&str> {
        self.spec.resource.as_deref().or(self.spec.then.as_deref())
    }

    /// The phrase between the subject and the object, such as `never runs on`.
    pub fn verb(&self) -> String {
        let score = self.spec.score.as_deref().unwrap_or_default();
        if self.spec.sets.is_some() {
            return format!("{} set", self.kind().to_lowercase());
        }
        let (is_negative, is_mandatory) = (score.starts_with('-'), score.ends_with("INFINITY"));
        let verb = match (self.spec.kind, is_negative, is_mandatory) {
            (ConstraintType::Order, ..) => {
                return format!("{}s after", self.spec.then_action.as_deref().unwrap_or("start"));
            }
            (ConstraintType::Ticket, ..) => "needs ticket",
            (ConstraintType::Location, true, true) => "never runs on",
            (ConstraintType::Location, false, _) => "prefers",
            (ConstraintType::Colocation, true, true) => "never runs with",
            (ConstraintType::Colocation, false, true) => "runs with",
            (ConstraintType::Colocation, false, false) => "prefers to join",
            (_, true, false) => "avoids",
        };
        verb.to_owned()
    }

    /// The resource, node, rule, ticket or sets that the subject depends on.
    pub fn object(&self) -> String {
        let spec = &self.spec;
        if let Some(sets) = &spec.sets {
            return sets.iter().map(|set| format!("({})", set.ids.join(", "))).collect::<Vec<_>>().join(" ");
        }
        let named = [&spec.with, &spec.first, &spec.node, &spec.ticket].into_iter().flatten().next().cloned();
        named.unwrap_or_else(|| format!("nodes where {}", spec.rule.as_deref().unwrap_or_default()))
    }

    fn sentence(&self) -> Markup {
        let spec = &self.spec;
        let qualifier =
            spec.with_role.as_ref().or(spec.first_action.as_ref().filter(|action| *action != "start"));
        html! {
            @if let Some(subject) = self.subject().or(spec.resource_pattern.as_deref()) { b { (subject) } " " }
            @if let Some(role) = &spec.role { "(" (role) ") " }
            (self.verb()) " " b { (self.object()) }
            @if let Some(qualifier) = qualifier { " (" (qualifier) ")" }
        }
    }
}

pub fn table(context: &Context, constraints: &[Constraint]) -> Markup {
    let rows = html! {
        @for constraint in constraints {
            tr id={ "constraint-" (constraint.id) } data-filter {
                td { (constraint.sentence()) small { (constraint.id) } }
                td { (constraint.kind()) }
                td {
                    @if let Some(score) = &constraint.spec.score { (score) }
                    @for (name, value) in &constraint.spec.options { small { (name) "=" (value) } }
                }
                td { div.buttons {
                    (button(context, "Edit", "constraint", &[("id", constraint.id)]))
                    (button(context, "Delete", "delete", &[("id", constraint.id)]))
                } }
            }
        }
    };
    widgets::table("Constraints", &["Constraint", "Type", "Score and options", ""], rows)
}

/// Renders a button for each kind of new constraint. `resource` is preselected in the forms.
pub fn add_buttons(context: &Context, resource: &str) -> Markup {
    html! {
        @for (kind, field) in [("location", "resource"), ("colocation", "resource"), ("order", "then"), ("ticket", "resource")] {
            (button(context, &format!("Add {kind}"), "constraint", &[("type", kind), (field, resource)]))
        }
    }
}
