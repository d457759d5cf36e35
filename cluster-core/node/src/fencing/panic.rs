//! `no-quorum-policy=fence`, or `suicide`: a part of the cluster that has lost its quorum fences its own nodes.

use crate::{Cib, Node};

impl Node {
    /// The scheduler follows that policy only where it is told so, and `stop` elsewhere. As with Pacemaker it is not
    /// told before there has been a quorum. Nor where the others have only been stopped, nor once fencing has failed
    /// here: nothing would be stopped then.
    pub(crate) fn allow_panic(&self, cib: &mut Cib) {
        let has_lost_quorum = self.membership.quorate_since > 0 && !self.quorate();
        let misses_some =
            self.replica.status.parts.values().any(|part| !part.member && part.expected && !part.away);
        let has_failed = self.fencing.failures.values().any(|f| f.not_before > self.membership.installed_at);
        if has_lost_quorum && misses_some && !has_failed {
            let root = cib.root();
            cib.set_attr(root, "no-quorum-panic", "1");
        }
    }
}
