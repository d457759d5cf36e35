//! Where the engines differ. Commands and the switch refuse by this table.

use crate::{EngineError, EngineKind, Result};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    QuorumDevice,
    WatchdogFencing,
    /// Guest nodes too.
    RemoteNodes,
    Bundles,
    /// For programs that link Corosync's libraries, such as DLM.
    CorosyncApi,
    /// A corosync.conf without a nodelist.
    NodeDiscovery,
}

impl Feature {
    pub fn description(self) -> &'static str {
        match self {
            Feature::QuorumDevice => "quorum devices",
            Feature::WatchdogFencing => "watchdog fencing (sbd)",
            Feature::RemoteNodes => "remote and guest nodes",
            Feature::Bundles => "bundles",
            Feature::CorosyncApi => "DLM and cluster file systems",
            Feature::NodeDiscovery => "clusters without a nodelist",
        }
    }
}

#[derive(Debug)]
pub struct Capabilities {
    /// For display, and for choosing the engine of a new node. Decide nothing else by it.
    pub engine: EngineKind,
    pub features: &'static [Feature],
    /// Quorum devices and watchdog fencing need the systemd units `corosync-qdevice` and `sbd`.
    pub external_daemons: bool,
    /// Every setting takes effect, also those that `rhapsody_options` lists as unsupported.
    pub all_settings: bool,
    /// Membership passes a token around, so its timeout has to grow with the number of nodes.
    pub token_ring: bool,
    pub nodes_max: Option<usize>,
}

const EMBEDDED: Capabilities = Capabilities {
    engine: EngineKind::Embedded,
    features: &[Feature::NodeDiscovery],
    external_daemons: false,
    all_settings: false,
    token_ring: false,
    nodes_max: Some(32),
};

const PACEMAKER: Capabilities = Capabilities {
    engine: EngineKind::Pacemaker,
    features: &[
        Feature::QuorumDevice,
        Feature::WatchdogFencing,
        Feature::RemoteNodes,
        Feature::Bundles,
        Feature::CorosyncApi,
    ],
    external_daemons: true,
    all_settings: true,
    token_ring: true,
    nodes_max: None,
};

impl Capabilities {
    pub fn of(engine: EngineKind) -> &'static Capabilities {
        match engine {
            EngineKind::Embedded => &EMBEDDED,
            EngineKind::Pacemaker => &PACEMAKER,
        }
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    pub fn require(&self, feature: Feature) -> Result<()> {
        if self.has(feature) { Ok(()) } else { Err(EngineError::Unsupported(self.engine, feature)) }
    }
}
