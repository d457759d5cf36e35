//! Tests of the merge of configurations and statuses in a view change.

use super::*;
use crate::Cib;
use crate::replica::config::PersistentState;
use crate::replica::status::{NodeState, OpRecord};

/// The view that is being formed.
const VIEW: ViewId = ViewId { counter: 9, proposer: 1 };
/// The last quorate view of a member that has no quorum.
const EARLIER: ViewId = ViewId { counter: 1, proposer: 1 };
const RULE: Rule = Rule::LatestQuorum;

/// A configuration that was made from `before` in this view. [`name_of`] reads its name back.
fn config(epoch: u64, view: u64, name: &str, before: Option<&Configuration>) -> Configuration {
    let mut cib = Cib::empty();
    let configuration = cib.configuration_mut();
    cib.set_attr(configuration, "test", name);
    cib.set_version(rhapsody_cib::Version::new(0, epoch, 0));
    Configuration::new(cib, ViewId { counter: view, proposer: 1 }, before.map(|before| &before.lineage))
}

/// A member that has had no quorum since [`EARLIER`].
fn inquorate(config: &Configuration) -> FlushState {
    FlushState {
        last_view: ViewId::default(),
        was_quorate: false,
        was_active: false,
        was_dc: false,
        quorum: Default::default(),
        cannot_persist: false,
        stored: true,
        persistent: PersistentState { since: EARLIER, ..PersistentState::default() },
        stamp: config.stamp.clone(),
        lineage: config.lineage.clone(),
        xml: Some(config.cib.to_xml()),
        state: NodeState::default(),
        others: Status::default(),
        shutting_down: false,
        at_rest: false,
        withdrawn: None,
        owes_note: false,
        ballot: None,
        records: Default::default(),
    }
}

/// A member that has been quorate since the view in which its configuration was made.
fn quorate(config: &Configuration) -> FlushState {
    let persistent = PersistentState { since: config.stamp.made_in, ..PersistentState::default() };
    FlushState { was_quorate: true, was_active: true, persistent, ..inquorate(config) }
}

/// A member whose disk records that it has shared a quorate view with these nodes.
fn with_holders(config: &Configuration, holders: &[NodeId]) -> FlushState {
    let mut flush = if holders.is_empty() { inquorate(config) } else { quorate(config) };
    flush.persistent.holders = holders.iter().copied().collect();
    flush
}

fn name_of(config: &Configuration) -> String {
    config.cib.attr(config.cib.configuration().unwrap(), "test").unwrap().to_owned()
}

#[test]
fn a_straggler_catches_up_without_a_new_epoch() {
    let old = config(4, 1, "old", None);
    let new = config(5, 2, "new", Some(&old));
    let flushes = BTreeMap::from([(1, inquorate(&old)), (2, quorate(&new))]);
    let merged = configuration(VIEW, RULE, &old, &flushes).unwrap();
    assert_eq!((merged.held.stamp.epoch, name_of(&merged.held), merged.losers.len()), (5, "new".into(), 0));
}

#[test]
fn the_quorate_side_wins_over_a_higher_version_and_becomes_a_new_epoch() {
    let base = config(4, 1, "base", None);
    let acknowledged = config(5, 2, "quorate", Some(&base));
    let forced = config(8, 3, "forced", Some(&base));
    let flushes = BTreeMap::from([(1, inquorate(&forced)), (2, quorate(&acknowledged))]);
    let merged = configuration(VIEW, RULE, &forced, &flushes).unwrap();
    assert_eq!((merged.held.stamp.epoch, name_of(&merged.held)), (9, "quorate".into()));
    assert_eq!(merged.losers, [(1, forced.stamp.clone())]);
    // The result descends from the quorate side's configuration, and not from the loser's.
    assert!(merged.held.lineage.descends_from(&acknowledged.stamp));
    assert!(!merged.held.lineage.descends_from(&forced.stamp));
}

#[test]
fn with_equal_rank_the_higher_version_wins_then_the_later_view() {
    let base = config(4, 1, "base", None);
    let (a, b) = (config(5, 2, "a", Some(&base)), config(5, 3, "b", Some(&base)));
    for flushes in [[(1, quorate(&a)), (2, quorate(&b))], [(1, inquorate(&a)), (2, inquorate(&b))]] {
        let flushes = BTreeMap::from(flushes);
        let merged = configuration(VIEW, RULE, &a, &flushes).unwrap();
        assert_eq!((merged.held.stamp.epoch, name_of(&merged.held)), (6, "b".into()));
    }
}

