//! Upgrades the CIB's schema when a setting needs a newer one, and checks a change against the schema.

use crate::work::Work;
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;

/// The newest schema that is written to a file. Live clusters stay at the newest one that Debian's tools read.
const LATEST_FILE: &str = "pacemaker-4.0";
const LATEST_LIVE: &str = "pacemaker-3.9";

/// The major and minor version in a schema name such as `pacemaker-3.9`.
fn schema_version(schema: Option<&str>) -> Option<(u32, u32)> {
    let (major, minor) = schema?.strip_prefix("pacemaker-")?.split_once('.')?;
    Some((major.parse().ok()?, minor.parse().ok()?))
}

impl Work<'_> {
    /// Upgrades the CIB to the latest schema, and reports that, if its schema is older than `needed`.
    pub fn require_schema(&mut self, needed: (u32, u32)) {
        if schema_version(self.cib.schema()).is_none_or(|current| current >= needed) {
            return;
        }
        self.upgrade();
        self.report(Report::info(messages::cib_upgrade_successful()));
    }

    /// Refuses a change that makes the CIB invalid, even if it is forced. Errors that `before` already has are
    /// ignored.
    pub(crate) fn check_schema(&mut self, before: &Cib) {
        const SHOWN_MAX: usize = 10;
        let problems = self.cib.errors_since(before);
        if !problems.is_empty() {
            let problems: Vec<String> = problems.iter().take(SHOWN_MAX).map(ToString::to_string).collect();
            self.error(messages::cib_push_error_problems(&problems));
        }
    }

    /// Upgrades the CIB to the latest schema. Returns false if it already has that.
    pub fn upgrade(&mut self) -> bool {
        let latest = if self.env.live { LATEST_LIVE } else { LATEST_FILE };
        if schema_version(self.cib.schema()) >= schema_version(Some(latest)) {
            return false;
        }
        self.cib.upgrade();
        let root = self.cib.root();
        self.cib.set_attr(root, "validate-with", latest);
        let mut version = self.cib.version();
        version.admin_epoch += 1;
        version.epoch = 1;
        version.num_updates = 0;
        self.cib.set_version(version);
        true
    }
}
