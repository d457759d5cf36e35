//! Counts the verdicts of a run, prints them, and decides whether the run passes.

use crate::judge::Judge;
use crate::verdict::Verdict;
use std::collections::{BTreeMap, BTreeSet};

/// The number of harmless differences allowed in a thousand cases on which the judges agree.
const TOLERATED_PER_THOUSAND: usize = 5;

#[derive(Default)]
pub struct Summary {
    total: Tally,
    by_feature: BTreeMap<&'static str, Tally>,
}

/// The numbers of cases with each kind of verdict.
#[derive(Default)]
struct Tally {
    disputed: usize,
    same: usize,
    safer: usize,
    different: usize,
    /// The part of `different` that leaves a service down or loses an order.
    harmful: usize,
}

impl Tally {
    fn add(&mut self, verdict: Verdict) {
        match verdict {
            Verdict::Disputed => self.disputed += 1,
            Verdict::Same => self.same += 1,
            Verdict::Safer(_) => self.safer += 1,
            _ => self.different += 1,
        }
        self.harmful += usize::from(verdict.is_harmful());
    }

    /// The number of cases on which the judges agree.
    fn judged(&self) -> usize {
        self.same + self.safer + self.different
    }
}

impl Summary {
    /// Counts a case. A feature that is listed twice counts once.
    pub fn add(&mut self, verdict: Verdict, features: Vec<&'static str>) {
        self.total.add(verdict);
        for feature in BTreeSet::from_iter(features) {
            self.by_feature.entry(feature).or_default().add(verdict);
        }
    }

    pub fn print(&self, judges: &[Judge]) {
        for (feature, tally) in &self.by_feature {
            println!("{feature:<26} {:>5} of {}", tally.same + tally.safer, tally.judged());
        }
        let Tally { disputed, same, safer, different, harmful } = self.total;
        let judged = self.total.judged();
        let versions: Vec<&str> = judges.iter().map(|judge| judge.version.as_str()).collect();
        println!("judges: {}; they disagree on {disputed} cases", versions.join(", "));
        println!("differential: of {judged} cases {same} are decided alike and {safer} more safely");
        println!("differences: {different}, of which {harmful} leave a service down or lose an order");
    }

    /// Whether any case was judged, no difference is harmful, and the others are within the tolerance.
    pub fn passes(&self) -> bool {
        let (total, judged) = (&self.total, self.total.judged());
        judged > 0 && total.harmful == 0 && total.different * 1000 <= judged * TOLERATED_PER_THOUSAND
    }
}
