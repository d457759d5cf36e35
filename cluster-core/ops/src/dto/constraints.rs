//! Constraints as data, in the shape of `constraint config --output-format json`.
//!
//! Most fields are the XML attributes of the same name, and are `None` where the CIB omits them. Roles have their
//! current names, such as `Promoted`.

pub use super::constraint_format::{short_colocation, short_order};
use super::rule::{self, Expression, InEffect};
use crate::{sections, values};
use rhapsody_cib::boolean::is_true;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// All constraints by type. Those with resource sets are listed apart from the plain ones.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Constraints {
    pub location: Vec<Location>,
    pub location_set: Vec<LocationSet>,
    pub colocation: Vec<Colocation>,
    pub colocation_set: Vec<ColocationSet>,
    pub order: Vec<Order>,
    pub order_set: Vec<OrderSet>,
    pub ticket: Vec<Ticket>,
    pub ticket_set: Vec<TicketSet>,
}

/// The settings that plain location constraints share with those of sets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LocationAttributes {
    pub constraint_id: String,
    pub score: Option<String>,
    pub node: Option<String>,
    pub rules: Vec<Expression>,
    /// The rules of the deprecated `lifetime` element.
    pub lifetime: Vec<Expression>,
    pub resource_discovery: Option<String>,
}

/// A location constraint of one resource, or of the resources that match a pattern.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Location {
    pub resource_id: Option<String>,
    pub resource_pattern: Option<String>,
    pub role: Option<String>,
    pub attributes: LocationAttributes,
}

/// A set of resources within a constraint.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "ResourceSet")]
pub struct Set {
    pub set_id: String,
    pub sequential: Option<bool>,
    pub require_all: Option<bool>,
    pub ordering: Option<String>,
    pub action: Option<String>,
    pub role: Option<String>,
    pub score: Option<String>,
    pub kind: Option<String>,
    pub resources_ids: Vec<String>,
}

/// A location constraint of resource sets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LocationSet {
    pub resource_sets: Vec<Set>,
    pub attributes: LocationAttributes,
}

/// The settings that plain colocations share with those of sets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ColocationAttributes {
    pub constraint_id: String,
    pub score: Option<String>,
    pub influence: Option<String>,
    /// The rules of the deprecated `lifetime` element.
    pub lifetime: Vec<Expression>,
}

/// A colocation of the dependent resource `resource_id` with `with_resource_id`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Colocation {
    pub resource_id: String,
    pub with_resource_id: String,
    pub node_attribute: Option<String>,
    pub resource_role: Option<String>,
    pub with_resource_role: Option<String>,
    /// The clone instance in the deprecated attribute `rsc-instance`.
    pub resource_instance: Option<i64>,
    /// The clone instance in the deprecated attribute `with-rsc-instance`.
    pub with_resource_instance: Option<i64>,
    pub attributes: ColocationAttributes,
}

/// A colocation of resource sets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ColocationSet {
    pub resource_sets: Vec<Set>,
    pub attributes: ColocationAttributes,
}

/// The settings that plain orders share with those of sets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OrderAttributes {
    pub constraint_id: String,
    pub symmetrical: Option<bool>,
    pub require_all: Option<bool>,
    pub score: Option<String>,
    pub kind: Option<String>,
}

/// An order of two resources' actions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Order {
    pub first_resource_id: String,
    pub then_resource_id: String,
    pub first_action: Option<String>,
    pub then_action: Option<String>,
    /// The clone instance in the deprecated attribute `first-instance`.
    pub first_resource_instance: Option<i64>,
    /// The clone instance in the deprecated attribute `then-instance`.
    pub then_resource_instance: Option<i64>,
    pub attributes: OrderAttributes,
}

/// An order of resource sets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OrderSet {
    pub resource_sets: Vec<Set>,
    pub attributes: OrderAttributes,
}

/// The settings that plain ticket constraints share with those of sets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TicketAttributes {
    pub constraint_id: String,
    pub ticket: String,
    pub loss_policy: Option<String>,
}

/// The dependency of one resource on a ticket.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Ticket {
    pub resource_id: String,
    pub role: Option<String>,
    pub attributes: TicketAttributes,
}

/// The dependency of resource sets on a ticket.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TicketSet {
    pub resource_sets: Vec<Set>,
    pub attributes: TicketAttributes,
}

/// Converts the elements of one document to the types above.
struct Reader<'a> {
    doc: &'a Document,
    in_effect: InEffect<'a>,
}

/// All constraints of a CIB.
pub fn read(doc: &Document, in_effect: InEffect<'_>) -> Constraints {
    let mut constraints = Constraints::default();
    let Some(section) = sections::get(doc, "constraints") else { return constraints };
    let reader = Reader { doc, in_effect };
    for element in doc.children(section) {
        let sets: Vec<Set> = doc.children_named(element, "resource_set").map(|set| reader.set(set)).collect();
        if sets.is_empty() {
            reader.push_plain(&mut constraints, element);
        } else {
            reader.push_with_sets(&mut constraints, element, sets);
        }
    }
    constraints
}

