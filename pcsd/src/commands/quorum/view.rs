//! Queries other nodes for their members and quorum, in the text format that pcs's daemon uses too.

use crate::peers::{self, PeerRequest};
use crate::run::Ctx;
use rhapsody_conf::Conf;
use rhapsody_readiness::{Site, has_quorum};
use rhapsody_reports::core::Quorum;
use std::num::NonZeroU32;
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
    expected_votes: u32,
    /// The votes of the partition, including those of a quorum device.
    total_votes: u32,
    members: Vec<Member>,
}

#[derive(Debug, PartialEq, Eq)]
struct Member {
    id: u32,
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
            expected_votes: value("Expected votes:")?.parse().ok()?,
            total_votes: value("Total votes:")?.parse().ok()?,
            members: rows.filter_map(Member::parse).collect(),
        })
    }

    /// The names of the partition's nodes.
    pub fn members(self) -> impl Iterator<Item = String> {
        self.members.into_iter().map(|member| member.name)
    }

    /// Whether the partition has quorum, and would keep it without these nodes.
    pub fn keeps_quorum(&self, conf: &Conf, leaving: &[String]) -> bool {
        let member_votes: u32 = self.members.iter().map(|member| member.votes).sum();
        self.would_have_quorum(conf, leaving, self.total_votes > member_votes)
    }

    /// Whether the members have quorum without the vote of the quorum device.
    pub fn keeps_quorum_without_device(&self, conf: &Conf) -> bool {
        self.would_have_quorum(conf, &[], false)
    }

    fn would_have_quorum(&self, conf: &Conf, leaving: &[String], with_device: bool) -> bool {
        let mut site = Site::new(0, Some(conf));
        site.expected_votes = Some(self.expected_votes);
        // Corosync may show a member under its address.
        let nodes = conf.settings().nodes;
        let name_of = |member: &Member| {
            let listed = nodes.iter().find(|node| node.id == member.id);
            listed.map_or(&member.name, |node| &node.name).clone()
        };
        let members: Vec<String> = self.members.iter().map(name_of).collect();
        let staying = self.members.iter().filter(|member| !leaving.contains(&member.name)).map(name_of);
        let staying: Vec<String> = staying.filter(|name| !leaving.contains(name)).collect();
        self.is_quorate && has_quorum(&site, &members, &staying, with_device) == Some(true)
    }
}

impl From<&Quorum> for QuorumView {
    fn from(quorum: &Quorum) -> QuorumView {
        let members = quorum.members.iter();
        QuorumView {
            is_quorate: quorum.quorate,
            expected_votes: quorum.expected_votes,
            total_votes: quorum.total_votes,
            members: members.map(|m| Member { id: m.id, name: m.name.clone(), votes: m.votes }).collect(),
        }
    }
}

impl Member {
    /// Parses a row of "Nodeid Votes [Qdevice] Name". Returns `None` for the quorum device, whose id is 0.
    fn parse(row: &str) -> Option<Member> {
        let mut words = row.trim_end().trim_end_matches("(local)").split_whitespace();
        let id: NonZeroU32 = words.next()?.parse().ok()?;
        let votes = words.next()?.parse().ok()?;
        Some(Member { id: id.get(), name: words.next_back()?.to_owned(), votes })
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

    fn conf(nodes: u32, quorum: &str) -> Conf {
        let node = |id| format!("node {{\nname: n{id}\nnodeid: {id}\nring0_addr: n{id}\n}}\n");
        let nodes = (1..=nodes).map(node).collect::<Vec<_>>().concat();
        Conf::parse(&format!(
            "totem {{\ncluster_name: c\n}}\nnodelist {{\n{nodes}}}\nquorum {{\nprovider: corosync_votequorum\n{quorum}\n}}\n"
        ))
        .unwrap()
    }

    #[test]
    fn three_nodes_keep_quorum_without_one_but_not_without_two() {
        let view = QuorumView::parse(THREE_NODES).unwrap();
        assert!(view.keeps_quorum(&conf(3, ""), &names(&["n1"])));
        assert!(!view.keeps_quorum(&conf(3, ""), &names(&["n1", "n3"])));
    }

    #[test]
    fn a_quorum_device_votes_but_is_no_member() {
        let view =
            QuorumView::parse(&THREE_NODES.replace("3          1 n3", "0          1 Qdevice")).unwrap();
        let conf = conf(2, "device {\nmodel: net\nvotes: 1\nnet {\nhost: w\nalgorithm: ffsplit\n}\n}");
        assert!(view.keeps_quorum(&conf, &names(&["n1"])) && view.keeps_quorum_without_device(&conf));
        assert_eq!(view.members().collect::<Vec<_>>(), ["n1", "n2"]);
    }

    #[test]
    fn the_node_with_the_tie_breaker_keeps_quorum_alone() {
        let two_nodes = THREE_NODES.replace("         3          1 n3\n", "").replace("   3\n", "   2\n");
        let (view, conf) = (QuorumView::parse(&two_nodes).unwrap(), conf(2, "auto_tie_breaker: 1"));
        assert!(view.keeps_quorum(&conf, &names(&["n2"])) && !view.keeps_quorum(&conf, &names(&["n1"])));
    }

    #[test]
    fn a_stopped_node_has_no_view() {
        assert_eq!(QuorumView::parse("Cannot initialize CMAP service"), None);
    }
}
