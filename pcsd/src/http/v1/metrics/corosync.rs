//! The `ha_cluster_corosync_*` metrics of quorum and links, and our own metrics of links.

use super::scrape::{Scrape, seconds};
use crate::detectors::warnings::link_quality::LinkQuality;
use rhapsody_engine::LinkState;
use rhapsody_reports::core::Quorum;
use rhapsody_requests::state::Members;

pub fn add_quorum(scrape: &mut Scrape, quorum: &Quorum) {
    scrape.gauge("ha_cluster_corosync_quorate", "Whether this node has quorum", quorum.quorate);
    let votes = scrape.series("ha_cluster_corosync_quorum_votes", "Votes of the cluster");
    votes.add(&[("type", "expected_votes")], quorum.expected_votes);
    votes.add(&[("type", "highest_expected")], quorum.highest_expected);
    votes.add(&[("type", "total_votes")], quorum.total_votes);
    votes.add(&[("type", "quorum")], quorum.quorum);
    let members = scrape.series("ha_cluster_corosync_member_votes", "Votes of a member");
    for member in &quorum.members {
        members.add(
            &[
                ("local", &member.local.to_string()),
                ("node", &member.name),
                ("node_id", &member.id.to_string()),
            ],
            member.votes,
        );
    }
}

pub fn add_links(scrape: &mut Scrape, members: &Members, links: &[LinkState]) {
    let up = scrape.series("rhapsody_link_up", "Whether a link from this node to another is up");
    for link in links {
        up.add(&[("link", &link.link.to_string()), ("node", &link.node)], link.up);
    }
    add_rings(scrape, members, links);
}

/// Adds the state of each of this node's link numbers, which ha_cluster_exporter calls rings.
fn add_rings(scrape: &mut Scrape, members: &Members, links: &[LinkState]) {
    let Some(local) = members.members.iter().find(|member| member.name == members.local) else { return };
    let is_online = |name: &str| members.members.iter().any(|member| member.name == name && member.online);
    let rings = scrape.series("ha_cluster_corosync_rings", "Whether a link reaches all members");
    let (node_id, ring_id) = (local.id.to_string(), members.view.to_string());
    let mut faulty_count = 0_u32;
    for (number, address) in local.link_numbers.iter().zip(&local.addresses) {
        // A link to an offline node does not count as faulty.
        let is_faulty = links.iter().any(|link| link.link == *number && !link.up && is_online(&link.node));
        let number = number.to_string();
        rings.add(
            &[("address", address), ("node_id", &node_id), ("number", &number), ("ring_id", &ring_id)],
            !is_faulty,
        );
        faulty_count += u32::from(is_faulty);
    }
    scrape.gauge("ha_cluster_corosync_ring_errors", "Links that do not reach all members", faulty_count);
}

pub fn add_link_quality(scrape: &mut Scrape, links: &[LinkQuality]) {
    let silence = scrape
        .series("rhapsody_link_longest_silence_seconds", "The longest gap on a link in the last ten minutes");
    let loss = scrape.series("rhapsody_link_loss_ratio", "The share of recent packets that a link has lost");
    let avoided = scrape.series("rhapsody_link_avoided", "Whether a lossy link is left for a better one");
    for link in links {
        let number = link.link.to_string();
        let labels = [("link", number.as_str()), ("node", link.node.as_str())];
        silence.add(&labels, seconds(link.silence_ms));
        avoided.add(&labels, link.is_avoided);
        if let Some(percent) = link.loss_percent {
            loss.add(&labels, percent / 100.0);
        }
    }
}
