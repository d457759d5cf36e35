//! What resource agents have said of themselves, kept over restarts for as long as their programs stay the same.
//!
//! To ask one costs as much as an operation, just when a node comes up and probes everything. A file that cannot be
//! read or written costs that, and nothing else.

use crate::agent::Places;
use crate::agent::described::Described;
use rhapsody_node::agent_name;
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

#[derive(Default)]
pub struct Descriptions {
    by_name: BTreeMap<String, Entry>,
    changed: bool,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    resource: ActionResource,
    program: Option<Program>,
    described: Described,
}

/// The file of an agent as it is just now.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub struct Program {
    path: PathBuf,
    size: u64,
    /// Seconds and nanoseconds.
    modified: (i64, i64),
}

impl Program {
    pub fn of(places: &Places, resource: &ActionResource) -> Option<Program> {
        let (path, _) =
            places.ocf_agent(resource.provider.as_deref().unwrap_or("heartbeat"), &resource.agent)?;
        let file = std::fs::metadata(&path).ok()?;
        Some(Program { path, size: file.size(), modified: (file.mtime(), file.mtime_nsec()) })
    }
}

impl Descriptions {
    /// Those of an earlier process that are still true.
    pub fn read(kept: &[u8], places: &Places) -> Descriptions {
        let mut by_name: BTreeMap<String, Entry> = serde_json::from_slice(kept).unwrap_or_default();
        by_name.retain(|_, entry| {
            entry.program.is_some() && entry.program == Program::of(places, &entry.resource)
        });
        Descriptions { by_name, changed: false }
    }

    pub fn of(&self, resource: &ActionResource) -> Option<&Described> {
        self.by_name.get(&agent_name(resource)).map(|entry| &entry.described)
    }

    pub fn all(&self) -> impl Iterator<Item = &Described> {
        self.by_name.values().map(|entry| &entry.described)
    }

    /// `program`: as it was before it was asked.
    pub fn add(&mut self, resource: ActionResource, program: Option<Program>, described: Described) {
        self.by_name.insert(agent_name(&resource), Entry { resource, program, described });
        self.changed = true;
    }

    /// For [`read`](Self::read), if there is something new.
    pub fn take_if_changed(&mut self) -> Option<Vec<u8>> {
        std::mem::take(&mut self.changed).then(|| serde_json::to_vec(&self.by_name).ok())?
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_host::{Paths, files};

    #[test]
    fn an_agent_is_asked_again_only_when_it_was_changed() {
        let root = std::env::temp_dir().join(format!("rhapsody-descriptions-{}", std::process::id()));
        let places = Places { ocf_root: root.clone(), ..Places::find(&Paths::below(root.clone())) };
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
        first.add(resource.clone(), Program::of(&places, &resource), described.clone());
        let kept = first.take_if_changed().unwrap();
        assert_eq!(Descriptions::read(&kept, &places).of(&resource), Some(&described));
        assert_eq!(Descriptions::read(&kept[..20], &places).of(&resource), None, "torn");
        install(b"another");
        assert_eq!(Descriptions::read(&kept, &places).of(&resource), None);
        std::fs::remove_dir_all(root).unwrap();
    }
}