#[test]
fn a_version_that_was_raised_without_quorum_outranks_no_acknowledged_change() {
    let old = config(4, 1, "old", None);
    let acknowledged = config(5, 1, "acknowledged", Some(&old));
    let raised = config(9, 3, "old", Some(&old));
    for newest in [acknowledged.clone(), config(7, 2, "acknowledged", Some(&acknowledged))] {
        let flushes = BTreeMap::from([(1, inquorate(&raised)), (2, inquorate(&newest))]);
        let merged = configuration(VIEW, RULE, &raised, &flushes).unwrap();
        assert_eq!(name_of(&merged.held), "acknowledged");
    }
}

/// n2 has worked alone and is restarted. n1 has been waiting for it, and has had a forced change.
#[test]
fn forced_change_loses_against_an_acknowledged_one() {
    let old = config(4, 1, "old", None);
    let forced = config(9, 3, "forced", Some(&old));
    let acknowledged = config(5, 2, "acknowledged", Some(&old));
    for (n2, expected) in [(&acknowledged, "acknowledged"), (&old, "forced")] {
        let n2 = FlushState { was_quorate: false, was_active: false, ..quorate(n2) };
        let flushes = BTreeMap::from([(1, inquorate(&forced)), (2, n2)]);
        let merged = configuration(VIEW, Rule::LastActive, &forced, &flushes).unwrap();
        assert_eq!(name_of(&merged.held), expected);
    }
}

#[test]
fn stalled_node_does_not_undo_a_change() {
    let old = config(4, 1, "old", None);
    let (unacknowledged, acknowledged) = (config(6, 1, "n1", Some(&old)), config(5, 2, "n2", Some(&old)));
    // n1 has stalled and still considers itself quorate. n2 is alone, and knows that it has no quorum.
    let mut stalled = quorate(&unacknowledged);
    let mut alone = inquorate(&acknowledged);
    (stalled.persistent.since.counter, alone.persistent.since.counter) = (1, 2);
    let flushes = BTreeMap::from([(1, stalled), (2, alone)]);
    let name = |rule| name_of(&configuration(VIEW, rule, &old, &flushes).unwrap().held);
    assert_eq!(name(Rule::LatestQuorum), "n2");
    // In a two-node cluster the view numbers are ignored, because each node may have continued alone.
    assert_eq!(name(Rule::LastActive), "n1");
}

#[test]
fn descendant_replaces_an_unchanged_winner() {
    let base = config(4, 1, "base", None);
    let mut added = config(5, 2, "added", Some(&base));
    for epoch in 6..200 {
        added = config(epoch, 2, "added", Some(&added));
    }
    let changed = config(5, 3, "changed", Some(&base));
    // An administrator lets n1 continue alone while n2, which was active until then, is absent.
    let check = |n1: &Configuration, name: &str, losers: usize| {
        let flushes = BTreeMap::from([(1, quorate(n1)), (2, inquorate(&added))]);
        for (proposer, rule) in [(n1, Rule::LastActive), (&added, Rule::LastActive), (n1, RULE)] {
            let merged = configuration(VIEW, rule, proposer, &flushes).unwrap();
            assert_eq!((name_of(&merged.held).as_str(), merged.losers.len()), (name, losers));
        }
    };
    check(&base, "added", 0);
    check(&changed, "changed", 1);
}

#[test]
fn data_loss_is_detected() {
    let (empty, full) = (config(0, 0, "empty", None), config(7, 1, "full", None));
    let mut intact = quorate(&full);
    intact.persistent.holders = [1, 2].into();
    let mut damaged = inquorate(&full);
    damaged.persistent.lost = true;
    let mut added = inquorate(&empty);
    added.persistent.added = true;
    let flushes = BTreeMap::from([(1, intact), (2, inquorate(&empty)), (3, added), (4, damaged)]);
    assert_eq!(doubtful(&flushes), [2, 4].into(), "3 was added, and has lost nothing");
}

#[test]
fn an_empty_configuration_causes_no_conflict() {
    let (empty, full) = (config(0, 0, "empty", None), config(7, 1, "full", None));
    let flushes = BTreeMap::from([(1, inquorate(&empty)), (2, inquorate(&full))]);
    let merged = configuration(VIEW, RULE, &empty, &flushes).unwrap();
    assert_eq!((merged.held.stamp.epoch, merged.losers.len()), (7, 0));
}

