//! The properties of systemd's units that the hold goes by.

use crate::detectors::probes::boot::{STARTERS, property, starters_in, units_in};
use rhapsody_engine::systemd;

/// The units that a unit starts.
pub(super) const STARTS: [&str; 4] = ["Wants", "Requires", "BindsTo", "Upholds"];
/// The units that stop with a unit.
const STOPS: [&str; 3] = ["ConsistsOf", "BoundBy", "RequiredBy"];
const OTHERS: [&str; 12] = [
    "UnitFileState",
    "TriggeredBy",
    "Id",
    "Names",
    "LoadState",
    "ActiveState",
    "Job",
    "Before",
    "After",
    "ActiveEnterTimestampMonotonic",
    "InactiveExitTimestampMonotonic",
    "ConditionTimestampMonotonic",
];

/// The `systemctl show` properties of a unit.
pub(super) struct Unit(pub String);

impl Unit {
    pub fn get(&self, name: &str) -> &str {
        property(&self.0, name).unwrap_or_default()
    }

    pub fn id(&self) -> &str {
        self.get("Id")
    }

    pub fn units(&self, properties: &[&str]) -> Vec<String> {
        units_in(&self.0, properties)
    }

    /// Its name and its aliases.
    pub fn names(&self) -> Vec<String> {
        self.units(&["Names"])
    }

    pub fn starters(&self) -> Vec<String> {
        starters_in(&self.0)
    }

    pub fn lists(&self, properties: &[&str], units: &[&str]) -> bool {
        self.units(properties).iter().any(|unit| units.contains(&unit.as_str()))
    }

    /// The units that start and stop with it, and so belong to the resource, as the clusters of postgresql.service do.
    pub fn parts(&self) -> Vec<String> {
        let (stopped, mut started) = (self.units(&STOPS), self.units(&STARTS));
        started.retain(|unit| stopped.contains(unit));
        started
    }

    /// The mounts that it starts. The root file system is one of every unit.
    pub fn mounts(&self) -> Vec<String> {
        self.units(&STARTS).into_iter().filter(|unit| unit.ends_with(".mount") && unit != "-.mount").collect()
    }

    pub fn has_job(&self) -> bool {
        !self.get("Job").is_empty()
    }
}

pub(super) async fn show<'a>(names: impl IntoIterator<Item = &'a str>) -> anyhow::Result<Vec<Unit>> {
    let option = format!("--property={}", [&OTHERS[..], &STARTS, &STOPS, &STARTERS].concat().join(","));
    let mut arguments = vec!["show", &option, "--"];
    let options = arguments.len();
    for name in names {
        arguments.push(name);
    }
    // Without a name, systemctl shows the manager.
    if arguments.len() == options {
        return Ok(Vec::new());
    }
    let output = systemd::systemctl(&arguments, systemd::ANSWER_TIME).await?;
    Ok(output.trim().split("\n\n").map(|block| Unit(block.to_owned())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_both_starts_and_stops_with_its_unit() {
        let unit = Unit("Wants=db@1.service dns.service\nConsistsOf=db@1.service backup.service".to_owned());
        assert_eq!(unit.parts(), ["db@1.service"]);
    }
}
