//! The longest recent silence of each link, which shows how close a node came to being lost.

use crate::app::App;
use std::fmt::Write;

/// The longest time in the last ten minutes in which nothing arrived from `node` on one link.
pub struct Silence {
    pub node: String,
    pub link: u8,
    pub ms: u64,
}

/// Returns the silence of each link. The list is empty if the engine does not report them.
pub async fn all(app: &App) -> Vec<Silence> {
    // Corosync does not measure it.
    if app.engine().capabilities().token_ring {
        return Vec::new();
    }
    let Ok((membership, statistics)) = tokio::try_join!(app.engine().members(), app.engine().statistics())
    else {
        return Vec::new();
    };
    let mut silences = Vec::new();
    for peer in membership.members {
        // One entry for each of the peer's links, in their order.
        let longest_ms = &statistics["links"]["peers"][&peer.name]["longest_silence_ms"];
        for (index, link) in peer.link_numbers.iter().enumerate() {
            if let Some(ms) = longest_ms[index].as_u64() {
                silences.push(Silence { node: peer.name.clone(), link: *link, ms });
            }
        }
    }
    silences
}

/// Adds a section to a full status, before `Tickets:`, because scripts read the later sections to the end of the text.
pub fn add_to_status(status: &mut String, silences: &[Silence]) {
    if silences.is_empty() {
        return;
    }
    let mut section = String::from("\nLongest Silence (last 10 minutes):\n");
    for Silence { node, link, ms } in silences {
        let _ = writeln!(section, "  {node} link {link}: {ms} ms");
    }
    status.insert_str(status.rfind("\nTickets:\n").unwrap_or(status.len()), &section);
}
