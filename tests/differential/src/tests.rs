//! Tests of the verdicts and of shrinking, and a comparison of fixed seeds with the installed `crm_simulate`.

use crate::cib::Cib;
use crate::decision::{Decision, Label};
use crate::deviation::Deviation;
use crate::judge::Judge;
use crate::verdict::{Judging, Verdict, compare, try_case};
use crate::{events, shrink};
// Cargo otherwise warns that this dependency is unused.
use rhapsody_workspace_hack as _;
use rhapsody_xml::Document;
use std::path::Path;

/// The first seeds on which Pacemaker 2.1 and 3.0 disagree, as the suite `differential` with `SHOW=1` lists them.
const DISPUTED: [u64; 3] = [15, 29, 129];

/// With this seed, Pacemaker leaves a monitor running in maintenance, and we cancel it.
const KNOWN_DIFFERENCE: u64 = 80;

fn parse(text: &str) -> Cib {
    Cib { doc: Document::parse(text).unwrap() }
}

#[test]
#[ignore = "needs Pacemaker: make test-system"]
fn fixed_cases_are_decided_as_by_the_installed_pacemaker() {
    let directory = std::env::temp_dir().join(format!("rhapsody-differential-{}", std::process::id()));
    let judges = match Judge::open(Path::new("crm_simulate"), &directory) {
        Ok(judge) => [judge],
        Err(error) => return rhapsody_test_support::missing(&error.to_string()),
    };
    let mut differences = Vec::new();
    for seed in (1..).filter(|seed| !DISPUTED.contains(seed) && *seed != KNOWN_DIFFERENCE).take(200) {
        let finding = try_case(&parse(&events::case(seed).cib), &judges, Judging::All).unwrap();
        if !matches!(finding.verdict, Verdict::Same | Verdict::Safer(_)) {
            differences.push((seed, finding.verdict, finding.details));
        }
    }
    std::fs::remove_dir_all(directory).unwrap();
    assert!(
        differences.is_empty(),
        "run the suite `differential` with SEED=N CASES=1 SHRINK=1: {differences:#?}"
    );
}

/// The group of `fs` and `db` runs on n1, and `web`, which is ordered after it, on n2.
fn example() -> Cib {
    parse(include_str!("../../../cluster-core/scheduler/testdata/text/manual.xml"))
}

/// Parses `RESOURCE TASK NODE`.
fn label(text: &str) -> Label {
    let words: Vec<&str> = text.split(' ').collect();
    Label { resource: words[0].to_owned(), task: words[1].to_owned(), node: words[2].to_owned() }
}

/// Parses actions with commas between them. In `A > B`, the second waits for the first.
fn decision(text: &str) -> Decision {
    let mut decision = Decision::default();
    for item in text.split(", ").filter(|item| !item.is_empty()) {
        decision.actions.extend(item.split(" > ").map(label));
        decision.orders.extend(item.split_once(" > ").map(|(first, then)| (label(first), label(then))));
    }
    decision
}

/// Compares our decision about the example with those of two judges.
fn verdict(ours: &str, theirs: [&str; 2]) -> Verdict {
    compare(&example(), &decision(ours), &theirs.map(decision)).verdict
}

const NO_ACTIONS: &str = "";
const MOVE: &str = "web stop n2 > web start n1";
const UNORDERED_MOVE: &str = "web stop n2, web start n1";

#[test]
fn orders_differ_only_if_all_judges_agree_on_them() {
    assert_eq!(verdict(MOVE, [MOVE; 2]), Verdict::Same);
    assert_eq!(verdict(UNORDERED_MOVE, [MOVE, UNORDERED_MOVE]), Verdict::Same);
    assert_eq!(verdict(UNORDERED_MOVE, [MOVE; 2]), Verdict::LostOrder);
    assert_eq!(verdict(MOVE, [UNORDERED_MOVE; 2]), Verdict::ExtraOrder);
}

#[test]
fn other_actions_are_rated_by_the_placement_that_they_reach() {
    assert_eq!(verdict(NO_ACTIONS, [MOVE; 2]), Verdict::Placement);
    assert_eq!(verdict("web stop n2 > web start n2", [NO_ACTIONS; 2]), Verdict::Actions);
    assert_eq!(verdict("fs stop n1 > fs start n1", [NO_ACTIONS; 2]), Verdict::Actions);
}

#[test]
fn a_dispute_does_not_excuse_a_service_that_is_down() {
    assert_eq!(verdict(NO_ACTIONS, [MOVE, NO_ACTIONS]), Verdict::Disputed);
    assert_eq!(verdict("web stop n2", [MOVE, NO_ACTIONS]), Verdict::Down);
}

#[test]
fn a_judges_broken_order_excuses_only_the_ordered_resources() {
    assert_eq!(verdict(NO_ACTIONS, ["fs stop n1"; 2]), Verdict::Safer(Deviation::KeepsOrder));
    assert_eq!(verdict(NO_ACTIONS, ["fs stop n1, other probe n1"; 2]), Verdict::Placement);
}

#[test]
fn a_notification_may_be_missing_only_if_its_change_does_not_happen() {
    assert_eq!(verdict(NO_ACTIONS, ["db pre-stop n1"; 2]), Verdict::Safer(Deviation::NoFalseNotice));
    assert_eq!(verdict("db stop n1", ["db pre-stop n1 > db stop n1"; 2]), Verdict::Actions);
}

#[test]
fn shrinking_keeps_only_what_the_difference_needs() {
    let restarts = |cib: &Cib| {
        let decision = Decision::ours(cib);
        Ok(decision.contains("web", "stop", "n2") && decision.contains("web", "start", "n2"))
    };
    let cib = shrink::shrink(example(), restarts).unwrap();
    let counts = ["primitive", "node", "rsc_order", "rsc_location"].map(|name| cib.elements(name).len());
    assert_eq!(counts, [2, 1, 1, 0], "{}", cib.doc.to_xml());
}
