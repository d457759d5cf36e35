//! Says in plain words which node has the newest data, and why a lone copy stays down. It does no I/O.

use rhapsody_inspect::drbd::state::{CONSISTENT, DISKLESS, INCONSISTENT, OUTDATED, UP_TO_DATE};
use rhapsody_reports::conditions::{Advice, quote};
use rhapsody_requests::volume::VolumeCopy;

/// The nodes that are known to have the newest data.
///
/// `unbarred` is the only node that the handler's constraint allows, and `ahead` the one whose generation follows from
/// the other's.
pub fn nodes<'a>(copies: &'a [VolumeCopy], unbarred: Option<&str>, ahead: Option<&str>) -> Vec<&'a str> {
    let has_disk =
        |copy: &VolumeCopy, states: &[&str]| copy.disk.as_deref().is_some_and(|it| states.contains(&it));
    let those = |is_wanted: &dyn Fn(&VolumeCopy) -> bool| -> Vec<&'a str> {
        copies.iter().filter(|copy| is_wanted(copy)).map(|copy| copy.node.as_str()).collect()
    };
    let is_behind = |copy: &VolumeCopy| has_disk(copy, &[OUTDATED, INCONSISTENT]);
    let may_lead = |copy: &VolumeCopy| !is_behind(copy) && !has_disk(copy, &[DISKLESS]);
    let is_last =
        |copy: &VolumeCopy| copies.len() > 1 && copies.iter().all(|it| it.node == copy.node || is_behind(it));
    // The best evidence comes first. A constraint may be older than what its node knows about itself.
    let candidates = [
        those(&|copy| copy.is_current && has_disk(copy, &[UP_TO_DATE])),
        those(&|copy| Some(&*copy.node) == ahead && may_lead(copy)),
        those(&|copy| Some(&*copy.node) == unbarred && may_lead(copy) && !has_disk(copy, &[CONSISTENT])),
        those(&|copy| may_lead(copy) && is_last(copy)),
    ];
    candidates.into_iter().find(|nodes| !nodes.is_empty()).unwrap_or_default()
}

/// A copy that is not promoted, while no other node has a disk attached.
pub struct Lone<'a> {
    pub name: &'a str,
    pub copy: &'a VolumeCopy,
    pub others: Vec<&'a VolumeCopy>,
    /// Those of their nodes that are not online.
    pub offline: Vec<&'a str>,
    pub is_barred: bool,
}

impl Lone<'_> {
    fn disk(&self) -> &str {
        self.copy.disk.as_deref().unwrap_or_default()
    }

    fn other(&self) -> String {
        self.others.iter().map(|copy| copy.node.as_str()).collect::<Vec<_>>().join(" or ")
    }

    /// Completes a sentence about the copy.
    pub fn fault(&self) -> String {
        let other = self.other();
        match self.disk() {
            INCONSISTENT => format!("stays down, because its resync from {other} has not ended"),
            OUTDATED => format!("stays down, because it is outdated, and the newest data are on {other}"),
            _ if self.is_barred => {
                format!("stays down, because {other} went on without it, and has the newest data")
            }
            CONSISTENT => format!("stays down, because it cannot know whether {other} has newer data"),
            _ => format!("is alone, and cannot compare itself with that on {other}"),
        }
    }

    /// `why` is the command that explains why the cluster does not run a copy on a node that is online.
    pub fn advice(&self, why: String) -> Advice {
        let other = self.other();
        let back = if !self.offline.is_empty() {
            let words: Vec<String> = self.offline.iter().map(|node| quote(node)).collect();
            Advice::after(
                format!("once {} is up, run", self.offline.join(" or ")),
                format!("rhapsody cluster start {}", words.join(" ")),
            )
        } else if self.others.iter().all(|copy| copy.disk.is_some()) {
            format!("if the disk of {other} works again, run 'drbdadm attach {}' there", quote(self.name))
                .into()
        } else {
            Advice::after(format!("to see why the copy on {other} is down, run"), why)
        };
        if self.disk() == INCONSISTENT || (self.disk() == UP_TO_DATE && !self.is_barred) {
            return back;
        }
        let promote = format!("rhapsody volume promote {} {}", quote(self.name), quote(&self.copy.node));
        back.and(
            format!("; only if the copy on {other} is gone for good, accept the loss of its writes with"),
            promote,
        )
    }
}
