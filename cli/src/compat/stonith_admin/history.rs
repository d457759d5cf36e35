//! `stonith_admin --history` and `--last`: show or clear the fencing history.

use super::TOOL;
use crate::compat::args::Args;
use crate::compat::exit::{Exit, Outcome};
use crate::compat::store::Store;
use crate::compat::xml::{self, add, print_xml_result};
use rhapsody_api::core::{FenceEvent, FenceState, Request};
use rhapsody_cib::time::format_local;
use rhapsody_status::{FenceWords, fence_event_xml, fencings_found, newest_fencings};

/// The node name that selects all nodes.
const ALL_NODES: &str = "*";

pub fn run(store: &mut Store, node: &str, args: &Args, words: &[String]) -> Outcome {
    if args.has("cleanup") {
        store.request(Request::CleanFenceHistory { node: (node != ALL_NODES).then(|| node.to_owned()) })?;
        say!("cleaning up fencing-history for node {node}");
        return Ok(Exit::Ok);
    }
    let mut events = store.fence_history()?;
    events.retain(|event| node == ALL_NODES || event.target == node);
    if args.has("last") {
        print_last_success(node, &events);
    } else if xml::is_requested(words) {
        return print_xml(&events, words);
    } else {
        print_text(&events, args.has("verbose"));
    }
    Ok(Exit::Ok)
}

fn print_last_success(node: &str, events: &[FenceEvent]) {
    let last_success = events.iter().find(|event| event.state == FenceState::Success);
    match last_success.and_then(|event| event.completed) {
        Some(completed) => say!("Node {node} last fenced at: {}", format_local(completed)),
        None => say!("Node {node} has never been fenced"),
    }
}

fn print_xml(events: &[FenceEvent], words: &[String]) -> Outcome {
    print_xml_result(TOOL, words, |doc, root| {
        let list =
            add(doc, root, "list", &[("name", "Fencing history"), ("count", &events.len().to_string())]);
        events.iter().for_each(|event| fence_event_xml(doc, list, event));
    })
}

/// Prints all events with `verbose`, and otherwise only the newest successes.
fn print_text(events: &[FenceEvent], verbose: bool) {
    let shown: Vec<&FenceEvent> = if verbose {
        events.iter().collect()
    } else {
        newest_fencings(events).into_iter().filter(|event| event.state == FenceState::Success).collect()
    };
    let wording = FenceWords { technical: true, last: !verbose };
    for event in &shown {
        say!("{}", wording.tell(event, events));
    }
    say!("{}", fencings_found(shown.len()));
}
