//! The configuration versions that a command requires and produces: `If-Match`, `ETag` and `changed`.

use rhapsody_api::core::ConfigVersion;
use rhapsody_api::{Message, messages};
use rhapsody_cib::Cib;

pub type Condition = Box<dyn Fn(&Cib) -> Result<(), Message> + Send>;

#[derive(Default)]
pub struct Versions {
    /// The first change must be based on one of these versions.
    pub required: Option<Vec<String>>,
    /// A condition for the CIB that the first change is based on.
    pub condition: Option<Condition>,
    /// The error of `condition`, once it has refused a change.
    pub unmet: Option<Message>,
    /// The hash of the configuration that had a required version.
    matched: Option<String>,
    /// The version after the last change, including one that turned out to be empty.
    pub produced: Option<String>,
    /// True once the command has changed the configuration.
    pub changed: bool,
}

impl Versions {
    /// Checks the preconditions against `base`. Once a version has matched, later ones with the same content do too,
    /// because on Pacemaker, stopping a resource before its deletion raises the version.
    pub fn check(&mut self, base: &Cib) -> Result<(), Message> {
        if let Some(condition) = self.condition.as_ref().filter(|_| !self.changed) {
            condition(base).inspect_err(|unmet| self.unmet = Some(unmet.clone()))?;
        }
        let Some(required) = self.required.as_ref().filter(|_| !self.changed) else { return Ok(()) };
        let content = base.configuration().map(|section| base.compact(section)).unwrap_or_default();
        let content = Some(rhapsody_tls::fingerprint(content.as_bytes()));
        if !required.contains(&of_cib(base)) && content != self.matched {
            return Err(messages::config_version_mismatch(&of_cib(base)));
        }
        self.matched = content;
        Ok(())
    }

    pub fn record(&mut self, version: ConfigVersion, changed: bool) {
        self.produced = Some(text(version.admin_epoch, version.epoch));
        self.changed |= changed;
    }
}

/// The version of a CIB's configuration, as `ADMIN_EPOCH.EPOCH`.
pub fn of_cib(cib: &Cib) -> String {
    text(cib.version().admin_epoch, cib.version().epoch)
}

fn text(admin_epoch: u64, epoch: u64) -> String {
    format!("{admin_epoch}.{epoch}")
}
