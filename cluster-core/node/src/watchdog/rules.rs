//! The rules that watchdogs impose on the configuration and on the placement of resources. This module has no state.

use crate::coverage::cover;
use crate::fencing::devices;
use crate::membership::Cluster;
use crate::membership::view::View;
use crate::replica::status::Status;
use crate::{Cib, NodeId};
use rhapsody_cib::{ClusterOptions, boolean, nvpair, sbd};
use rhapsody_watchdog::{Announcement, LOST_DISKS_ATTRIBUTE, timing};
use std::collections::BTreeSet;

const HAVE_WATCHDOG: &str = "have-watchdog";

impl<'a> Cluster<'a> {
    /// The watchdog that the node announced when it was last a member.
    pub fn watchdog_of(&self, id: NodeId) -> Option<&'a Announcement> {
        self.replica.watchdogs().get(&id)?.armed.as_ref()
    }

    fn resets_without_quorum(&self, id: NodeId) -> bool {
        self.watchdog_of(id).is_some_and(Announcement::is_diskless)
    }

    /// Whether the node's watchdog may be fed only because all other nodes answer it.
    pub(super) fn needs_all_nodes(&self, id: NodeId) -> bool {
        self.state_of(id).is_some_and(|state| state.attributes.contains_key(LOST_DISKS_ATTRIBUTE))
            && self.shared_quorum(self.cib()).is_some()
    }

    /// For how long a node with this watchdog timeout must have been outside a quorate view to count as fenced.
    pub fn computed_wait_ms(&self, timeout_s: u32) -> u64 {
        let device = self.config.corosync.quorum.device.as_ref();
        timing::wait_ms(timeout_s) + device.map_or(0, |device| device.lease_ms.max(self.token_ms()))
    }

    /// The silence after which a peer is lost, and the longest wait for the witness's vote.
    pub(super) fn recovery_ms(&self) -> (u64, u64) {
        (self.token_ms(), self.config.corosync.quorum.device.as_ref().map_or(0, |device| device.vote_wait_ms))
    }

    fn member_ids(&self) -> impl Iterator<Item = NodeId> + use<'a> {
        self.view().into_iter().flat_map(|view| view.members.keys().copied())
    }

    pub fn has_watchdog(&self) -> bool {
        self.config.have_watchdog || self.member_ids().any(|id| self.watchdog_of(id).is_some())
    }

    /// The view installed last, for as long as its connected members have quorum; also during a view change.
    pub(super) fn last_quorate_view(&self) -> Option<&'a View> {
        self.last_view().filter(|view| view.quorum.quorate && !self.quorum_lost())
    }

    /// Whether these members of that view have its quorum, with the witness's vote if this node holds it.
    pub(super) fn is_quorum(&self, members: &BTreeSet<NodeId>) -> bool {
        self.last_quorate_view().is_some_and(|view| view.corosync == self.config.corosync.version)
            && self.would_have_quorum(members)
    }

    /// Whether every later quorum has a member of this quorate view.
    pub(super) fn meets_every_quorum(&self) -> bool {
        self.config.corosync.quorum.device.is_none()
            || self.member_ids().count() == self.config.corosync.nodes.len()
    }

    /// Why both sides of a split may act, if they may.
    pub fn shared_quorum(&self, cib: &Cib) -> Option<&'static str> {
        let options = &self.config.corosync.quorum;
        let policies = ClusterOptions::possible_values(cib, "no-quorum-policy");
        if options.is_two_node() {
            Some(
                "with two_node both sides of a split keep running; add a quorum device, or set auto_tie_breaker",
            )
        } else if options.unasked {
            Some("without a quorum provider both sides of a split keep running")
        } else if policies.iter().any(|policy| policy.eq_ignore_ascii_case("ignore")) {
            Some("with no-quorum-policy=ignore both sides of a split run resources; use stop")
        } else {
            None
        }
    }

    /// Why a diskless watchdog does not fit the settings in force.
    pub fn watchdog_misfit(&self, id: NodeId, cib: &Cib) -> Option<String> {
        let armed = self.watchdog_of(id).filter(|armed| armed.is_diskless())?;
        let (token_ms, vote_ms) = self.recovery_ms();
        let recovery = || timing::check_recovery(armed.timeout_s, token_ms, vote_ms).err();
        self.shared_quorum(cib).map(str::to_owned).or_else(recovery)
    }

    /// Why `next` must be refused. A problem that the configuration has already does not block other changes.
    pub fn watchdog_refusal(&self, next: &Cib) -> Option<String> {
        self.watchdog_problems(next)
            .into_iter()
            .find(|problem| !self.watchdog_problems(self.cib()).contains(problem))
    }

    fn watchdog_problems(&self, cib: &Cib) -> Vec<String> {
        const ENABLE: &str = "run 'rhapsody stonith sbd enable' and restart the cluster";
        let mut problems = Vec::new();
        for (setting, wait_ms) in sbd::watchdog_waits(cib) {
            for id in self.member_ids().filter(|id| self.is_waited_for(*id, cib)) {
                let problem = match self.watchdog_of(id) {
                    None => Some(format!("its watchdog is not armed; {ENABLE}")),
                    Some(armed) if !armed.is_diskless() => Some(
                        "it keeps running while it can read its sbd disks; set it to 0, and use a fence_sbd device".to_owned(),
                    ),
                    Some(armed) => {
                        let too_short =
                            timing::check_wait(wait_ms, armed.timeout_s).err().filter(|_| wait_ms > 0);
                        too_short.or_else(|| self.watchdog_misfit(id, cib))
                    }
                };
                problems
                    .extend(problem.map(|why| format!("{setting} cannot fence {}: {why}", self.name(id))));
            }
        }
        if self.member_ids().any(|id| self.resets_without_quorum(id)) {
            problems.extend(
                self.shared_quorum(cib).map(|why| format!("the watchdogs rely on quorum, but {why}")),
            );
        }
        let is_claimed =
            ClusterOptions::possible_values(cib, HAVE_WATCHDOG).into_iter().any(boolean::is_true);
        let runs_sbd =
            |id| self.state_of(id).is_some_and(|state| state.attributes.contains_key(sbd::DISKS_ATTRIBUTE));
        if is_claimed && !self.has_watchdog() && !self.member_ids().any(runs_sbd) {
            problems.push(format!("{HAVE_WATCHDOG} is true, but no node has an armed watchdog; {ENABLE}"));
        }
        problems.extend(self.short_pill_timeouts(cib));
        problems
    }

    /// Describes the sbd devices whose timeout is too short. An sbd agent sleeps for `msgwait`, so with no more time
    /// than that it never succeeds.
    fn short_pill_timeouts(&self, cib: &Cib) -> Vec<String> {
        let with_disks =
            self.member_ids().filter_map(|id| self.watchdog_of(id)).filter(|armed| !armed.is_diskless());
        let Some(msgwait_ms) = with_disks.map(|armed| timing::msgwait_ms(armed.timeout_s)).max() else {
            return Vec::new();
        };
        let options = ClusterOptions::at(cib, self.wall_s());
        let action = if options.choice("stonith-action") == "reboot" { "reboot" } else { "off" };
        let default_ms = options.duration_ms("stonith-timeout");
        let mut short = devices::devices(cib, &self.name(self.me()), self.wall_s());
        short.retain(|device| {
            sbd::is_sbd(&device.agent) && device.timeout_ms(action, default_ms) <= msgwait_ms
        });
        // The advised timeout is 20% longer than `msgwait`.
        let (msgwait_s, needed_s) = (msgwait_ms / 1000, (msgwait_ms * 6).div_ceil(5000));
        let describe = |device: devices::Device| {
            format!(
                "'{}' would time out within the disk's msgwait of at least {msgwait_s}s; its pcmk_{action}_timeout, \
                 or else stonith-timeout, should be {needed_s}s or more",
                device.id
            )
        };
        short.into_iter().map(describe).collect()
    }

    /// Whether watchdog fencing applies to the node. A `fence_watchdog` device can limit it to some nodes.
    fn is_waited_for(&self, id: NodeId, cib: &Cib) -> bool {
        let name = self.name(id);
        let mut configured = devices::devices(cib, &name, self.wall_s());
        configured.retain(|device| device.agent == sbd::WATCHDOG_AGENT);
        configured.is_empty() || configured.iter().any(|device| !device.excludes(&name))
    }

    /// Sets `have-watchdog` again. Without it, a replaced configuration would leave the scheduler with no means of
    /// fencing.
    pub fn keep_have_watchdog(&self, cib: &mut Cib) {
        if self.has_watchdog() && !ClusterOptions::at(cib, self.wall_s()).flag(HAVE_WATCHDOG) {
            const SET: &str = "cib-bootstrap-options";
            let section = cib.crm_config_mut();
            let existing = cib.children(section).find(|set| cib.attr(*set, "id") == Some(SET));
            let set =
                existing.unwrap_or_else(|| nvpair::new_block(cib, section, "cluster_property_set", SET));
            nvpair::set(cib, set, HAVE_WATCHDOG, "true");
        }
    }

    /// Whether the members that are shutting down take quorum from others, whose watchdogs would then fire while they
    /// stop their resources.
    pub fn shutdown_starves_watchdogs(&self) -> bool {
        let stays = |id: &NodeId| {
            self.state_of(*id)
                .is_some_and(|state| state.expected && !state.attributes.contains_key("shutdown"))
        };
        self.quorate()
            && self.member_ids().any(|id| self.resets_without_quorum(id))
            && !self.member_ids().all(|id| stays(&id))
            && !self.is_quorum(&self.member_ids().filter(stays).collect())
    }

    /// Puts the members on which a resource would not be safe in standby, in the scheduler's copy of the status.
    pub fn standby_for_watchdogs(&self, status: &mut Status) {
        if !self.replica.watchdogs().keys().any(|id| self.resets_without_quorum(*id)) {
            return;
        }
        let waits =
            self.options().fencing_enabled() && sbd::watchdog_wait_ms(self.cib(), self.wall_s()).is_some();
        let winds_down = self.shutdown_starves_watchdogs();
        for (id, state) in status.nodes.iter_mut().filter(|(_, state)| state.member) {
            let is_unarmed = waits && self.watchdog_of(*id).is_none() && self.is_waited_for(*id, self.cib());
            cover!(UnarmedNodeGetsNothing, is_unarmed);
            // An idle node's watchdog may be fed without quorum.
            let is_idle = !self.quorate() && self.resets_without_quorum(*id) && !state.has_active_service();
            if winds_down || is_unarmed || is_idle {
                state.set_attribute("standby", Some("on"));
            }
        }
    }
}
