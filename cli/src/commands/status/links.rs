//! `status links`: prints the state of each link to each peer, and the counts of dropped packets.

use crate::Done;
use crate::commands::no_arguments;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The engine's statistics, as far as this command shows them.
#[derive(Deserialize)]
struct Statistics {
    #[serde(default)]
    links: Links,
}

/// Every field is optional, because the engines do not measure the same things.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Links {
    peers: BTreeMap<String, Peer>,
    sent: Option<u64>,
    received: Option<u64>,
    send_errors: Option<u64>,
    /// The number of dropped packets by reason.
    dropped: BTreeMap<String, u64>,
}

#[derive(Deserialize)]
struct Peer {
    /// Whether each link is up, by link number.
    up: Vec<bool>,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let response = context.run(rest::CORE_STATISTICS, &Nothing {})?;
    let Statistics { links } = serde_json::from_value(response)
        .map_err(|error| Failure::Message(format!("unable to read the link statistics: {error}")))?;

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
    if peer.up.is_empty() {
        return "no link".to_owned();
    }
    let state =
        |(number, is_up): (usize, &bool)| format!("link {number} {}", if *is_up { "up" } else { "down" });
    peer.up.iter().enumerate().map(state).collect::<Vec<_>>().join(", ")
}
