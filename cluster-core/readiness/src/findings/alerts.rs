//! Finds alerts that are failing, and so would not report the next failure.

use super::warning;
use rhapsody_api::readiness::Finding;
use rhapsody_cib::Cib;
use rhapsody_story::notice::Notice;

/// One warning for each alert and node on which the alert's agent fails.
pub fn findings(cib: &Cib) -> Vec<Finding> {
    let finding = |Notice { id, node, text, .. }| {
        warning(format!("alert-fails@{id}@{node}"), text, "correct that, and run: rhapsody alert test")
    };
    Notice::all(cib).into_iter().filter(|notice| notice.is_of_alert).map(finding).collect()
}
