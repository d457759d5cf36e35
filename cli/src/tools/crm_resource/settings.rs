//! Finds a setting of a resource, and runs `crm_resource --get-parameter`. A setting is a parameter, a meta attribute,
//! a utilization value, or an attribute of the resource's XML element.

use super::{Call, ancestors, find_resource};
use crate::tools::args::Args;
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::xml::add_text;
use rhapsody_cib::{Cib, Element};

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
    /// The id of the set, from `--set-name`.
    pub set_id: Option<&'a str>,
    /// The id of the `nvpair`, from `--nvpair`.
    pub pair_id: Option<&'a str>,
}

impl<'a> Setting<'a> {
    /// Returns the setting `name`, of the kind that `--meta` and `--utilization` select.
    pub(super) fn new(args: &'a Args, name: &'a str) -> Self {
        let kind = if args.has("meta") {
            SetKind::Meta
        } else if args.has("utilization") {
            SetKind::Utilization
        } else {
            SetKind::Instance
        };
        Setting { kind, name, set_id: args.value("set-name"), pair_id: args.value("nvpair") }
    }

    /// Returns the matching `nvpair`s in the sets of `resource` itself.
    pub(super) fn all_in(self, cib: &Cib, resource: Element) -> Vec<Element> {
        let has_id = |element, id: Option<&str>| id.is_none() || cib.attr(element, "id") == id;
        cib.children_named(resource, self.kind.element_name())
            .filter(|set| has_id(*set, self.set_id))
            .flat_map(|set| cib.children_named(set, "nvpair"))
            .filter(|pair| cib.attr(*pair, "name") == Some(self.name) && has_id(*pair, self.pair_id))
            .collect()
    }

    pub(super) fn find_in(self, cib: &Cib, resource: Element) -> Option<Element> {
        self.all_in(cib, resource).first().copied()
    }

    /// Like [`Setting::find_in`], but fails if several match, because a change might hit the wrong one.
    pub(super) fn only_in(self, cib: &Cib, resource: Element) -> Result<Option<Element>, Problem> {
        let pairs = self.all_in(cib, resource);
        if pairs.len() > 1 {
            let ids = Vec::from_iter(pairs.iter().filter_map(|pair| cib.attr(*pair, "id"))).join(", ");
            let text = format!("'{}' is set several times; select one of {ids} with --nvpair", self.name);
            return Err(Problem::new(Exit::Multiple, text));
        }
        Ok(pairs.first().copied())
    }

    /// Like [`Setting::find_in`], but falls back to the resource's template, and for meta attributes to its parents
    /// and the defaults that depend on no rule.
    fn find_inherited(self, cib: &Cib, resource: Element) -> Option<Element> {
        let template = cib.attr(resource, "template").and_then(|id| find_resource(cib, id));
        let parents = ancestors(cib, resource).filter(|_| self.kind == SetKind::Meta);
        let mut owners = std::iter::once(resource).chain(template).chain(parents);
        owners.find_map(|owner| self.find_in(cib, owner)).or_else(|| {
            let defaults = self.all_in(cib, cib.section("rsc_defaults")?);
            defaults
                .into_iter()
                .find(|pair| cib.parent(*pair).is_some_and(|set| cib.child(set, "rule").is_none()))
        })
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
        // As in Pacemaker, a query ignores `--set-name` and `--nvpair`.
        let setting = Setting { set_id: None, pair_id: None, ..Setting::new(&call.args, name) };
        setting.find_inherited(cib, resource).and_then(|pair| cib.attr(pair, "value"))
    };
    match value {
        Some(value) if call.is_xml() => {
            return call.print_xml(|doc, root| add_text(doc, root, "item", &[("name", name)], value));
        }
        Some(value) => say!("{value}"),
        None => eprintln!("Attribute '{name}' not found for '{id}'"),
    }
    call.print_success()
}
