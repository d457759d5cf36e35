//! The configuration versions that a command requires and produces: `If-Match`, `ETag` and `changed`.

use rhapsody_api::core::ConfigVersion;
use rhapsody_api::{Message, messages};
use rhapsody_cib::Cib;

#[derive(Default)]
pub struct Versions {
    /// The first change must be made from one of these.
    pub required: Option<Vec<String>>,
    /// The version after the last change, including one that turned out to be empty.
    pub produced: Option<String>,
    pub changed: bool,
}

impl Versions {
    pub fn check(&self, base: &Cib) -> Result<(), Message> {
        match &self.required {
            Some(required) if !self.changed && !required.contains(&of(base)) => {
                Err(messages::config_version_mismatch(&of(base)))
            }
            _ => Ok(()),
        }
    }

    pub fn record(&mut self, version: ConfigVersion, changed: bool) {
        self.produced = Some(text(version.admin_epoch, version.epoch));
        self.changed |= changed;
    }
}

pub fn of(cib: &Cib) -> String {
    text(cib.version().admin_epoch, cib.version().epoch)
}

fn text(admin_epoch: u64, epoch: u64) -> String {
    format!("{admin_epoch}.{epoch}")
}
