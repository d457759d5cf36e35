//! A resource's constraints as a graph. Each arrow reads as a sentence from left to right: the resource's dependents
//! are on the left, and its dependencies on the right. All lengths are in pixels.

use crate::constraints::Constraint;
use crate::widgets::{node_url, resource_url};
use maud::{Html, html};

const BOX_WIDTH: usize = 160;
const BOX_HEIGHT: usize = 36;
const ROW_HEIGHT: usize = 54;
/// The horizontal space between two columns, for an arrow and its verbs.
const GAP: usize = 230;
/// Keeps the outline of the outermost boxes inside the image.
const MARGIN: usize = 2;

/// Resources have slightly rounded corners.
const RESOURCE_RADIUS: usize = 8;
/// Nodes, rules and tickets have round ends.
const OTHER_RADIUS: usize = BOX_HEIGHT / 2;

/// A longer name is cut to fit its box.
const NAME_CHARS_MAX: usize = 19;
/// The distance from the centre line of a box down to the baseline of its name.
const NAME_BASELINE: usize = 5;
/// The distance from an arrow up to the baseline of its verbs.
const VERB_BASELINE: usize = 7;

#[derive(Clone, Copy)]
struct Point {
    x: usize,
    y: usize,
}

/// A resource, node, rule or ticket at the other end of one or more constraints.
struct Neighbour {
    name: String,
    url: Option<String>,
    is_resource: bool,
    verbs: Vec<String>,
}

#[derive(Default)]
struct Neighbours {
    dependents: Vec<Neighbour>,
    dependencies: Vec<Neighbour>,
}

/// Renders the graph around the resource `id`. `family` has the ids that count as that resource itself.
pub fn render(id: &str, family: &[&str], constraints: &[Constraint]) -> Html {
    if constraints.is_empty() {
        return html! {};
    }
    let Neighbours { dependents, dependencies } = neighbours(family, constraints);
    let height = dependents.len().max(dependencies.len()) * ROW_HEIGHT;
    // The middles of the left and right edges of the resource's own box.
    let left_edge = Point { x: MARGIN + column_width(&dependents), y: height / 2 };
    let right_edge = Point { x: left_edge.x + BOX_WIDTH, y: left_edge.y };
    let width = right_edge.x + column_width(&dependencies) + MARGIN;
    html! {
        div.graph tabindex="0" role="group" aria-label={ "Constraint graph of " (id) } {
            svg width=(width) height=(height) {
                marker id="arrow" markerWidth="6" markerHeight="6" refX="6" refY="3" orient="auto" {
                    path d="M0 0L6 3L0 6z" {}
                }
                @for (row, neighbour) in dependents.iter().enumerate() {
                    (dependent(neighbour, row_centre(row, dependents.len(), height), left_edge))
                }
                g.focus { (labelled_box(id, left_edge, RESOURCE_RADIUS)) }
                @for (row, neighbour) in dependencies.iter().enumerate() {
                    (dependency(neighbour, row_centre(row, dependencies.len(), height), right_edge))
                }
            }
        }
    }
}

/// Collects the other ends of the constraints. Constraints with the same neighbour share one arrow.
fn neighbours(family: &[&str], constraints: &[Constraint]) -> Neighbours {
    let mut neighbours = Neighbours::default();
    for constraint in constraints {
        let spec = &constraint.spec;
        let (column, name) = match constraint.subject().filter(|subject| !family.contains(subject)) {
            Some(subject) => (&mut neighbours.dependents, subject.to_owned()),
            None => (&mut neighbours.dependencies, constraint.object()),
        };
        let is_resource = spec.with.is_some() || spec.first.is_some();
        let url = if is_resource { Some(resource_url(&name)) } else { spec.node.as_deref().map(node_url) };
        match column.iter_mut().find(|neighbour| neighbour.name == name && neighbour.url == url) {
            Some(neighbour) => neighbour.verbs.push(constraint.verb()),
            None => column.push(Neighbour { name, url, is_resource, verbs: vec![constraint.verb()] }),
        }
    }
    neighbours
}

fn column_width(column: &[Neighbour]) -> usize {
    if column.is_empty() { 0 } else { BOX_WIDTH + GAP }
}

/// The centre line of a row, in a column of `rows` that is centred in an image of this `height`.
fn row_centre(row: usize, rows: usize, height: usize) -> usize {
    (height - rows * ROW_HEIGHT + ROW_HEIGHT) / 2 + row * ROW_HEIGHT
}

/// Renders a box of the left column at the height `y`, with its arrow to `target`. The arrow runs level under its
/// verbs, curves to the height of `target`, and ends level again.
fn dependent(neighbour: &Neighbour, y: usize, target: Point) -> Html {
    const CURVE_WIDTH: usize = 52;
    const TIP_LENGTH: usize = 12;
    const VERB_INDENT: usize = 10;
    let start_x = target.x - GAP;
    let curve_end = Point { x: target.x - TIP_LENGTH, y: target.y };
    let curve_start = Point { x: curve_end.x - CURVE_WIDTH, y };
    let path = format!("M{start_x} {y}H{}{}h{TIP_LENGTH}", curve_start.x, s_curve(curve_start, curve_end));
    let box_edge = Point { x: start_x - BOX_WIDTH, y };
    html! {
        (neighbour_box(neighbour, box_edge))
        path.edge d=(path) marker-end="url(#arrow)" {}
        text.verb x=(start_x + VERB_INDENT) y=(y - VERB_BASELINE) { (neighbour.verbs.join(", ")) }
    }
}

/// Renders a box of the right column at the height `y`, with the arrow from `source`. The arrow curves to that height,
/// and then runs level under its verbs.
fn dependency(neighbour: &Neighbour, y: usize, source: Point) -> Html {
    const CURVE_WIDTH: usize = 56;
    const VERB_INDENT: usize = 16;
    let curve_end = Point { x: source.x + CURVE_WIDTH, y };
    let box_edge = Point { x: source.x + GAP, y };
    let path = format!("M{} {}{}H{}", source.x, source.y, s_curve(source, curve_end), box_edge.x);
    html! {
        path.edge d=(path) marker-end="url(#arrow)" {}
        text.verb x=(box_edge.x - VERB_INDENT) y=(y - VERB_BASELINE) text-anchor="end" {
            (neighbour.verbs.join(", "))
        }
        (neighbour_box(neighbour, box_edge))
    }
}

/// The SVG path command for a curve from left to right that is level at both ends.
fn s_curve(from: Point, to: Point) -> String {
    let middle_x = from.x + (to.x - from.x) / 2;
    format!("C{middle_x} {} {middle_x} {} {} {}", from.y, to.y, to.x, to.y)
}

fn neighbour_box(neighbour: &Neighbour, left_edge: Point) -> Html {
    let radius = if neighbour.is_resource { RESOURCE_RADIUS } else { OTHER_RADIUS };
    let shape = labelled_box(&neighbour.name, left_edge, radius);
    html! { @if let Some(url) = &neighbour.url { a href=(url) { (shape) } } @else { g { (shape) } } }
}

/// Renders a box, given the middle of its left edge.
fn labelled_box(name: &str, Point { x, y }: Point, radius: usize) -> Html {
    let label: String = name.chars().take(NAME_CHARS_MAX).collect();
    html! {
        title { (name) }
        rect x=(x) y=(y - BOX_HEIGHT / 2) width=(BOX_WIDTH) height=(BOX_HEIGHT) rx=(radius) {}
        text x=(x + BOX_WIDTH / 2) y=(y + NAME_BASELINE) text-anchor="middle" {
            (label) @if label != name { "…" }
        }
    }
}
