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

const NO_SUCH_AGENT: &str = "there is no such agent on this machine";

/// One agent of the index. Paths are relative to the directory.
#[derive(Debug, Default, Deserialize)]
struct Entry {
    /// The file with the agent's metadata.
    xml: String,
    /// The script that validates options.
    #[serde(default)]
    exec: Option<String>,
}

/// The content of `index.json`.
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

    /// Returns the agent's metadata as XML.
    pub fn metadata_text(&self, name: &AgentName) -> Result<String, String> {
        let entry = self.entry(name).ok_or_else(|| NO_SUCH_AGENT.to_owned())?;
        fs::read_to_string(self.directory.join(&entry.xml)).map_err(|error| error.to_string())
    }

    fn entry(&self, name: &AgentName) -> Option<&Entry> {
        self.index.agents.get(&name.to_string())
    }

    /// Returns whether the agent's metadata may be read from this directory.
    ///
    /// In the recorded tests, pcs gets metadata from `crm_resource`. The real tool looks for fence agents only in the
    /// system's directories, so a test can see the recorded fence agents only if it mocks that tool.
    fn is_visible(&self, name: &AgentName) -> bool {
        !name.is_stonith() || settings::is_mocked("crm_resource")
    }
}

impl Agents for RecordedAgents {
    /// An OCF agent counts as installed only if it is in `listed_agents`.
    fn installed(&self) -> Vec<AgentName> {
        let listed = self.index.listed_agents.iter().flat_map(|(prefix, types)| {
            types.iter().filter_map(move |kind| AgentName::parse(&format!("{prefix}:{kind}")).ok())
        });
        let indexed = self.index.agents.keys().filter_map(|name| AgentName::parse(name).ok());
        listed.chain(indexed.filter(|name| name.standard != "ocf")).collect()
    }

    fn standards(&self) -> Vec<String> {
        self.index.standards.clone()
    }

    fn metadata(&self, name: &AgentName) -> Result<Arc<Metadata>, AgentUnavailable> {
        let unavailable = |reason: String| AgentUnavailable { agent: name.to_string(), reason };
        if !self.is_visible(name) {
            return Err(unavailable(NO_SUCH_AGENT.to_owned()));
        }
        let text = self.metadata_text(name).map_err(unavailable)?;
        Metadata::parse(name, &text).map(Arc::new).map_err(|error| unavailable(error.to_string()))
    }

    fn validate(&self, name: &AgentName, options: &[(String, String)]) -> Validation {
        let Some(script) = self.entry(name).and_then(|entry| entry.exec.as_ref()) else {
            return Validation::Unknown;
        };
        validate_with(name, &self.directory.join(script), Vec::new(), &self.directory.join("ocf"), options)
    }

    /// Falls back to the built-in metadata if the recording has none that can be read.
    fn described(&self, subject: Described) -> Arc<Metadata> {
        let name = match subject {
            Described::ClusterProperties => "cluster-options",
            Described::FencingDevice => "fencing-options",
            Described::PrimitiveMeta => "primitive-meta",
        };
        let path = self.index.pacemaker.get(name);
        let text = path.and_then(|path| fs::read_to_string(self.directory.join(path)).ok());
        let recorded = text.and_then(|text| Metadata::parse_any(&text).ok());
        recorded.map_or_else(|| builtin::described(subject), Arc::new)
    }
}
