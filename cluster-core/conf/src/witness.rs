//! Reads the section `quorum.device`, which configures the witness, and derives the timeouts that depend on it.

use crate::settings::parse_bool;
use crate::{Conf, Problem, Section, Severity, TieBreaker};
use std::ops::RangeInclusive;

/// The heartbeat intervals that corosync-qnetd accepts. The shortest is our default.
const HEARTBEAT_RANGE_MS: RangeInclusive<u64> = 1000..=120_000;
const TIMEOUT_RANGE_MS: RangeInclusive<u64> = 1..=u32::MAX as u64;
/// The time allowed for the witness's decision and the view that follows it.
const DECISION_MS: u64 = 500;
/// The limit of `exec_*` commands in the heuristics.
const COMMANDS_MAX: usize = 32;
const HEURISTICS_INTERVAL_MIN_MS: u64 = 1000;

const DEFAULT_PORT: u16 = 5403;
const DEFAULT_CONNECT_TIMEOUT_MS: u64 = 8000;
const DEFAULT_SYNC_TIMEOUT_MS: u64 = 30_000;
/// corosync-qdevice's default for `timeout`. Only the defaults of the heuristics are derived from it.
const QDEVICE_TIMEOUT_MS: u64 = 10_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Algorithm {
    FiftyFiftySplit,
    LastManStanding,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tls {
    Off,
    /// TLS is used if the witness offers it.
    On,
    Required,
}

/// The validated settings of the quorum device.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Witness {
    pub host: String,
    pub port: u16,
    /// 4 or 6; `None` for either.
    pub ip_version: Option<u8>,
    pub tls: Tls,
    /// Always less than the sum of the nodes' votes, so that a complete cluster has quorum without the witness.
    pub votes: u32,
    pub algorithm: Algorithm,
    /// A `Nodes` list has exactly one entry.
    pub tie_breaker: TieBreaker,
    /// `keep_active_partition_tie_breaker`: in a tie, the partition that has the vote keeps it.
    pub keep_active: bool,
    /// The witness drops a node that is silent for 1.5 times this.
    pub heartbeat_ms: u64,
    pub connect_timeout_ms: u64,
    /// `None` if heuristics are off or have no command.
    pub heuristics: Option<Heuristics>,
}

/// Commands whose success makes the witness prefer this node's partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Heuristics {
    pub commands: Vec<String>,
    /// The timeout of the run after a membership change.
    pub sync_timeout_ms: u64,
    /// The timeout of regular runs.
    pub timeout_ms: u64,
    /// The interval of regular runs; `None` if there are none.
    pub interval_ms: Option<u64>,
}

impl Witness {
    /// The longest that a node counts a vote after it is cut off from the witness.
    pub fn lease_ms(&self) -> u64 {
        self.heartbeat_ms + self.heartbeat_ms / 4
    }

    /// The longest that a node keeps its resources while it waits for the vote, from when it notices that it needs one.
    /// The other side may notice a `token` later; a restarted witness gets one lease to return and one to be trusted.
    pub fn vote_wait_ms(&self, token_ms: u64) -> u64 {
        let heuristics = self.heuristics.as_ref().map_or(0, |heuristics| heuristics.sync_timeout_ms);
        token_ms.max(2 * self.lease_ms()).saturating_add(DECISION_MS + heuristics)
    }
}

impl Conf {
    /// `None` without a quorum device, or with one that has a [problem](Conf::witness_problem).
    pub fn witness(&self) -> Option<Witness> {
        read(self, self.device()?).ok()
    }

    /// The reason why the embedded engine cannot use the configured quorum device.
    pub fn witness_problem(&self) -> Option<Problem> {
        let device = self.device()?;
        let message = format!("the quorum device cannot be used: {}", read(self, device).err()?);
        Some(Problem {
            severity: Severity::Error,
            line: Some(device.line()).filter(|line| *line > 0),
            message,
        })
    }

    fn device(&self) -> Option<&Section> {
        self.root().sections("quorum").flat_map(|quorum| quorum.sections("device")).last()
    }
}

/// The options of all sections of one name.
struct Options<'a>(std::collections::BTreeMap<&'a str, &'a str>);

impl<'a> Options<'a> {
    fn collect_from(sections: impl IntoIterator<Item = &'a Section>) -> Self {
        Options(
            sections.into_iter().flat_map(Section::pairs).filter(|(_, value)| !value.is_empty()).collect(),
        )
    }

