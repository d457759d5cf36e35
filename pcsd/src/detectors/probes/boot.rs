//! Finds out whether anything pulls a unit in at boot. The unit's own state does not tell: a generator may or may not
//! link a generated unit to a target, and a disabled unit starts with each unit that requires it.

use rhapsody_engine::systemd;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The properties that name the units which start this one.
pub const STARTERS: [&str; 4] = ["WantedBy", "RequiredBy", "BoundBy", "UpheldBy"];
const BOOT_TARGETS: [&str; 3] = ["default.target", "multi-user.target", "graphical.target"];
/// The longest chain of dependencies that is followed.
const STEPS_MAX: usize = 8;

#[derive(Default)]
pub struct Starters {
    /// The starters of each unit that has been looked up.
    of: BTreeMap<String, Vec<String>>,
    /// The units whose start a boot drops; see [`crate::commands::units::boot_hold`].
    pub held: BTreeSet<String>,
}

/// One of the `systemctl show` properties of a unit.
pub fn property<'a>(properties: &'a str, name: &str) -> Option<&'a str> {
    properties.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}

/// The units that the properties with these names list.
pub fn units_in(properties: &str, names: &[&str]) -> Vec<String> {
    let lists = names.iter().filter_map(|name| property(properties, name));
    // systemctl quotes a name that has an escape.
    let unquote = |unit: &str| unit.trim_matches('"').replace("\\\\", "\\");
    lists.flat_map(str::split_whitespace).map(unquote).collect()
}

/// The starters in the properties of a unit. A device starts a mount only if that is wanted anyway.
pub fn starters_in(properties: &str) -> Vec<String> {
    units_in(properties, &STARTERS).into_iter().filter(|unit| !unit.ends_with(".device")).collect()
}

impl Starters {
    /// Looks up the starters of these units, and theirs in turn.
    pub async fn read(mut pending: BTreeSet<String>, timeout: Duration) -> Starters {
        let (mut all, properties) = (Starters::default(), format!("--property=Id,{}", STARTERS.join(",")));
        for _ in 0..STEPS_MAX {
            pending.retain(|unit| !all.of.contains_key(unit) && !BOOT_TARGETS.contains(&unit.as_str()));
            if pending.is_empty() {
                break;
            }
            let arguments = ["show", &properties, "--"].into_iter().chain(pending.iter().map(String::as_str));
            let output = systemd::systemctl(&Vec::from_iter(arguments), timeout).await.unwrap_or_default();
            let blocks: Vec<Vec<String>> = output.trim().split("\n\n").map(starters_in).collect();
            if blocks.len() != pending.len() {
                break;
            }
            let next = blocks.iter().flatten().cloned().collect();
            all.of.extend(std::mem::replace(&mut pending, next).into_iter().zip(blocks));
        }
        all
    }

    /// The jobs that a held unit has pulled in stay queued.
    pub fn starts_at_boot(&self, unit: &str) -> bool {
        !self.held.contains(unit)
            && self.upwards(vec![unit], |_| true).iter().any(|unit| BOOT_TARGETS.contains(unit))
    }

    /// Of a held unit with these starters: a unit that runs after a boot, and pulls it in with each of its restarts.
    /// Nothing restarts a target.
    pub fn restarter<'a>(&'a self, starters: &'a [String]) -> Option<&'a str> {
        let is_target = |unit: &str| unit.ends_with(".target");
        let reached = self.upwards(starters.iter().map(String::as_str).collect(), is_target);
        reached.into_iter().find(|unit| !is_target(unit) && self.starts_at_boot(unit))
    }

    /// These units and their starters in turn, as far as the units pass `goes_on`.
    fn upwards<'a>(&'a self, mut pending: Vec<&'a str>, goes_on: impl Fn(&str) -> bool) -> BTreeSet<&'a str> {
        let mut seen = BTreeSet::new();
        while let Some(unit) = pending.pop() {
            if seen.insert(unit) && goes_on(unit) {
                pending.extend(self.of.get(unit).into_iter().flatten().map(String::as_str));
            }
        }
        seen
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_chain_from_a_boot_target_counts() {
        let units = [
            ("proxy.service", "WantedBy=sites.target"),
            ("sites.target", "RequiredBy=multi-user.target"),
            ("proxy.socket", "RequiredBy=proxy.service"),
            ("a.service", "BoundBy=b.service\nAfter=multi-user.target"),
            ("b.service", "WantedBy=a.service"),
        ];
        let of = units.map(|(unit, text)| (unit.to_owned(), starters_in(text))).into();
        let mut all = Starters { of, held: BTreeSet::new() };
        assert!(all.starts_at_boot("proxy.service"));
        assert!(!all.starts_at_boot("a.service"));

        let starters = ["sites.target", "proxy.service"].map(str::to_owned);
        assert_eq!(all.restarter(&starters), Some("proxy.service"));
        all.held.insert("proxy.service".to_owned());
        assert_eq!(all.restarter(&starters), None);
        assert!(all.starts_at_boot("proxy.socket"));
    }
}
