//! Guards about the systemd units of resources.

use super::Change;
use rhapsody_cib::{Cib, ties};
use rhapsody_fencing::devices;

/// Whether a resource has a unit that none had before. Only the nodes know what that unit runs.
pub(super) fn adds_unit(change: &Change<'_>) -> bool {
    let units = |cib: &Cib| -> Vec<String> {
        let definitions = ties::primitives(cib).map(|primitive| devices::kind(cib, primitive));
        let units = definitions.filter(|it| matches!(cib.attr(*it, "class"), Some("systemd" | "service")));
        units.filter_map(|it| cib.attr(it, "type")).map(str::to_owned).collect()
    };
    !change.added(units).is_empty()
}