    /// Parses an option; `Ok(None)` if it is not set. `expected` describes the valid values for the error message.
    fn get<T>(
        &self,
        key: &str,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>, String> {
        let invalid = |value: &str| format!("`{key}` must be {expected}, it is `{}`", value.escape_debug());
        self.0.get(key).map(|value| parse(value).ok_or_else(|| invalid(value))).transpose()
    }

    fn number(&self, key: &str, range: RangeInclusive<u64>) -> Result<Option<u64>, String> {
        let expected = format!("a number from {} to {}", range.start(), range.end());
        self.get(key, &expected, |value| value.parse().ok().filter(|number| range.contains(number)))
    }
}

fn read(conf: &Conf, section: &Section) -> Result<Witness, String> {
    let settings = conf.settings();
    let (device, net) = (Options::collect_from([section]), Options::collect_from(section.sections("net")));
    device.get("model", "`net`", |model| (model == "net").then_some(()))?.ok_or("`model` is missing")?;
    let host = net.0.get("host").ok_or("`host` is missing in its section `net`")?;
    let quorum = &settings.quorum;
    for (is_violated, text) in [
        (settings.cluster_name.is_none(), "it needs `cluster_name`"),
        (settings.nodes.is_empty(), "it needs a nodelist"),
        (quorum.provider.is_none(), "it needs `provider: corosync_votequorum`"),
        (quorum.two_node, "it conflicts with `two_node`; remove one of the two"),
        (quorum.last_man_standing, "it conflicts with `last_man_standing`; remove one of the two"),
        (quorum.auto_tie_breaker.is_some(), "it conflicts with `auto_tie_breaker`; remove one of the two"),
    ] {
        if is_violated {
            return Err(text.to_owned());
        }
    }
    let algorithm = net.get("algorithm", "`ffsplit` or `lms`", |name| match name {
        "ffsplit" => Some(Algorithm::FiftyFiftySplit),
        "lms" => Some(Algorithm::LastManStanding),
        _ => None,
    })?;
    let algorithm = algorithm.unwrap_or(Algorithm::FiftyFiftySplit);
    let tls = net.get("tls", "`on`, `off` or `required`", |value| match value {
        "required" => Some(Tls::Required),
        _ => parse_bool(value).map(|on| if on { Tls::On } else { Tls::Off }),
    })?;
    let tie_breaker = net.get("tie_breaker", "`lowest`, `highest` or a node ID", |value| match value {
        "lowest" => Some(TieBreaker::Lowest),
        "highest" => Some(TieBreaker::Highest),
        id => id.parse().ok().filter(|id| *id > 0).map(|id| TieBreaker::Nodes(vec![id])),
    })?;
    let ip_version = net
        .get("force_ip_version", "0, 4 or 6", |value| value.parse().ok().filter(|v| [0, 4, 6].contains(v)))?;
    let votes_max =
        settings.nodes.iter().fold(0u32, |sum, node| sum.saturating_add(node.votes)).saturating_sub(1);
    let default_votes = if algorithm == Algorithm::FiftyFiftySplit { 1 } else { votes_max };
    let timeout = device.number("timeout", TIMEOUT_RANGE_MS)?;
    let sync_timeout = device.number("sync_timeout", TIMEOUT_RANGE_MS)?.unwrap_or(DEFAULT_SYNC_TIMEOUT_MS);
    // The inverse of `Witness::lease_ms`, so that the lease equals `timeout`.
    let heartbeat =
        |timeout: u64| (timeout * 4 / 5).clamp(*HEARTBEAT_RANGE_MS.start(), *HEARTBEAT_RANGE_MS.end());
    Ok(Witness {
        host: (*host).to_owned(),
        port: net.number("port", 1..=65_535)?.map_or(DEFAULT_PORT, |port| port as u16),
        ip_version: ip_version.filter(|version| *version != 0),
        tls: tls.unwrap_or(Tls::On),
        votes: device.number("votes", 0..=65_535)?.map_or(default_votes, |votes| votes as u32).min(votes_max),
        algorithm,
        tie_breaker: tie_breaker.unwrap_or_default(),
        keep_active: net
            .get("keep_active_partition_tie_breaker", "`on` or `off`", parse_bool)?
            .unwrap_or(true),
        heartbeat_ms: heartbeat(timeout.unwrap_or(0)),
        connect_timeout_ms: net
            .number("connect_timeout", HEARTBEAT_RANGE_MS)?
            .unwrap_or(DEFAULT_CONNECT_TIMEOUT_MS),
        heuristics: heuristics(section, timeout.unwrap_or(QDEVICE_TIMEOUT_MS), sync_timeout)?,
    })
}

fn heuristics(device: &Section, timeout: u64, sync_timeout: u64) -> Result<Option<Heuristics>, String> {
    let options = Options::collect_from(device.sections("heuristics"));
    // `sync` runs the heuristics only after membership changes; `on` also runs them regularly.
    let mode =
        |mode: &str| if mode == "sync" { Some((true, false)) } else { parse_bool(mode).map(|on| (on, on)) };
    let (is_on, is_regular) = options.get("mode", "`on`, `sync` or `off`", mode)?.unwrap_or_default();
    let commands = options.0.iter().filter(|(key, _)| key.starts_with("exec_"));
    let heuristics = Heuristics {
        commands: commands.map(|(_, command)| (*command).to_owned()).collect(),
        sync_timeout_ms: options.number("sync_timeout", TIMEOUT_RANGE_MS)?.unwrap_or(sync_timeout / 2),
        timeout_ms: options.number("timeout", TIMEOUT_RANGE_MS)?.unwrap_or(timeout / 2),
        interval_ms: is_regular.then_some(
            options
                .number("interval", TIMEOUT_RANGE_MS)?
                .unwrap_or(3 * timeout)
                .max(HEURISTICS_INTERVAL_MIN_MS),
        ),
    };
    if heuristics.commands.len() > COMMANDS_MAX {
        return Err(format!("it has more than {COMMANDS_MAX} heuristics"));
    }
    Ok(Some(heuristics).filter(|heuristics| is_on && !heuristics.commands.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conf(nodes: u32, [quorum, device, net]: [&str; 3]) -> Conf {
        let node = |id| format!("node {{\nnodeid: {id}\nring0_addr: n{id}\n}}\n");
        let nodes: Vec<String> = (1..=nodes).map(node).collect();
        let text = format!(
            "totem {{\ncluster_name: c\n}}\nnodelist {{\n{}}}\nquorum {{\nprovider: corosync_votequorum\n{quorum}\n\
             device {{\nmodel: net\n{device}\nnet {{\nhost: q\n{net}\n}}\n}}\n}}\n",
            nodes.concat()
        );
        Conf::parse(&text).unwrap()
    }

    #[test]
    fn times_follow_from_the_timeout_and_the_heuristics() {
        let times = |device| {
            let witness = conf(2, ["", device, ""]).witness().unwrap();
            (witness.heartbeat_ms, witness.lease_ms(), witness.vote_wait_ms(1000))
        };
        assert_eq!(times(""), (1000, 1250, 3000));
        assert_eq!(times("timeout: 2000"), (1600, 2000, 4500));
        assert_eq!(times("heuristics {\nmode: sync\nexec_a: /bin/true\n}").2, 18_000);
        assert_eq!(times("heuristics {\nmode: off\nexec_a: /bin/true\n}").2, 3000);
    }

    #[test]
    fn the_device_has_fewer_votes_than_the_nodes() {
        let votes = |nodes, device, net| conf(nodes, ["", device, net]).witness().unwrap().votes;
        assert_eq!([votes(4, "", ""), votes(4, "", "algorithm: lms")], [1, 3]);
        assert_eq!([votes(2, "votes: 9", ""), votes(1, "votes: 1", "")], [1, 0]);
    }

    #[test]
    fn an_unusable_device_is_refused_with_the_cause() {
        for (options, cause) in [
            (["two_node: 1", "", ""], "`two_node`"),
            (["", "model: disk", ""], "`disk`"),
            (["", "timeout: soon", ""], "`soon`"),
            (["", "", "port: 70000"], "`port`"),
            (["", "", "algorithm: test"], "`algorithm`"),
        ] {
            let conf = conf(2, options);
            assert!(conf.unsafe_since(&Conf::new()).unwrap().message.contains(cause), "{cause}");
            assert_eq!((conf.witness(), conf.unsafe_since(&conf)), (None, None));
        }
    }
}
