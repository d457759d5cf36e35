//! What systemd knows of the units of the services.

use super::processes::{TICK_MS, zero_ms};
use super::{programs, settings};
use rhapsody_cib::boolean;
use rhapsody_node::KILL_LEFTOVERS;
use rhapsody_readiness::Candidate;
use std::collections::BTreeMap;
use std::ops::Range;

const PROPERTIES: &str = "--property=Id,FragmentPath,DropInPaths,Requires,BindsTo,StateDirectory,CacheDirectory,\
    LogsDirectory,RuntimeDirectory,EnvironmentFiles,ActiveState,ReloadResult,InactiveExitTimestampMonotonic,\
    ActiveEnterTimestampMonotonic,StateChangeTimestampMonotonic";
const DIRECTORIES: [(&str, &str); 4] =
    [("State", "/var/lib"), ("Cache", "/var/cache"), ("Logs", "/var/log"), ("Runtime", "/run")];

/// Times are in milliseconds since 1970.
#[derive(Default)]
pub struct Unit {
    /// The unit file and the drop-ins.
    pub files: Vec<String>,
    pub environment: Vec<String>,
    /// The names of the units that it requires.
    pub required: Vec<String>,
    /// The directories that systemd creates for it.
    pub directories: Vec<String>,
    pub starting_ms: Range<i64>,
    /// The end of its start, or of its last reload unless that has failed.
    pub loaded_ms: Option<i64>,
}

/// The unit of each resource that is one, by the resource's id.
pub fn units(candidates: &[Candidate]) -> BTreeMap<String, Unit> {
    let candidates: Vec<&Candidate> = candidates.iter().filter(|it| it.agent.class != "ocf").collect();
    let names: Vec<String> = candidates.iter().map(|candidate| unit_name(candidate)).collect();
    let output = programs::output("systemctl", &["show", PROPERTIES], &names).unwrap_or_default();
    let zero_ms = zero_ms(rustix::time::ClockId::Monotonic);
    let blocks = pair_with_properties(candidates, &output).into_iter();
    blocks.map(|(candidate, block)| (candidate.id.clone(), Unit::parse(block, zero_ms))).collect()
}

impl Unit {
    fn parse(block: &str, zero_ms: i64) -> Unit {
        let properties: BTreeMap<&str, &str> =
            block.lines().filter_map(|line| line.split_once('=')).collect();
        let get = |name: &str| properties.get(name).copied().unwrap_or_default();
        let time = |name: &str| {
            zero_ms + get(&format!("{name}TimestampMonotonic")).parse::<i64>().unwrap_or(0) / 1000
        };
        let directories = DIRECTORIES.iter().flat_map(|(kind, root)| {
            get(&format!("{kind}Directory")).split_whitespace().map(move |name| format!("{root}/{name}"))
        });
        let paths = |name: &'static str| {
            let lines = block.lines().filter(move |line| line.starts_with(name));
            lines.flat_map(|line| settings::named_paths(line, None)).map(|named| named.path)
        };
        let is_loaded = get("ActiveState") == "active" && get("ReloadResult") == "success";
        Unit {
            files: paths("FragmentPath").chain(paths("DropInPaths")).collect(),
            environment: paths("EnvironmentFiles").collect(),
            required: ["Requires", "BindsTo"]
                .iter()
                .flat_map(|it| get(it).split_whitespace())
                .map(str::to_owned)
                .collect(),
            directories: directories.collect(),
            // The time of a file lags by up to a tick of the kernel.
            starting_ms: time("InactiveExit") - TICK_MS..time("ActiveEnter") + 1,
            loaded_ms: is_loaded.then(|| time("StateChange")),
        }
    }
}

/// Pairs the units with their blocks in the output of `systemctl show`. Returns nothing if a block is missing, because
/// they are matched by position.
pub fn pair_with_properties<'a>(units: Vec<&'a Candidate>, output: &'a str) -> Vec<(&'a Candidate, &'a str)> {
    let blocks: Vec<&str> = output.trim().split("\n\n").collect();
    if blocks.len() != units.len() {
        return Vec::new();
    }
    units.into_iter().zip(blocks).collect()
}

/// The name of a resource's unit. It is a service unless the agent's name has another suffix.
pub fn unit_name(candidate: &Candidate) -> String {
    rhapsody_agents_run::units::full_name(&candidate.agent.name)
}

/// Whether the processes that the unit leaves behind are to end with its stop.
pub fn wants_leftovers_killed(candidate: &Candidate) -> bool {
    let setting = candidate.meta.iter().find(|(name, _)| name == KILL_LEFTOVERS);
    candidate.is_single
        && setting.is_none_or(|(_, value)| boolean::parse(value) == Some(true))
        && !rhapsody_agents_run::units::keeps_leftovers(&unit_name(candidate))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_reload_that_has_succeeded_counts() {
        let block =
            "ActiveState=active\nStateDirectory=a b/c\nStateChangeTimestampMonotonic=7000\nReloadResult=";
        let [good, bad] =
            ["success", "exit-code"].map(|result| Unit::parse(&format!("{block}{result}"), 100));
        assert_eq!((good.loaded_ms, bad.loaded_ms), (Some(107), None));
        assert_eq!(good.directories, ["/var/lib/a", "/var/lib/b/c"]);
    }

    #[test]
    fn any_text_gives_directories_below_the_roots() {
        for text in super::super::random_texts(&["StateDirectory", "=", "\n", " ", "é", "/", "9999999999"]) {
            assert!(Unit::parse(&text, 0).directories.iter().all(|path| path.starts_with("/var/lib/")));
        }
    }
}
