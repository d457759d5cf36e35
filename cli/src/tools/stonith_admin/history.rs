//! `stonith_admin --history` and `--last`: show or clear the fencing history.

use super::TOOL;
use crate::tools::args::Args;
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::store::Store;
use crate::tools::xml::{self, add, print_xml_result};
use rhapsody_cib::time::format_local;
use rhapsody_reports::core::{FenceEvent, FenceState, Request};
use rhapsody_status::words::iso_date;
use rhapsody_status::{FenceWords, fence_event_xml, fencings_found, newest_fencings};

/// The node name that selects all nodes.
const ALL_NODES: &str = "*";

/// The action of an event that unfences a node.
const UNFENCE_ACTION: &str = "on";

/// `--history NODE`: prints the node's events, or with `--cleanup` erases them.
pub fn run(store: &mut Store, node: &str, args: &Args, words: &[String]) -> Outcome {
    if args.has("cleanup") {
        return clean_up(store, node, words);
    }
    let events = read_events(store, node)?;
    if xml::is_requested(words) {
        return print_xml(&events, words);
    }
    print_text(&events, args.has("verbose"));
    Ok(Exit::Ok)
}

/// `--last NODE`: prints when the node was last fenced. If it never was, the XML result is empty.
pub fn print_last(store: &mut Store, node: &str, words: &[String]) -> Outcome {
    let fenced_at = last_fenced_at(&read_events(store, node)?);
    if xml::is_requested(words) {
        return print_xml_result(TOOL, words, |doc, root| {
            if let Some(time) = fenced_at {
                add(doc, root, "last-fenced", &[("target", node), ("when", &iso_date(time))]);
            }
        });
    }
    match fenced_at {
        Some(time) => say!("Node {node} last fenced at: {}", format_local(time)),
        None => say!("Node {node} has never been fenced"),
    }
    Ok(Exit::Ok)
}

fn clean_up(store: &mut Store, node: &str, words: &[String]) -> Outcome {
    store.request(Request::CleanFenceHistory { node: (node != ALL_NODES).then(|| node.to_owned()) })?;
    if !xml::is_requested(words) {
        say!("cleaning up fencing-history for node {node}");
    }
    xml::print_success(TOOL, words)
}

/// Returns the events that target `node`, in the order of [`Store::fence_history`].
fn read_events(store: &mut Store, node: &str) -> Result<Vec<FenceEvent>, Problem> {
    let mut events = store.fence_history()?;
    events.retain(|event| node == ALL_NODES || event.target.eq_ignore_ascii_case(node));
    Ok(events)
}

/// Returns when the newest successful reboot or power-off ended, in seconds since 1970. `events` are newest first.
fn last_fenced_at(events: &[FenceEvent]) -> Option<i64> {
    events
        .iter()
        .find(|event| event.state == FenceState::Success && event.action != UNFENCE_ACTION)?
        .completed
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unfencing_does_not_count_as_fencing() {
        let success = |action: &str, completed| FenceEvent {
            action: action.into(),
            state: FenceState::Success,
            completed: Some(completed),
            ..FenceEvent::default()
        };
        assert_eq!(last_fenced_at(&[success("on", 20), success("off", 10)]), Some(10));
        assert_eq!(last_fenced_at(&[success("on", 20)]), None);
    }
}
