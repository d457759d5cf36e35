//! Constraints of a cluster file, to and from the configuration. Their ids are optional.

use super::model::{Constraint, ConstraintOptions, Set, SetOptions};
use super::value::{Flag, Text};
use crate::dto::constraints::{self as dto, Constraints};
use crate::dto::rule::Expression;
use crate::objects::ConstraintType;
use crate::plan::constraints::options;
use crate::plan::{compare, operator};
use crate::{ids, values};
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};

const INFINITY: &str = "INFINITY";

/// Refuses missing fields, and those that this form of constraint would ignore. Returns the field and its problem.
pub fn check(it: &Constraint) -> Result<(), (String, String)> {
    let fields = json!(it);
    let (required, optional) = it.kind.fields(|name| !fields[name].is_null());
    let options: &[&str] = match (it.kind, it.sets.is_some()) {
        (ConstraintType::Location, _) if it.rule.is_some() => &["resource-discovery", "score-attribute"],
        (ConstraintType::Location, _) => &["resource-discovery"],
        (ConstraintType::Colocation, false) => &["influence", "node-attribute"],
        (ConstraintType::Colocation, true) => &["influence"],
        (ConstraintType::Order, false) => &["kind", "symmetrical", "require-all"],
        (ConstraintType::Order, true) => &["kind", "symmetrical"],
        (ConstraintType::Ticket, _) => &["loss-policy"],
    };
    let allowed = [&required, optional, &["type", "id", "options"]].concat();
    for (given, allowed) in [(&fields, &allowed[..]), (&fields["options"], options)] {
        let mut given = given.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null());
        if let Some((name, _)) = given.find(|(name, _)| !allowed.contains(&name.as_str())) {
            return Err((name.clone(), format!("this constraint takes only {}", allowed.join(", "))));
        }
    }
    match required.into_iter().find(|name| fields[name].is_null()) {
        Some(name) => Err((name.to_owned(), format!("missing field `{name}`"))),
        None => Ok(()),
    }
}

/// The id that a command would give the constraint, before a number makes it unique.
fn usual_id(it: &Constraint) -> String {
    let text = |field: &Option<String>| field.clone().unwrap_or_default();
    let score = it.score.as_ref().map(|score| score.0.as_str());
    let resource = text(if it.resource.is_some() { &it.resource } else { &it.resource_pattern });
    let id = match (it.kind, &it.sets, &it.node) {
        (kind, Some(sets), _) => {
            let members = sets.iter().flat_map(|set| &set.ids).take(3);
            let ends: String =
                members.flat_map(|id| id.chars().next().into_iter().chain(id.chars().last())).collect();
            format!("{}_set_{ends}", json!(kind).as_str().unwrap_or_default())
        }
        (ConstraintType::Location, _, Some(node)) => {
            format!("location-{resource}-{}-{}", node.0, score.unwrap_or(INFINITY))
        }
        (ConstraintType::Location, _, None) => format!("location-{resource}"),
        (ConstraintType::Colocation, ..) => {
            format!("colocation-{resource}-{}-{}", text(&it.with), score.unwrap_or(INFINITY))
        }
        (ConstraintType::Order, ..) => {
            let strength = it.options.kind.as_deref().or(score).unwrap_or("mandatory");
            format!("order-{}-{}-{strength}", text(&it.first), text(&it.then))
        }
        (ConstraintType::Ticket, ..) => {
            let role = it.role.as_ref().map(|role| format!("-{role}")).unwrap_or_default();
            format!("ticket-{}-{resource}{role}", text(&it.ticket))
        }
    };
    ids::sanitized(&id, "")
}

/// Whether `id` is `usual`, with or without a number.
pub fn is_generated(id: &str, usual: &str) -> bool {
    let rest = id.strip_prefix(usual);
    rest.is_some_and(|rest| {
        rest.is_empty() || rest.strip_prefix('-').is_some_and(|n| n.parse::<u32>().is_ok())
    })
}

/// Equal for constraints with the same meaning, whatever their ids.
fn content(it: &Constraint) -> String {
    let mut alone = Constraints::default();
    add(&mut alone, it, String::new());
    compare::canonical(&alone).to_string()
}

