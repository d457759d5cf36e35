//! Decides which of the paths that a service refers to a spare needs, and records them.

use super::{Collector, VOLATILE_DIRECTORIES};
use crate::files::{self, is_below, parent};
use crate::reader::{Entry, Metadata, Miss};
use crate::spares::runs::START_MS;
use crate::spares::usage::{Need, PathKind, PathUse};
use crate::{network, settings};

/// The most paths that are recorded for one service.
const PATHS_MAX: usize = 600;
/// Files in these directories come from packages, so their contents are not compared.
const PACKAGED_DIRECTORIES: [&str; 10] = [
    "/usr/bin",
    "/usr/sbin",
    "/usr/lib",
    "/usr/lib64",
    "/usr/libexec",
    "/usr/share",
    "/bin",
    "/sbin",
    "/lib",
    "/lib64",
];
const CONFIGURATION_DIRECTORIES: [&str; 2] = ["/etc", "/usr/local/etc"];
/// These hold keys and certificates, which may differ between nodes.
const CERTIFICATE_DIRECTORIES: [&str; 2] = ["/etc/ssl", "/etc/pki"];
/// Outside the packaged and configuration directories, only programs, scripts and files with these extensions count as
/// installed. Other files are assumed to be the service's state.
const INSTALLED_EXTENSIONS: [&str; 11] =
    ["conf", "cnf", "cfg", "ini", "toml", "properties", "env", "pem", "crt", "key", "jar"];
const SCRIPT_EXTENSIONS: [&str; 5] = ["py", "pl", "rb", "js", "sh"];
/// Files with these extensions are state in any directory.
const STATE_EXTENSIONS: [&str; 4] = ["pid", "log", "lock", "state"];
/// Only these count as parts of a site. A service writes its sessions and state under other names.
const PAGE_EXTENSIONS: [&str; 10] = ["html", "htm", "php", "css", "js", "png", "jpg", "gif", "svg", "pdf"];
/// The most paths below a directory that are examined for its [`contents`](PathUse::contents).
const CONTENTS_MAX: usize = 300;
/// A name with this many hexadecimal digits is the id of a container, or the like, and is new with each start.
const ID_DIGITS_MIN: usize = 32;

