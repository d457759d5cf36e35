//! Simulates the lookups of the nodes' names.

use super::{Event, Step, World};
use std::collections::BTreeSet;

/// An outage of the name server.
#[derive(Default)]
pub(crate) struct NameOutage {
    /// The machines whose lookups fail. They use their stored addresses.
    pub failing: BTreeSet<usize>,
    /// A machine whose stored address is missing or outdated, so that the failing ones have no contact with it.
    pub unreachable: Option<usize>,
    /// When the last outage has ended.
    pub restored_at: Option<u64>,
}

impl NameOutage {
    pub fn separates(&self, a: usize, b: usize) -> bool {
        [(a, b), (b, a)].iter().any(|(m, peer)| self.failing.contains(m) && self.unreachable == Some(*peer))
    }
}

impl World {
    /// Makes all lookups on these machines fail. No running node may have seen the one that is `unreachable`.
    pub fn fail_name_server(
        &mut self,
        machines: impl IntoIterator<Item = usize>,
        unreachable: Option<usize>,
    ) {
        self.names = NameOutage { failing: machines.into_iter().collect(), unreachable, ..self.names };
        for m in self.names.failing.clone() {
            self.report_lookups(m);
        }
    }

    pub fn restore_name_server(&mut self) {
        self.names.unreachable = None;
        for m in std::mem::take(&mut self.names.failing) {
            self.names.restored_at = Some(self.now);
            self.report_lookups(m);
        }
    }

    pub(super) fn report_lookups(&mut self, m: usize) {
        let (id, process_id) = (self.machines[m].id, self.machines[m].process_id);
        let peers = self.machines.iter().filter(|peer| peer.id != id && self.names.failing.contains(&m));
        let step = Step::Unresolved(peers.map(|peer| (peer.id, peer.name.clone())).collect());
        self.after(0, Event::Step { m, process_id, step });
    }
}
