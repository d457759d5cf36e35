//! Reports settings that do not fit this node's watchdog, for example after an upgrade, each with the command that
//! corrects it.

use crate::membership::Cluster;
use rhapsody_cib::sbd;
use rhapsody_watchdog::{Announcement, timing};

impl Cluster<'_> {
    pub fn watchdog_advice(&self) -> Option<String> {
        let armed = self.watchdog_of(self.me())?;
        if !armed.is_diskless() {
            return self.partial_device(armed);
        }
        let shared = self.shared_quorum(self.cib()).map(str::to_owned);
        shared.or_else(|| self.short_timeout(armed)).or_else(|| self.short_wait(armed))
    }

    fn short_timeout(&self, armed: &Announcement) -> Option<String> {
        let (token_ms, vote_ms) = self.recovery_ms();
        let why = timing::check_recovery(armed.timeout_s, token_ms, vote_ms).err()?;
        Some(format!(
            "{why}: run 'rhapsody stonith sbd enable SBD_WATCHDOG_TIMEOUT={}', then stop and start one node at a time",
            timing::timeout_min_s(token_ms, vote_ms)
        ))
    }

    /// This version never waits less than it has computed, but an older one and Pacemaker do.
    fn short_wait(&self, armed: &Announcement) -> Option<String> {
        let needed_ms = self.computed_wait_ms(armed.timeout_s);
        let (setting, wait_ms) = sbd::watchdog_waits(self.cib()).into_iter().min_by_key(|(_, ms)| *ms)?;
        let why = if wait_ms < needed_ms && self.last_view()?.version < super::VERSION {
            "members with an older version wait less".to_owned()
        } else if (1..timing::msgwait_ms(armed.timeout_s)).contains(&wait_ms) {
            format!("{setting} is less")
        } else {
            return None;
        };
        Some(format!(
            "the watchdog may need twice its timeout of {}s, and {why}: run 'rhapsody property set {}={}s'",
            armed.timeout_s,
            setting.split_once('=')?.0,
            needed_ms.div_ceil(1000)
        ))
    }

    fn partial_device(&self, armed: &Announcement) -> Option<String> {
        if armed.disks < 2 {
            return None;
        }
        let device = sbd::devices(self.cib()).into_iter().find(|device| device.disks.len() == 1)?;
        Some(format!(
            "a pill on one of {} disks does not count: name them all with 'rhapsody stonith update {} devices=DISK,DISK'",
            armed.disks, device.id
        ))
    }
}
