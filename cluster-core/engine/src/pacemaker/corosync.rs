//! Membership, quorum and links, from Corosync's tools.

use super::tools::Tool;
use crate::{EngineError, Result};
use rhapsody_api::core::{Member, Quorum, QuorumMember};
use std::collections::BTreeMap;

pub async fn quorum() -> Result<Quorum> {
    // The exit status is ignored, because it also encodes whether there is quorum.
    let output = Tool::new("corosync-quorumtool", &["-s", "-p"]).output().await?;
    parse_quorum(&output.stdout).ok_or_else(|| EngineError::Failed(output.reason()))
}

fn parse_quorum(text: &str) -> Option<Quorum> {
    let value = |label: &str| text.lines().find_map(|line| line.strip_prefix(label)).map(str::trim);
    let number = |label: &str| value(label)?.split(' ').next()?.parse().ok();
    let member = |row: &str| {
        // The columns are node id, votes, quorum device state and name. The device's own row has id 0.
        let words: Vec<&str> = row.split_whitespace().collect();
        let id = words.first()?.parse().ok().filter(|id| *id != 0)?;
        let name = (*words.get(3)?).to_owned();
        Some(QuorumMember {
            id,
            name,
            votes: words.get(1)?.parse().ok()?,
            local: words.last() == Some(&"(local)"),
        })
    };
    Some(Quorum {
        quorate: value("Quorate:")? == "Yes",
        expected_votes: number("Expected votes:")?,
        highest_expected: number("Highest expected:")?,
        total_votes: number("Total votes:")?,
        quorum: number("Quorum:")?,
        flags: value("Flags:")?.split_whitespace().map(str::to_owned).collect(),
        view: u64::from_str_radix(value("Ring ID:")?.rsplit(['.', '/']).next()?, 16).ok()?,
        members: text.lines().filter_map(member).collect(),
    })
}

/// The numeric keys of Corosync's statistics map.
pub struct Counters(pub BTreeMap<String, u64>);

impl Counters {
    pub async fn read() -> Result<Counters> {
        Ok(Counters::parse(&Tool::new("corosync-cmapctl", &["-m", "stats"]).text().await?))
    }

    fn parse(text: &str) -> Counters {
        let entry =
            |line: &str| Some((line.split_once(' ')?.0.to_owned(), line.rsplit_once(" = ")?.1.parse().ok()?));
        Counters(text.lines().filter_map(entry).collect())
    }

    /// Sums a counter over all links.
    pub fn total(&self, suffix: &str) -> u64 {
        self.0
            .iter()
            .filter(|(key, _)| key.starts_with("stats.knet.node") && key.ends_with(suffix))
            .map(|(_, count)| count)
            .sum()
    }

    pub fn member(&self, node: rhapsody_conf::Node, quorum: &Quorum) -> Member {
        let present = quorum.members.iter().find(|member| member.id == node.id);
        let is_up = |link: &u8| match self.0.get(&format!("stats.knet.node{}.link{link}.connected", node.id))
        {
            Some(connected) => *connected == 1,
            // Only the knet transport reports the state of links.
            None => present.is_some(),
        };
        let (link_numbers, addresses): (Vec<u8>, _) = node.addresses.into_iter().unzip();
        let links = link_numbers.iter().map(is_up).collect();
        Member {
            id: node.id,
            name: node.name,
            addresses,
            online: present.is_some(),
            incarnation: 0,
            cannot_persist: false,
            links,
            link_numbers,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUORUM: &str = "Ring ID: 1.1a\nQuorate: No\nExpected votes: 5\nHighest expected: 5\nTotal votes: 2\n\
        Quorum: 3 Activity blocked\nFlags: Qdevice \n Nodeid Votes Qdevice Name\n 1 2 A,NV,NMW n1 (local)\n 0 0  Qdevice (votes 1)\n";

    #[test]
    fn quorum_is_read_without_the_row_of_its_device() {
        let quorum = parse_quorum(QUORUM).unwrap();
        assert_eq!((quorum.quorate, quorum.quorum, quorum.view), (false, 3, 26));
        let members: Vec<_> = quorum.members.iter().map(|m| (m.name.as_str(), m.votes, m.local)).collect();
        assert_eq!(members, [("n1", 2, true)]);
        for end in 0..QUORUM.len() {
            assert_eq!(parse_quorum(&QUORUM[..end]).is_some(), QUORUM[..end].contains("Flags:"));
        }
    }

    #[test]
    fn counters_are_summed_over_links() {
        let text = "stats.knet.node2.link0.tx (u64) = 8\nstats.knet.node3.link1.tx (u64) = 1\nstats.srp.tx (u64) = 5\nx (str) = y";
        assert_eq!(Counters::parse(text).total(".tx"), 9);
    }
}
