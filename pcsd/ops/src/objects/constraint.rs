//! Reads and writes the specs of constraints.

use super::{Target, amendment};
use crate::constraint::{colocation, location, order, rule, set, ticket};
use crate::options::{Options, present_options};
use crate::work::{Stop, Work};
use crate::{dto, expressible, ids, values};
use rhapsody_cib::Cib;
use rhapsody_cib::constraints::{
    self as model, Colocation, Constraint, Location, Order, ResourceSet, Ticket,
};
use rhapsody_reports::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The type of a constraint.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConstraintType {
    #[default]
    Location,
    Colocation,
    Order,
    Ticket,
}

/// A constraint of any type. Its type decides which of the other fields it takes.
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
    /// Colocation: the role of `with`.
    pub with_role: Option<String>,
    /// Order: the resource that acts first.
    pub first: Option<String>,
    /// Order: the action of `first`.
    pub first_action: Option<String>,
    /// Order: the resource that waits for `first`.
    pub then: Option<String>,
    /// Order: the action of `then`.
    pub then_action: Option<String>,
    /// Ticket: its name.
    pub ticket: Option<String>,
    /// Colocation, order and ticket: resource sets, instead of single resources.
    pub sets: Option<Vec<set::Set>>,
    /// Other attributes, such as `kind`, `symmetrical`, `loss-policy` and `resource-discovery`.
    #[serde(default)]
    pub options: Options,
}

/// The attributes of an element, without `id`, and without `boolean-op`, which is in the text of a rule.
fn options_of(cib: &Cib, element: Element) -> Options {
    let attributes = cib.attrs(element).filter(|(name, _)| !matches!(*name, "id" | "boolean-op"));
    attributes.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// The attributes that have a field of their own in a spec. All others are in its `options`.
const ATTRIBUTES_WITH_FIELDS: [&str; 9] = [
    "rsc-pattern",
    "role",
    "rsc-role",
    "with-rsc-role",
    "node",
    "score",
    "first-action",
    "then-action",
    "ticket",
];

pub(super) fn read(cib: &Cib, element: Element) -> ConstraintSpec {
    let (location, colocation) = (Location::new(cib, element), Colocation::new(cib, element));
    let (order, ticket) = (Order::new(cib, element), Ticket::new(cib, element));
    let constraint = Constraint::new(cib, element);
    let read_set = |set: ResourceSet| set::Set {
        ids: set.members().map(str::to_owned).collect(),
        options: options_of(cib, set.element()),
    };
    let sets: Vec<set::Set> = constraint.into_iter().flat_map(Constraint::sets).map(read_set).collect();
    let rule = location.and_then(|location| location.rules().next());
    let mut options = options_of(cib, element);
    options.extend(rule.into_iter().flat_map(|rule| options_of(cib, rule)));
    // A rule supplies the score and the role.
    let option = |name: &str| options.get(name).cloned();
    let (score, with_role) = (option("score"), option("with-rsc-role"));
    let role = option("role").or_else(|| option("rsc-role"));
    options.retain(|name, _| {
        !ATTRIBUTES_WITH_FIELDS.contains(&name.as_str())
            && !model::RESOURCE_ATTRIBUTES.contains(&name.as_str())
    });
    let resource = (location.and_then(Location::resource))
        .or(colocation.and_then(|colocation| colocation.dependent().resource()))
        .or(ticket.and_then(Ticket::resource));
    let owned = |text: Option<&str>| text.map(str::to_owned);
    ConstraintSpec {
        kind: match constraint.map(Constraint::kind) {
            Some(model::Kind::Colocation) => ConstraintType::Colocation,
            Some(model::Kind::Order) => ConstraintType::Order,
            Some(model::Kind::Ticket) => ConstraintType::Ticket,
            _ => ConstraintType::Location,
        },
        resource: owned(resource),
        resource_pattern: location.and_then(Location::pattern).map(|pattern| pattern.text().to_owned()),
        role,
        node: owned(location.and_then(Location::node)),
        rule: rule.map(|rule| dto::rule::read(cib, rule, &dto::nvset::unknown).as_string),
        score,
        with: owned(colocation.and_then(|colocation| colocation.primary().resource())),
        with_role,
        first: owned(order.and_then(|order| order.first().resource())),
        first_action: owned(order.and_then(|order| order.first().action().text())),
        then: owned(order.and_then(|order| order.then().resource())),
        then_action: owned(order.and_then(|order| order.then().action().text())),
        ticket: owned(ticket.and_then(Ticket::ticket)),
        sets: (!sets.is_empty()).then_some(sets),
        options,
    }
}

/// Creates the constraint, or changes the existing one at the same position.
///
/// A spec may omit defaults, so it can differ from the existing constraint and still mean the same. To detect that, the
/// result is read back. If it reads the same as the old constraint, the CIB is restored.
pub(super) fn write(work: &mut Work<'_>, target: &Target<'_>, spec: ConstraintSpec) -> Result<(), Stop> {
    let Some(old) = target.existing else { return create(work, target, spec).map(drop) };
    let current = read(&work.cib, old);
    if json!(current) == json!(spec) {
        return Ok(());
    }
    let before = work.cib.clone();
    work.cib.remove(old);
    let section = work.cib.constraints_mut();
    let new = if amendment::is_possible(&before, old, &spec) {
        let draft = create(work, target, amendment::draft(target.id, &current, &spec))?;
        let copy = work.cib.copy_from(section, usize::MAX, &before, old);
        amendment::apply(&mut work.cib, copy, draft, &spec);
        work.cib.remove(draft);
        copy
    } else {
        create(work, target, spec)?
    };
    if json!(current) == json!(read(&work.cib, new)) {
        work.cib = before;
        return Ok(());
    }
    work.cib.move_to(new, section, before.position(old));
    check_losses(work, target, &before, old, new);
    Ok(())
}

/// Refuses, unless forced, to lose a part that the request cannot have meant to remove.
fn check_losses(work: &mut Work<'_>, target: &Target<'_>, before: &Cib, old: Element, new: Element) {
    let removed_rule = before.child(old, "rule").filter(|_| work.cib.child(new, "rule").is_none());
    for part in expressible::lost(before, old, &work.cib, new) {
        // A spec shows the sets, and all attributes of those and of the constraint.
        let is_meant = part.element == old
            || before.name(part.element) == "resource_set"
            || removed_rule.is_some_and(|rule| part.element == rule || before.is_within(part.element, rule));
        if !is_meant {
            work.forceable(target.flags.force(), messages::spec_would_lose(target.id, &part.text));
        }
    }
}

/// The fields that one form of constraint takes, besides those that all forms have.
pub(crate) struct Fields {
    pub required: Vec<&'static str>,
    pub optional: &'static [&'static str],
}