#[test]
fn members_bring_their_own_state_and_absent_nodes_get_the_newest() {
    let common = config(1, 1, "common", None);
    let state = |incarnation, counter| NodeState {
        incarnation,
        member: true,
        touched: (ViewId { counter, proposer: 1 }, 0),
        ..NodeState::default()
    };
    let mut n1 = quorate(&common);
    n1.state = NodeState { incarnation: 11, ..NodeState::default() };
    n1.others.nodes = BTreeMap::from([(2, state(21, 1)), (3, state(31, 1))]);
    let mut n2 = quorate(&common);
    n2.state = NodeState { incarnation: 22, ..NodeState::default() };
    n2.others.nodes = BTreeMap::from([(1, state(10, 9)), (3, state(31, 5))]);
    let merged = status(VIEW, &BTreeMap::from([(1, n1), (2, n2)]));
    assert_eq!((merged.nodes[&1].incarnation, merged.nodes[&2].incarnation), (11, 22));
    assert!(merged.nodes[&1].member && !merged.nodes[&3].member);
    assert_eq!(merged.nodes[&3].touched.0.counter, 5);
}

#[test]
fn a_returning_node_brings_no_history_but_finds_its_shutdown_locks() {
    let resource = |id: &str| rhapsody_transition::ActionResource {
        id: id.to_owned(),
        long_id: None,
        class: "ocf".to_owned(),
        provider: None,
        agent: "Dummy".to_owned(),
    };
    let op = |task: &str, lock| OpRecord { task: task.into(), shutdown_lock: lock, ..OpRecord::default() };
    let config = config(4, 1, "a", None);
    let mut earlier = NodeState { incarnation: 1, ..NodeState::default() };
    earlier.record(&resource("locked"), op("stop", Some(1000)), false);
    earlier.record(&resource("used-again"), op("stop", Some(1000)), false);
    earlier.record(&resource("free"), op("stop", None), false);
    let mut returned = inquorate(&config);
    returned.state.incarnation = 2;
    returned.state.record(&resource("used-again"), op("start", None), false);
    let mut other = quorate(&config);
    other.others.nodes.insert(1, earlier);
    let merged = status(VIEW, &BTreeMap::from([(1, returned.clone()), (2, other.clone())]));
    let state = &merged.nodes[&1];
    let locks: Vec<_> =
        state.resources.iter().map(|(id, history)| (id.as_str(), history.shutdown_lock)).collect();
    assert_eq!(locks, [("locked", Some(1000)), ("used-again", None)]);
    assert!(state.resources["locked"].ops.is_empty());
    // In the same incarnation, the node's own state wins.
    returned.state.incarnation = 1;
    let merged = status(VIEW, &BTreeMap::from([(1, returned), (2, other)]));
    assert!(!merged.nodes[&1].resources.contains_key("locked"));
}

#[test]
fn a_change_made_alone_gives_an_erased_node_no_vote() {
    let flushes = [
        (2, with_holders(&config(4, 2, "stale", None), &[1, 2, 3])),
        (3, with_holders(&config(9, 1, "alone", None), &[])),
    ];
    assert_eq!(doubtful(&flushes.into()), [3].into());
}

#[test]
fn later_views_of_erased_nodes_do_not_outrank_the_first_history() {
    // The first is from version 0.2.0, and has no origin.
    let (real, mut second) = (config(20, 3, "real", None), config(2, 8, "second", None));
    second.lineage.set_origin((2, 1000));
    let flushes = [
        (1, with_holders(&real, &[1, 2, 3])),
        (2, with_holders(&second, &[2, 3])),
        (3, with_holders(&second, &[2, 3])),
    ]
    .into();
    let merged = configuration(VIEW, RULE, &second, &flushes).unwrap();
    assert_eq!((name_of(&merged.held), merged.losers.len(), merged.since.counter), ("real".to_owned(), 2, 3));
    assert_eq!(doubtful(&flushes), [2, 3].into());
}

#[test]
fn a_node_that_has_caught_up_after_an_erasure_keeps_its_rank() {
    let base = config(4, 1, "base", None);
    let (unacknowledged, acknowledged) =
        (config(7, 2, "skipped epochs", Some(&base)), config(5, 4, "later", Some(&base)));
    let flushes =
        [(1, with_holders(&unacknowledged, &[1, 2, 3])), (2, with_holders(&acknowledged, &[2, 3]))].into();
    assert_eq!((winner(RULE, &flushes), doubtful(&flushes)), (Some(2), [].into()));
}
