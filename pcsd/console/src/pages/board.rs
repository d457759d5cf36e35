//! The board on the overview: a card for each node, with a tile for each resource on it.

use super::node;
use crate::state::State;
use crate::widgets::{node_link, resource_url, time};
use crate::{Cluster, Context};
use maud::{Markup, html};
use rhapsody_api::core::FenceState;
use rhapsody_status::{Entry, Node, Resource};
use std::collections::{BTreeMap, HashMap};

/// If either of these two limits is exceeded, each node is drawn as one row of small tiles.
const CARDS_MAX: usize = 8;
const TILES_ON_CARD_MAX: usize = 12;

/// The instances of a top-level resource that are on one node, or that are stopped.
struct Tile<'a> {
    entry: &'a Entry,
    instances: Vec<&'a Resource>,
}

/// Groups the resources by node. The key `None` holds those that are not running.
fn tiles_by_node(entries: &[Entry]) -> HashMap<Option<&str>, Vec<Tile<'_>>> {
    let mut tiles: HashMap<_, Vec<_>> = HashMap::new();
    for entry in entries {
        let primitives = entry.primitives();
        let mut by_node: BTreeMap<_, Vec<&Resource>> = BTreeMap::new();
        for instance in &primitives {
            for node in &instance.nodes {
                by_node.entry(Some(node.name.as_str())).or_default().push(instance);
            }
            // A clone is stopped only if no instance runs, and is then listed once.
            let is_stopped =
                || primitives.iter().all(|other| other.id != instance.id || other.nodes.is_empty());
            if instance.nodes.is_empty() && !instance.orphaned && is_stopped() {
                let stopped = by_node.entry(None).or_default();
                if stopped.iter().all(|other| other.id != instance.id) {
                    stopped.push(instance);
                }
            }
        }
        for (node, instances) in by_node {
            tiles.entry(node).or_default().push(Tile { entry, instances });
        }
    }
    tiles
}

pub fn render(context: &Context, cluster: Cluster) -> Markup {
    let nodes = &cluster.status.nodes;
    let tiles = tiles_by_node(&cluster.status.resources);
    let dense = nodes.len() > CARDS_MAX || tiles.values().any(|tiles| tiles.len() > TILES_ON_CARD_MAX);
    let tile_list =
        |tiles: &[Tile]| html! { ul.tiles { @for item in tiles { (tile(context, item, dense)) } } };
    html! {
        div.board.dense[dense] id="board" {
            @for node in nodes {
                @let state = State::of_node(node);
                @let is_drop_target = node.online && !(node.standby || node.maintenance || node.unclean);
                section.node.(state.tone) id={ "node-" (node.name) } data-node=[is_drop_target.then_some(&node.name)] {
                    header {
                        h3 { (node_link(&node.name)) }
                        @if node.is_dc { abbr.tag title="Designated controller" { "DC" } }
                        @if node.is_remote() { span.tag { "remote" } }
                        (state)
                        @if !dense { (node::links(cluster, node)) }
                    }
                    @if let Some(tiles) = tiles.get(&Some(node.name.as_str())) { (tile_list(tiles)) }
                    @else { (empty_node(cluster, node)) }
                    @if !dense { footer.buttons { (node::buttons(context, node)) } }
                }
            }
            @if let Some(tiles) = tiles.get(&None) {
                section.node.idle id="stopped" { header { h3 { "Not running" } } (tile_list(tiles)) }
            }
        }
    }
}

fn empty_node(cluster: Cluster, node: &Node) -> Markup {
    let fenced = cluster.status.fencing.iter().find(|event| {
        !node.online
            && event.target == node.name
            && event.action != "on"
            && event.state == FenceState::Success
    });
    html! {
        p.empty {
            @if node.unclean { "What runs here is unknown" } @else { "Nothing runs here" }
            @if let Some(seconds) = fenced.and_then(|event| event.completed) {
                small { "Last fenced: " (time(seconds as u64)) }
            }
        }
    }
}

/// Whether the resource can be moved to another node. For a clone, only the promoted role can.
pub fn is_movable(entry: &Entry, instances: &[&Resource]) -> bool {
    let is_single = matches!(entry, Entry::Resource(_) | Entry::Group(_));
    instances
        .iter()
        .any(|instance| instance.active && instance.managed && (is_single || instance.role == "Promoted"))
}

fn tile(context: &Context, Tile { entry, instances }: &Tile, dense: bool) -> Markup {
    let id = entry.id();
    let movable = (context.session.may_write && is_movable(entry, instances)).then_some(id);
    let kind = match entry {
        Entry::Resource(_) => None,
        Entry::Group(_) => Some("group"),
        Entry::Clone(_) => Some("clone"),
        Entry::Bundle(_) => Some("bundle"),
    };
    let has_caption = matches!(entry, Entry::Group(_)) || instances.len() > 1;
    html! {
        li data-filter data-key=(id) data-move=[movable] draggable=[movable.map(|_| "true")] {
            @if has_caption {
                a.caption href=(resource_url(id)) { (id) " " span.tag { (kind.unwrap_or_default()) } }
            }
            @for instance in instances {
                @let state = State::of_resource(instance);
                a.mark.(state.tone) href=(resource_url(&instance.id)) {
                    b { (instance.id) }
                    @if !dense {
                        " " small { (instance.description.as_deref().or(instance.agent.rsplit(':').next()).unwrap_or_default()) }
                        @if let (false, Some(kind)) = (has_caption, kind) { " " span.tag { (kind) } }
                    }
                    @if !dense || state.label != "Started" { " " span.state.promoted[state.label == "Promoted"] { (state.label) } }
                }
            }
        }
    }
}