/// An id for each constraint: its own, that of an equal one in the cluster, or a new one that is not `taken`.
pub fn choose_ids(wanted: &[Constraint], current: &Constraints, mut taken: HashSet<String>) -> Vec<String> {
    let named: HashSet<&String> = wanted.iter().flat_map(|it| &it.id).collect();
    let mut existing: HashMap<String, Vec<String>> = HashMap::new();
    for old in from(current).iter().rev() {
        let Some(id) = old.id.clone().filter(|id| !operator::is_temporary_constraint(id)) else { continue };
        // A constraint that is not adopted below is removed, and its id is free.
        taken.remove(&id);
        if !named.contains(&id) {
            existing.entry(content(old)).or_default().push(id);
        }
    }
    let mut adopt =
        |it: &Constraint| if existing.is_empty() { None } else { existing.get_mut(&content(it))?.pop() };
    let known: Vec<Option<String>> = wanted.iter().map(|it| it.id.clone().or_else(|| adopt(it))).collect();
    taken.extend(known.iter().flatten().cloned());
    let mut generate = |it: &Constraint| {
        let id = ids::free_among(&taken, &usual_id(it));
        taken.insert(id.clone());
        id
    };
    known.into_iter().zip(wanted).map(|(id, it)| id.unwrap_or_else(|| generate(it))).collect()
}

pub fn add(all: &mut Constraints, it: &Constraint, constraint_id: String) {
    let text = |field: &Option<String>| field.clone().unwrap_or_default();
    let flag = |flag: Option<Flag>| flag.map(|flag| flag.0);
    let role =
        |role: &Option<String>| role.as_deref().map(|role| values::role(role).unwrap_or(role).to_owned());
    let set = |set: &Set| dto::Set {
        sequential: flag(set.options.sequential),
        require_all: flag(set.options.require_all),
        action: set.options.action.clone(),
        role: role(&set.options.role),
        resources_ids: set.ids.clone(),
        ..Default::default()
    };
    let sets = it.sets.as_ref().map(|sets| sets.iter().map(set).collect());
    let score = it.score.clone().map(|score| score.0);
    let or_infinity = score.clone().or_else(|| Some(INFINITY.to_owned()));
    match it.kind {
        ConstraintType::Location => {
            let resource_discovery = it.options.resource_discovery.clone();
            let attributes =
                dto::LocationAttributes { constraint_id, resource_discovery, ..Default::default() };
            let (resource_id, resource_pattern) = (it.resource.clone(), it.resource_pattern.clone());
            let mut location = dto::Location { resource_id, resource_pattern, role: None, attributes };
            if let Some(as_string) = it.rule.clone() {
                let by_attribute = it.options.score_attribute.clone();
                let role = role(&it.role).filter(|role| role != "Started");
                let options = options([("role", role), ("score", score), ("score-attribute", by_attribute)]);
                location.attributes.rules.push(Expression { as_string, options, ..Default::default() });
            } else {
                location.role = role(&it.role);
                (location.attributes.node, location.attributes.score) =
                    (it.node.clone().map(|it| it.0), or_infinity);
            }
            all.location.push(location);
        }
        ConstraintType::Colocation => {
            let influence = it.options.influence.clone().map(|text| text.0);
            let attributes = dto::ColocationAttributes {
                constraint_id,
                score: or_infinity,
                influence,
                lifetime: Vec::new(),
            };
            match sets {
                Some(resource_sets) => {
                    all.colocation_set.push(dto::ColocationSet { resource_sets, attributes })
                }
                None => all.colocation.push(dto::Colocation {
                    resource_id: text(&it.resource),
                    with_resource_id: text(&it.with),
                    node_attribute: it.options.node_attribute.clone(),
                    resource_role: role(&it.role),
                    with_resource_role: role(&it.with_role),
                    attributes,
                    ..Default::default()
                }),
            }
        }
        ConstraintType::Order => {
            let (symmetrical, require_all) = (flag(it.options.symmetrical), flag(it.options.require_all));
            let kind = it.options.kind.as_deref().map(|kind| crate::constraint::order_kind(kind).to_owned());
            let attributes = dto::OrderAttributes { constraint_id, symmetrical, require_all, score, kind };
            let action = |action: &Option<String>| action.clone().or_else(|| Some("start".to_owned()));
            match sets {
                Some(resource_sets) => all.order_set.push(dto::OrderSet { resource_sets, attributes }),
                None => all.order.push(dto::Order {
                    first_resource_id: text(&it.first),
                    then_resource_id: text(&it.then),
                    first_action: action(&it.first_action),
                    then_action: action(&it.then_action),
                    attributes,
                    ..Default::default()
                }),
            }
        }
        ConstraintType::Ticket => {
            let loss_policy = it.options.loss_policy.clone();
            let attributes = dto::TicketAttributes { constraint_id, ticket: text(&it.ticket), loss_policy };
            match sets {
                Some(resource_sets) => all.ticket_set.push(dto::TicketSet { resource_sets, attributes }),
                None => all.ticket.push(dto::Ticket {
                    resource_id: text(&it.resource),
                    role: role(&it.role),
                    attributes,
                }),
            }
        }
    }
}

