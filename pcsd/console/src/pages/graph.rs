//! A resource's constraints as a graph. Each arrow reads as a sentence from left to right: the resource's dependents
//! are on the left, and its dependencies on the right.

use crate::constraints::Constraint;
use crate::widgets::{node_url, resource_url};
use maud::{Markup, html};

const BOX_WIDTH: usize = 160;
/// The horizontal space for an arrow and its label. All lengths are in pixels.
const GAP: usize = 230;
const ROW_HEIGHT: usize = 54;
const LABEL_CHARS_MAX: usize = 19;
const BOX_HEIGHT: usize = 36;
/// Resources have slightly rounded corners. Nodes, rules and tickets have round ends.
const RESOURCE_RADIUS: usize = 8;
const OTHER_RADIUS: usize = BOX_HEIGHT / 2;
/// Keeps the outline of the outermost boxes inside the image.
const MARGIN: usize = 2;

/// A resource, node, rule or ticket at the other end of one or more constraints.
struct Neighbour {
    name: String,
    url: Option<String>,
    is_resource: bool,
    verbs: Vec<String>,
}

/// Renders the graph around the resource `id`. `family` has the ids that count as that resource itself.
pub fn render(id: &str, family: &[&str], constraints: &[Constraint]) -> Markup {
    if constraints.is_empty() {
        return html! {};
    }
    let (left, right) = neighbours(family, constraints);
    let column = |side: &[Neighbour]| if side.is_empty() { 0 } else { BOX_WIDTH + GAP };
    let (centre, height) = (column(&left) + MARGIN, left.len().max(right.len()) * ROW_HEIGHT);
    let (width, middle) = (centre + BOX_WIDTH + column(&right) + MARGIN, height / 2);
    // The centre line of a row, in a column that is centred vertically.
    let row = |index: usize, rows: usize| (height - rows * ROW_HEIGHT + ROW_HEIGHT) / 2 + index * ROW_HEIGHT;
    html! {
        div.graph tabindex="0" role="group" aria-label={ "Constraint graph of " (id) } {
            svg width=(width) height=(height) {
                marker id="arrow" markerWidth="6" markerHeight="6" refX="6" refY="3" orient="auto" { path d="M0 0L6 3L0 6z" {} }
                @for (index, other) in left.iter().enumerate() {
                    @let (x, y, bend) = (centre - GAP, row(index, left.len()), centre - 38);
                    (neighbour(other, x - BOX_WIDTH, y))
                    path.edge d=(format!("M{x} {y}H{}C{bend} {y} {bend} {middle} {} {middle}h12", bend - 26, bend + 26))
                        marker-end="url(#arrow)" {}
                    text.verb x=(x + 10) y=(y - 7) { (other.verbs.join(", ")) }
                }
                g.focus { (vertex(id, centre, middle, RESOURCE_RADIUS)) }
                @for (index, other) in right.iter().enumerate() {
                    @let (x, y) = (centre + BOX_WIDTH, row(index, right.len()));
                    path.edge d=(format!("M{x} {middle}C{0} {middle} {0} {y} {1} {y}H{2}", x + 28, x + 56, x + GAP))
                        marker-end="url(#arrow)" {}
                    text.verb x=(x + GAP - 16) y=(y - 7) text-anchor="end" { (other.verbs.join(", ")) }
                    (neighbour(other, x + GAP, y))
                }
            }
        }
    }
}

/// Returns the resource's dependents and its dependencies.
fn neighbours(family: &[&str], constraints: &[Constraint]) -> (Vec<Neighbour>, Vec<Neighbour>) {
    let (mut left, mut right) = (Vec::<Neighbour>::new(), Vec::new());
    for constraint in constraints {
        let spec = &constraint.spec;
        let (side, name) = match constraint.subject().filter(|subject| !family.contains(subject)) {
            Some(dependent) => (&mut left, dependent.to_owned()),
            None => (&mut right, constraint.object()),
        };
        let is_resource = spec.with.is_some() || spec.first.is_some();
        let url = if is_resource { Some(resource_url(&name)) } else { spec.node.as_deref().map(node_url) };
        match side.iter_mut().find(|known| known.name == name && known.url == url) {
            Some(known) => known.verbs.push(constraint.verb()),
            None => side.push(Neighbour { name, url, is_resource, verbs: vec![constraint.verb()] }),
        }
    }
    (left, right)
}

fn neighbour(other: &Neighbour, x: usize, y: usize) -> Markup {
    let shape = vertex(&other.name, x, y, if other.is_resource { RESOURCE_RADIUS } else { OTHER_RADIUS });
    html! { @if let Some(url) = &other.url { a href=(url) { (shape) } } @else { g { (shape) } } }
}

/// Renders a labelled box whose left edge is at `x` and whose centre line is at `y`.
fn vertex(name: &str, x: usize, y: usize, radius: usize) -> Markup {
    let label: String = name.chars().take(LABEL_CHARS_MAX).collect();
    html! {
        title { (name) }
        rect x=(x) y=(y - BOX_HEIGHT / 2) width=(BOX_WIDTH) height=(BOX_HEIGHT) rx=(radius) {}
        text x=(x + BOX_WIDTH / 2) y=(y + 5) text-anchor="middle" { (label) @if label != name { "…" } }
    }
}
