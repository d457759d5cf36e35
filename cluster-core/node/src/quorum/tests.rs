//! Tests of the quorum rules.

use super::standing::Change;
use super::*;
use crate::fixture;

/// Parses a number of nodes, followed by options. `wfa` is `wait_for_all`, `lms` is `last_man_standing`, `atb` is
/// `auto_tie_breaker`, and `ev` is `expected_votes`.
fn config(line: &str) -> Config {
    let mut words = line.split_whitespace();
    let mut config = fixture::config(words.next().unwrap().parse().unwrap());
    let quorum = &mut config.corosync.quorum;
    for word in words {
        match word {
            "two_node" => quorum.two_node = true,
            "wfa" => quorum.wait_for_all = Some(true),
            "wfa=0" => quorum.wait_for_all = Some(false),
            "lms" => quorum.last_man_standing = true,
            "atb" => quorum.auto_tie_breaker = true,
            "atb=highest" => {
                quorum.auto_tie_breaker = true;
                quorum.auto_tie_breaker_node = TieBreaker::Highest;
            }
            "ev=1" => quorum.expected_votes = 1,
            "ev=3" => quorum.expected_votes = 3,
            _ => panic!("unknown option {word}"),
        }
    }
    config
}

/// Each row has a [`config`], and then steps. `12` installs the partition of nodes 1 and 2, `12!` does so after the
/// `last_man_standing` window, and `boot` clears the memory. The expected result follows `=`: `Q` for quorate, `-` for
/// not quorate or `w` for waiting, and then the votes that quorum needs.
const TABLE: &str = "
3                  | 1=-2 12=Q2 123=Q2 23=Q2 3=-2
2                  | 1=-2 12=Q2 2=-2
2 two_node atb     | 12=Q2 2=-2 12=Q2 1=Q1
4                  | 12=-3 123=Q3 34=-3
5                  | 123=Q3 12=-3 12345=Q3 345=Q3
2 two_node         | 1=w1 12=Q1 1=Q1 2=Q1 boot 2=w1
2 two_node wfa=0   | 1=Q1 2=Q1
3 wfa              | 12=w2 123=Q2 12=Q2 1=-2 boot 12=w2
4 atb              | 12=-3 1234=Q3 12=Q2 34=-3
4 atb=highest      | 1234=Q3 34=Q2 12=-3
4 atb              | 1234=Q3 234=Q3 34=-3
4 lms wfa          | 1234=Q3 123=Q3 123!=Q2 12=Q2 12!=Q2 1=-2 123=Q2
4 lms wfa atb      | 1234=Q3 123=Q3 123!=Q2 12=Q2 12!=Q2 1=Q1 2=-2
2 ev=3             | 12=Q2 1=-2
3 ev=1             | 1=Q1 123=Q2 1=-2 23=Q2
";

/// The verdict in the notation of [`TABLE`].
fn notation(verdict: &Verdict) -> String {
    let state = if verdict.waiting {
        'w'
    } else if verdict.quorate {
        'Q'
    } else {
        '-'
    };
    format!("{state}{}", verdict.quorum)
}

/// Updates the memory after a step. Each step is a separate partition, so most of its memory is carried over only if it
/// is quorate.
fn carry_over(config: &Config, memory: &mut Memory, verdict: &Verdict, members: &BTreeSet<NodeId>) {
    if verdict.quorate {
        *memory = remember(memory, verdict, ViewId::default(), members, 1);
        if let Some(Change::TakeBack(restored)) = standing::change(config, memory, verdict, members) {
            memory.standing = restored;
        }
    }
    memory.waited |= verdict.total >= verdict.highest_expected;
}