/// The constraints as a file has them, sorted, and without generated ids.
pub fn export(all: &Constraints) -> Vec<Constraint> {
    let mut all = from(all);
    for it in &mut all {
        let usual = usual_id(it);
        it.id.take_if(|id| is_generated(id, &usual));
    }
    all.sort_by_cached_key(|it| (it.kind as u8, usual_id(it), Value::to_string(&json!(it))));
    all
}

/// Converts constraints to the file's form, with their ids. Parts that the file cannot express are dropped, which the
/// export's verification detects.
fn from(all: &Constraints) -> Vec<Constraint> {
    let unless = |value: Option<&String>, default: &str| value.filter(|value| *value != default).cloned();
    let sets = |sets: &[dto::Set]| {
        let set = |set: &dto::Set| Set {
            ids: set.resources_ids.clone(),
            options: SetOptions {
                sequential: set.sequential.map(Flag),
                require_all: set.require_all.map(Flag),
                action: set.action.clone(),
                role: unless(set.role.as_ref(), "Started"),
            },
        };
        Some(sets.iter().map(set).collect())
    };
    let new =
        |kind, id: &String, options| Constraint { kind, id: Some(id.clone()), options, ..Default::default() };
    let colocation = |it: &dto::ColocationAttributes, node_attribute| {
        let options = ConstraintOptions {
            influence: it.influence.clone().map(Text),
            node_attribute,
            ..Default::default()
        };
        let score = unless(it.score.as_ref(), INFINITY).map(Text);
        Constraint { score, ..new(ConstraintType::Colocation, &it.constraint_id, options) }
    };
    let order = |it: &dto::OrderAttributes| {
        let (symmetrical, require_all) = (it.symmetrical.map(Flag), it.require_all.map(Flag));
        let options =
            ConstraintOptions { kind: it.kind.clone(), symmetrical, require_all, ..Default::default() };
        Constraint {
            score: it.score.clone().map(Text),
            ..new(ConstraintType::Order, &it.constraint_id, options)
        }
    };
    let ticket = |it: &dto::TicketAttributes| {
        let options = ConstraintOptions { loss_policy: it.loss_policy.clone(), ..Default::default() };
        Constraint {
            ticket: Some(it.ticket.clone()),
            ..new(ConstraintType::Ticket, &it.constraint_id, options)
        }
    };
    let mut found = Vec::new();
    for it in &all.location {
        let rule = it.attributes.rules.first();
        let of_rule = |name: &str| rule.and_then(|rule| rule.options.get(name));
        let options = ConstraintOptions {
            resource_discovery: it.attributes.resource_discovery.clone(),
            score_attribute: of_rule("score-attribute").cloned(),
            ..Default::default()
        };
        let role = of_rule("role").map(|role| values::role(role).unwrap_or(role).to_owned());
        found.push(Constraint {
            resource: it.resource_id.clone(),
            resource_pattern: it.resource_pattern.clone(),
            role: unless(role.as_ref().or(it.role.as_ref()), "Started"),
            node: it.attributes.node.clone().map(Text),
            rule: rule.map(|rule| rule.as_string.clone()),
            score: unless(of_rule("score").or(it.attributes.score.as_ref()), INFINITY).map(Text),
            ..new(ConstraintType::Location, &it.attributes.constraint_id, options)
        });
    }
    found.extend(all.colocation.iter().map(|it| Constraint {
        resource: Some(it.resource_id.clone()),
        role: unless(it.resource_role.as_ref(), "Started"),
        with: Some(it.with_resource_id.clone()),
        with_role: unless(it.with_resource_role.as_ref(), "Started"),
        ..colocation(&it.attributes, it.node_attribute.clone())
    }));
    found.extend(all.order.iter().map(|it| Constraint {
        first: Some(it.first_resource_id.clone()),
        first_action: unless(it.first_action.as_ref(), "start"),
        then: Some(it.then_resource_id.clone()),
        then_action: unless(it.then_action.as_ref().or(it.first_action.as_ref()), "start"),
        ..order(&it.attributes)
    }));
    found.extend(all.ticket.iter().map(|it| Constraint {
        resource: Some(it.resource_id.clone()),
        role: unless(it.role.as_ref(), "Started"),
        ..ticket(&it.attributes)
    }));
    let with_sets = |constraint, of: &[dto::Set]| Constraint { sets: sets(of), ..constraint };
    found.extend(
        all.colocation_set.iter().map(|it| with_sets(colocation(&it.attributes, None), &it.resource_sets)),
    );
    found.extend(all.order_set.iter().map(|it| with_sets(order(&it.attributes), &it.resource_sets)));
    found.extend(all.ticket_set.iter().map(|it| with_sets(ticket(&it.attributes), &it.resource_sets)));
    found
}
