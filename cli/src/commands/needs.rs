//! What the host of a list must know for each command. One that is not named here needs the state of the whole cluster.

use super::{find_noun, longest_match};
use crate::client::Need;
use crate::options::Options;

const EXCEPTIONS: &[(Need, &[&str])] = &[
    (Need::Backup, &["config backup"]),
    (Need::Nodes, &["cluster start", "cluster stop", "cluster enable", "cluster disable"]),
    (
        Need::NamedView,
        &[
            "log",
            "status",
            "status status",
            "status cluster",
            "status corosync",
            "status failover",
            "status nodes",
            "status pcsd",
            "status quorum",
            "status resources",
            "status xml",
        ],
    ),
    (
        Need::View,
        &[
            "cluster check",
            "cluster engine",
            "cluster pcsd-status",
            "cluster reboot status",
            "cluster report",
            "cluster status",
            "dr status",
            "pcsd status",
            "quorum device status",
            "quorum status",
            "resource",
            "resource diagnose",
            "resource logs",
            "resource status",
            "resource why",
            "status services",
            "stonith",
            "stonith history",
            "stonith history show",
            "stonith sbd status",
            "stonith status",
        ],
    ),
];

/// The noun and the verb that the words begin with, in their first spelling.
pub fn command_of(words: &[String]) -> Option<String> {
    let (name, rest) = words.split_first()?;
    let noun = find_noun(name)?;
    Some(longest_match(noun, rest)?.0.command(noun))
}

pub fn of(words: &[String]) -> Need {
    let command = command_of(words).unwrap_or_default();
    EXCEPTIONS
        .iter()
        .find(|(_, commands)| commands.contains(&command.as_str()))
        .map_or(Need::Cluster, |(need, _)| *need)
}

/// The table of the status has the quorum in its first line, so it needs no note about its node unless that is in doubt.
pub fn for_reader(words: &[String], options: &Options) -> Need {
    let is_table = words == ["status"] && super::status::glance::is_wanted(options);
    if is_table { Need::View } else { of(words) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn each_exception_is_a_command_and_none_is_for_scripts() {
        for command in EXCEPTIONS.iter().flat_map(|(_, commands)| *commands) {
            assert_eq!(command_of(&words(command)).as_deref(), Some(*command));
        }
        for line in
            ["status query resource a exists", "status wait", "config export", "cluster cib", "plan a"]
        {
            assert_eq!(of(&words(line)), Need::Cluster, "{line}");
        }
    }
}
