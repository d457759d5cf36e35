//! Which changes a pair takes while it is open which of the two will be fenced.

use super::devices;
use crate::membership::leaving::lists;
use crate::{Bug, Cib, Node, NodeId};

/// Of two nodes that lost each other one is fenced within this time, or nobody can be.
const DUEL_MS: u64 = 20_000;

impl Node {
    /// Two nodes that lost sight of each other may both have quorum. What the one acknowledges that is
    /// fenced then is lost, so that neither does before it knows which one it is, or that nobody is
    /// fenced. 0: it knows.
    pub(crate) fn duel_until(&self) -> u64 {
        let can_fence = |_: &NodeId| !self.own_devices().is_empty();
        let until = |rival| self.membership.installed_at.max(self.awaited_until(rival)) + DUEL_MS;
        self.rival().filter(can_fence).map_or(0, until)
    }

    /// The other one of a pair, if it is to be fenced and may go on by itself until it is.
    pub(crate) fn rival(&self) -> Option<NodeId> {
        let (view, other) = (self.membership.view.as_ref()?, self.partner()?);
        let acts = || view.quorum.quorate || self.ignores_quorum();
        let part = self.replica.status.parts.get(&other);
        // One that was added and has not come yet has no quorum, and is not fenced.
        let was_here = || self.quorum.met.contains(&other) || lists(&self.replica.held.cib, other);
        let is_lost = !view.members.contains_key(&other)
            && part.map_or_else(was_here, |part| part.expected && !part.fenced && !part.away);
        (is_lost && acts() && self.options().fencing_enabled() && !self.has_bug(Bug::AcknowledgesInDuels))
            .then_some(other)
    }

    /// Why this is not to be the next configuration: the duel has had its time and is still open. What may mend
    /// the fencing is taken all the same, or it would stay open.
    pub(crate) fn duel_forbids(&self, next: &Cib) -> Option<String> {
        let text = self.open_duel().or_else(|| self.unseen_partner())?;
        (fencing_of(next) == fencing_of(&self.replica.held.cib)).then_some(text)
    }

    fn open_duel(&self) -> Option<String> {
        let name = self.name(self.rival().filter(|rival| self.quorum.met.contains(rival))?);
        let rests = self.options().maintenance_mode();
        let way =
            if rests { "End maintenance-mode, in which no node is fenced" } else { "Repair the fencing" };
        Some(format!(
            "{name} is lost and not fenced: it may be taking changes too, and those of one of the two would be \
             lost. {way} (changes of that are taken), or if it is down for certain say so with \
             'rhapsody stonith confirm {name}'"
        ))
    }

    /// With `no-quorum-policy=ignore` the loser of a duel that boots into the split acts, and wins the next one.
    fn unseen_partner(&self) -> Option<String> {
        let acts_early = self.view()?.quorum.waiting && self.may_decide() && self.options().fencing_enabled();
        let name = self.name(self.partner().filter(|id| acts_early && !self.is_member(*id))?);
        Some(format!(
            "this node has not seen {name} since its start: what was changed there meanwhile would be lost. Bring \
             it back, or continue without it with 'rhapsody quorum unblock'"
        ))
    }
}

/// All that a configuration says about fencing: devices, where they may be used, levels and options.
fn fencing_of(cib: &Cib) -> Vec<String> {
    let all = || cib.descendants(cib.root());
    let is_device = |e| cib.attr(devices::kind(cib, e), "class") == Some("stonith");
    let holds_device = |e: &_| {
        matches!(cib.name(*e), "primitive" | "template" | "group" | "clone")
            && cib.descendants(*e).any(is_device)
    };
    let ids: Vec<&str> = all().filter(holds_device).filter_map(|e| cib.attr(e, "id")).collect();
    let concerns = |e: &_| match cib.name(*e) {
        "fencing-topology" => true,
        "nvpair" => cib.attr(*e, "name").is_some_and(|name| {
            ["stonith", "fencing", "maintenance-mode"].iter().any(|word| name.contains(word))
        }),
        _ => ["id", "rsc", "template"]
            .iter()
            .any(|name| cib.attr(*e, name).is_some_and(|id| ids.contains(&id))),
    };
    all().filter(concerns).map(|e| cib.compact(e)).collect()
}
