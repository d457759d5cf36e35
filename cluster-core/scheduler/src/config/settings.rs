//! Cluster options (Pacemaker Explained, "Cluster Options").

use super::{INFINITY, Values, present_values};
use crate::{Input, Issue};
use rhapsody_cib::{ClusterOptions, Score, boolean, duration, number};

/// The end of `dc-version` in a Rhapsody cluster.
const RHAPSODY_VERSION_SUFFIX: &str = "-rhapsody";

/// The values of `no-quorum-policy`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum NoQuorum {
    #[default]
    Stop,
    Freeze,
    Ignore,
    Demote,
    Fence,
}

/// The values of `placement-strategy`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum PlacementStrategy {
    #[default]
    Default,
    Utilization,
    Balanced,
    Minimal,
}

/// The values of `node-health-strategy`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum HealthStrategy {
    #[default]
    None,
    MigrateOnRed,
    OnlyGreen,
    Progressive,
    Custom,
}

/// The cluster options that the scheduler uses, with their defaults applied.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// The options that are needed as text; see [`Settings::property`].
    pub properties: Values,
    /// Whether remote and guest nodes exist. A Rhapsody cluster has no client for Pacemaker Remote, so it treats
    /// connections as ordinary resources. Otherwise their unreachable nodes would hold up the other resources.
    pub remote_nodes: bool,
    /// `symmetric-cluster`.
    pub symmetric: bool,
    /// `maintenance-mode`.
    pub maintenance: bool,
    /// `stop-all-resources`.
    pub stop_all: bool,
    pub no_quorum: NoQuorum,
    pub placement: PlacementStrategy,
    pub health: HealthStrategy,
    /// The scores of `red`, `yellow` and `green` under the health strategy.
    pub red: i32,
    pub yellow: i32,
    pub green: i32,
    /// `node-health-base`; 0 unless the strategy is `progressive`.
    pub health_base: i32,
    /// `fencing-enabled`, also known as `stonith-enabled`.
    pub fencing: bool,
    /// `reboot` or `off`.
    pub fencing_action: &'static str,
    pub fencing_timeout_ms: u64,
    pub concurrent_fencing: bool,
    pub startup_fencing: bool,
    pub have_watchdog: bool,
    pub priority_fencing_delay_ms: u64,
    pub fence_remote_without_quorum: bool,
    /// How long a member may take to start its controller before it is fenced; 0 means no limit.
    pub node_pending_timeout_s: i64,
    /// `enable-startup-probes`.
    pub startup_probes: bool,
    pub start_failure_is_fatal: bool,
    pub stop_removed_resources: bool,
    pub cancel_removed_actions: bool,
    pub shutdown_lock: bool,
    /// 0 means no limit.
    pub shutdown_lock_limit_s: i64,
    pub cluster_delay_ms: u64,
    /// 0 means no limit.
    pub batch_limit: u32,
    /// `None` means no limit.
    pub migration_limit: Option<u32>,
}

impl Settings {
    /// The configured text of `cluster-name`, `cluster-delay`, `dc-version` or `fencing-timeout`.
    pub fn property(&self, name: &str) -> Option<&str> {
        self.properties.get(name).map(|value| value.as_str())
    }

    /// Whether the DC runs Pacemaker 1 or 2, so that the history reflects the defaults of those versions.
    pub(crate) fn predates_pacemaker_3(&self) -> bool {
        let version =
            self.property("dc-version").filter(|version| !version.ends_with(RHAPSODY_VERSION_SUFFIX));
        version.is_some_and(|version| version.starts_with("1.") || version.starts_with("2."))
    }

    /// Parses a score: a number, an infinity or a colour of node health.
    pub fn score(&self, text: &str) -> Option<i32> {
        let colours = [("red", self.red), ("yellow", self.yellow), ("green", self.green)];
        let colour = colours.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(text));
        let score = colour.map(|(_, score)| score).or_else(|| Some(Score::read(text)?.0));
        score.map(|score| score.clamp(-INFINITY, INFINITY))
    }

    pub(super) fn read(input: &Input, issues: &mut Vec<Issue>) -> Settings {
        let doc = input.doc;
        let sets: Vec<_> =
            input.entries("crm_config").filter(|&e| doc.name(e) == "cluster_property_set").collect();
        let options = ClusterOptions::of_sets(doc, &sets, &input.rule_context());
        let dc_version = options.configured("dc-version").unwrap_or_default();
        let mut reader = OptionReader { options: &options, issues };

        let fencing = reader.flag("fencing-enabled");
        let health = reader.choice("node-health-strategy", HEALTH_STRATEGIES);
        let ColourScores { red, yellow, green } = colour_scores(&mut reader, health);
        Settings {
            properties: present_values(TEXT_PROPERTIES.map(|name| (name, options.configured(name)))),
            remote_nodes: !dc_version.ends_with(RHAPSODY_VERSION_SUFFIX),
            symmetric: reader.flag("symmetric-cluster"),
            maintenance: reader.flag("maintenance-mode"),
            stop_all: reader.flag("stop-all-resources"),
            no_quorum: no_quorum_policy(input, &mut reader, fencing),
            placement: reader.choice("placement-strategy", PLACEMENT_STRATEGIES),
            health,
            red,
            yellow,
            green,
            health_base: if health == HealthStrategy::Progressive {
                reader.score("node-health-base")
            } else {
                0
            },
            fencing,
            fencing_action: reader.choice("fencing-action", FENCING_ACTIONS),
            fencing_timeout_ms: reader.duration_ms("fencing-timeout"),
            concurrent_fencing: reader.flag("concurrent-fencing"),
            startup_fencing: reader.flag("startup-fencing"),
            have_watchdog: reader.flag("have-watchdog"),
            priority_fencing_delay_ms: reader.duration_ms("priority-fencing-delay"),
            fence_remote_without_quorum: reader.flag("fence-remote-without-quorum"),
            node_pending_timeout_s: reader.duration_s("node-pending-timeout"),
            startup_probes: reader.flag("enable-startup-probes"),
            start_failure_is_fatal: reader.flag("start-failure-is-fatal"),
            stop_removed_resources: reader.flag("stop-removed-resources"),
            cancel_removed_actions: reader.flag("cancel-removed-actions"),
            shutdown_lock: reader.flag("shutdown-lock"),
            shutdown_lock_limit_s: reader.duration_s("shutdown-lock-limit"),
            cluster_delay_ms: reader.duration_ms("cluster-delay"),
            batch_limit: reader.limit("batch-limit").unwrap_or(0),
            migration_limit: reader.limit("migration-limit"),
        }
    }
}

