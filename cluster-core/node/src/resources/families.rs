//! The graph of the top-level resources and their constraints, which says whose operations may wait for each other.

use super::relations::serialized;
use super::{base, top_level};
use crate::Cib;
use rhapsody_cib::constraints::{self, OrderKind, ResourceSet};
use std::collections::{BTreeMap, BTreeSet};

/// A top-level resource, or a constraint between two stages. The latter keeps the edges of large sets few.
pub(crate) type Vertex = usize;

/// The constraints that count.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ties {
    Orders,
    /// Orders and colocations.
    All,
}

#[derive(Default)]
pub(crate) struct Families {
    /// The top-level resources that each id of a resource, a template or a tag stands for.
    vertices: BTreeMap<String, Vec<Vertex>>,
    /// For each vertex, those that it needs directly, and the least [`Ties`] that include the edge.
    needed: Vec<Vec<(Vertex, Ties)>>,
    /// The same edges in the other direction.
    dependents: Vec<Vec<(Vertex, Ties)>>,
    /// The vertices whose operations exclude others without depending on them.
    serialized: BTreeSet<Vertex>,
}

impl Families {
    pub fn new(cib: &Cib) -> Families {
        let mut families = Families::default();
        families.add_resources(cib);
        for order in constraints::orders(cib) {
            let mut kinds = order.sets().map(|set| set.order_kind()).chain([order.order_kind()]);
            if kinds.any(|kind| kind.value() == Some(OrderKind::Serialize)) {
                let all: Vec<&str> = order.resources().collect();
                families.add_stages([all.clone(), all], Ties::Orders);
            } else {
                let sides = [order.first(), order.then()].map(|side| Vec::from_iter(side.resource()));
                families.add_stages(sides, Ties::Orders);
                families.add_stages(order.sets().flat_map(stages), Ties::Orders);
            }
        }
        for colocation in constraints::colocations(cib) {
            let sides = [colocation.primary(), colocation.dependent()];
            families.add_stages(sides.map(|side| Vec::from_iter(side.resource())), Ties::All);
            // Each set of a colocation follows the next one.
            let sets: Vec<ResourceSet> = colocation.sets().collect();
            families.add_stages(sets.into_iter().rev().flat_map(stages), Ties::All);
        }
        families.serialized = serialized(cib).flat_map(|id| families.vertices_of(id)).copied().collect();
        families
    }

    fn add_resources(&mut self, cib: &Cib) {
        for resource in top_level(cib).filter(|resource| cib.name(*resource) != "template") {
            let vertex = self.add_vertex();
            let members = cib.descendants(resource).filter(|element| {
                matches!(cib.name(*element), "primitive" | "group" | "clone" | "master" | "bundle")
            });
            for id in
                members.flat_map(|member| [cib.attr(member, "id"), cib.attr(member, "template")]).flatten()
            {
                self.vertices.entry(id.to_owned()).or_default().push(vertex);
            }
        }
        for tag in cib.section("tags").into_iter().flat_map(|tags| cib.children(tags)) {
            let references = cib.children(tag).filter_map(|reference| cib.attr(reference, "id"));
            let tagged = references.flat_map(|id| self.vertices_of(id)).copied().collect();
            self.vertices.insert(cib.attr(tag, "id").unwrap_or_default().to_owned(), tagged);
        }
    }

    fn add_vertex(&mut self) -> Vertex {
        self.needed.push(Vec::new());
        self.dependents.push(Vec::new());
        self.needed.len() - 1
    }

