//! Queries other nodes for their members and quorum, in the text format that pcs's daemon uses too.

use super::Ctx;
use crate::peers::{self, PeerRequest};
use std::num::NonZeroU64;
use std::time::Duration;

const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the quorum text of each node that responds.
pub async fn query_texts(ctx: &Ctx, nodes: &[String]) -> Vec<String> {
    let request = PeerRequest::get("remote/get_quorum_info", &ctx.user)
        .with_timeout(ctx.timeout_at_least(QUERY_TIMEOUT));
    let responses = peers::send_all(&ctx.app, nodes, &request).await;
    responses.into_iter().filter_map(|(_, response)| response.ok()).collect()
}

/// Returns the view of each node that responds and runs the cluster.
pub async fn query(ctx: &Ctx, nodes: &[String]) -> Vec<QuorumView> {
    query_texts(ctx, nodes).await.iter().filter_map(|text| QuorumView::parse(text)).collect()
}

/// The parsed output of corosync-quorumtool.
#[derive(Debug, PartialEq, Eq)]
pub struct QuorumView {
    pub is_quorate: bool,
    /// The votes that are needed for quorum.
    needed_votes: u32,
    /// The votes of the partition, including those of a quorum device.
    total_votes: u32,
    members: Vec<Member>,
}

#[derive(Debug, PartialEq, Eq)]
struct Member {
    name: String,
    votes: u32,
}

impl QuorumView {
    /// Returns `None` for any other text, such as the error of a node on which the cluster does not run.
    pub fn parse(text: &str) -> Option<QuorumView> {
        let value = |label: &str| {
            let line = text.lines().find(|line| line.trim_start().starts_with(label))?;
            Some(line.split_once(':')?.1.trim().to_owned())
        };
        let rows = text.lines().skip_while(|line| !line.trim_start().starts_with("Nodeid")).skip(1);
        Some(QuorumView {
            is_quorate: value("Quorate:")? == "Yes",
            needed_votes: value("Quorum:")?.split_whitespace().next()?.parse().ok()?,
            total_votes: value("Total votes:")?.parse().ok()?,
            members: rows.filter_map(Member::parse).collect(),
        })
    }

    /// The names of the partition's nodes.
    pub fn members(self) -> impl Iterator<Item = String> {
        self.members.into_iter().map(|member| member.name)
    }

    /// Whether the partition has quorum, and would lose it if these nodes stopped.
    pub fn is_lost_without(&self, stopping: &[String]) -> bool {
        let leaving = self.members.iter().filter(|member| stopping.contains(&member.name));
        let lost_votes: u32 = leaving.map(|member| member.votes).sum();
        self.is_quorate && self.total_votes.saturating_sub(lost_votes) < self.needed_votes
    }
}

impl Member {
    /// Parses a row of "Nodeid Votes [Qdevice] Name". Returns `None` for the quorum device, whose id is 0.
    fn parse(row: &str) -> Option<Member> {
        let mut words = row.trim_end().trim_end_matches("(local)").split_whitespace();
        let _id: NonZeroU64 = words.next()?.parse().ok()?;
        let votes = words.next()?.parse().ok()?;
        Some(Member { name: words.next_back()?.to_owned(), votes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE_NODES: &str = "\
Quorum information
------------------
Date:             Fri
Quorum provider:  corosync_votequorum
Nodes:            3
Node ID:          1
Ring ID:          1.9
Quorate:          Yes

Votequorum information
----------------------
Expected votes:   3
Highest expected: 3
Total votes:      3
Quorum:           2 \x20
Flags:            Quorate\x20

Membership information
----------------------
    Nodeid      Votes Name
         1          1 n1 (local)
         2          1 n2
         3          1 n3
";

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn three_nodes_keep_quorum_without_one_but_not_without_two() {
        let view = QuorumView::parse(THREE_NODES).unwrap();
        assert_eq!((view.needed_votes, view.members.len()), (2, 3));
        assert!(!view.is_lost_without(&names(&["n1"])));
        assert!(view.is_lost_without(&names(&["n1", "n3"])));
    }

    #[test]
    fn a_quorum_device_votes_but_is_no_member() {
        let view =
            QuorumView::parse(&THREE_NODES.replace("3          1 n3", "0          1 Qdevice")).unwrap();
        assert!(!view.is_lost_without(&names(&["n1"])));
        assert_eq!(view.members().collect::<Vec<_>>(), ["n1", "n2"]);
    }

    #[test]
    fn a_partition_without_quorum_has_none_to_lose() {
        let view = QuorumView::parse(&THREE_NODES.replace("Yes", "No")).unwrap();
        assert!(!view.is_lost_without(&names(&["n1", "n3"])));
    }

    #[test]
    fn a_stopped_node_has_no_view() {
        assert_eq!(QuorumView::parse("Cannot initialize CMAP service"), None);
    }
}
