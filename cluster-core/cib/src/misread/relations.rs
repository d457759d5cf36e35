//! The fencing levels and location constraints that the schema allows, but that cannot work.

use super::{Misread, shorten_and_quote};
use crate::levels::{self, Fault, Level, Target};
use crate::{Cib, constraints};

/// Finds the faults of all fencing levels.
pub fn of_levels(cib: &Cib) -> Vec<Misread> {
    levels::all(cib).flat_map(|level| level.faults().map(move |fault| of_level(level, fault))).collect()
}

pub(super) fn all(cib: &Cib) -> Vec<Misread> {
    let mut misreads = of_levels(cib);
    for location in constraints::locations(cib) {
        if let Some(pattern) = location.pattern().filter(|pattern| !pattern.is_valid()) {
            let text = format!(
                "the pattern '{}' of '{}' is no valid regular expression, so the constraint is ignored",
                shorten_and_quote(pattern.text()),
                location.id().escape_debug()
            );
            misreads.push(Misread::new(location.id(), "rsc-pattern", text).of_value(pattern.text(), true));
        }
    }
    misreads
}

/// A level is named by its index and target, because few users know its id, and crm makes a new one for each change.
fn of_level(level: Level<'_>, fault: Fault) -> Misread {
    let target = shorten_and_quote(level.target().map_or("", Target::name));
    let index = shorten_and_quote(level.index().text().unwrap_or_default());
    let (name, problem) = match fault {
        Fault::NoDevices => ("devices", "has no devices, so it fences nothing"),
        Fault::InvalidPattern => {
            ("target-pattern", "applies to no node, because its pattern is no valid regular expression")
        }
        Fault::IndexOutOfRange => ("index", "is ignored by Pacemaker, which has only the levels 1 to 9"),
    };
    let text = format!("fencing level {index} of '{target}' {problem}");
    Misread::new("fencing-topology", name, text).of_value(&target, matches!(fault, Fault::InvalidPattern))
}