    /// Makes the resources of each stage depend on those of the one before.
    fn add_stages<'a>(&mut self, stages: impl IntoIterator<Item = Vec<&'a str>>, ties: Ties) {
        let of_stage =
            |ids: Vec<&str>| Vec::from_iter(ids.iter().flat_map(|id| self.vertices_of(id)).copied());
        let stages: Vec<Vec<Vertex>> = stages.into_iter().map(of_stage).filter(|it| !it.is_empty()).collect();
        for [earlier, later] in stages.array_windows() {
            let between = self.add_vertex();
            let before = earlier.iter().map(|first| (*first, between));
            for (first, then) in before.chain(later.iter().map(|then| (between, *then))) {
                self.dependents[first].push((then, ties));
                self.needed[then].push((first, ties));
            }
        }
    }

    /// The top-level resources that this id stands for. An instance number is ignored.
    pub fn vertices_of(&self, id: &str) -> &[Vertex] {
        self.vertices.get(base(id)).map_or(&[], Vec::as_slice)
    }

    /// The top-level resource of a primitive; `None` if it is not configured.
    pub fn vertex_of(&self, primitive: &str) -> Option<Vertex> {
        self.vertices_of(primitive).first().copied()
    }

    /// The resource, all that it needs, and all that needs it. Two services that only share their storage are in no
    /// such line.
    pub fn line_of(&self, vertex: Vertex, ties: Ties) -> BTreeSet<Vertex> {
        let mut line = reach([vertex], &[&self.needed], ties);
        line.extend(reach([vertex], &[&self.dependents], ties));
        line
    }

    /// All resources that constraints connect with these, in any direction.
    pub fn around(&self, vertices: impl IntoIterator<Item = Vertex>) -> BTreeSet<Vertex> {
        reach(vertices, &[&self.needed, &self.dependents], Ties::All)
    }

    pub fn has_serialized(&self, line: &BTreeSet<Vertex>) -> bool {
        !self.serialized.is_disjoint(line)
    }
}

/// Each member of a sequential set is a stage of its own. Any other set is a single stage.
fn stages(set: ResourceSet<'_>) -> Vec<Vec<&str>> {
    if set.is_sequential() {
        set.members().map(|id| vec![id]).collect()
    } else {
        vec![set.members().collect()]
    }
}

fn reach(
    from: impl IntoIterator<Item = Vertex>,
    directions: &[&Vec<Vec<(Vertex, Ties)>>],
    ties: Ties,
) -> BTreeSet<Vertex> {
    let (mut found, mut open) = (BTreeSet::new(), Vec::from_iter(from));
    while let Some(vertex) = open.pop() {
        if found.insert(vertex) {
            let edges = directions.iter().flat_map(|edges| &edges[vertex]);
            open.extend(
                edges.filter(|(_, least)| ties == Ties::All || *least == ties).map(|(next, _)| *next),
            );
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The primitives in the line of `a`. The group `g` has `b`, the template `m` has `c`, and the tag `t` has `a` and `d`.
    fn line(constraints: &str, ties: Ties) -> String {
        let xml = format!(
            "<cib><configuration><resources><template id='m'/><primitive id='a'/>\
             <group id='g'><primitive id='b'/></group><primitive id='c' template='m'/><primitive id='d'/></resources>\
             <tags><tag id='t'><obj_ref id='a'/><obj_ref id='d'/></tag></tags>\
             <constraints>{constraints}</constraints></configuration></cib>"
        );
        let families = Families::new(&Cib::parse(&xml).unwrap());
        let line = families.line_of(families.vertex_of("a:1").unwrap(), ties);
        ["a", "b", "c", "d"]
            .into_iter()
            .filter(|id| line.contains(&families.vertex_of(id).unwrap()))
            .collect()
    }

    fn set(ids: &str, is_sequential: bool) -> String {
        let references: String = ids.chars().map(|id| format!("<resource_ref id='{id}'/>")).collect();
        format!("<resource_set sequential='{is_sequential}'>{references}</resource_set>")
    }

    #[test]
    fn a_line_has_what_a_resource_needs_and_what_needs_it_but_no_sibling() {
        let sets = |name: &str, first: String, then: String| format!("<{name}>{first}{then}</{name}>");
        for (constraints, of_orders, of_all) in [
            (String::new(), "a", "a"),
            ("<rsc_order first='g' then='a'/><rsc_order first='m' then='b'/>".to_owned(), "abc", "abc"),
            ("<rsc_order first='c' then='t'/>".to_owned(), "ac", "ac"),
            ("<rsc_order first='c' then='t' kind='Serialize'/>".to_owned(), "acd", "acd"),
            (
                "<rsc_colocation rsc='b' with-rsc='a'/><rsc_colocation rsc='b' with-rsc='c'/>".to_owned(),
                "a",
                "ab",
            ),
            (sets("rsc_order", set("ab", false), set("cd", true)), "acd", "acd"),
            (
                sets("rsc_colocation", set("ab", false), set("c", true)) + "<rsc_order first='c' then='b'/>",
                "a",
                "ac",
            ),
        ] {
            assert_eq!(
                [line(&constraints, Ties::Orders), line(&constraints, Ties::All)],
                [of_orders, of_all]
            );
        }
    }
}
