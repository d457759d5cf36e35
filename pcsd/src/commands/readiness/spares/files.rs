//! Reads files safely, finds the paths that they name, and computes digests that ignore node-specific values.

use super::network;
use rustix::fs::{Mode, OFlags, StatVfsMountFlags};
use sha2::{Digest, Sha256};
use std::io::Read;
use std::path::Path;

const FILE_BYTES_MAX: u64 = 1 << 20;
const ENTRIES_MAX: usize = 200;
/// Settings whose value must differ between nodes, without their `_` and `-`.
const IDENTITIES: [&str; 8] = [
    "serverid",
    "nodeid",
    "gtiddomainid",
    "autoincrementoffset",
    "brokerid",
    "myid",
    "serveruuid",
    "wsrepnodename",
];
const BACKUPS: [&str; 7] = ["~", ".bak", ".orig", ".old", ".rpmnew", ".rpmsave", ".ucf-dist"];

/// Reads the beginning of a regular file. It checks the type, because a service's user could put a FIFO or a link to a
/// device in its place.
pub fn head(path: impl AsRef<Path>, bytes_max: u64) -> Option<Vec<u8>> {
    std::fs::metadata(&path).ok().filter(|metadata| metadata.is_file())?;
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let file = std::fs::File::from(rustix::fs::open(path.as_ref(), flags, Mode::empty()).ok()?);
    file.metadata().ok().filter(|metadata| metadata.is_file())?;
    let mut bytes = Vec::new();
    file.take(bytes_max).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

/// Reads a file as text. The result is empty if it cannot be read.
pub fn text(path: impl AsRef<Path>) -> String {
    String::from_utf8_lossy(&head(path, 16 * FILE_BYTES_MAX).unwrap_or_default()).into_owned()
}

/// Reads a file for a comparison. Returns `None` for large or binary files, and for keys and certificates, which may
/// differ between nodes.
pub fn comparable(path: &str) -> Option<String> {
    let bytes = head(path, FILE_BYTES_MAX).filter(|bytes| (bytes.len() as u64) < FILE_BYTES_MAX)?;
    String::from_utf8(bytes).ok().filter(|text| !text.contains('\0') && !text.contains("-----BEGIN"))
}

/// Lists a directory without hidden files and backups. Returns `None` if it has too many entries.
pub fn entries(directory: &str) -> Option<Vec<String>> {
    let listing = std::fs::read_dir(directory).ok()?.flatten().take(ENTRIES_MAX + 1);
    let mut names: Vec<String> = listing.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    if names.len() > ENTRIES_MAX {
        return None;
    }
    names.retain(|name| {
        !name.starts_with('.') && !name.contains(".dpkg-") && !BACKUPS.iter().any(|end| name.ends_with(end))
    });
    names.sort();
    Some(names)
}

/// Returns the reason, if no file can be created on the directory's file system.
pub fn unwritable(directory: &str) -> Option<&'static str> {
    let disk = rustix::fs::statvfs(directory).ok()?;
    if disk.f_flag.contains(StatVfsMountFlags::RDONLY) {
        return Some("read-only");
    }
    let lacks_inodes = disk.f_files > 0 && disk.f_favail == 0;
    (lacks_inodes || super::super::host::free_if_full(&disk).is_some()).then_some("full")
}

pub fn is_below(path: &str, directories: &[impl AsRef<Path>]) -> bool {
    directories.iter().any(|directory| Path::new(path).starts_with(directory))
}

pub fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(parent, _)| parent)
}

/// The lines of a configuration without comments and blank lines.
fn settings(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().map(|line| line.split(" #").next().unwrap_or(line).trim());
    lines.filter(|line| !line.is_empty() && !line.starts_with(['#', ';']) && !line.starts_with("//"))
}

/// Finds the paths in a command line or a configuration, each with whether it is optional. A pattern yields its
/// directory. Relative includes are resolved against `directory`.
pub fn named_in(text: &str, directory: Option<&str>) -> Vec<(String, bool)> {
    let mut paths = Vec::new();
    for line in settings(text) {
        let words = line.split(|c: char| c.is_whitespace() || "\0=\"';,()<>{}[]".contains(c));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        let key = words.first().map(|key| key.to_lowercase()).unwrap_or_default();
        let is_optional = ["optional", "if_exists", "condition"].iter().any(|word| key.contains(word));
        for (index, word) in words.iter().enumerate() {
            let bare = word.trim_start_matches("unix:").trim_start_matches('-');
            let path = match directory {
                _ if bare.starts_with('/') => bare.to_owned(),
                Some(directory) if index == 1 && key.trim_start_matches('!').starts_with("include") => {
                    format!("{directory}/{bare}")
                }
                _ => continue,
            };
            let fixed = path.split_once(['*', '?']).map_or(path.as_str(), |(before, _)| parent(before));
            let is_optional = is_optional || word.starts_with('-') || fixed.len() < path.len();
            paths.push((fixed.trim_end_matches('/').to_owned(), is_optional));
        }
    }
    paths.retain(|(path, _)| !path.is_empty());
    paths
}

