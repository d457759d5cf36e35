use super::*;
use crate::Cib;
use crate::replica::config::Beside;
use crate::replica::status::{OpRecord, Part};

fn held(epoch: u64, view: u64, name: &str, before: Option<&Held>) -> Held {
    let mut cib = Cib::empty();
    let configuration = cib.configuration_mut();
    cib.set_attr(configuration, "test", name);
    cib.set_version(rhapsody_cib::Version::new(0, epoch, 0));
    Held::new(cib, ViewId { counter: view, proposer: 1 }, before.map(|h| &h.lineage))
}

fn state(held: &Held, was_quorate: bool) -> FlushState {
    FlushState {
        last_view: ViewId::default(),
        was_quorate,
        was_active: was_quorate,
        was_dc: false,
        quorum: Default::default(),
        cannot_persist: false,
        stored: true,
        beside: Beside { since: if was_quorate { held.stamp.made_in } else { EARLIER }, ..Beside::default() },
        stamp: held.stamp.clone(),
        lineage: held.lineage.clone(),
        xml: Some(held.cib.to_xml()),
        part: Part::default(),
        others: Status::default(),
        shutting_down: false,
        at_rest: false,
        withdrawn: None,
        owes_note: false,
    }
}

fn test_name(held: &Held) -> String {
    held.cib.attr(held.cib.configuration().unwrap(), "test").unwrap().to_owned()
}

const VIEW: ViewId = ViewId { counter: 9, proposer: 1 };
const EARLIER: ViewId = ViewId { counter: 1, proposer: 1 };
const RULE: Rule = Rule::LatestQuorum;

#[test]
fn a_straggler_catches_up_without_a_new_epoch() {
    let old = held(4, 1, "old", None);
    let new = held(5, 2, "new", Some(&old));
    let states = BTreeMap::from([(1, state(&old, false)), (2, state(&new, true))]);
    let won = configuration(VIEW, RULE, &old, &states).unwrap();
    assert_eq!((won.held.stamp.epoch, test_name(&won.held), won.losers.len()), (5, "new".into(), 0));
}

#[test]
fn the_quorate_side_wins_over_a_higher_version_and_becomes_a_new_epoch() {
    let base = held(4, 1, "base", None);
    let quorate = held(5, 2, "quorate", Some(&base));
    let forced = held(8, 3, "forced", Some(&base));
    let states = BTreeMap::from([(1, state(&forced, false)), (2, state(&quorate, true))]);
    let won = configuration(VIEW, RULE, &forced, &states).unwrap();
    assert_eq!((won.held.stamp.epoch, test_name(&won.held)), (9, "quorate".into()));
    assert_eq!(won.losers, [(1, forced.stamp.clone())]);
    // The losers descend from nothing of it, but the quorate side does.
    assert!(won.held.lineage.descends_from(&quorate.stamp));
    assert!(!won.held.lineage.descends_from(&forced.stamp));
}

#[test]
fn of_equals_the_higher_version_wins_then_the_later_view() {
    let base = held(4, 1, "base", None);
    let (a, b) = (held(5, 2, "a", Some(&base)), held(5, 3, "b", Some(&base)));
    for quorate in [true, false] {
        let states = BTreeMap::from([(1, state(&a, quorate)), (2, state(&b, quorate))]);
        let won = configuration(VIEW, RULE, &a, &states).unwrap();
        assert_eq!((won.held.stamp.epoch, test_name(&won.held)), (6, "b".into()));
    }
}

#[test]
fn a_version_that_was_raised_without_quorum_outranks_no_acknowledged_change() {
    let old = held(4, 1, "old", None);
    let acknowledged = held(5, 1, "acknowledged", Some(&old));
    let raised = held(9, 3, "old", Some(&old));
    for more in [acknowledged.clone(), held(7, 2, "acknowledged", Some(&acknowledged))] {
        let states = BTreeMap::from([(1, state(&raised, false)), (2, state(&more, false))]);
        let won = configuration(VIEW, RULE, &raised, &states).unwrap();
        assert_eq!(test_name(&won.held), "acknowledged");
    }
}

/// n2 has worked alone and is started again; n1 has been waiting for it, and was changed by force.
#[test]
fn what_one_of_a_pair_was_forced_to_outranks_no_acknowledged_change() {
    let old = held(4, 1, "old", None);
    let forced = held(9, 3, "forced", Some(&old));
    let acknowledged = held(5, 2, "acknowledged", Some(&old));
    for (n2, wins) in [(&acknowledged, "acknowledged"), (&old, "forced")] {
        let n2 = FlushState { was_quorate: false, was_active: false, ..state(n2, true) };
        let states = BTreeMap::from([(1, state(&forced, false)), (2, n2)]);
        let won = configuration(VIEW, Rule::LastActive, &forced, &states).unwrap();
        assert_eq!(test_name(&won.held), wins);
    }
}

