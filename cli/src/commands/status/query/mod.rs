//! `status query resource ID QUERY`: queries for scripts. The result is printed, and is also the exit code (0 for true,
//! 2 for false).
//!
//! A resource's type and parents come from the configuration, and its state comes from the status.

mod state;

use super::model;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_cib::Cib;
use rhapsody_ops::resource::tree;
use rhapsody_reports::messages;
use rhapsody_status::{Entry, Status};
use rhapsody_xml::Element;
use serde_json::json;
use state::StateQuery;
use std::collections::BTreeSet;

/// The names of all queries. An unknown name is refused before the CIB is read.
const QUERIES: &[&str] = &[
    "exists",
    "get-index-in-group",
    "get-members",
    "get-nodes",
    "get-type",
    "is-in-bundle",
    "is-in-clone",
    "is-in-group",
    "is-state",
    "is-stonith",
    "is-type",
];

/// The exit code of a query whose result is false.
const EXIT_FALSE: u8 = 2;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let ["resource", id, query, arguments @ ..] = words.as_slice() else { return Err(usage()) };
    if !QUERIES.contains(query) {
        return Err(usage());
    }
    let cib = model::cib(context)?;
    let result = match (*query, tree::find(&cib, id)) {
        ("exists", element) if arguments.is_empty() => QueryResult::from_bool(element.is_some()),
        ("exists", _) => return Err(usage()),
        (_, None) => return Err(Failure::Message(format!("Resource '{id}' does not exist"))),
        (_, Some(element)) => {
            let status = Status::new(&cib, model::now());
            QueriedResource { cib: &cib, status: &status, id, element }.evaluate(query, arguments)?
        }
    };
    if !context.options.has("--quiet") {
        if context.wants_json() {
            context.json(&json!({"holds": result.holds, "values": result.lines}))?;
        } else {
            if let Some(holds) = result.holds {
                context.line(if holds { "True" } else { "False" });
            }
            result.lines.iter().for_each(|line| context.line(line));
        }
    }
    if result.holds == Some(false) { Err(Failure::Code(EXIT_FALSE)) } else { Ok(()) }
}

struct QueryResult {
    lines: Vec<String>,
    /// The answer, if the query is a condition.
    holds: Option<bool>,
}

impl QueryResult {
    fn from_bool(holds: bool) -> QueryResult {
        QueryResult { lines: Vec::new(), holds: Some(holds) }
    }

    fn from_lines(lines: Vec<String>) -> QueryResult {
        QueryResult { lines, holds: None }
    }
}

/// The type of a resource.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Bundle,
    Clone,
    Group,
    Primitive,
}

impl Kind {
    const ALL: [Kind; 4] = [Kind::Bundle, Kind::Clone, Kind::Group, Kind::Primitive];

    fn parse(text: &str) -> Result<Kind, Failure> {
        Kind::ALL.into_iter().find(|kind| kind.name() == text).ok_or_else(|| {
            let allowed = messages::quoted(Kind::ALL.map(Kind::name));
            Failure::Message(format!("'{text}' is not a valid resource type value, use {allowed}"))
        })
    }

    fn from_element(cib: &Cib, element: Element) -> Kind {
        match cib.name(element) {
            "bundle" => Kind::Bundle,
            "clone" | "master" => Kind::Clone,
            "group" => Kind::Group,
            _ => Kind::Primitive,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Kind::Bundle => "bundle",
            Kind::Clone => "clone",
            Kind::Group => "group",
            Kind::Primitive => "primitive",
        }
    }

    /// Fails unless each of `flags` is given only once, and is possible for this type.
    fn check_flags(self, flags: &[&str]) -> Done {
        for (index, flag) in flags.iter().enumerate() {
            if flags[..index].contains(flag) {
                return Err(usage());
            }
            let is_possible = match *flag {
                "promotable" => self == Kind::Clone,
                "unique" => matches!(self, Kind::Clone | Kind::Bundle),
                _ => return Err(usage()),
            };
            if !is_possible {
                return Err(Failure::Message(format!("type '{}' cannot be '{flag}'", self.name())));
            }
        }
        Ok(())
    }
}

struct QueriedResource<'a> {
    cib: &'a Cib,
    status: &'a Status,
    id: &'a str,
    element: Element,
}

