//! Tests of the verdicts and of shrinking, and a comparison of fixed seeds with the installed `crm_simulate`.

use crate::decision::Decision;
use crate::deviation::Deviation;
use crate::edit::Cib;
use crate::judge::Judge;
use crate::verdict::{Verdict, compare, try_case};
use crate::{events, shrink};
use rhapsody_xml::Document;
use std::path::Path;

/// The first seeds on which Pacemaker 2.1 and 3.0 disagree, as `make differential SHOW=1` lists them.
const DISPUTED: [u64; 3] = [15, 29, 129];

/// Here Pacemaker leaves a monitor running in maintenance, and we cancel it.
const KNOWN_DIFFERENCE: u64 = 80;

fn parse(text: &str) -> Cib {
    Cib(Document::parse(text).unwrap())
}

#[test]
fn fixed_cases_are_decided_as_by_the_installed_pacemaker() {
    let directory = std::env::temp_dir().join(format!("rhapsody-differential-{}", std::process::id()));
    let judges = match Judge::open(Path::new("crm_simulate"), &directory) {
        Ok(judge) => [judge],
        Err(error) => return rhapsody_needs::missing(&error.to_string()),
    };
    let mut differences = Vec::new();
    for seed in (1..).filter(|seed| !DISPUTED.contains(seed) && *seed != KNOWN_DIFFERENCE).take(200) {
        let finding = try_case(&parse(&events::case(seed).cib), &judges, false).unwrap();
        if !matches!(finding.verdict, Verdict::Same | Verdict::Safer(_)) {
            differences.push((seed, finding.verdict, finding.details));
        }
    }
    std::fs::remove_dir_all(directory).unwrap();
    assert!(differences.is_empty(), "see `make differential SEED=N CASES=1 SHRINK=1`: {differences:#?}");
}

/// The group of `fs` and `db` runs on n1, and `web`, which is ordered after it, on n2.
fn example() -> Cib {
    parse(include_str!("../../../cluster-core/scheduler/testdata/text/manual.xml"))
}

/// Actions with commas between them; in `A > B` the second waits for the first.
fn decision(text: &str) -> Decision {
    let items = || text.split(", ").filter(|item| !item.is_empty());
    Decision {
        actions: items().flat_map(|item| item.split(" > ")).map(str::to_owned).collect(),
        orders: items()
            .filter_map(|item| item.split_once(" > "))
            .map(|(a, b)| (a.into(), b.into()))
            .collect(),
        stuck: Vec::new(),
    }
}

#[test]
fn each_kind_of_difference_gets_its_verdict() {
    let (moves, unordered) = ("web stop n2 > web start n1", "web stop n2, web start n1");
    for (ours, theirs, expected) in [
        (moves, [moves, moves], Verdict::Same),
        (unordered, [moves, unordered], Verdict::Same),
        (unordered, [moves, moves], Verdict::LostOrder),
        (moves, [unordered, unordered], Verdict::ExtraOrder),
        ("", [moves, moves], Verdict::Placement),
        ("", [moves, ""], Verdict::Disputed),
        ("web stop n2", [moves, ""], Verdict::Down),
        ("web stop n2 > web start n2", ["", ""], Verdict::Actions),
        ("", ["fs stop n1"; 2], Verdict::Safer(Deviation::KeepsOrder)),
        ("fs stop n1 > fs start n1", ["", ""], Verdict::Actions),
        ("", ["fs stop n1, other probe n1"; 2], Verdict::Placement),
        ("", ["db pre-stop n1"; 2], Verdict::Safer(Deviation::NoFalseNotice)),
        ("db stop n1", ["db pre-stop n1 > db stop n1"; 2], Verdict::Actions),
    ] {
        let verdict = compare(&example(), &decision(ours), &theirs.map(decision)).verdict;
        assert_eq!(verdict, expected, "{ours} against {theirs:?}");
    }
}

#[test]
fn shrinking_keeps_only_what_the_difference_needs() {
    let restarts = |cib: &Cib| {
        let decision = Decision::ours(cib);
        Ok(decision.contains("web", "stop", "n2") && decision.contains("web", "start", "n2"))
    };
    let cib = shrink::shrink(example(), restarts).unwrap();
    let counts = ["primitive", "node", "rsc_order", "rsc_location"].map(|name| cib.all(name).len());
    assert_eq!(counts, [2, 1, 1, 0], "{}", cib.0.to_xml());
}
