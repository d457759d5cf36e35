//! Formats quorum information like `corosync-quorumtool -s`, whose output scripts parse.

use crate::words;
use rhapsody_protocol::Quorum;
use std::fmt::Write;

/// The node id under which the quorum device is listed.
const DEVICE_NODE_ID: u32 = 0;

/// When the table of members has the "Qdevice" column.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DeviceColumn {
    IfConfigured,
    /// As with `corosync-quorumtool -p`.
    Always,
}

/// The output of `corosync-quorumtool -s`: quorum information, votequorum information and the members.
pub fn quorumtool_text(quorum: &Quorum, now: i64) -> String {
    summary_text(quorum, now) + &membership_text(quorum)
}

/// The output of `corosync-quorumtool -p -s`, which always has the column of the quorum device. pcs shows and parses
/// this form (`quorum status`, `get_quorum_info`).
pub fn quorumtool_device_text(quorum: &Quorum, now: i64) -> String {
    summary_text(quorum, now) + &membership_device_text(quorum)
}

/// The table of members alone (`status corosync`).
pub fn membership_text(quorum: &Quorum) -> String {
    member_table(quorum, DeviceColumn::IfConfigured)
}

/// The table of members, always with the column of the quorum device (`corosync-quorumtool -p -l`).
pub fn membership_device_text(quorum: &Quorum) -> String {
    member_table(quorum, DeviceColumn::Always)
}

fn summary_text(quorum: &Quorum, now: i64) -> String {
    let local_id = quorum.members.iter().find(|member| member.local).map_or(0, |member| member.id);
    // The ring id consists of the lowest node id and the number of the view, both in hexadecimal.
    let lowest_id = quorum.members.iter().map(|member| member.id).min().unwrap_or(local_id);
    let mut text = String::new();
    let quorate = if quorum.quorate { "Yes" } else { "No" };
    let blocked = if quorum.quorate { "" } else { " Activity blocked" };
    let _ = writeln!(text, "Quorum information\n------------------");
    let _ = writeln!(text, "Date:             {}", words::date(now));
    let _ = writeln!(text, "Quorum provider:  corosync_votequorum");
    let _ = writeln!(text, "Nodes:            {}", quorum.members.len());
    let _ = writeln!(text, "Node ID:          {local_id}");
    let _ = writeln!(text, "Ring ID:          {lowest_id:x}.{:x}", quorum.view);
    let _ = writeln!(text, "Quorate:          {quorate}\n");
    let _ = writeln!(text, "Votequorum information\n----------------------");
    let _ = writeln!(text, "Expected votes:   {}", quorum.expected_votes);
    let _ = writeln!(text, "Highest expected: {}", quorum.highest_expected);
    let _ = writeln!(text, "Total votes:      {}", quorum.total_votes);
    let _ = writeln!(text, "Quorum:           {}{blocked} ", quorum.quorum);
    let flags = if quorum.flags.is_empty() { String::new() } else { format!("{} ", quorum.flags.join(" ")) };
    let _ = writeln!(text, "Flags:            {flags}\n");
    text
}

fn member_table(quorum: &Quorum, device_column: DeviceColumn) -> String {
    let member_votes = quorum.members.iter().map(|member| member.votes).sum();
    let has_device = quorum.flags.iter().any(|flag| flag == "Qdevice");
    let device_votes = has_device.then(|| quorum.total_votes.saturating_sub(member_votes));
    let has_device_column = device_column == DeviceColumn::Always || has_device;
    let mut text = String::from("Membership information\n----------------------\n");
    text.push_str(if has_device_column {
        "    Nodeid      Votes    Qdevice Name\n"
    } else {
        "    Nodeid      Votes Name\n"
    });
    // corosync-quorumtool's flags: NR is "not registered", A "alive", V or NV "votes" or "does not vote" for this
    // partition, and NMW "no master wins".
    let state = device_votes.map_or("NR", |votes| if votes == 0 { "A,NV,NMW" } else { "A,V,NMW" });
    let column = if has_device_column { format!("{state:>11}") } else { String::new() };
    let mut members: Vec<_> = quorum.members.iter().collect();
    members.sort_by_key(|member| member.id);
    for member in members {
        let local = if member.local { " (local)" } else { "" };
        let _ = writeln!(text, "{:>10}{:>11}{column} {}{local}", member.id, member.votes, member.name);
    }
    if let Some(votes) = device_votes {
        let _ = writeln!(text, "{DEVICE_NODE_ID:>10}{votes:>11}{:11} Qdevice", "");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_protocol::QuorumMember;

    /// The partition of n2 alone, in a cluster of three nodes.
    fn minority() -> Quorum {
        Quorum {
            quorate: false,
            expected_votes: 3,
            highest_expected: 3,
            total_votes: 1,
            quorum: 2,
            flags: vec!["WaitForAll".into()],
            view: 0x1a,
            members: vec![QuorumMember { id: 2, name: "n2".into(), votes: 1, local: true }],
        }
    }

    #[test]
    fn a_partition_without_quorum_is_shown_as_by_quorumtool() {
        let text = quorumtool_text(&minority(), 0);
        assert!(text.contains("Ring ID:          2.1a\n"), "{text}");
        assert!(text.contains("Quorum:           2 Activity blocked \n"), "{text}");
        assert!(text.ends_with("    Nodeid      Votes Name\n         2          1 n2 (local)\n"), "{text}");
    }

    #[test]
    fn without_a_device_its_column_says_not_registered() {
        let text = quorumtool_device_text(&minority(), 0);
        let table = "    Nodeid      Votes    Qdevice Name\n         2          1         NR n2 (local)\n";
        assert!(text.ends_with(table), "{text}");
    }

    #[test]
    fn a_device_has_its_own_row_with_the_votes_that_no_member_has() {
        let text = membership_text(&Quorum { total_votes: 2, flags: vec!["Qdevice".into()], ..minority() });
        assert!(text.ends_with(" A,V,NMW n2 (local)\n         0          1            Qdevice\n"), "{text}");
    }
}
