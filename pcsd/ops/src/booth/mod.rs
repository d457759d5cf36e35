//! `booth`: tickets shared between clusters. These operations edit a booth instance's configuration file, and its
//! resources in the CIB.

pub mod cib;
pub mod file;
pub mod setup;
pub mod ticket;

use crate::reports::Reports;
use rhapsody_reports::messages;

/// The directory of booth's configuration and key files.
pub const FOLDER: &str = "/etc/booth";
/// The name of the instance if the user gives none.
pub const DEFAULT_NAME: &str = "booth";

/// Reports a name that is not a safe file name within [`FOLDER`].
pub fn check_name(name: &str, reports: &mut Reports) {
    if name.is_empty() || name.starts_with('.') || name.contains(|c: char| c == '/' || c.is_control()) {
        reports.error(messages::booth_invalid_name(name));
    }
}

/// The path of the configuration file of the instance `name`.
pub fn config_path(name: &str) -> String {
    format!("{FOLDER}/{name}.conf")
}

/// The path of the key file of the instance `name`.
pub fn key_path(name: &str) -> String {
    format!("{FOLDER}/{name}.key")
}