impl ConstraintType {
    /// The fields of a constraint of this type. Its form depends on the fields for which `is_set` is true.
    pub(crate) fn fields(self, is_set: impl Fn(&str) -> bool) -> Fields {
        let (required, optional): (Vec<&'static str>, &'static [&'static str]) = match self {
            ConstraintType::Location => {
                let resource = if is_set("resource_pattern") { "resource_pattern" } else { "resource" };
                let node_or_rule = if is_set("rule") { "rule" } else { "node" };
                (vec![resource, node_or_rule], &["score", "role"])
            }
            ConstraintType::Ticket if is_set("sets") => (vec!["ticket", "sets"], &[]),
            ConstraintType::Colocation | ConstraintType::Order if is_set("sets") => {
                (vec!["sets"], &["score"])
            }
            ConstraintType::Colocation => (vec!["resource", "with"], &["score", "role", "with_role"]),
            ConstraintType::Order => (vec!["first", "then"], &["score", "first_action", "then_action"]),
            ConstraintType::Ticket => (vec!["ticket", "resource"], &["role"]),
        };
        Fields { required, optional }
    }
}

/// Refuses missing fields, and fields that this form of constraint would ignore.
fn check_fields(work: &mut Work<'_>, spec: &ConstraintSpec) -> Result<(), Stop> {
    if spec.kind == ConstraintType::Location && spec.sets.is_some() {
        let reason = "the resource 'sets' of a location can be written only in the XML of the CIB";
        return work.stop(messages::api_invalid_parameters(reason));
    }
    let fields = json!(spec);
    let Fields { required, optional } = spec.kind.fields(|name| !fields[name].is_null());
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

/// Creates the constraint with the operation for its type, and returns its element.
fn create(work: &mut Work<'_>, target: &Target<'_>, spec: ConstraintSpec) -> Result<Element, Stop> {
    check_fields(work, &spec)?;
    let has_sets = spec.sets.is_some();
    match spec.kind {
        ConstraintType::Location if spec.rule.is_some() => create_rule_location(work, target, spec),
        ConstraintType::Location => create_node_location(work, target, spec),
        ConstraintType::Colocation if has_sets => set::colocation(work, set_request(target, spec)),
        ConstraintType::Colocation => colocation::run(work, colocation_request(target, spec)),
        ConstraintType::Order if has_sets => set::order(work, set_request(target, spec)),
        ConstraintType::Order => order::run(work, order_request(target, spec)),
        ConstraintType::Ticket if has_sets => set::ticket(work, set_request(target, spec)),
        ConstraintType::Ticket => ticket::create(work, ticket_request(target, spec)),
    }?;
    ids::find(&work.cib, target.id).ok_or(Stop)
}

/// Adds the id and the score, which operations take among the options.
fn with_id_and_score(mut options: Options, id: &str, score: Option<String>) -> Options {
    options.extend(present_options([("id", Some(id.to_owned())), ("score", score)]));
    options
}

fn set_request(target: &Target<'_>, spec: ConstraintSpec) -> set::Request {
    let mut constraint_options = with_id_and_score(spec.options, target.id, spec.score);
    constraint_options.extend(present_options([("ticket", spec.ticket)]));
    set::Request {
        resource_set_list: spec.sets.unwrap_or_default(),
        constraint_options,
        resource_in_clone_alowed: target.flags.force(),
        duplication_alowed: target.flags.force(),
    }
}

fn colocation_request(target: &Target<'_>, spec: ConstraintSpec) -> colocation::Request {
    colocation::Request {
        resource: spec.resource.unwrap_or_default(),
        role: spec.role,
        with: spec.with.unwrap_or_default(),
        with_role: spec.with_role,
        options: with_id_and_score(spec.options, target.id, spec.score),
        force: target.flags.force(),
    }
}

fn order_request(target: &Target<'_>, spec: ConstraintSpec) -> order::Request {
    order::Request {
        first: spec.first.unwrap_or_default(),
        first_action: spec.first_action,
        then: spec.then.unwrap_or_default(),
        then_action: spec.then_action,
        options: with_id_and_score(spec.options, target.id, spec.score),
        force: target.flags.force(),
    }
}

fn ticket_request(target: &Target<'_>, spec: ConstraintSpec) -> ticket::Request {
    let mut options = with_id_and_score(spec.options, target.id, spec.score);
    options.extend(present_options([("rsc-role", spec.role)]));
    ticket::Request {
        ticket_key: spec.ticket.unwrap_or_default(),
        resource_id: spec.resource.unwrap_or_default(),
        options,
        resource_in_clone_alowed: target.flags.force(),
        duplication_alowed: target.flags.force(),
    }
}

fn create_rule_location(work: &mut Work<'_>, target: &Target<'_>, spec: ConstraintSpec) -> Result<(), Stop> {
    let ConstraintSpec { resource, resource_pattern, role, rule, score, mut options, .. } = spec;
    let score_attribute = options.shift_remove("score-attribute");
    // The rule operation accepts only the roles Promoted and Unpromoted. Started, which `resource ban` and
    // `resource move` write, is therefore set on the constraint instead of its rule.
    let (constraint_role, rule_role) = match role.as_deref().and_then(values::role) {
        Some("Started") => (role, None),
        _ => (None, role),
    };
    options.insert("id".to_owned(), target.id.to_owned());
    let rule_options =
        present_options([("score", score), ("role", rule_role), ("score-attribute", score_attribute)]);
    let request = rule::Request {
        resource_id_type: if resource_pattern.is_some() { "REGEX" } else { "PLAIN" }.to_owned(),
        resource_id: resource_pattern.or(resource).unwrap_or_default(),
        rule: rule.unwrap_or_default(),
        rule_options,
        constraint_options: options,
        force_flags: target.flags.clone(),
        add_to: None,
    };
    rule::create(work, request)?;
    set_role(work, target, constraint_role)
}

fn create_node_location(work: &mut Work<'_>, target: &Target<'_>, spec: ConstraintSpec) -> Result<(), Stop> {
    let ConstraintSpec { resource, resource_pattern, role, node, score, mut options, .. } = spec;
    let resource_discovery = options.shift_remove("resource-discovery");
    if let Some(name) = options.keys().next() {
        return work.stop(messages::invalid_options("constraint", &[name], &["resource-discovery"]));
    }
    let score = score.unwrap_or_else(|| "INFINITY".to_owned());
    let request = location::Request {
        is_pattern: resource_pattern.is_some(),
        resource: resource_pattern.or(resource).unwrap_or_default(),
        preferences: vec![location::Preference { node: node.unwrap_or_default(), score }],
        id: Some(target.id.to_owned()),
        resource_discovery,
        force: target.flags.force(),
    };
    location::run(work, request)?;
    set_role(work, target, role)
}

/// Sets the `role` of a new location constraint, which the operations that create one do not take.
fn set_role(work: &mut Work<'_>, target: &Target<'_>, role: Option<String>) -> Result<(), Stop> {
    let Some(given) = role else { return Ok(()) };
    let Some(role) = values::role(&given) else {
        return work.stop(messages::invalid_option_value_allowed("role", &given, values::ROLES));
    };
    let element = ids::find(&work.cib, target.id).ok_or(Stop)?;
    let role = work.role_for_cib(role);
    work.cib.set_attr(element, "role", &role);
    Ok(())
}
