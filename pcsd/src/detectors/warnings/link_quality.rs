//! The loss and the longest recent silence of each link, which show how close a node came to being lost.

use crate::app::App;
use std::fmt::Write;

/// The measurements of one link to `node`.
pub struct LinkQuality {
    pub node: String,
    pub link: u8,
    /// The longest time in the last ten minutes in which nothing arrived.
    pub silence_ms: u64,
    /// `None` while the link is down.
    pub loss_percent: Option<f64>,
    pub is_avoided: bool,
}

/// Returns the measurements of each link. The list is empty if the engine does not report them.
pub async fn all(app: &App) -> Vec<LinkQuality> {
    // Corosync does not measure it.
    if app.engine().capabilities().token_ring {
        return Vec::new();
    }
    let Ok((membership, statistics)) = tokio::try_join!(app.engine().members(), app.engine().statistics())
    else {
        return Vec::new();
    };
    let mut links = Vec::new();
    for peer in membership.members {
        let measured = &statistics["links"]["peers"][&peer.name];
        for link in peer.link_numbers {
            // The lists are indexed by link number, also if a lower link was deleted.
            let field = |name: &str| &measured[name][usize::from(link)];
            if let Some(silence_ms) = field("longest_silence_ms").as_u64() {
                links.push(LinkQuality {
                    node: peer.name.clone(),
                    link,
                    silence_ms,
                    loss_percent: field("loss_percent").as_f64(),
                    is_avoided: field("avoided").as_bool().unwrap_or(false),
                });
            }
        }
    }
    links
}

/// Adds a section to a full status, before `Tickets:`, because scripts read the later sections to the end of the text.
pub fn add_to_status(status: &mut String, links: &[LinkQuality]) {
    if links.is_empty() {
        return;
    }
    let mut section = String::from("\nLongest Silence (last 10 minutes):\n");
    for LinkQuality { node, link, silence_ms, .. } in links {
        let _ = writeln!(section, "  {node} link {link}: {silence_ms} ms");
    }
    status.insert_str(status.rfind("\nTickets:\n").unwrap_or(status.len()), &section);
}
