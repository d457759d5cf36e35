//! Enters a view that all members have agreed on.

use super::conf_at_start::EDITED_CONF;
use super::view::{View, ViewId};
use super::{Context, Demand, EarlyMessages, Effect, Membership, Phase, ViewState, agreement};
use crate::coverage::cover;
use crate::replica::config::PersistentState;
use crate::replica::status::NodeState;
use crate::wire::Install;
use crate::{Incarnation, NodeId, quorum};
use rhapsody_protocol::EventData;
use std::collections::BTreeSet;

/// The facts about a new view that the other components need, beyond the view itself.
#[derive(Default)]
pub(crate) struct ViewInstalled {
    pub previous: Option<View>,
    /// The latest quorate view that its members knew before.
    pub follows: ViewId,
    /// Members that have its configuration on disk.
    pub stored: BTreeSet<NodeId>,
    /// Members that joined with no operation pending.
    pub at_rest: BTreeSet<NodeId>,
}

impl Membership {
    pub fn enter_view(&mut self, cx: &mut Context, install: &Install) -> (ViewInstalled, EarlyMessages) {
        let (now, view, members) = (cx.now.mono_ms, &install.view, install.view.ids());
        let previous = self.view.replace(view.clone());
        let early =
            match std::mem::replace(&mut self.phase, Phase::Installed { durable: !install.awaits_disks }) {
                Phase::Flushed { early, .. } => early,
                _ => EarlyMessages::default(),
            };
        self.view_state = ViewState { installed_at: now, ..ViewState::default() };
        (self.demand, self.pending) = (Demand::default(), Default::default());
        self.catch_up.on_view(&members);
        for id in &members {
            self.peers.suspected.remove(id);
            if self.peers.unresponsive.remove(id) {
                self.peers.excluded.remove(id);
            }
        }
        let corosync = &cx.config.corosync;
        self.quorum = quorum::remember(&install.quorum, &view.quorum, view.id, &members, corosync.version);
        if view.quorum.quorate {
            self.quorum.tie_unnoted = quorum::leaves_holder_out(corosync, &install.quorum, &members);
            cover!(TieBreakerAwaitsDisks, self.quorum.tie_unnoted);
            if previous.as_ref().is_none_or(|previous| !previous.quorum.quorate)
                && !self.witness.bridges_quorum()
            {
                self.quorate_since = now;
            }
        }
        self.enter_witnessed_view(cx, install);
        let known = &cx.status().nodes;
        let has_later_incarnation = |(id, state): (&NodeId, &NodeState)| {
            !state.member && known.get(id).is_some_and(|known| known.incarnation < state.incarnation)
        };
        if install.status.nodes.iter().any(has_later_incarnation) {
            cover!(ReportedIncarnationAwaited);
            self.joiner_reported_at = now;
        }
        self.invalidate_target();
        self.remember_boot(cx);
        let (stored, at_rest) = (install.stored.clone(), install.at_rest.clone());
        (ViewInstalled { previous, follows: install.since, stored, at_rest }, early)
    }

    /// Abandons an agreed view that cannot be entered.
    pub fn abandon_view(&mut self) {
        self.phase = Phase::Out;
    }

    /// The state that is written with the configuration of this view.
    pub fn persistent_state_for(&mut self, cx: &mut Context, install: &Install) -> PersistentState {
        if install.view.quorum.quorate {
            cx.emit(Effect::SetFlagAttribute { name: EDITED_CONF, is_set: false });
        }
        agreement::persistent_state(&cx.config, cx.replica.persistent().clone(), self.view.as_ref(), install)
    }

    /// Logs the new view, and any change of quorum or DC.
    pub fn announce_view(&mut self, cx: &mut Context, previous: Option<&View>, doubtful: &BTreeSet<NodeId>) {
        self.log_reboots(cx, previous);
        let Some(view) = &self.view else { return };
        let names = |view: &View| view.members.keys().map(|id| cx.name(*id)).collect::<Vec<String>>();
        let (members, before) = (names(view), previous.map(names).unwrap_or_default());
        let dc = cx.name(view.dc);
        // Finds the members that have restarted without a view in between.
        let has_restarted = |(id, incarnation): &(&NodeId, &Incarnation)| {
            previous
                .and_then(|previous| previous.members.get(*id))
                .is_some_and(|before| before != *incarnation)
        };
        let restarted: Vec<String> =
            view.members.iter().filter(has_restarted).map(|(id, _)| cx.name(*id)).collect();
        let text = format!("view {}: {}", view.id, members.join(", "));
        let data = EventData::ViewInstalled {
            view: Some(view.id.to_string()),
            members,
            before: Some(before),
            anew: Some(restarted),
            dc: Some(dc.clone()),
            version: Some(view.version),
        };
        cx.event(text, data);
        let was_held =
            previous.and_then(|previous| previous.witness).is_some_and(|arbitration| arbitration.hold_ms > 0);
        let has_changed =
            was_held || previous.is_none_or(|previous| previous.quorum.quorate != view.quorum.quorate);
        if has_changed && !self.cluster(cx).awaits_vote() {
            let text = if view.quorum.quorate { "quorum" } else { "no quorum" };
            let verdict = &view.quorum;
            cx.event(
                text,
                EventData::Quorum {
                    quorate: verdict.quorate,
                    votes: Some(verdict.total),
                    needed: Some(verdict.quorum),
                },
            );
        }
        if view.quorum.waiting && !doubtful.is_empty() {
            let nodes: Vec<String> = doubtful.iter().map(|id| cx.name(*id)).collect();
            let text = format!(
                "no vote for {} before all nodes are present: a new, erased, restored or damaged disk may lack \
                 acknowledged changes",
                nodes.join(", ")
            );
            let fields = serde_json::json!({ "nodes": nodes });
            cx.event(text, EventData::Other { code: "votes_withheld".to_owned(), fields });
        }
        if previous.is_none_or(|previous| previous.dc != view.dc) {
            cx.event(format!("{dc} is the DC"), EventData::Dc { node: dc });
        }
    }
}