impl QueriedResource<'_> {
    fn evaluate(&self, query: &str, arguments: &[&str]) -> Result<QueryResult, Failure> {
        Ok(match (query, arguments) {
            ("get-type", []) => QueryResult::from_lines(vec![self.type_text()]),
            ("get-members", []) => QueryResult::from_lines(self.member_ids()?),
            ("get-nodes", []) => QueryResult::from_lines(self.node_names()),
            ("get-index-in-group", []) => QueryResult::from_lines(vec![self.index_in_group()?.to_string()]),
            ("is-stonith", []) => QueryResult::from_bool(tree::is_stonith(self.cib, self.element)),
            ("is-type", [kind, flags @ ..]) => QueryResult::from_bool(self.is_type(kind, flags)?),
            ("is-in-group", [] | [_]) => self.is_in(Kind::Group, arguments.first().copied())?,
            ("is-in-clone", [] | [_]) => self.is_in(Kind::Clone, arguments.first().copied())?,
            ("is-in-bundle", [] | [_]) => self.is_in(Kind::Bundle, arguments.first().copied())?,
            ("is-state", [name, conditions @ ..]) => {
                let instances = state::instances(self.status, self.id);
                QueryResult::from_bool(StateQuery::parse(name, conditions)?.holds(&instances))
            }
            _ => return Err(usage()),
        })
    }

    fn kind(&self) -> Kind {
        Kind::from_element(self.cib, self.element)
    }

    /// Returns those of the flags `unique` and `promotable` that the resource has.
    fn flags(&self) -> Vec<&'static str> {
        let (unique, promotable) = match self.status.resources.iter().find(|entry| entry.id() == self.id) {
            Some(Entry::Clone(clone)) => (clone.unique, clone.promotable),
            Some(Entry::Bundle(bundle)) => (bundle.unique, false),
            _ => (false, false),
        };
        [unique.then_some("unique"), promotable.then_some("promotable")].into_iter().flatten().collect()
    }

    fn type_text(&self) -> String {
        let mut words = vec![self.kind().name()];
        words.extend(self.flags());
        words.join(" ")
    }

    /// Tests whether the resource has this type and at least these flags.
    fn is_type(&self, kind: &str, flags: &[&str]) -> Result<bool, Failure> {
        let kind = Kind::parse(kind)?;
        kind.check_flags(flags)?;
        let actual_flags = self.flags();
        Ok(self.kind() == kind && flags.iter().all(|flag| actual_flags.contains(flag)))
    }

    /// Tests whether the resource is in the group, clone or bundle `expected_id`, or in any if no id is given. The
    /// result also has the id of the actual parent.
    fn is_in(&self, parent_kind: Kind, expected_id: Option<&str>) -> Result<QueryResult, Failure> {
        match parent_kind {
            Kind::Clone => self.require_kind(&[Kind::Group, Kind::Primitive])?,
            _ => self.require_kind(&[Kind::Primitive])?,
        }
        let parent_of = |element: &Element| tree::parent(self.cib, *element);
        let mut ancestors = std::iter::successors(parent_of(&self.element), parent_of);
        let Some(parent) = ancestors.find(|element| Kind::from_element(self.cib, *element) == parent_kind)
        else {
            return Ok(QueryResult::from_bool(false));
        };
        let parent_id = tree::id(self.cib, parent);
        let mut result = QueryResult::from_bool(expected_id.is_none_or(|id| id == parent_id));
        result.lines.push(parent_id);
        Ok(result)
    }

    fn member_ids(&self) -> Result<Vec<String>, Failure> {
        self.require_kind(&[Kind::Bundle, Kind::Clone, Kind::Group])?;
        let members = tree::members(self.cib, self.element);
        Ok(members.into_iter().map(|member| tree::id(self.cib, member)).collect())
    }

    /// Returns the sorted names of the nodes on which any part of the resource is active.
    fn node_names(&self) -> Vec<String> {
        let primitives = state::instances(self.status, self.id).into_iter().flatten();
        let names: BTreeSet<&str> =
            primitives.flat_map(|primitive| &primitive.nodes).map(|node| node.name.as_str()).collect();
        names.into_iter().map(str::to_owned).collect()
    }

    fn index_in_group(&self) -> Result<usize, Failure> {
        self.require_kind(&[Kind::Primitive])?;
        tree::parent(self.cib, self.element)
            .filter(|parent| Kind::from_element(self.cib, *parent) == Kind::Group)
            .and_then(|group| {
                tree::members(self.cib, group).iter().position(|member| *member == self.element)
            })
            .ok_or_else(|| Failure::Message(format!("Resource '{}' is not in a group", self.id)))
    }

    fn require_kind(&self, kinds: &[Kind]) -> Done {
        if kinds.contains(&self.kind()) {
            return Ok(());
        }
        Err(Failure::Message(format!(
            "Resource '{}' is of type '{}', but this query needs one of {}",
            self.id,
            self.kind().name(),
            messages::quoted(kinds.iter().map(|kind| kind.name()))
        )))
    }
}