#[test]
fn partitions_are_judged_as_votequorum_judges_them() {
    for row in TABLE.trim().lines() {
        let (settings, steps) = row.split_once('|').unwrap();
        let config = config(settings);
        let mut memory = Memory::default();
        let mut verdict = Verdict::default();
        for step in steps.split_whitespace() {
            if step == "boot" {
                memory = Memory::default();
                continue;
            }
            let (partition, expected) = step.split_once('=').unwrap();
            let members: BTreeSet<NodeId> = partition.chars().filter_map(|c| c.to_digit(10)).collect();
            if partition.ends_with('!')
                && let Some(Change::GiveUp(remaining)) =
                    standing::change(&config, &memory, &verdict, &members)
            {
                memory.standing = remaining;
            }
            verdict = judge(&config, &memory, &members);
            assert_eq!(notation(&verdict), expected, "{row} at {step}, {memory:?}");
            carry_over(&config, &mut memory, &verdict, &members);
        }
    }
}

#[test]
fn a_member_that_has_seen_all_nodes_satisfies_wait_for_all() {
    let config = config("3 wfa");
    let members = BTreeSet::from([1, 2]);
    let verdict = judge(&config, &Memory::default(), &members);
    assert!(verdict.waiting);
    let seen = Memory { waited: true, ..Memory::default() };
    let memories = [(ViewId::default(), &Memory::default()), (ViewId::default(), &seen)];
    let memory = together(memories.into_iter(), 1);
    assert!(judge(&config, &memory, &members).quorate);
}

#[test]
fn dropped_node_cannot_form_a_second_quorum() {
    let config = config("4 lms wfa");
    let view = |counter| ViewId { counter, proposer: 1 };
    // Node 4 was lost and dropped from the expected votes. Then 1 and 2 lose node 3, which meets 4. Node 4 knows of
    // neither event.
    let node_3 = Memory { waited: true, latest: view(5), standing: [1, 2, 3].into(), ..Memory::default() };
    let node_4 = Memory { waited: true, latest: view(4), ..Memory::default() };
    let memory = together([(view(5), &node_3), (view(4), &node_4)].into_iter(), 0);
    assert!(judge(&config, &memory, &[1, 2].into()).quorate);
    assert!(!judge(&config, &memory, &[3, 4].into()).quorate);
    // When node 4 joins the nodes that continued, its vote counts again.
    let verdict = judge(&config, &memory, &[1, 2, 4].into());
    assert!(verdict.quorate);
    let standing = BTreeSet::from([1, 2, 3, 4]);
    let change = standing::change(&config, &memory, &verdict, &[1, 2, 4].into());
    assert_eq!(change, Some(Change::TakeBack(standing.clone())));
    let memory = Memory { standing, ..memory };
    assert!(!judge(&config, &memory, &[1, 2].into()).quorate);
    assert!(judge(&config, &memory, &[2, 3, 4].into()).quorate);
}

#[test]
fn dropped_nodes_complete_a_majority_of_all() {
    for (options, standing, is_quorate) in
        [("5 lms", &[1, 2][..], true), ("5 lms", &[1, 2, 3], false), ("5 lms atb", &[1, 2], false)]
    {
        let (config, standing) = (config(options), standing.iter().copied().collect::<BTreeSet<_>>());
        let mut memory =
            Memory { waited: true, last_quorate: standing.clone(), standing, ..Memory::default() };
        let minority = judge(&config, &memory, &[2, 4].into());
        assert!(!minority.quorate && !minority.waiting, "{options}");
        let majority = [2, 4, 5].into();
        let verdict = judge(&config, &memory, &majority);
        assert_eq!((verdict.quorate, verdict.waiting), (is_quorate, !is_quorate), "{options}");
        stop_waiting(&config, &mut memory, &majority);
        assert!(judge(&config, &memory, &majority).quorate, "{options}");
    }
}

#[test]
fn a_new_corosync_conf_counts_when_a_quorum_of_the_old_one_has_it() {
    let old = config("3").corosync;
    let mut config = config("3");
    config.corosync.version = 2;
    config.corosync.nodes[0].votes = 5;
    let fresh = Memory { before: vec![old.clone()], corosync: old.version, ..Memory::default() };
    let alone = judge(&config, &fresh, &[1].into());
    assert!(!alone.quorate && alone.waiting, "{alone:?}");
    assert!(!judge(&config, &fresh, &[2, 3].into()).quorate, "the old file alone gives no quorum either");
    let two = [1, 2].into();
    let verdict = judge(&config, &fresh, &two);
    assert!(verdict.quorate);
    let settled = remember(&fresh, &verdict, ViewId { counter: 1, proposer: 1 }, &two, 2);
    assert!(judge(&config, &settled, &[1].into()).quorate);
    // A member of that view passes the result on to nodes that were not in it.
    let memory = together([(ViewId::default(), &fresh), (ViewId::default(), &settled)].into_iter(), 2);
    assert!(memory.before.is_empty());
}