impl Collector<'_> {
    /// Adds a path that the service refers to. `need` applies to installed files and devices. A directory gets only a
    /// warning, because the service could create it at its start.
    pub(super) fn add(&mut self, path: &str, need: Need, named_by: Option<&str>) {
        if self.is_skipped(path) || self.is_recorded(path) {
            return;
        }
        let Some(metadata) = self.host.reader.metadata(path) else { return };
        if self.host.masks.names_a_node(path) {
            self.add_further_file(path);
            return;
        }
        let file_type = metadata.file_type();
        if file_type.is_socket() {
            if network::bound_to(path).first().is_some_and(|&inode| self.outside_server(inode).is_some()) {
                self.record(path, PathKind::Socket, Need::Warning, named_by);
            }
            return;
        }
        if is_below(path, &VOLATILE_DIRECTORIES) || self.host.is_written_by_start(&self.candidate.id, path) {
            return;
        }
        if file_type.is_block_device() || file_type.is_char_device() {
            self.record(path, PathKind::Device, need, named_by);
        } else if file_type.is_dir() {
            self.add_directory(path, named_by);
        } else if is_installed(path, &metadata) {
            // A wrapper script may have written it as its first step.
            let began_ms = self.host.services.get(&self.candidate.id).and_then(|service| service.began_ms);
            let is_early = began_ms.is_some_and(|ms| (ms..ms + START_MS).contains(&metadata.written_ms()));
            let need = if is_early { Need::Doubt } else { need };
            let kind = if files::is_executable(&metadata) { PathKind::Program } else { PathKind::File };
            self.add_installed_file(path, kind, need, named_by);
        } else {
            // The service creates its state files, so a spare needs only their directory.
            self.record(parent(path), PathKind::Directory, Need::Warning, named_by);
        }
    }

    /// Adds a file that is not compared with other nodes, unless it is the service's state.
    pub(super) fn add_further_file(&mut self, path: &str) {
        if !is_below(path, &VOLATILE_DIRECTORIES)
            && !self.is_skipped(path)
            && self
                .host
                .reader
                .metadata(path)
                .is_some_and(|found| found.is_file() && is_installed(path, &found))
        {
            self.usage.further_files.insert(path.to_owned());
        }
    }

    fn add_installed_file(&mut self, path: &str, kind: PathKind, need: Need, named_by: Option<&str>) {
        if !self.record(path, kind, need, named_by) || is_packaged(path) {
            return;
        }
        let Some(text) = self.add_digests(path) else { return };
        if kind != PathKind::Program {
            self.add_paths_named_in(path, &text, need);
        }
    }

    /// Adds a directory. If it holds configuration, its files are added too.
    fn add_directory(&mut self, path: &str, named_by: Option<&str>) {
        let holds_configuration = is_configuration(parent(path)) && !is_below(path, &CERTIFICATE_DIRECTORIES);
        if !self.record(path, PathKind::Directory, Need::Warning, named_by) {
            return;
        }
        if !holds_configuration {
            return self.add_contents(path, named_by);
        }
        let entries = self.host.reader.names(path);
        if let Some(directory) = self.usage.paths.last_mut() {
            directory.entries = entries.clone();
        }
        // Subdirectories count only where a file names them.
        for file in entries.into_iter().flatten().map(|name| format!("{path}/{name}")) {
            if self.host.reader.metadata(&file).is_some_and(|found| found.is_file()) {
                self.add(&file, Need::Warning, named_by);
            }
        }
    }

    /// Lists the files of the directory that was recorded last, if it may be a web site or the like. A start succeeds
    /// without them.
    fn add_contents(&mut self, path: &str, named_by: Option<&str>) {
        let is_site =
            is_below(path, &["/srv", "/var/www"]) || !is_below(path, &["/var", "/etc", "/usr", "/dev"]);
        let is_configured = named_by.is_some_and(|file| !is_packaged(file));
        if !(self.candidate.is_single && is_site && is_configured && path.matches('/').count() > 1) {
            return;
        }
        let below = self.host.reader.files_below(path, CONTENTS_MAX).into_iter().map(|(file, _)| file);
        let is_content =
            |file: &String| PAGE_EXTENSIONS.contains(&extension(file)) && !self.host.masks.names_a_node(file);
        let contents = below.filter(is_content).collect();
        if let Some(directory) = self.usage.paths.last_mut() {
            directory.contents = contents;
        }
    }

    /// Adds a unit file or a drop-in, whose contents matter in any directory, and the paths that it names.
    pub(super) fn add_unit_file(&mut self, path: &str) {
        if self.record(path, PathKind::File, Need::Warning, None)
            && let Some(text) = self.add_digests(path)
        {
            self.add_paths_named_in(path, &text, Need::Warning);
        }
    }

    /// Adds the file of an agent, whose contents matter in any directory.
    pub(super) fn add_agent(&mut self, path: &str) {
        if self.record(path, PathKind::File, Need::Doubt, None) {
            self.add_digests(path);
        }
    }

    /// Adds the digests to the file that was recorded last. Returns its text, unless it cannot be compared.
    fn add_digests(&mut self, path: &str) -> Option<String> {
        let text = self.host.reader.comparable(path)?;
        let digests = self.host.masks.digests(&text);
        self.usage.paths.last_mut()?.digests = digests;
        Some(text)
    }

    /// Adds the paths in the text of `file`, which was itself recorded with `file_need`.
    fn add_paths_named_in(&mut self, file: &str, text: &str, file_need: Need) {
        // A file that was found only by listing a directory may be unused, and so may the paths in it.
        // A script may name paths that it creates, or never uses.
        let is_script = SCRIPT_EXTENSIONS.contains(&extension(file));
        let paths_are_used = (file_need == Need::Loss && !is_script) || file.ends_with(".service");
        for named in settings::named_paths(text, Some(parent(file))) {
            let need = if paths_are_used && !named.is_optional { Need::Loss } else { Need::Warning };
            self.add(&named.path, need, Some(file));
        }
    }

    /// Whether the path, as it is written or with its links resolved, is skipped or moves with a resource.
    pub(super) fn is_skipped(&self, path: &str) -> bool {
        is_below(path, &self.skipped)
            || has_id(path)
            || match self.host.reader.entry(path) {
                Ok(entry) => is_below(&entry.target, &self.skipped),
                Err(miss) => matches!(miss, Miss::Avoided(_)),
            }
    }

    fn is_recorded(&self, path: &str) -> bool {
        self.usage.paths.iter().any(|used| used.path == path)
    }

    /// Records a path. Returns false if it is already recorded, does not exist, or exceeds the limit.
    pub(super) fn record(&mut self, path: &str, kind: PathKind, need: Need, named_by: Option<&str>) -> bool {
        if self.usage.paths.len() >= PATHS_MAX {
            self.usage.is_partial = true;
            return false;
        }
        let entry = self.host.reader.entry(path).ok().filter(|_| !self.is_recorded(path));
        let Some(Entry { target, metadata, .. }) = entry else { return false };
        if let Some((point, file_system)) = self.host.mount_of(path)
            && files::is_shared_file_system(file_system)
        {
            self.usage.mounts.insert(point.clone());
        }
        self.usage.paths.push(PathUse {
            path: path.to_owned(),
            kind,
            need,
            named_by: named_by.map(str::to_owned),
            owner: self.host.owner(&metadata),
            mode: files::permissions(&metadata),
            bytes: metadata.len(),
            is_writable: kind == PathKind::Directory
                && !is_below(path, &["/etc", "/usr"])
                && self.host.reader.unwritable(path).is_none(),
            digests: Vec::new(),
            entries: None,
            target,
            is_seen: self.is_in_process && named_by.is_none(),
            contents: Vec::new(),
        });
        true
    }
}

pub fn has_id(path: &str) -> bool {
    path.split(|c: char| !c.is_ascii_hexdigit()).any(|run| run.len() >= ID_DIGITS_MIN)
}

pub fn is_packaged(path: &str) -> bool {
    is_below(path, &PACKAGED_DIRECTORIES)
}

pub fn is_configuration(path: &str) -> bool {
    is_below(path, &CONFIGURATION_DIRECTORIES)
}

/// Whether a package or an administrator has put the file there, as opposed to the service itself.
pub fn is_installed(path: &str, metadata: &Metadata) -> bool {
    let extension = extension(path);
    if STATE_EXTENSIONS.contains(&extension) {
        return false;
    }
    // Programs keep their state in YAML too.
    let has = |words: &[&str]| words.iter().any(|word| path.contains(word));
    let is_setting =
        has(&["conf", "setting"]) || (metadata.uid() == 0 && !has(&["state", "status", "/var/", "/data/"]));
    let looks_installed = files::is_executable(metadata)
        || INSTALLED_EXTENSIONS.iter().chain(&SCRIPT_EXTENSIONS).any(|known| *known == extension)
        || (["yaml", "yml"].contains(&extension) && is_setting);
    is_configuration(path) || is_packaged(path) || (looks_installed && !path.starts_with("/var/"))
}

fn extension(path: &str) -> &str {
    path.rsplit_once('.').map_or("", |(_, extension)| extension)
}
