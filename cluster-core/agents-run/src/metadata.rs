//! A cache of agents' metadata. An entry is valid while the agent's path, modification time and size are unchanged.
//!
//! If a cache file cannot be read or written, the agent is simply run again.

use rhapsody_agents_catalog::Metadata;
use serde::{Deserialize, Serialize};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Entries of another version are ignored.
const VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
struct Entry {
    version: u32,
    path: PathBuf,
    mtime_ns: i64,
    size: u64,
    metadata: Metadata,
}

/// The directory of cached metadata, if there is one.
#[derive(Debug, Clone)]
pub struct Cache {
    directory: Option<PathBuf>,
}

impl Cache {
    /// `/var/cache/rhapsody/agents` (below `RHAPSODY_ROOT`), or the user's own cache.
    pub fn system() -> Self {
        let root = std::env::var_os("RHAPSODY_ROOT").map(PathBuf::from).unwrap_or_else(|| PathBuf::from("/"));
        let system = root.join("var/cache/rhapsody/agents");
        let home = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
        let home = home.or_else(|| std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".cache")));
        let writable = fs::create_dir_all(&system).is_ok()
            && rustix::fs::access(&system, rustix::fs::Access::WRITE_OK).is_ok();
        let directory = if writable { Some(system) } else { home.map(|home| home.join("rhapsody/agents")) };
        Cache { directory }
    }

    /// A cache that stores nothing.
    pub fn none() -> Self {
        Cache { directory: None }
    }

    /// A cache in the given directory.
    pub fn at(directory: impl Into<PathBuf>) -> Self {
        Cache { directory: Some(directory.into()) }
    }

    fn file(&self, name: &str) -> Option<PathBuf> {
        let plain: String = name
            .chars()
            .map(|c| if c.is_ascii_alphanumeric() || "._-@:".contains(c) { c } else { '_' })
            .collect();
        Some(self.directory.as_ref()?.join(format!("{plain}.json")))
    }

    /// The cached metadata of the agent at `path`, unless that file has changed.
    pub fn get(&self, name: &str, path: &Path) -> Option<Metadata> {
        let entry: Entry = serde_json::from_slice(&fs::read(self.file(name)?).ok()?).ok()?;
        let stat = fs::metadata(path).ok()?;
        let is_current = entry.version == VERSION
            && entry.path == path
            && entry.size == stat.size()
            && entry.mtime_ns == mtime_ns(&stat);
        is_current.then_some(entry.metadata)
    }

    /// Stores an agent's metadata. The cache file is written atomically.
    pub fn put(&self, name: &str, path: &Path, metadata: &Metadata) {
        let (Some(file), Ok(stat)) = (self.file(name), fs::metadata(path)) else { return };
        let entry = Entry {
            version: VERSION,
            path: path.to_owned(),
            mtime_ns: mtime_ns(&stat),
            size: stat.size(),
            metadata: metadata.clone(),
        };
        let Ok(text) = serde_json::to_vec(&entry) else { return };
        let _ = rhapsody_host::files::write_volatile(&file, &text, 0o644);
    }
}

fn mtime_ns(stat: &fs::Metadata) -> i64 {
    stat.mtime().wrapping_mul(1_000_000_000).wrapping_add(stat.mtime_nsec())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_agent_invalidates_its_entry() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        let agent = directory.join("agent");
        fs::write(&agent, "one").unwrap();
        let cache = Cache::at(directory);
        let metadata = Metadata::parse_any("<resource-agent name='x'/>").unwrap();
        assert_eq!(cache.get("ocf:a:b", &agent), None);
        cache.put("ocf:a:b", &agent, &metadata);
        assert_eq!(cache.get("ocf:a:b", &agent), Some(metadata));
        fs::write(&agent, "longer").unwrap();
        assert_eq!(cache.get("ocf:a:b", &agent), None);
    }
}
