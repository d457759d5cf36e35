//! A cache of agents' metadata. An entry is valid while the agent's path, modification time and size are unchanged, and
//! so is the library of its provider.
//!
//! If a cache file cannot be read or written, the agent is simply run again.

use rhapsody_agents_catalog::Metadata;
use serde::{Deserialize, Serialize};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The format of an [`Entry`]. Entries of another format are ignored.
const FORMAT_VERSION: u32 = 1;

/// The content of a cache file.
#[derive(Serialize, Deserialize)]
struct Entry {
    version: u32,
    /// The path, modification time and size of the agent that printed the metadata.
    path: PathBuf,
    mtime_ns: i64,
    size: u64,
    /// The result of [`library_stamp`].
    #[serde(default)]
    library: i64,
    metadata: Metadata,
}

/// The directory of cached metadata, if there is one.
#[derive(Debug, Clone)]
pub struct Cache {
    directory: Option<PathBuf>,
}

impl Cache {
    /// Uses `/var/cache/rhapsody/agents` (below `RHAPSODY_ROOT`), and creates it if need be. A user who cannot write
    /// there gets a cache in their home directory.
    pub fn system() -> Self {
        Cache { directory: create_system_directory().or_else(user_directory) }
    }

    /// A cache that stores nothing.
    pub fn none() -> Self {
        Cache { directory: None }
    }

    /// A cache in the given directory.
    pub fn at(directory: impl Into<PathBuf>) -> Self {
        Cache { directory: Some(directory.into()) }
    }

    /// The cache file for the agent `name`. Unusual characters are replaced, so that the name cannot lead out of the
    /// directory.
    fn entry_path(&self, name: &str) -> Option<PathBuf> {
        let stem = name.replace(|c: char| !c.is_ascii_alphanumeric() && !"._-@:".contains(c), "_");
        Some(self.directory.as_ref()?.join(format!("{stem}.json")))
    }

    /// The cached metadata of the agent at `path`, unless that file or its library has changed.
    pub fn get(&self, name: &str, path: &Path) -> Option<Metadata> {
        let entry: Entry = serde_json::from_slice(&fs::read(self.entry_path(name)?).ok()?).ok()?;
        let stat = fs::metadata(path).ok()?;
        let is_current = entry.version == FORMAT_VERSION
            && entry.path == path
            && entry.size == stat.size()
            && entry.mtime_ns == mtime_ns(&stat)
            && entry.library == library_stamp(path);
        is_current.then_some(entry.metadata)
    }

    /// Stores an agent's metadata. The cache file is written atomically.
    pub fn put(&self, name: &str, path: &Path, metadata: &Metadata) {
        let (Some(file), Ok(stat)) = (self.entry_path(name), fs::metadata(path)) else { return };
        let entry = Entry {
            version: FORMAT_VERSION,
            path: path.to_owned(),
            mtime_ns: mtime_ns(&stat),
            size: stat.size(),
            library: library_stamp(path),
            metadata: metadata.clone(),
        };
        let Ok(text) = serde_json::to_vec(&entry) else { return };
        let _ = rhapsody_host::files::write_volatile(&file, &text, 0o644);
    }
}

/// Creates the system's cache directory, and returns it if this user can write to it.
fn create_system_directory() -> Option<PathBuf> {
    let root = std::env::var_os("RHAPSODY_ROOT").map_or_else(|| PathBuf::from("/"), PathBuf::from);
    let directory = root.join("var/cache/rhapsody/agents");
    rhapsody_host::files::public_folder(&directory).ok()?;
    rustix::fs::access(&directory, rustix::fs::Access::WRITE_OK).ok()?;
    Some(directory)
}

/// The user's cache directory, by the XDG Base Directory Specification.
fn user_directory() -> Option<PathBuf> {
    let cache_home = match std::env::var_os("XDG_CACHE_HOME") {
        Some(cache_home) => PathBuf::from(cache_home),
        None => PathBuf::from(std::env::var_os("HOME")?).join(".cache"),
    };
    Some(cache_home.join("rhapsody/agents"))
}

/// A number that changes with any file in `lib/PROVIDER`, for the agent `resource.d/PROVIDER/TYPE`. Agents such as
/// `mysql` read the defaults of their parameters from there.
fn library_stamp(agent: &Path) -> i64 {
    let library = agent.parent().and_then(|provider| {
        let agents = provider.parent().filter(|agents| agents.ends_with("resource.d"))?;
        fs::read_dir(agents.with_file_name("lib").join(provider.file_name()?)).ok()
    });
    let stats = library.into_iter().flatten().filter_map(|file| fs::metadata(file.ok()?.path()).ok());
    stats.fold(0, |sum, stat| sum.wrapping_add(mtime_ns(&stat)).wrapping_add_unsigned(stat.size()))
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

    #[test]
    fn a_changed_library_invalidates_the_entries_of_its_provider() {
        let temp = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = temp.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, text).unwrap();
            path
        };
        let (agent, other) = (write("resource.d/a/db", ""), write("resource.d/b/db", ""));
        write("lib/a/common.sh", "socket=/one");
        let cache = Cache::at(temp.path());
        let metadata = Metadata::parse_any("<resource-agent name='x'/>").unwrap();
        cache.put("ocf:a:db", &agent, &metadata);
        cache.put("ocf:b:db", &other, &metadata);
        assert!(cache.get("ocf:a:db", &agent).is_some());
        write("lib/a/common.sh", "socket=/another");
        assert_eq!(cache.get("ocf:a:db", &agent), None);
        assert_eq!(cache.get("ocf:b:db", &other), Some(metadata));
    }
}
