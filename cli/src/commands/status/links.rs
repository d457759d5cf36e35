//! `status links`: prints the state and the loss of each link to each peer, and the counts of dropped packets.

use crate::Done;
use crate::commands::no_arguments;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The engine's statistics, as far as this command shows them.
#[derive(Deserialize)]
struct Statistics {
    #[serde(default)]
    links: Links,
}

/// Every field is optional, because the engines do not measure the same things.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Links {
    peers: BTreeMap<String, Peer>,
    sent: Option<u64>,
    received: Option<u64>,
    send_errors: Option<u64>,
    /// The number of dropped packets by reason.
    dropped: BTreeMap<String, u64>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Peer {
    /// Whether each link is up, by link number.
    up: Vec<bool>,
    /// False for a number that no link has, as after a removal.
    configured: Vec<bool>,
    loss_percent: Vec<Option<u8>>,
    avoided: Vec<bool>,
    older_cipher: bool,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let response = context.run(requests::CORE_STATISTICS, &Nothing {})?;
    let Statistics { links } = serde_json::from_value(response)
        .map_err(|error| Failure::Message(format!("unable to read the link statistics: {error}")))?;

    if context.wants_json() {
        return context.json(&links);
    }
    context.line("Links:");
    for (name, peer) in &links.peers {
        context.line(format!("  {name}: {}", link_states(peer)));
    }
    for (name, count) in
        [("sent", links.sent), ("received", links.received), ("send_errors", links.send_errors)]
    {
        if let Some(count) = count {
            context.line(format!("  {name} {count}"));
        }
    }

    context.line("Dropped packets:");
    let dropped: Vec<_> = links.dropped.into_iter().filter(|(_, count)| *count > 0).collect();
    if dropped.is_empty() {
        context.line("  none");
    }
    for (reason, count) in dropped {
        context.line(format!("  dropped {reason} {count}"));
    }
    Ok(())
}

fn link_states(peer: &Peer) -> String {
    let numbers = (0..peer.up.len()).filter(|number| peer.configured.get(*number) != Some(&false));
    let states: Vec<_> = numbers.map(|number| link_state(peer, number)).collect();
    if states.is_empty() {
        return "no link".to_owned();
    }
    states.join(", ") + if peer.older_cipher { "; refused until that node is upgraded" } else { "" }
}

fn link_state(peer: &Peer, number: usize) -> String {
    let state = if peer.up[number] { "up" } else { "down" };
    let percent = peer.loss_percent.get(number).copied().flatten().unwrap_or(0);
    match (percent, peer.avoided.get(number)) {
        (_, Some(true)) => format!("link {number} {state} ({percent}% loss, avoided)"),
        (0, _) => format!("link {number} {state}"),
        _ => format!("link {number} {state} ({percent}% loss)"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_link_is_not_down() {
        let peer = r#"{"up": [false, true, false], "configured": [false, true, true]}"#;
        assert_eq!(link_states(&serde_json::from_str(peer).unwrap()), "link 1 up, link 2 down");
    }

    #[test]
    fn loss_is_shown_only_where_there_is_some() {
        let line = |json: &str| link_states(&serde_json::from_str(json).unwrap());
        assert_eq!(line(r#"{"up": [true, false]}"#), "link 0 up, link 1 down");
        assert_eq!(
            line(
                r#"{"up": [true, true, true], "loss_percent": [48, 3, 0], "avoided": [true, false, false]}"#
            ),
            "link 0 up (48% loss, avoided), link 1 up (3% loss), link 2 up"
        );
    }
}