impl Reader<'_> {
    fn push_plain(&self, constraints: &mut Constraints, element: Element) {
        match self.doc.name(element) {
            "rsc_location" => constraints.location.push(self.location(element)),
            "rsc_colocation" => constraints.colocation.push(self.colocation(element)),
            "rsc_order" => constraints.order.push(self.order(element)),
            "rsc_ticket" => constraints.ticket.push(self.ticket(element)),
            _ => {}
        }
    }

    fn push_with_sets(&self, constraints: &mut Constraints, element: Element, resource_sets: Vec<Set>) {
        match self.doc.name(element) {
            "rsc_location" => {
                let attributes = self.location_attributes(element);
                constraints.location_set.push(LocationSet { resource_sets, attributes });
            }
            "rsc_colocation" => {
                let attributes = self.colocation_attributes(element);
                constraints.colocation_set.push(ColocationSet { resource_sets, attributes });
            }
            "rsc_order" => {
                let attributes = self.order_attributes(element);
                constraints.order_set.push(OrderSet { resource_sets, attributes });
            }
            "rsc_ticket" => {
                let attributes = self.ticket_attributes(element);
                constraints.ticket_set.push(TicketSet { resource_sets, attributes });
            }
            _ => {}
        }
    }

    fn text(&self, element: Element, name: &str) -> Option<String> {
        self.doc.attr(element, name).map(str::to_owned)
    }

    fn text_or_empty(&self, element: Element, name: &str) -> String {
        self.text(element, name).unwrap_or_default()
    }

    fn flag(&self, element: Element, name: &str) -> Option<bool> {
        self.doc.attr(element, name).map(is_true)
    }

    fn number(&self, element: Element, name: &str) -> Option<i64> {
        self.doc.attr(element, name)?.parse().ok()
    }

    fn role(&self, element: Element, name: &str) -> Option<String> {
        self.doc.attr(element, name).map(|role| values::role(role).unwrap_or(role).to_owned())
    }

    fn rules(&self, element: Element) -> Vec<Expression> {
        self.doc
            .children_named(element, "rule")
            .map(|child| rule::read(self.doc, child, self.in_effect))
            .collect()
    }

    fn lifetime(&self, element: Element) -> Vec<Expression> {
        self.doc.child(element, "lifetime").map(|lifetime| self.rules(lifetime)).unwrap_or_default()
    }

    fn set(&self, set: Element) -> Set {
        let members = self.doc.children_named(set, "resource_ref");
        Set {
            set_id: self.text_or_empty(set, "id"),
            sequential: self.flag(set, "sequential"),
            require_all: self.flag(set, "require-all"),
            ordering: self.text(set, "ordering"),
            action: self.text(set, "action"),
            role: self.role(set, "role"),
            score: self.text(set, "score"),
            kind: self.text(set, "kind"),
            resources_ids: members.filter_map(|member| self.text(member, "id")).collect(),
        }
    }

    fn location_attributes(&self, element: Element) -> LocationAttributes {
        LocationAttributes {
            constraint_id: self.text_or_empty(element, "id"),
            score: self.text(element, "score"),
            node: self.text(element, "node"),
            rules: self.rules(element),
            lifetime: self.lifetime(element),
            resource_discovery: self.text(element, "resource-discovery"),
        }
    }

    fn location(&self, element: Element) -> Location {
        Location {
            resource_id: self.text(element, "rsc"),
            resource_pattern: self.text(element, "rsc-pattern"),
            role: self.role(element, "role"),
            attributes: self.location_attributes(element),
        }
    }

    fn colocation_attributes(&self, element: Element) -> ColocationAttributes {
        ColocationAttributes {
            constraint_id: self.text_or_empty(element, "id"),
            score: self.text(element, "score"),
            influence: self.text(element, "influence"),
            lifetime: self.lifetime(element),
        }
    }

    fn colocation(&self, element: Element) -> Colocation {
        Colocation {
            resource_id: self.text_or_empty(element, "rsc"),
            with_resource_id: self.text_or_empty(element, "with-rsc"),
            node_attribute: self.text(element, "node-attribute"),
            resource_role: self.role(element, "rsc-role"),
            with_resource_role: self.role(element, "with-rsc-role"),
            resource_instance: self.number(element, "rsc-instance"),
            with_resource_instance: self.number(element, "with-rsc-instance"),
            attributes: self.colocation_attributes(element),
        }
    }

    fn order_attributes(&self, element: Element) -> OrderAttributes {
        OrderAttributes {
            constraint_id: self.text_or_empty(element, "id"),
            symmetrical: self.flag(element, "symmetrical"),
            require_all: self.flag(element, "require-all"),
            score: self.text(element, "score"),
            kind: self.text(element, "kind"),
        }
    }

    fn order(&self, element: Element) -> Order {
        Order {
            first_resource_id: self.text_or_empty(element, "first"),
            then_resource_id: self.text_or_empty(element, "then"),
            first_action: self.text(element, "first-action"),
            then_action: self.text(element, "then-action"),
            first_resource_instance: self.number(element, "first-instance"),
            then_resource_instance: self.number(element, "then-instance"),
            attributes: self.order_attributes(element),
        }
    }

    fn ticket_attributes(&self, element: Element) -> TicketAttributes {
        TicketAttributes {
            constraint_id: self.text_or_empty(element, "id"),
            ticket: self.text_or_empty(element, "ticket"),
            loss_policy: self.text(element, "loss-policy"),
        }
    }

    fn ticket(&self, element: Element) -> Ticket {
        Ticket {
            resource_id: self.text_or_empty(element, "rsc"),
            role: self.role(element, "rsc-role"),
            attributes: self.ticket_attributes(element),
        }
    }
}
