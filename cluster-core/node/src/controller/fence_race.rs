//! Which changes a two-node cluster accepts while a fence race is undecided.

use super::Reads;
use crate::Cib;
use crate::fencing::devices;

impl Reads<'_> {
    /// Why `next` must be refused because the race is still undecided. Changes to fencing are accepted, since they may
    /// be needed to decide it.
    pub(super) fn fence_race_refusal(&self, next: &Cib) -> Option<String> {
        let text = self
            .undecided_race_refusal()
            .filter(|_| !self.witness_decides())
            .or_else(|| self.unseen_peer_refusal())?;
        (fencing_settings(next) == fencing_settings(self.cib())).then_some(text)
    }

    fn undecided_race_refusal(&self) -> Option<String> {
        let name = self.name(self.lost_peer().filter(|peer| self.quorum_memory().met.contains(peer))?);
        let in_maintenance = self.options().maintenance_mode();
        let remedy = if in_maintenance {
            "End maintenance-mode, in which no node is fenced"
        } else {
            "Repair the fencing"
        };
        Some(format!(
            "{name} is lost and not fenced: it may be taking changes too, and those of one of the two would be \
             lost. {remedy} (changes of that are taken), or if it is down for certain say so with \
             'rhapsody stonith confirm {name}'"
        ))
    }

    /// With `no-quorum-policy=ignore`, the loser of a race acts when it boots into the split, and wins the next race.
    fn unseen_peer_refusal(&self) -> Option<String> {
        let acts_early = self.view()?.quorum.waiting && self.may_decide() && self.options().fencing_enabled();
        let name = self.name(self.two_node_peer().filter(|id| acts_early && !self.is_member(*id))?);
        Some(format!(
            "this node has not seen {name} since its start: what was changed there meanwhile would be lost. Bring \
             it back, or continue without it with 'rhapsody quorum unblock'"
        ))
    }
}

/// The configuration's fencing settings: devices, their constraints, levels and cluster properties.
fn fencing_settings(cib: &Cib) -> Vec<String> {
    let elements = || cib.descendants(cib.root());
    let is_device = |e| cib.attr(devices::kind(cib, e), "class") == Some("stonith");
    let holds_device = |e: &_| {
        matches!(cib.name(*e), "primitive" | "template" | "group" | "clone")
            && cib.descendants(*e).any(is_device)
    };
    let ids: Vec<&str> = elements().filter(holds_device).filter_map(|e| cib.attr(e, "id")).collect();
    let concerns_fencing = |e: &_| match cib.name(*e) {
        "fencing-topology" => true,
        "nvpair" => cib.attr(*e, "name").is_some_and(|name| {
            ["stonith", "fencing", "maintenance-mode"].iter().any(|word| name.contains(word))
        }),
        _ => ["id", "rsc", "template"]
            .iter()
            .any(|name| cib.attr(*e, name).is_some_and(|id| ids.contains(&id))),
    };
    elements().filter(concerns_fencing).map(|e| cib.compact(e)).collect()
}