/// Properties whose text goes into node attributes or into the graph, or selects a default.
const TEXT_PROPERTIES: [&str; 4] = ["cluster-name", "cluster-delay", "dc-version", "fencing-timeout"];

const HEALTH_STRATEGIES: &[(&str, HealthStrategy)] = &[
    ("none", HealthStrategy::None),
    ("migrate-on-red", HealthStrategy::MigrateOnRed),
    ("only-green", HealthStrategy::OnlyGreen),
    ("progressive", HealthStrategy::Progressive),
    ("custom", HealthStrategy::Custom),
];
const PLACEMENT_STRATEGIES: &[(&str, PlacementStrategy)] = &[
    ("default", PlacementStrategy::Default),
    ("utilization", PlacementStrategy::Utilization),
    ("balanced", PlacementStrategy::Balanced),
    ("minimal", PlacementStrategy::Minimal),
];
const FENCING_ACTIONS: &[(&str, &str)] = &[("reboot", "reboot"), ("off", "off"), ("poweroff", "off")];
const NO_QUORUM_POLICIES: &[(&str, NoQuorum)] = &[
    ("stop", NoQuorum::Stop),
    ("freeze", NoQuorum::Freeze),
    ("ignore", NoQuorum::Ignore),
    ("demote", NoQuorum::Demote),
    ("fence", NoQuorum::Fence),
    ("suicide", NoQuorum::Fence),
];

/// The scores that the values of node health attributes stand for.
struct ColourScores {
    red: i32,
    yellow: i32,
    green: i32,
}

fn colour_scores(reader: &mut OptionReader, strategy: HealthStrategy) -> ColourScores {
    match strategy {
        HealthStrategy::None => ColourScores { red: 0, yellow: 0, green: 0 },
        HealthStrategy::MigrateOnRed => ColourScores { red: -INFINITY, yellow: 0, green: 0 },
        HealthStrategy::OnlyGreen => ColourScores { red: -INFINITY, yellow: -INFINITY, green: 0 },
        HealthStrategy::Progressive | HealthStrategy::Custom => ColourScores {
            red: reader.score("node-health-red"),
            yellow: reader.score("node-health-yellow"),
            green: reader.score("node-health-green"),
        },
    }
}

/// A partition fences itself only if it can, and only if it has had quorum. Otherwise no cluster would ever form.
fn no_quorum_policy(input: &Input, reader: &mut OptionReader, fencing: bool) -> NoQuorum {
    let is_flag_set = |name| input.doc.attr(input.doc.root(), name).is_some_and(boolean::is_true);
    match reader.choice("no-quorum-policy", NO_QUORUM_POLICIES) {
        NoQuorum::Fence if !fencing => {
            let text = "no-quorum-policy counts as 'stop': nodes cannot be fenced while fencing is disabled";
            reader.issues.push(Issue::warning("no-quorum-policy", text.to_owned()));
            NoQuorum::Stop
        }
        NoQuorum::Fence if !is_flag_set("have-quorum") && !is_flag_set("no-quorum-panic") => NoQuorum::Stop,
        policy => policy,
    }
}

/// Reads through [`ClusterOptions`], which has the names and defaults, and reports invalid values.
struct OptionReader<'a> {
    options: &'a ClusterOptions<'a>,
    issues: &'a mut Vec<Issue>,
}

impl OptionReader<'_> {
    fn parsed<T>(&mut self, name: &str, parse: impl Fn(&str) -> Option<T>) -> Option<T> {
        if let Some(text) = self.options.configured(name).filter(|text| parse(text).is_none()) {
            let text =
                format!("Cluster option '{name}' has its default value because '{text}' is not valid for it");
            self.issues.push(Issue::warning(name, text));
        }
        self.options.parsed(name, parse)
    }

    fn flag(&mut self, name: &str) -> bool {
        self.parsed(name, boolean::parse).unwrap_or_default()
    }

    fn duration_ms(&mut self, name: &str) -> u64 {
        self.parsed(name, duration::parse_ms).unwrap_or_default()
    }

    fn duration_s(&mut self, name: &str) -> i64 {
        (self.duration_ms(name) / 1000) as i64
    }

    fn score(&mut self, name: &str) -> i32 {
        self.parsed(name, Score::read).unwrap_or_default().0
    }

    /// A negative number means no limit.
    fn limit(&mut self, name: &str) -> Option<u32> {
        self.parsed(name, number::integer).and_then(|limit| limit.try_into().ok())
    }

    /// Falls back to the first of `choices`.
    fn choice<T: Copy>(&mut self, name: &str, choices: &[(&str, T)]) -> T {
        let chosen =
            self.parsed(name, |text| choices.iter().find(|(word, _)| word.eq_ignore_ascii_case(text)));
        chosen.unwrap_or(&choices[0]).1
    }
}
