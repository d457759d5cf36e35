//! The views of the four kinds of constraint, and the keywords in their attributes.

use super::{Constraint, Kind};
use crate::{Field, Pattern, Role, boolean};
use rhapsody_xml::{Document, Element};
use std::ops::Deref;

/// Declares the view of one kind.
macro_rules! view {
    ($(#[$doc:meta])* $kind:ident) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy)]
        pub struct $kind<'a>(Constraint<'a>);

        impl<'a> $kind<'a> {
            /// `None` for any other element.
            pub fn new(doc: &'a Document, element: Element) -> Option<Self> {
                let kind = Kind::$kind;
                (doc.name(element) == kind.element_name()).then_some(Self(Constraint { doc, element, kind }))
            }
        }

        impl<'a> Deref for $kind<'a> {
            type Target = Constraint<'a>;

            fn deref(&self) -> &Constraint<'a> {
                &self.0
            }
        }
    };
}

/// Declares the keywords of an attribute. `$equals` decides whether their case matters.
macro_rules! keywords {
    ($(#[$doc:meta])* $name:ident, $equals:path, $($variant:ident $text:literal),*) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum $name {
            $($variant),*
        }

        impl $name {
            pub(super) fn parse(text: &str) -> Option<$name> {
                let keywords = [$(($text, $name::$variant)),*];
                keywords.into_iter().find(|(keyword, _)| $equals(*keyword, text)).map(|(_, value)| value)
            }
        }
    };
}

keywords! {
    /// The actions that can be ordered.
    Action, str::eq_ignore_ascii_case, Start "start", Stop "stop", Promote "promote", Demote "demote"
}
keywords! {
    /// The values of `resource-discovery`.
    Discovery, str::eq_ignore_ascii_case, Always "always", Never "never", Exclusive "exclusive"
}
keywords! {
    /// The values of an order's `kind`.
    OrderKind, str::eq, Mandatory "Mandatory", Optional "Optional", Serialize "Serialize"
}
keywords! {
    /// The values of `loss-policy`.
    LossPolicy, str::eq, Stop "stop", Demote "demote", Fence "fence", Freeze "freeze"
}

view! {
    /// An `<rsc_location>`. It has one of a resource, a pattern and sets, and either a node with a score or rules.
    Location
}
view! {
    /// An `<rsc_colocation>`. It has either two sides or sets.
    Colocation
}
view! {
    /// An `<rsc_order>`. It has either two sides or sets.
    Order
}
view! {
    /// An `<rsc_ticket>`. It has either a resource or sets.
    Ticket
}

impl<'a> Location<'a> {
    pub fn resource(self) -> Option<&'a str> {
        self.0.attr("rsc")
    }

    pub fn pattern(self) -> Option<Pattern<'a>> {
        self.0.attr("rsc-pattern").map(Pattern::of_resources)
    }

    pub fn role(self) -> Field<'a, Role> {
        self.0.field("role", Role::parse)
    }

    pub fn node(self) -> Option<&'a str> {
        self.0.attr("node")
    }

    pub fn discovery(self) -> Field<'a, Discovery> {
        self.0.field("resource-discovery", Discovery::parse)
    }

    /// The rules as they are written, for [`crate::rules`].
    pub fn rules(self) -> impl Iterator<Item = Element> {
        self.0.doc.children_named(self.0.element, "rule")
    }

    /// The names of the node attributes that its rules test.
    pub fn tested_attributes(self) -> impl Iterator<Item = &'a str> {
        let doc = self.0.doc;
        doc.descendants(self.0.element).filter_map(move |expression| doc.attr(expression, "attribute"))
    }
}

impl<'a> Colocation<'a> {
    /// The resource that is placed relative to the other.
    pub fn dependent(self) -> Side<'a> {
        const NAMES: Names =
            Names { resource: "rsc", role: Some("rsc-role"), action: None, instance: "rsc-instance" };
        Side { constraint: self.0, names: &NAMES }
    }

    pub fn primary(self) -> Side<'a> {
        const NAMES: Names = Names {
            resource: "with-rsc",
            role: Some("with-rsc-role"),
            action: None,
            instance: "with-rsc-instance",
        };
        Side { constraint: self.0, names: &NAMES }
    }

    pub fn node_attribute(self) -> Option<&'a str> {
        self.0.attr("node-attribute")
    }

    pub fn influence(self) -> Field<'a, bool> {
        self.0.field("influence", boolean::parse)
    }
}

impl<'a> Order<'a> {
    pub fn first(self) -> Side<'a> {
        const NAMES: Names =
            Names { resource: "first", role: None, action: Some("first-action"), instance: "first-instance" };
        Side { constraint: self.0, names: &NAMES }
    }

    pub fn then(self) -> Side<'a> {
        const NAMES: Names =
            Names { resource: "then", role: None, action: Some("then-action"), instance: "then-instance" };
        Side { constraint: self.0, names: &NAMES }
    }

    /// The actions of both sides as they are written, with their defaults.
    pub fn actions(self) -> (&'a str, &'a str) {
        let first = self.first().action().text().unwrap_or("start");
        (first, self.then().action().text().unwrap_or(first))
    }

    pub fn order_kind(self) -> Field<'a, OrderKind> {
        self.0.field("kind", OrderKind::parse)
    }

    pub fn symmetrical(self) -> Field<'a, bool> {
        self.0.field("symmetrical", boolean::parse)
    }

    pub fn require_all(self) -> Field<'a, bool> {
        self.0.field("require-all", boolean::parse)
    }
}

impl<'a> Ticket<'a> {
    pub fn ticket(self) -> Option<&'a str> {
        self.0.attr("ticket")
    }

    pub fn resource(self) -> Option<&'a str> {
        self.0.attr("rsc")
    }

    pub fn role(self) -> Field<'a, Role> {
        self.0.field("rsc-role", Role::parse)
    }

    pub fn loss_policy(self) -> Field<'a, LossPolicy> {
        self.0.field("loss-policy", LossPolicy::parse)
    }
}

/// The attributes of one side.
#[derive(Debug)]
struct Names {
    resource: &'static str,
    role: Option<&'static str>,
    action: Option<&'static str>,
    instance: &'static str,
}

/// One of the two resources of a colocation or an order without sets.
#[derive(Debug, Clone, Copy)]
pub struct Side<'a> {
    constraint: Constraint<'a>,
    names: &'static Names,
}

impl<'a> Side<'a> {
    /// The name of the attribute that holds the resource.
    pub fn attribute(self) -> &'static str {
        self.names.resource
    }

    /// The id of a resource, a tag or a template.
    pub fn resource(self) -> Option<&'a str> {
        self.constraint.attr(self.names.resource)
    }

    /// Only a colocation has roles.
    pub fn role(self) -> Field<'a, Role> {
        self.names.role.map_or_else(Field::absent, |name| self.constraint.field(name, Role::parse))
    }

    /// Only an order has actions.
    pub fn action(self) -> Field<'a, Action> {
        self.names.action.map_or_else(Field::absent, |name| self.constraint.field(name, Action::parse))
    }

    /// The number of a clone's instance, which is deprecated.
    pub fn instance(self) -> Field<'a, i64> {
        self.constraint.field(self.names.instance, |text| text.parse().ok())
    }
}