#[test]
fn added_node_does_not_satisfy_wait_for_all() {
    let booted = Memory { before: vec![config("2 two_node").corosync], ..Memory::default() };
    let grown = config("3");
    assert!(judge(&grown, &booted, &[2, 3].into()).waiting, "n1 may have changed something alone");
    assert!(judge(&grown, &booted, &[1, 2].into()).quorate);
    assert!(judge(&grown, &Memory { waited: true, ..booted }, &[1, 3].into()).quorate);
    // With node discovery, each node begins with a nodelist of only itself.
    let mut alone = config("1 two_node").corosync;
    alone.quorum.expected_votes = 2;
    let discovered = Memory { before: vec![alone], ..Memory::default() };
    assert!(judge(&config("2 two_node"), &discovered, &[1, 2].into()).quorate);
}

#[test]
fn an_edited_file_waits_only_for_removed_nodes_that_may_have_gone_on_alone() {
    // The old file, the new one, whether `last_man_standing` has ever dropped a node, and the result.
    for (old, new, standing_unknown, is_quorate) in [
        ("3 wfa", "2 two_node", false, true),
        ("3 wfa lms", "2 two_node", true, true),
        ("5 wfa", "3 wfa", false, true),
        ("5 wfa lms", "3 wfa", false, true),
        ("5 wfa lms", "3 wfa", true, false),
        ("3 wfa lms atb", "2 two_node", true, false),
        ("4 wfa", "2 two_node", false, false),
        ("2 two_node", "1", false, false),
    ] {
        let before = vec![config(old).corosync];
        let booted = Memory { before, edited: true, standing_unknown, ..Memory::default() };
        let shrunk = config(new);
        let members = shrunk.corosync.nodes.iter().map(|peer| peer.id).collect();
        assert_eq!(judge(&shrunk, &booted, &members).quorate, is_quorate, "{old} to {new}");
    }
}

#[test]
fn quorum_is_unreachable_if_the_nodelist_lacks_a_majority_of_the_expected_votes() {
    for (text, is_reachable) in [("1 ev=3", false), ("2 ev=3", true), ("2 two_node", true), ("3", true)] {
        assert_eq!(can_be_had(&config(text).corosync), is_reachable, "{text}");
    }
}

#[test]
fn manual_expected_votes_end_when_the_lost_nodes_return() {
    let config = config("3");
    let alone = [1].into();
    let memory = Memory { waited: true, ordered: 1, ..Memory::default() };
    let verdict = judge(&config, &memory, &alone);
    assert!(verdict.quorate);
    let memory = remember(&memory, &verdict, ViewId::default(), &alone, 0);
    assert!(judge(&config, &memory, &alone).quorate, "the other nodes are still absent");
    let all = [1, 2, 3].into();
    let memory = remember(&memory, &judge(&config, &memory, &all), ViewId::default(), &all, 0);
    assert!(!judge(&config, &memory, &alone).quorate);
    assert!(judge(&config, &memory, &[2, 3].into()).quorate);
}

#[test]
fn flags_are_spelled_as_quorumtool_spells_them() {
    let verdict = judge(&config("2 two_node"), &Memory { waited: true, ..Memory::default() }, &[1].into());
    assert_eq!(verdict.flags, ["2Node", "Quorate", "WaitForAll"]);
}

#[test]
fn two_node_quorum_ignores_votes() {
    let mut two_nodes = config("2 two_node wfa=0");
    two_nodes.corosync.nodes[1].votes = 2;
    let verdict = judge(&two_nodes, &Memory::default(), &[1].into());
    assert_eq!((verdict.quorate, verdict.quorum, verdict.expected), (true, 1, 3));
}
