//! Cluster options (Pacemaker Explained, "Cluster Options").

use super::{INFINITY, Values};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum NoQuorum {
    #[default]
    Stop,
    Freeze,
    Ignore,
    Demote,
    Fence,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum PlacementStrategy {
    #[default]
    Default,
    Utilization,
    Balanced,
    Minimal,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum HealthStrategy {
    #[default]
    None,
    MigrateOnRed,
    OnlyGreen,
    Progressive,
    Custom,
}

#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// Every property as it is written, for those that have no field.
    pub properties: Values,
    pub symmetric: bool,
    pub maintenance: bool,
    pub stop_all: bool,
    pub no_quorum: NoQuorum,
    pub placement: PlacementStrategy,
    pub health: HealthStrategy,
    /// What `red`, `yellow` and `green` count under the strategy.
    pub red: i32,
    pub yellow: i32,
    pub green: i32,
    pub health_base: i32,
    pub fencing: bool,
    /// `reboot` or `off`.
    pub fencing_action: &'static str,
    pub fencing_timeout_ms: u64,
    pub concurrent_fencing: bool,
    pub startup_fencing: bool,
    pub have_watchdog: bool,
    pub priority_fencing_delay_ms: u64,
    pub fence_remote_without_quorum: bool,
    /// How long a member may take to start its cluster program before it is fenced; 0 is for ever.
    pub node_pending_timeout_s: i64,
    pub startup_probes: bool,
    pub start_failure_is_fatal: bool,
    pub stop_removed_resources: bool,
    pub cancel_removed_actions: bool,
    pub shutdown_lock: bool,
    /// 0 is no limit.
    pub shutdown_lock_limit_s: i64,
    pub cluster_delay_ms: u64,
    pub batch_limit: u32,
    pub migration_limit: Option<u32>,
}

impl Settings {
    pub fn property(&self, name: &str) -> Option<&str> {
        self.properties.get(name).map(|value| value.as_str())
    }

    /// A score as it may be written anywhere: a number, an infinity or a colour of node health.
    pub fn score(&self, text: &str) -> Option<i32> {
        let colours = [("red", self.red), ("yellow", self.yellow), ("green", self.green)];
        let colour = colours.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(text));
        let score = colour.map(|(_, score)| score).or_else(|| Some(rhapsody_cib::Score::read(text)?.0));
        score.map(|score| score.clamp(-INFINITY, INFINITY))
    }
}
