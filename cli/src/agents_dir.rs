//! Recorded agents in a directory with an index (`RHAPSODY_AGENTS_DIR`), for conformance runs and tests.
//!
//! `index.json` maps each agent's name to its metadata XML and, for ocf and stonith agents, to a script that validates
//! options.

use crate::settings;
use rhapsody_agents_catalog::{
    AgentName, AgentUnavailable, Agents, Described, Metadata, Validation, builtin,
};
use rhapsody_agents_run::installed::validate_with;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

/// One agent of the index. Paths are relative to the directory.
#[derive(Debug, Default, Deserialize)]
struct Entry {
    /// The file with the agent's metadata.
    xml: String,
    /// The script that validates options.
    #[serde(default)]
    exec: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Index {
    agents: BTreeMap<String, Entry>,
    standards: Vec<String>,
    /// The agent types that are listed for each `standard:provider`.
    listed_agents: BTreeMap<String, Vec<String>>,
    /// The metadata files of Pacemaker's own options, such as `cluster-options`.
    pacemaker: BTreeMap<String, String>,
}

pub struct RecordedAgents {
    directory: PathBuf,
    index: Index,
}

impl RecordedAgents {
    /// Reads the index. A missing or invalid one counts as empty.
    pub fn open(directory: PathBuf) -> Self {
        let text = fs::read(directory.join("index.json")).unwrap_or_default();
        RecordedAgents { index: serde_json::from_slice(&text).unwrap_or_default(), directory }
    }

    pub fn metadata_text(&self, name: &AgentName) -> Result<String, String> {
        let entry = self.index.agents.get(&name.to_string());
        let entry = entry.ok_or_else(|| "there is no such agent on this machine".to_owned())?;
        fs::read_to_string(self.directory.join(&entry.xml)).map_err(|error| error.to_string())
    }

    /// Fence agents are found here only if the recorded test mocks `crm_resource`, because the real one searches the
    /// system's directories.
    fn is_visible(&self, name: &AgentName) -> bool {
        !name.is_stonith() || settings::is_mocked("crm_resource")
    }
}

impl Agents for RecordedAgents {
    fn installed(&self) -> Vec<AgentName> {
        let listed = self.index.listed_agents.iter().flat_map(|(provider, kinds)| {
            kinds.iter().filter_map(move |kind| AgentName::parse(&format!("{provider}:{kind}")).ok())
        });
        let others = self.index.agents.keys().filter_map(|name| AgentName::parse(name).ok());
        listed.chain(others.filter(|name| name.standard != "ocf")).collect()
    }

    fn standards(&self) -> Vec<String> {
        self.index.standards.clone()
    }

    fn metadata(&self, name: &AgentName) -> Result<Arc<Metadata>, AgentUnavailable> {
        let missing = |reason: String| AgentUnavailable { agent: name.to_string(), reason };
        let entry = self.index.agents.get(&name.to_string()).filter(|_| self.is_visible(name));
        let entry = entry.ok_or_else(|| missing("there is no such agent on this machine".to_owned()))?;
        let text = fs::read_to_string(self.directory.join(&entry.xml))
            .map_err(|error| missing(error.to_string()))?;
        Metadata::parse(name, &text).map(Arc::new).map_err(|error| missing(error.to_string()))
    }

    fn validate(&self, name: &AgentName, options: &[(String, String)]) -> Validation {
        let Some(exec) = self.index.agents.get(&name.to_string()).and_then(|entry| entry.exec.as_ref())
        else {
            return Validation::Unknown;
        };
        validate_with(name, &self.directory.join(exec), Vec::new(), &self.directory.join("ocf"), options)
    }

    fn described(&self, what: Described) -> Arc<Metadata> {
        let name = match what {
            Described::ClusterProperties => "cluster-options",
            Described::FencingDevice => "fencing-options",
            Described::PrimitiveMeta => "primitive-meta",
        };
        let text = self
            .index
            .pacemaker
            .get(name)
            .and_then(|path| fs::read_to_string(self.directory.join(path)).ok());
        text.and_then(|text| Metadata::parse_any(&text).ok())
            .map_or_else(|| builtin::described(what), Arc::new)
    }
}
