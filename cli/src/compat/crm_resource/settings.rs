//! Finds a setting of a resource, and runs `crm_resource --get-parameter`. A setting is a parameter, a meta attribute,
//! a utilization value, or an attribute of the resource's XML element.

use super::{Call, ancestors, find_resource};
use crate::compat::args::Args;
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::xml::add_text;
use rhapsody_cib::{Cib, Element, nvpair};

/// The kind of set that holds an `nvpair`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SetKind {
    Instance,
    Meta,
    Utilization,
}

impl SetKind {
    pub(super) fn element_name(self) -> &'static str {
        match self {
            SetKind::Instance => "instance_attributes",
            SetKind::Meta => "meta_attributes",
            SetKind::Utilization => "utilization",
        }
    }
}

/// A setting that is stored as an `nvpair`.
#[derive(Clone, Copy)]
pub(super) struct Setting<'a> {
    pub kind: SetKind,
    pub name: &'a str,
}

impl<'a> Setting<'a> {
    /// Returns the setting `name`, of the kind that `--meta` and `--utilization` select.
    pub(super) fn new(args: &Args, name: &'a str) -> Self {
        let kind = if args.has("meta") {
            SetKind::Meta
        } else if args.has("utilization") {
            SetKind::Utilization
        } else {
            SetKind::Instance
        };
        Setting { kind, name }
    }

    /// Returns the `nvpair` in the sets of `resource` itself.
    pub(super) fn find_in(self, cib: &Cib, resource: Element) -> Option<Element> {
        cib.children_named(resource, self.kind.element_name())
            .find_map(|set| nvpair::find(cib, set, self.name))
    }

    /// Like [`Setting::find_in`], but falls back to the resource's template, and for meta attributes to its parents.
    fn find_inherited(self, cib: &Cib, resource: Element) -> Option<Element> {
        let template = cib.attr(resource, "template").and_then(|id| find_resource(cib, id));
        let parents = ancestors(cib, resource).filter(|_| self.kind == SetKind::Meta);
        std::iter::once(resource).chain(template).chain(parents).find_map(|owner| self.find_in(cib, owner))
    }
}

/// Prints the value of a setting. A missing setting is reported on stderr, but is not an error.
pub(super) fn get(call: &Call, cib: &Cib) -> Outcome {
    let id = call.resource()?;
    let name = call.args.value("get-parameter").or(call.args.value("get-property")).unwrap_or_default();
    let resource = find_resource(cib, id).ok_or_else(Problem::no_such_attribute)?;
    let value = if call.args.has_any(&["element", "get-property"]) {
        cib.attr(resource, name)
    } else {
        Setting::new(&call.args, name).find_inherited(cib, resource).and_then(|pair| cib.attr(pair, "value"))
    };
    match value {
        Some(value) if call.is_xml() => {
            return call.print_xml(|doc, root| add_text(doc, root, "item", &[("name", name)], value));
        }
        Some(value) => say!("{value}"),
        None => eprintln!("Attribute '{name}' not found for '{id}'"),
    }
    Ok(Exit::Ok)
}