/// The node-specific strings that are masked before files are compared.
#[derive(Default)]
pub struct Masks {
    /// The names of all nodes, the longest first.
    names: Vec<String>,
    /// This node's addresses and host name.
    local: Vec<String>,
}

impl Masks {
    pub fn new(nodes: Vec<String>, moving_addresses: &[String]) -> Masks {
        let short = nodes.iter().filter(|node| node.parse::<std::net::IpAddr>().is_err());
        let short = short.filter_map(|name| Some(name.split_once('.')?.0.to_owned()));
        let mut names: Vec<String> = short.chain(nodes.clone()).filter(|name| !name.is_empty()).collect();
        names.sort_by_key(|name| std::cmp::Reverse(name.len()));
        let mut local: Vec<String> = network::own_addresses().iter().map(ToString::to_string).collect();
        local.retain(|address| !moving_addresses.contains(address));
        local.push(text("/proc/sys/kernel/hostname").trim().to_owned());
        Masks { names, local }
    }

    /// Whether a part of the path, between its punctuation, is the name of a node.
    pub fn names_a_node(&self, path: &str) -> bool {
        let is_word = |(at, name): (usize, &str)| {
            !path[..at].ends_with(char::is_alphanumeric)
                && !path[at + name.len()..].starts_with(char::is_alphanumeric)
        };
        self.names.iter().any(|name| path.match_indices(name.as_str()).any(is_word))
    }

    /// Returns three digests: of the settings, of the settings without the nodes' names and identities, and of those
    /// without this node's addresses too. Two versions of a file are alike if one of the three agrees.
    pub fn digests(&self, text: &str) -> Vec<String> {
        let is_identity = |line: &&str| {
            let key = line.split(['=', ':', ' ', '\t']).next().unwrap_or_default();
            IDENTITIES.contains(&key.replace(['_', '-', '.'], "").to_lowercase().as_str())
        };
        let nameless =
            |text: &str| self.names.iter().fold(text.to_owned(), |text, name| text.replace(name, "\0"));
        let plain = settings(text).collect::<Vec<_>>().join("\n");
        let common = settings(text).filter(|line| !is_identity(line)).collect::<Vec<_>>().join("\n");
        let mut without_local = common.clone();
        for local in self.local.iter().filter(|local| !local.is_empty()) {
            let mut pieces = without_local.split(local.as_str());
            let first = pieces.next().unwrap_or_default().to_owned();
            without_local = pieces.fold(first, |done, piece| {
                let is_longer = piece.starts_with(char::is_alphanumeric);
                done + if is_longer { local.as_str() } else { "\0" } + piece
            });
        }
        [plain, nameless(&common), nameless(&without_local)].iter().map(|text| digest(text)).collect()
    }
}

pub fn digest(text: &str) -> String {
    Sha256::digest(text.as_bytes()).iter().take(16).map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_specific_values_do_not_affect_the_comparison() {
        let on = |address: &str, text: &str| {
            Masks { names: vec!["n1".into(), "n2".into()], local: vec![address.into()] }.digests(text)
        };
        let alike = |one, other| on("10.0.0.1", one).iter().zip(on("10.0.0.2", other)).any(|(a, b)| *a == b);
        assert!(alike("server_id = 1\nport = 1", "# note\nserver-id=2\nport = 1"));
        assert!(alike("name=n1\nall n1 n2", "name=n2\nall n1 n2"));
        assert!(alike("deny 10.0.0.1/32\nto 10.0.0.100", "deny 10.0.0.2/32\nto 10.0.0.100"));
        assert!(alike("server_id=1\n10.0.0.1 10.0.0.2", "server_id=2\n10.0.0.1 10.0.0.2"));
        assert!(!alike("port = 1", "port = 2") && !alike("to 10.0.0.100", "to 10.0.0.200"));
    }

    #[test]
    fn paths_are_found_in_settings_and_not_in_comments() {
        let text =
            "# /no\nroot /srv/site/; # /no\ninclude sites/*.conf;\nEnvironmentFile=-/etc/env\nx --a='/b'";
        let expected = [("/srv/site", false), ("/etc/x/sites", true), ("/etc/env", true), ("/b", false)];
        assert_eq!(
            named_in(text, Some("/etc/x")),
            expected.map(|(path, optional)| (path.to_owned(), optional))
        );
    }

    #[test]
    fn any_text_gives_only_absolute_paths() {
        let (pieces, mut seed) =
            (["/", "*", "é", " ", "\n", "include ", "-", "#", "n1", "\0", "unix:"], 1_usize);
        let masks = Masks::new(vec!["n1".into()], &[]);
        for _ in 0..2000 {
            let piece = |_| {
                seed = seed.wrapping_mul(1_103_515_245).wrapping_add(12_345);
                pieces[(seed >> 16) % pieces.len()]
            };
            let text: String = (0..12).map(piece).collect();
            assert!(named_in(&text, Some("/etc")).iter().all(|(path, _)| path.starts_with('/')), "{text:?}");
            assert!(!masks.names_a_node(&text) || text.contains("n1"));
        }
    }
}
