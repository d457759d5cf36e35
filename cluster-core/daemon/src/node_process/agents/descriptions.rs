//! A cache of resource agents' metadata. An entry survives restarts as long as the agent's file is unchanged.
//!
//! A `meta-data` call costs as much as an operation, and is needed just when a starting node probes all resources. If
//! the cache cannot be read or written, the calls are simply repeated.

use crate::agent::described::Described;
use crate::agent::{AgentLocations, ocf_provider};
use rhapsody_node::agent_name;
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

/// The parsed metadata of the resource agents that have been called.
#[derive(Default)]
pub struct Descriptions {
    by_name: BTreeMap<String, Entry>,
    /// An entry was added since the cache was last serialized.
    changed: bool,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    /// A resource of this agent, by which its file is found again.
    resource: ActionResource,
    /// The state of that file when the metadata was read.
    program: Option<Program>,
    described: Described,
}

/// The path, size and modification time of an agent's file.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub struct Program {
    path: PathBuf,
    size: u64,
    /// Seconds and nanoseconds.
    modified: (i64, i64),
}

impl Program {
    /// `None` if the resource's agent is not installed.
    pub fn stat(locations: &AgentLocations, resource: &ActionResource) -> Option<Program> {
        let path = locations.ocf_agent(ocf_provider(resource), &resource.agent)?.path;
        let file = std::fs::metadata(&path).ok()?;
        Some(Program { path, size: file.size(), modified: (file.mtime(), file.mtime_nsec()) })
    }
}

impl Descriptions {
    /// Loads the entries of an earlier process, and drops those whose agent has changed.
    pub fn read(cached: &[u8], locations: &AgentLocations) -> Descriptions {
        let mut by_name: BTreeMap<String, Entry> = serde_json::from_slice(cached).unwrap_or_default();
        by_name.retain(|_, entry| {
            entry.program.is_some() && entry.program == Program::stat(locations, &entry.resource)
        });
        Descriptions { by_name, changed: false }
    }

    pub fn get(&self, resource: &ActionResource) -> Option<&Described> {
        self.by_name.get(&agent_name(resource)).map(|entry| &entry.described)
    }

    pub fn all(&self) -> impl Iterator<Item = &Described> {
        self.by_name.values().map(|entry| &entry.described)
    }

    /// Caches an agent's metadata. `program` is the state of the agent's file before the `meta-data` call.
    pub fn add(&mut self, resource: ActionResource, program: Option<Program>, described: Described) {
        self.by_name.insert(agent_name(&resource), Entry { resource, program, described });
        self.changed = true;
    }

    /// Serializes the cache for [`read`](Self::read), if it has changed since the last call.
    pub fn take_if_changed(&mut self) -> Option<Vec<u8>> {
        if std::mem::take(&mut self.changed) { serde_json::to_vec(&self.by_name).ok() } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_host::{Paths, files};

    #[test]
    fn an_entry_is_valid_until_the_agents_file_changes() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let locations =
            AgentLocations { ocf_root: root.to_owned(), ..AgentLocations::find(&Paths::below(root)) };
        let install = |text: &[u8]| files::write_volatile(&root.join("resource.d/p/A"), text, 0o755).unwrap();
        let resource = ActionResource {
            id: "a".into(),
            long_id: None,
            class: "ocf".into(),
            provider: Some("p".into()),
            agent: "A".into(),
        };
        let described = Described { agent: Default::default(), reload: "reload".into() };
        install(b"one");
        let mut first = Descriptions::default();
        first.add(resource.clone(), Program::stat(&locations, &resource), described.clone());
        let cached = first.take_if_changed().unwrap();
        assert_eq!(Descriptions::read(&cached, &locations).get(&resource), Some(&described));
        assert_eq!(Descriptions::read(&cached[..20], &locations).get(&resource), None, "a truncated cache");
        install(b"another");
        assert_eq!(Descriptions::read(&cached, &locations).get(&resource), None);
    }
}
