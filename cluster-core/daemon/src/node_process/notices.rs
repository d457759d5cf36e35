//! Facts about this node's settings that every member needs, published as node attributes.

use super::Shell;
use rhapsody_cib::sbd::{DISKS_ATTRIBUTE, MISFIT_ATTRIBUTE};
use rhapsody_options::{
    AUTHKEY_ATTRIBUTE, IGNORED_OPTIONS_ATTRIBUTE, WITNESS_ATTRIBUTE, WITNESS_DISK_ATTRIBUTE,
};
use rhapsody_protocol::EventData;

/// Peers take a new key within a fraction of this time if they have it.
const KEY_TIMEOUT_MS: u64 = 5000;

#[derive(Default)]
pub struct Notices {
    pub sbd_disks: Option<String>,
    pub has_other_key_on_disk: bool,
    /// The time since which this node's disk or a connected peer has had another key than the one in use.
    key_differs_since: Option<u64>,
    logged_small_buffers: bool,
    witness_problem: Option<String>,
}

impl Notices {
    pub fn new(sbd_disks: Option<String>) -> Notices {
        Notices { sbd_disks, ..Notices::default() }
    }
}

impl Shell {
    /// Returns the reason why the witness gives no vote, and logs each change of it.
    fn witness_problem(&mut self) -> Option<String> {
        let problem = self
            .driver
            .node()
            .witness_status()
            .map_or_else(|| self.setup.witness_problem.clone(), |status| status.problem);
        match (std::mem::replace(&mut self.notices.witness_problem, problem.clone()), &problem) {
            (before, _) if before == problem => {}
            (_, Some(text)) => {
                self.warning_event(format!("the quorum device gives no vote: {text}"), EventData::Witness)
            }
            _ => self.event("the problem with the quorum device is over".to_owned(), EventData::Witness),
        }
        problem
    }

    /// Publishes the attributes that differ. It is called periodically, because a request may be lost between two
    /// views.
    pub fn publish_notices(&mut self, now_ms: u64) -> Option<i32> {
        let links = self.links.state();
        if links.small_buffers && !std::mem::replace(&mut self.notices.logged_small_buffers, true) {
            crate::log::warning(
                "the links have small socket buffers and may lose packets under load; raise net.core.rmem_max and \
                 net.core.wmem_max to 2097152",
            );
        }
        let differs = self.notices.has_other_key_on_disk
            || links.on_former_key.iter().any(|peer| links.up.get(peer).is_some_and(|up| up.contains(&true)));
        let since = differs.then(|| self.notices.key_differs_since.unwrap_or(now_ms));
        self.notices.key_differs_since = since;
        let key_differs = self.setup.has_former_key || since.is_some_and(|at| now_ms >= at + KEY_TIMEOUT_MS);
        let alert_notices = std::mem::take(&mut self.alerts.notices);
        let alert_notices = alert_notices.iter().map(|(name, value)| (name.as_str(), value.clone()));
        for (name, value) in alert_notices.chain([
            (WITNESS_ATTRIBUTE, self.witness_problem()),
            (WITNESS_DISK_ATTRIBUTE, self.driver.node().witness_disk_is_failing().then(|| "true".to_owned())),
            (IGNORED_OPTIONS_ATTRIBUTE, Some(self.setup.ignored.join(" ")).filter(|paths| !paths.is_empty())),
            (
                rhapsody_watchdog::LOST_DISKS_ATTRIBUTE,
                self.feeder.as_mut().and_then(|feeder| feeder.lost_disks()),
            ),
            (rhapsody_watchdog::IGNORED_ATTRIBUTE, self.feeder.as_ref().and_then(|feeder| feeder.ignored())),
            (MISFIT_ATTRIBUTE, self.driver.node().watchdog_misfit()),
            (AUTHKEY_ATTRIBUTE, key_differs.then(|| "true".to_owned())),
            (DISKS_ATTRIBUTE, self.notices.sbd_disks.clone()),
        ]) {
            if self.driver.node().own_attribute(name) != value.as_deref() {
                let input = self.own_attribute(name, value);
                self.driver.on_input(super::now(), input);
            }
        }
        self.carry_out_effects()
    }
}
