//! Mistakes that fencing once made. The simulation makes them again, to prove that it notices them.

use crate::Node;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// Several devices of a level reboot a node one after the other.
    RebootsInTurn,
    /// A device that is disabled is left out of its level, and the rest counts.
    LevelWithoutTheMissing,
    /// What is reported late ends whichever life the node has by then.
    LateReportCounts,
    /// Switching a node on confirms that it was fenced.
    OnCounts,
    /// Nobody notes that a node was let in.
    ForgetsWhoWasLetIn,
    /// Other members do not use devices.
    OnlyTheCoordinatorActs,
    /// Of two nodes none waits.
    NobodyWaits,
    /// Of two nodes each acknowledges changes while it is open which of them will be fenced.
    AcknowledgesInDuels,
    /// Whoever was not seen yet is fenced at once, though it may be on its way.
    FencesWhoBoots,
    /// The first quorate view after a partition fences all who are not in it yet.
    FencesWhoComes,
    /// Whoever is held for fenced and lives comes back with all that it runs.
    JoinsWithWhatItRuns,
    /// When a lost node has been fenced nobody looks at what may be started now.
    RestsAfterFencing,
    /// A new process does not know who is away for an upgrade.
    ForgetsWhoIsAway,
}

impl Node {
    #[cfg(debug_assertions)]
    pub(crate) fn has_bug(&self, bug: Bug) -> bool {
        self.config.bugs.fencing == Some(bug)
    }

    #[cfg(not(debug_assertions))]
    pub(crate) fn has_bug(&self, _bug: Bug) -> bool {
        false
    }
}
