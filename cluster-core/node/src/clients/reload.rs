//! Clients that wait for a new corosync.conf to be in force.

use super::{Clients, Context};
use crate::Output;
use crate::config::CorosyncConf;
use crate::coverage::cover;
use crate::replica::entry::Entry;
use rhapsody_protocol::{CoreError, Response};

const TIMEOUT_MS: u64 = 30_000;

pub(super) struct Reload {
    pub corosync: CorosyncConf,
    pub deadline: u64,
}

impl Clients {
    /// Handles a request to put this node's corosync.conf, which the daemon has read, in force.
    pub fn handle_reload(&mut self, cx: &mut Context, id: u64, corosync: CorosyncConf) {
        let in_force = cx.config.corosync.version;
        let is_newer = corosync.version > in_force;
        let refusal = if let Some(text) = cx.device_change_refusal(&corosync).filter(|_| is_newer) {
            cover!(DeviceChangeRefused);
            Some(CoreError::Refused { text: text.to_owned() })
        } else if is_newer && cx.would_stay_without_quorum(&corosync) {
            let text = "this part of the cluster has no quorum, and the new corosync.conf changes the quorum: it applies once a quorum of the nodes has it. Bring more nodes up; where they are gone for \
                        good, 'rhapsody quorum expected-votes' says how many votes are left";
            Some(CoreError::Refused { text: text.to_owned() })
        } else if cx.view().is_none() {
            Some(CoreError::NotReady { text: "no view is installed; try again".to_owned() })
        } else if !is_newer && corosync.text != cx.config.corosync.text {
            let text = format!(
                "corosync.conf was changed, but its config_version {} is not greater than the {in_force} in force; \
                 'rhapsody cluster sync corosync' makes it the newest and sends it to all nodes",
                corosync.version
            );
            Some(CoreError::Refused { text })
        } else {
            None
        };
        match refusal {
            Some(error) => cx.output(Output::Reply { id, response: Response::Error(error) }),
            None if !is_newer => cx.output(Output::Reply { id, response: Response::Done }),
            None => self.submit_reload(cx, id, corosync),
        }
    }

    /// If the file removes a node, waits for that node to finish shutting down or to be fenced. The wait is short if
    /// the node is a member, or its fencing has already failed.
    fn submit_reload(&mut self, cx: &mut Context, id: u64, corosync: CorosyncConf) {
        let blocked = cx.blocked_removal(&corosync);
        let is_wait_short =
            blocked.as_ref().is_some_and(|blocked| blocked.runs || cx.fencer.has_failed(&blocked.name));
        let timeout = if is_wait_short { 2 * cx.token_ms() } else { TIMEOUT_MS };
        let deadline = cx.now.mono_ms + timeout;
        self.reloads.insert(id, Reload { corosync: corosync.clone(), deadline });
        if blocked.is_none() {
            cx.submit(Entry::CorosyncConf(Box::new(corosync)));
        }
    }

    /// Answers or resubmits the waiting reloads, after a view change or a fencing.
    pub fn retry_reloads(&mut self, cx: &mut Context) {
        let in_force = cx.config.corosync.version;
        for (id, reload) in std::mem::take(&mut self.reloads) {
            if reload.corosync.version <= in_force {
                cx.output(Output::Reply { id, response: Response::Done });
            } else {
                self.submit_reload(cx, id, reload.corosync);
            }
        }
    }

    pub fn tick_reloads(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        for (&id, reload) in self.reloads.iter().filter(|(_, reload)| now >= reload.deadline) {
            let blocked = cx.blocked_removal(&reload.corosync);
            let error =
                blocked.map_or(CoreError::Timeout, |blocked| CoreError::Refused { text: blocked.why() });
            cx.output(Output::Reply { id, response: Response::Error(error) });
        }
        self.reloads.retain(|_, reload| now < reload.deadline);
    }
}
