//! Formats quorum information like `corosync-quorumtool -s`, whose output scripts parse.

use crate::words;
use rhapsody_protocol::Quorum;
use std::fmt::Write;

/// Quorum information, votequorum information and the members.
pub fn quorumtool_text(quorum: &Quorum, now: i64) -> String {
    let mut text = summary_text(quorum, now);
    text.push_str(&membership_text(quorum));
    text
}

/// The same as `corosync-quorumtool -p -s`: with the column of the quorum device, which pcs shows
/// and reads (`quorum status`, `get_quorum_info`).
pub fn quorumtool_device_text(quorum: &Quorum, now: i64) -> String {
    let mut text = summary_text(quorum, now);
    text.push_str(&member_table(quorum, true));
    text
}

fn summary_text(quorum: &Quorum, now: i64) -> String {
    let local = quorum.members.iter().find(|m| m.local).map_or(0, |m| m.id);
    let lowest = quorum.members.iter().map(|m| m.id).min().unwrap_or(local);
    let mut text = String::new();
    let quorate = if quorum.quorate { "Yes" } else { "No" };
    let blocked = if quorum.quorate { "" } else { " Activity blocked" };
    let _ = writeln!(text, "Quorum information\n------------------");
    let _ = writeln!(text, "Date:             {}", words::date(now));
    let _ = writeln!(text, "Quorum provider:  corosync_votequorum");
    let _ = writeln!(text, "Nodes:            {}", quorum.members.len());
    let _ = writeln!(text, "Node ID:          {local}");
    let _ = writeln!(text, "Ring ID:          {lowest:x}.{:x}", quorum.view);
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

/// The table of members alone (`status corosync`).
pub fn membership_text(quorum: &Quorum) -> String {
    member_table(quorum, false)
}

/// The same with the column of the quorum device (`corosync-quorumtool -p -l`).
pub fn membership_device_text(quorum: &Quorum) -> String {
    member_table(quorum, true)
}

/// The table of members. It has the "Qdevice" column if there is a quorum device, or with `force_device_column`.
fn member_table(quorum: &Quorum, force_device_column: bool) -> String {
    let member_votes = quorum.members.iter().map(|member| member.votes).sum();
    let has_device = quorum.flags.iter().any(|flag| flag == "Qdevice");
    let device_votes = has_device.then(|| quorum.total_votes.saturating_sub(member_votes));
    let has_device_column = force_device_column || has_device;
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
    members.sort_by_key(|m| m.id);
    for member in members {
        let local = if member.local { " (local)" } else { "" };
        let _ = writeln!(text, "{:>10}{:>11}{column} {}{local}", member.id, member.votes, member.name);
    }
    if let Some(votes) = device_votes {
        let _ = writeln!(text, "{:>10}{votes:>11}{:11} Qdevice", 0, "");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_protocol::QuorumMember;

    #[test]
    fn the_table_is_that_of_quorumtool() {
        let member = |id, local| QuorumMember { id, name: format!("n{id}"), votes: 1, local };
        let quorum = Quorum {
            quorate: false,
            expected_votes: 3,
            highest_expected: 3,
            total_votes: 1,
            quorum: 2,
            flags: vec!["WaitForAll".into()],
            view: 26,
            members: vec![member(2, true)],
        };
        let text = quorumtool_text(&quorum, 0);
        assert!(text.contains("Ring ID:          2.1a\n"), "{text}");
        assert!(text.contains("Quorum:           2 Activity blocked \n"), "{text}");
        assert!(text.ends_with("    Nodeid      Votes Name\n         2          1 n2 (local)\n"), "{text}");
        let text = quorumtool_device_text(&quorum, 0);
        assert!(text.ends_with(
            "    Nodeid      Votes    Qdevice Name\n         2          1         NR n2 (local)\n"
        ));
        let text = membership_text(&Quorum { total_votes: 2, flags: vec!["Qdevice".into()], ..quorum });
        assert!(text.ends_with(" A,V,NMW n2 (local)\n         0          1            Qdevice\n"), "{text}");
    }
}
