//! Reads and writes the specs of constraints. A constraint that differs from its spec is replaced in place.

use super::Target;
use crate::constraint::{colocation, location, order, rule, set, ticket};
use crate::options::Options;
use crate::work::{Stop, Work};
use crate::{dto, ids, values};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConstraintType {
    #[default]
    Location,
    Colocation,
    Order,
    Ticket,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConstraintSpec {
    #[serde(rename = "type")]
    pub kind: ConstraintType,
    /// Location, colocation and ticket: the resource that is constrained.
    pub resource: Option<String>,
    /// Location: a regular expression, instead of `resource`.
    pub resource_pattern: Option<String>,
    /// The role of `resource` that is constrained.
    pub role: Option<String>,
    /// Location: the node that gets the score.
    pub node: Option<String>,
    /// Location: an expression such as `pingd lt 1`, instead of `node`.
    pub rule: Option<String>,
    /// An integer, `-INFINITY` or `INFINITY`, which is the default for location and colocation.
    pub score: Option<String>,
    /// Colocation: the resource that `resource` follows.
    pub with: Option<String>,
    pub with_role: Option<String>,
    /// Order: the resource that acts first.
    pub first: Option<String>,
    pub first_action: Option<String>,
    /// Order: the resource that waits for `first`.
    pub then: Option<String>,
    pub then_action: Option<String>,
    /// Ticket: its name.
    pub ticket: Option<String>,
    /// Colocation, order and ticket: resource sets, instead of single resources.
    pub sets: Option<Vec<set::Set>>,
    /// Other attributes, such as `kind`, `symmetrical`, `loss-policy` and `resource-discovery`.
    #[serde(default)]
    pub options: Options,
}

/// The attributes of an element, without `id` and `boolean-op`.
fn options_of(cib: &Cib, element: Element) -> Options {
    let all = cib.attrs(element).filter(|(name, _)| !matches!(*name, "id" | "boolean-op"));
    all.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

pub(super) fn read(cib: &Cib, element: Element) -> ConstraintSpec {
    let read_set = |set| set::Set {
        ids: cib.children(set).filter_map(|member| cib.attr(member, "id")).map(str::to_owned).collect(),
        options: options_of(cib, set),
    };
    let sets: Vec<set::Set> = cib.children_named(element, "resource_set").map(read_set).collect();
    let rule = cib.child(element, "rule");
    let mut options = options_of(cib, element);
    options.extend(rule.into_iter().flat_map(|rule| options_of(cib, rule)));
    let mut take = |name: &str| options.shift_remove(name);
    ConstraintSpec {
        kind: match cib.name(element) {
            "rsc_colocation" => ConstraintType::Colocation,
            "rsc_order" => ConstraintType::Order,
            "rsc_ticket" => ConstraintType::Ticket,
            _ => ConstraintType::Location,
        },
        resource: take("rsc"),
        resource_pattern: take("rsc-pattern"),
        role: take("role").or_else(|| take("rsc-role")),
        node: take("node"),
        rule: rule.map(|rule| dto::rule::read(cib, rule, &dto::nvset::unknown).as_string),
        score: take("score"),
        with: take("with-rsc"),
        with_role: take("with-rsc-role"),
        first: take("first"),
        first_action: take("first-action"),
        then: take("then"),
        then_action: take("then-action"),
        ticket: take("ticket"),
        sets: (!sets.is_empty()).then_some(sets),
        options,
    }
}

pub(super) fn write(work: &mut Work<'_>, target: &Target<'_>, spec: ConstraintSpec) -> Result<(), Stop> {
    let Some(old) = target.existing else { return create(work, target, spec).map(drop) };
    let current = json!(read(&work.cib, old));
    if current == json!(spec) {
        return Ok(());
    }
    let before = work.cib.clone();
    work.cib.remove(old);
    let new = create(work, target, spec)?;
    // The spec may have differed only by omitting defaults.
    if current == json!(read(&work.cib, new)) {
        work.cib = before;
        return Ok(());
    }
    if before.children_named(old, "rule").count() > 1 || before.child(old, "lifetime").is_some() {
        work.forceable(target.flags.force(), messages::id_already_exists_with_more_rules(target.id));
    }
    let section = work.cib.constraints_mut();
    work.cib.move_to(new, section, before.position(old));
    Ok(())
}

impl ConstraintType {
    /// The required and the optional fields of a constraint, given the fields that it `has`.
    pub(crate) fn fields(self, has: impl Fn(&str) -> bool) -> (Vec<&'static str>, &'static [&'static str]) {
        let resource = if has("resource_pattern") { "resource_pattern" } else { "resource" };
        let node_or_rule = if has("rule") { "rule" } else { "node" };
        let (required, optional): (&[&str], &'static [&str]) = match (self, has("sets")) {
            (ConstraintType::Location, _) => (&[resource, node_or_rule], &["score", "role"]),
            (ConstraintType::Ticket, true) => (&["ticket", "sets"], &[]),
            (_, true) => (&["sets"], &["score"]),
            (ConstraintType::Colocation, _) => (&["resource", "with"], &["score", "role", "with_role"]),
            (ConstraintType::Order, _) => (&["first", "then"], &["score", "first_action", "then_action"]),
            (ConstraintType::Ticket, _) => (&["ticket", "resource"], &["role"]),
        };
        (required.to_vec(), optional)
    }
}

/// Refuses missing fields, and fields that this form of constraint would ignore.
fn check_fields(work: &mut Work<'_>, spec: &ConstraintSpec) -> Result<(), Stop> {
    let fields = json!(spec);
    let (required, optional) = spec.kind.fields(|name| !fields[name].is_null());
    let allowed = [&required, optional, &["type", "options"]].concat();
    for (name, value) in fields.as_object().into_iter().flatten() {
        if value.is_null() && required.contains(&name.as_str()) {
            work.error(messages::required_options_are_missing("constraint", &[name]));
        } else if !value.is_null() && !allowed.contains(&name.as_str()) {
            work.error(messages::invalid_options("constraint", &[name], &allowed));
        }
    }
    work.check()
}

/// Collects the options that have a value.
fn present_options<const N: usize>(options: [(&str, Option<String>); N]) -> Options {
    options.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

/// Creates the constraint with the operation for its type, and returns its element.
fn create(work: &mut Work<'_>, target: &Target<'_>, spec: ConstraintSpec) -> Result<Element, Stop> {
    check_fields(work, &spec)?;
    let force = target.flags.force();
    let mut options = spec.options.clone();
    options.extend(present_options([("id", Some(target.id.to_owned())), ("score", spec.score.clone())]));
    let resource = spec.resource.clone().unwrap_or_default();
    match (spec.kind, spec.sets.clone()) {
        (ConstraintType::Location, _) => create_location(work, target, spec),
        (kind, Some(resource_set_list)) => {
            options.extend(present_options([("ticket", spec.ticket)]));
            let request = set::Request {
                resource_set_list,
                constraint_options: options,
                resource_in_clone_alowed: force,
                duplication_alowed: force,
            };
            match kind {
                ConstraintType::Order => set::order(work, request),
                ConstraintType::Ticket => set::ticket(work, request),
                _ => set::colocation(work, request),
            }
        }
        (ConstraintType::Colocation, None) => {
            let (role, with, with_role) = (spec.role, spec.with.unwrap_or_default(), spec.with_role);
            colocation::run(work, colocation::Request { resource, role, with, with_role, options, force })
        }
        (ConstraintType::Order, None) => {
            let (first, then) = (spec.first.unwrap_or_default(), spec.then.unwrap_or_default());
            let (first_action, then_action) = (spec.first_action, spec.then_action);
            order::run(work, order::Request { first, first_action, then, then_action, options, force })
        }
        (ConstraintType::Ticket, None) => {
            options.extend(present_options([("rsc-role", spec.role)]));
            let request = ticket::Request {
                ticket_key: spec.ticket.unwrap_or_default(),
                resource_id: resource,
                options,
                resource_in_clone_alowed: force,
                duplication_alowed: force,
            };
            ticket::create(work, request)
        }
    }?;
    ids::find(&work.cib, target.id).ok_or(Stop)
}

fn create_location(work: &mut Work<'_>, target: &Target<'_>, spec: ConstraintSpec) -> Result<(), Stop> {
    let ConstraintSpec { resource, resource_pattern, role, node, rule, score, mut options, .. } = spec;
    let is_pattern = resource_pattern.is_some();
    let resource = resource_pattern.or(resource).unwrap_or_default();
    if let Some(rule) = rule {
        let attribute = options.shift_remove("score-attribute");
        // A ban with a lifetime has the role Started, which only the constraint can hold.
        let (constraint_role, role) = match role.as_deref().and_then(values::role) {
            Some("Started") => (role, None),
            _ => (None, role),
        };
        options.insert("id".to_owned(), target.id.to_owned());
        let request = rule::Request {
            resource_id_type: if is_pattern { "REGEX" } else { "PLAIN" }.to_owned(),
            resource_id: resource,
            rule,
            rule_options: present_options([("score", score), ("role", role), ("score-attribute", attribute)]),
            constraint_options: options,
            force_flags: target.flags.clone(),
            add_to: None,
        };
        rule::create(work, request)?;
        return set_role(work, target, constraint_role);
    }
    let resource_discovery = options.shift_remove("resource-discovery");
    if let Some(name) = options.keys().next() {
        return work.stop(messages::invalid_options("constraint", &[name], &["resource-discovery"]));
    }
    let score = score.unwrap_or_else(|| "INFINITY".to_owned());
    let preferences = vec![location::Preference { node: node.unwrap_or_default(), score }];
    let (id, force) = (Some(target.id.to_owned()), target.flags.force());
    location::run(
        work,
        location::Request { resource, is_pattern, preferences, id, resource_discovery, force },
    )?;
    set_role(work, target, role)
}

fn set_role(work: &mut Work<'_>, target: &Target<'_>, role: Option<String>) -> Result<(), Stop> {
    if let Some(role) = role {
        let Some(role) = values::role(&role) else {
            return work.stop(messages::invalid_option_value_allowed("role", &role, values::ROLES));
        };
        let (element, role) = (ids::find(&work.cib, target.id).ok_or(Stop)?, work.role_for_cib(role));
        work.cib.set_attr(element, "role", &role);
    }
    Ok(())
}
