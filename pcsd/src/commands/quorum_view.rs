//! Queries other nodes for their members and quorum, in the text format that pcs's daemon uses too.

use super::Ctx;
use crate::peers::{self, PeerRequest};
use std::time::Duration;

const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the quorum text of each node that responds.
pub async fn query_texts(ctx: &Ctx, nodes: &[String]) -> Vec<String> {
    let request = PeerRequest::get("remote/get_quorum_info", &ctx.user)
        .with_timeout(ctx.timeout_at_least(QUERY_TIMEOUT));
    peers::send_all(&ctx.app, nodes, &request)
        .await
        .into_iter()
        .filter_map(|(_, response)| response.ok())
        .collect()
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
    needed: u32,
    /// The total votes, including those of a quorum device.
    total: u32,
    votes: Vec<(String, u32)>,
}

impl QuorumView {
    pub fn parse(text: &str) -> Option<QuorumView> {
        let value = |name: &str| {
            let line = text.lines().find(|line| line.trim_start().starts_with(name))?;
            Some(line.split_once(':')?.1.trim().to_owned())
        };
        let needed = value("Quorum:")?.split_whitespace().next()?.parse().ok()?;
        let total = value("Total votes:")?.parse().ok()?;
        let is_quorate = value("Quorate:")? == "Yes";
        // Rows of "Nodeid Votes [Qdevice] Name".
        let rows = text.lines().skip_while(|line| !line.trim_start().starts_with("Nodeid")).skip(1);
        let votes = rows
            .filter_map(|row| {
                let row = row.trim_end().trim_end_matches("(local)");
                let mut words = row.split_whitespace();
                // The row with id 0 is the quorum device.
                let _id: std::num::NonZeroU64 = words.next()?.parse().ok()?;
                let votes = words.next()?.parse().ok()?;
                Some((words.next_back()?.to_owned(), votes))
            })
            .collect();
        Some(QuorumView { is_quorate, needed, total, votes })
    }

    pub fn members(self) -> impl Iterator<Item = String> {
        self.votes.into_iter().map(|(name, _)| name)
    }

    /// Whether the partition has quorum, and would lose it if these nodes stopped.
    pub fn is_lost_without(&self, stopping: &[String]) -> bool {
        let leaving: u32 =
            self.votes.iter().filter(|(name, _)| stopping.contains(name)).map(|(_, votes)| votes).sum();
        self.is_quorate && self.total.saturating_sub(leaving) < self.needed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_of_quorum_is_predicted() {
        let text = "Quorum information\n------------------\nDate:             Fri\nQuorum provider:  corosync_votequorum\nNodes:            3\nNode ID:          1\nRing ID:          1.9\nQuorate:          Yes\n\nVotequorum information\n----------------------\nExpected votes:   3\nHighest expected: 3\nTotal votes:      3\nQuorum:           2  \nFlags:            Quorate \n\nMembership information\n----------------------\n    Nodeid      Votes Name\n         1          1 n1 (local)\n         2          1 n2\n         3          1 n3\n";
        let view = QuorumView::parse(text).unwrap();
        assert_eq!((view.needed, view.votes.len()), (2, 3));
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        assert!(!view.is_lost_without(&names(&["n1"])));
        assert!(view.is_lost_without(&names(&["n1", "n3"])));
        let witnessed = QuorumView::parse(&text.replace("3          1 n3", "0          1 Qdevice")).unwrap();
        assert!(!witnessed.is_lost_without(&names(&["n1"])));
        assert_eq!(witnessed.members().collect::<Vec<_>>(), ["n1", "n2"]);
        let inquorate = QuorumView::parse(&text.replace("Yes", "No")).unwrap();
        assert!(!inquorate.is_lost_without(&names(&["n1", "n3"])), "there is none to lose");
        assert_eq!(QuorumView::parse("Cannot initialize CMAP service"), None);
    }
}
