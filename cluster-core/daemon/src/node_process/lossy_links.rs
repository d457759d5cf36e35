//! Decides when the loss of a link is reported.

use rhapsody_node::links::{Link, LinkLoss};
use std::collections::{BTreeMap, BTreeSet};

/// A link that stays in use is reported once it has had this loss for [`LASTING_MS`].
const LOSSY_PERCENT: u8 = 10;
/// A single outage leaves the measurement within this time, in a cluster of the usual size.
const LASTING_MS: u64 = 20_000;
/// A report ends at this loss.
const SOUND_PERCENT: u8 = 2;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Verdict {
    #[default]
    Sound,
    /// It loses packets, and is not avoided.
    Lossy,
    Avoided,
}

#[derive(Default)]
struct Record {
    reported: Verdict,
    lossy_since_ms: Option<u64>,
}

#[derive(Default)]
pub struct LossyLinks(BTreeMap<Link, Record>);

impl LossyLinks {
    /// Forgets the links that are no longer measured, because they are reported as down, or their peer as lost.
    pub fn retain(&mut self, measured: &[(Link, LinkLoss)]) {
        self.0.retain(|link, _| measured.iter().any(|(other, _)| other == link));
    }

    /// Returns the verdict about a link, if it has changed.
    pub fn update(&mut self, now_ms: u64, link: Link, loss: LinkLoss) -> Option<Verdict> {
        let record = self.0.entry(link).or_default();
        record.lossy_since_ms =
            (loss.percent >= LOSSY_PERCENT).then(|| record.lossy_since_ms.unwrap_or(now_ms));
        let has_lasted = record.lossy_since_ms.is_some_and(|since| now_ms >= since + LASTING_MS);
        let verdict = if loss.is_avoided {
            Verdict::Avoided
        } else if has_lasted || (record.reported != Verdict::Sound && loss.percent > SOUND_PERCENT) {
            Verdict::Lossy
        } else {
            Verdict::Sound
        };
        (std::mem::replace(&mut record.reported, verdict) != verdict).then_some(verdict)
    }

    /// The numbers of the links that were reported.
    pub fn numbers(&self) -> BTreeSet<usize> {
        self.0
            .iter()
            .filter(|(_, record)| record.reported != Verdict::Sound)
            .map(|((_, link), _)| *link)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_avoided_link_is_reported_at_once_and_other_loss_if_it_lasts() {
        let mut links = LossyLinks::default();
        for (second, percent, is_avoided, expected) in [
            (0, 30, false, None),
            (13, 0, false, None),
            (30, 30, false, None),
            (50, 30, false, Some(Verdict::Lossy)),
            (51, 8, false, None),
            (52, 1, false, Some(Verdict::Sound)),
            (53, 9, true, Some(Verdict::Avoided)),
            (54, 0, true, None),
            (55, 9, false, Some(Verdict::Lossy)),
        ] {
            let mut loss = LinkLoss::default();
            (loss.percent, loss.is_avoided) = (percent, is_avoided);
            assert_eq!(links.update(second * 1000, (2, 1), loss), expected, "at {second} s");
        }
        assert_eq!(links.numbers(), BTreeSet::from([1]));
        links.retain(&[]);
        assert!(links.numbers().is_empty());
    }
}
