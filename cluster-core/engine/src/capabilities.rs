//! The differences between the engines. Commands and the engine switch use this table to refuse unsupported features.

use crate::{EngineError, EngineKind, Result};

/// A feature that not every engine supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    QuorumDevice,
    WatchdogFencing,
    /// Remote nodes and guest nodes.
    RemoteNodes,
    Bundles,
    /// Corosync's client libraries, which programs such as DLM link.
    CorosyncApi,
    /// A corosync.conf without a nodelist.
    NodeDiscovery,
    /// Resources of the classes `nagios` and `upstart`.
    LegacyAgents,
}

impl Feature {
    /// The name of the feature in messages.
    pub fn description(self) -> &'static str {
        match self {
            Feature::QuorumDevice => "quorum devices",
            Feature::WatchdogFencing => "watchdog fencing (sbd)",
            Feature::RemoteNodes => "remote and guest nodes",
            Feature::Bundles => "bundles with a primitive",
            Feature::CorosyncApi => "DLM and cluster file systems",
            Feature::LegacyAgents => "nagios and upstart resources",
            Feature::NodeDiscovery => "clusters without a nodelist",
        }
    }
}

/// The features and limits of one engine.
#[derive(Debug)]
pub struct Capabilities {
    /// Use this only for display and to choose the engine of a new node. Base other decisions on the other fields.
    pub engine: EngineKind,
    pub features: &'static [Feature],
    /// Quorum devices and watchdog fencing need the systemd units `corosync-qdevice` and `sbd`.
    pub external_daemons: bool,
    /// Every setting takes effect, also those that `rhapsody_options` lists as unsupported.
    pub all_settings: bool,
    /// Membership passes a token around, so its timeout has to grow with the number of nodes.
    pub token_ring: bool,
    /// Tabs and line breaks in values are stored unchanged.
    pub keeps_whitespace: bool,
    /// Whether commands need a running pcsd. If not, the cluster may run without it, and root's commands start a
    /// private one.
    pub needs_pcsd: bool,
    pub nodes_max: Option<usize>,
}

const EMBEDDED: Capabilities = Capabilities {
    engine: EngineKind::Embedded,
    features: &[Feature::QuorumDevice, Feature::WatchdogFencing, Feature::NodeDiscovery],
    external_daemons: false,
    all_settings: false,
    token_ring: false,
    keeps_whitespace: true,
    needs_pcsd: true,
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
        Feature::LegacyAgents,
    ],
    external_daemons: true,
    all_settings: true,
    token_ring: true,
    keeps_whitespace: false,
    needs_pcsd: false,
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

    /// Fails with [`EngineError::Unsupported`] if the engine lacks the feature.
    pub fn require(&self, feature: Feature) -> Result<()> {
        if self.has(feature) { Ok(()) } else { Err(EngineError::Unsupported(self.engine, feature)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMMANDS: &[(&str, Option<Feature>)] = &[
        ("`status`, `config`, `log`, `resource why`, `simulate -L`", None),
        ("`resource`, `constraint`, `stonith`, `property`, `node`, `acl`, `alert`, `tag`", None),
        ("`plan`, `apply`, `batch`, `--dry-run`, `--wait`, checkpoints, backups", None),
        ("`cluster setup`, `start`, `stop`, `enable`, `node add`, `node remove`", None),
        ("`crm`, `rhapsody tools`, the REST API", None),
        ("`quorum device`", Some(Feature::QuorumDevice)),
        ("`stonith sbd enable`", Some(Feature::WatchdogFencing)),
        ("`cluster node add-remote`, `add-guest`", Some(Feature::RemoteNodes)),
        ("`resource bundle`", Some(Feature::Bundles)),
        ("`resource create ID ocf:pacemaker:controld`", Some(Feature::CorosyncApi)),
        ("`resource create ID nagios:NAME`", Some(Feature::LegacyAgents)),
        ("`cluster config write`", Some(Feature::NodeDiscovery)),
    ];

    fn table() -> String {
        let row = |label: &str, cell: &dyn Fn(&Capabilities) -> String| {
            format!("| {label} | {} | {} |\n", cell(&EMBEDDED), cell(&PACEMAKER))
        };
        let yes = |is_true: bool| if is_true { "yes" } else { "no" }.to_owned();
        let mut table = row("commands", &|capabilities| capabilities.engine.to_string()) + "|---|---|---|\n";
        for (commands, feature) in COMMANDS {
            let purpose = feature.map(|feature| format!(": {}", feature.description())).unwrap_or_default();
            table += &row(&format!("{commands}{purpose}"), &|capabilities| {
                yes(feature.is_none_or(|feature| capabilities.has(feature)))
            });
        }
        table +=
            &row("root's commands without `rhapsody-pcsd`", &|capabilities| yes(!capabilities.needs_pcsd));
        table += &row("[options](reference/options.md) that are listed as unsupported", &|capabilities| {
            yes(capabilities.all_settings)
        });
        table
            + &row("nodes", &|capabilities| {
                capabilities.nodes_max.map_or("Corosync's limit".to_owned(), |max| format!("up to {max}"))
            })
    }

    #[test]
    fn the_reference_table_is_current() {
        const MARK: &str = "<!-- generated from the capabilities -->\n";
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/engines.md");
        let page = std::fs::read_to_string(path).unwrap();
        let parts: Vec<&str> = page.split(MARK).collect();
        let expected = format!("{}{MARK}\n{}\n{MARK}{}", parts[0], table(), parts[2]);
        if std::env::var_os("UPDATE").is_some() {
            return std::fs::write(path, expected).unwrap();
        }
        assert_eq!(page, expected, "run 'make reference'");
    }
}