#[test]
fn who_slept_through_a_change_does_not_undo_it() {
    let old = held(4, 1, "old", None);
    let (unacknowledged, acknowledged) = (held(6, 1, "n1", Some(&old)), held(5, 2, "n2", Some(&old)));
    // n1 believes that it is quorate still; n2 is alone now and knows that it is not.
    let mut sleeper = state(&unacknowledged, true);
    let mut alone = state(&acknowledged, false);
    (sleeper.beside.since.counter, alone.beside.since.counter) = (1, 2);
    let states = BTreeMap::from([(1, sleeper), (2, alone)]);
    let name = |rule| test_name(&configuration(VIEW, rule, &old, &states).unwrap().held);
    assert_eq!(name(Rule::LatestQuorum), "n2");
    // Of a pair the numbers of views say nothing: each may have gone on alone.
    assert_eq!(name(Rule::LastActive), "n1");
}

#[test]
fn what_one_has_added_stays_where_the_other_changed_nothing() {
    let base = held(4, 1, "base", None);
    let mut added = held(5, 2, "added", Some(&base));
    for epoch in 6..200 {
        added = held(epoch, 2, "added", Some(&added));
    }
    let changed = held(5, 3, "changed", Some(&base));
    // n1 goes on alone by order of an operator, while n2, which had worked until then, is away.
    let check = |n1: &Held, name: &str, losers: usize| {
        let states = BTreeMap::from([(1, state(n1, true)), (2, state(&added, false))]);
        for (proposer, rule) in [(n1, Rule::LastActive), (&added, Rule::LastActive), (n1, RULE)] {
            let won = configuration(VIEW, rule, proposer, &states).unwrap();
            assert_eq!((test_name(&won.held).as_str(), won.losers.len()), (name, losers));
        }
    };
    check(&base, "added", 0);
    check(&changed, "changed", 1);
}

#[test]
fn who_has_lost_something_is_known() {
    let (empty, full) = (held(0, 0, "empty", None), held(7, 1, "full", None));
    let mut knows = state(&full, true);
    knows.beside.holders = [1, 2].into();
    let mut damaged = state(&full, false);
    damaged.beside.lost = true;
    let states =
        BTreeMap::from([(1, knows), (2, state(&empty, false)), (3, state(&empty, false)), (4, damaged)]);
    assert_eq!(doubtful(&states), [2, 4].into(), "3 is new");
}

#[test]
fn a_new_node_has_nothing_to_say() {
    let (empty, full) = (held(0, 0, "empty", None), held(7, 1, "full", None));
    let states = BTreeMap::from([(1, state(&empty, false)), (2, state(&full, false))]);
    let won = configuration(VIEW, RULE, &empty, &states).unwrap();
    assert_eq!((won.held.stamp.epoch, won.losers.len()), (7, 0));
}

#[test]
fn each_member_speaks_for_itself_and_the_newest_is_kept_of_the_absent() {
    let h = held(1, 1, "x", None);
    let part = |incarnation, counter| Part {
        incarnation,
        member: true,
        touched: (ViewId { counter, proposer: 1 }, 0),
        ..Part::default()
    };
    let mut a = state(&h, true);
    a.part = Part { incarnation: 11, ..Part::default() };
    a.others.parts = BTreeMap::from([(2, part(21, 1)), (3, part(31, 1))]);
    let mut b = state(&h, true);
    b.part = Part { incarnation: 22, ..Part::default() };
    b.others.parts = BTreeMap::from([(1, part(10, 9)), (3, part(31, 5))]);
    let merged = status(VIEW, &BTreeMap::from([(1, a), (2, b)]));
    assert_eq!((merged.parts[&1].incarnation, merged.parts[&2].incarnation), (11, 22));
    assert!(merged.parts[&1].member && !merged.parts[&3].member);
    assert_eq!(merged.parts[&3].touched.0.counter, 5);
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
    let op =
        |task: &str, lock| OpRecord { task: task.to_owned(), shutdown_lock: lock, ..OpRecord::default() };
    let held = held(4, 1, "a", None);
    let mut earlier = Part { incarnation: 1, ..Part::default() };
    earlier.record(&resource("locked"), op("stop", Some(1000)), false);
    earlier.record(&resource("used-again"), op("stop", Some(1000)), false);
    earlier.record(&resource("free"), op("stop", None), false);
    let mut returned = state(&held, false);
    returned.part.incarnation = 2;
    returned.part.record(&resource("used-again"), op("start", None), false);
    let mut other = state(&held, true);
    other.others.parts.insert(1, earlier);
    let merged = status(VIEW, &BTreeMap::from([(1, returned.clone()), (2, other.clone())]));
    let part = &merged.parts[&1];
    let locks: Vec<_> = part.resources.iter().map(|(id, h)| (id.as_str(), h.shutdown_lock)).collect();
    assert_eq!(locks, [("locked", Some(1000)), ("used-again", None)]);
    assert!(part.resources["locked"].ops.is_empty());
    // In the same life the node knows better.
    returned.part.incarnation = 1;
    let merged = status(VIEW, &BTreeMap::from([(1, returned), (2, other)]));
    assert!(!merged.parts[&1].resources.contains_key("locked"));
}
