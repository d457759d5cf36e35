//! Compares the files and directories that a service uses with those of a spare.

use super::{Spare, parameter};
use crate::commands::readiness::spares::files::{self, is_below};
use crate::commands::readiness::spares::usage::{Kind, Need, PathUse};
use rhapsody_readiness::{Candidate, FILE_DIFFERS_FIX, warning};
use std::collections::BTreeSet;
use std::fs::Metadata;
use std::io::{self, ErrorKind};

impl Spare<'_> {
    /// Compares all paths. `has_other_version` is true if one of the service's packages has another version here.
    pub(super) fn compare_paths(&mut self, has_other_version: bool) {
        let usage = self.usage;
        let mut same_files: BTreeSet<&String> = BTreeSet::new();
        for used in &usage.paths {
            // A path that was found in a file, such as an include, is needed here only if that file is the same here.
            // Another version of the file may name other paths. The file precedes its paths in the list, so it has
            // been compared already. Two files count as the same even if they differ in the names of nodes, which is
            // harmless because paths with such a name were not collected.
            if used.named_by.as_ref().is_some_and(|file| !same_files.contains(file)) {
                continue;
            }
            if !has_other_version {
                self.compare_size(used);
            }
            self.check_writable(used);
            // Another version of a program may need other libraries.
            let need = if used.kind == Kind::Library && has_other_version { Need::Doubt } else { used.need };
            if self.compare_path(used, need) {
                same_files.insert(&used.path);
            }
        }
    }

    /// Warns of a program or library that has another size here, and so may be damaged.
    fn compare_size(&mut self, used: &PathUse) {
        let Spare { here, active_node, .. } = *self;
        let path = &used.path;
        let is_binary = matches!(used.kind, Kind::Program | Kind::Library) && used.digests.is_empty();
        if is_binary
            && let Ok(metadata) = std::fs::metadata(path)
            && metadata.len() != used.bytes
        {
            let text =
                format!("{path} has {} bytes on {here}, but {} on {active_node}", metadata.len(), used.bytes);
            self.warn("program-differs", path, text);
        }
    }

    fn check_writable(&mut self, used: &PathUse) {
        let Spare { id, here, active_node, .. } = *self;
        let path = &used.path;
        if used.is_writable
            && let Some(state) = files::unwritable(path)
        {
            let text =
                format!("The file system of {path} is {state} on {here}, and {id} uses it on {active_node}");
            self.warn("path-unwritable", path, text);
        }
    }

    /// Compares one path. Returns whether it is a file with the same settings here.
    fn compare_path(&mut self, used: &PathUse, need: Need) -> bool {
        // Where the service runs already, only its configuration is of interest.
        if self.is_active && used.digests.is_empty() && used.entries.is_none() {
            return false;
        }
        let metadata = match std::fs::metadata(&used.path) {
            Ok(metadata) => metadata,
            Err(error) => {
                self.add_unreadable(&used.path, need, &error);
                return false;
            }
        };
        self.compare_access(used, need, &metadata);
        if let Some(entries) = &used.entries {
            self.compare_entries(&used.path, entries);
        }
        !used.digests.is_empty() && self.compare_contents(used)
    }

    /// Adds the loss, warning or doubt for a path that is missing here, or cannot be examined.
    fn add_unreadable(&mut self, path: &str, need: Need, error: &io::Error) {
        let Spare { id, here, active_node, .. } = *self;
        let is_missing = matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory);
        let may_appear = self.follows_unknown_resource() && !is_below(path, &["/etc", "/usr"]);
        if !is_missing || may_appear || need == Need::Doubt {
            self.result.has_doubt = true;
        } else if need == Need::Loss && !self.is_active {
            self.result.losses.push(format!("{path} is missing, which {id} uses on {active_node}"));
        } else {
            let text = format!("{path} is missing on {here}, and {id} uses it on {active_node}");
            self.warn("path-missing", path, text);
        }
        self.result.compared_files.insert(path.to_owned());
    }

    /// Checks that a program can be executed, and that the path has the same owner and at least the same permissions.
    fn compare_access(&mut self, used: &PathUse, need: Need, metadata: &Metadata) {
        let Spare { here, active_node, .. } = *self;
        let path = &used.path;
        // The execute bit alone does not show that the service runs a file. It may merely read one that is in /etc, or
        // that is named by a configuration file other than its unit.
        let is_executed = used.kind == Kind::Program
            && need == Need::Loss
            && used.named_by.as_ref().is_none_or(|file| file.ends_with(".service"))
            && !is_below(path, &["/etc"]);
        if is_executed && !files::is_executable(metadata) && !self.is_active {
            self.result.losses.push(format!("{path} is not executable"));
            return;
        }
        let (owner, mode) = (files::owner(metadata), files::permissions(metadata));
        let lacks_permissions = used.mode & !mode != 0;
        let access_matters =
            matches!(used.kind, Kind::File | Kind::Program | Kind::Directory) && need != Need::Doubt;
        if access_matters && (owner != used.owner || lacks_permissions) {
            let theirs = format!("{} and {:o} on {active_node}", used.owner, used.mode);
            let text = format!("{path} has the owner {owner} and the mode {mode:o} on {here}, but {theirs}");
            self.warn("path-access", path, text);
        }
    }

    /// Warns of each file in a configuration directory that the active node does not have.
    fn compare_entries(&mut self, directory: &str, their_entries: &[String]) {
        let Spare { host, id, here, active_node, .. } = *self;
        for name in files::entries(directory).into_iter().flatten() {
            if !their_entries.contains(&name) && !host.masks.names_a_node(&name) {
                let path = format!("{directory}/{name}");
                let text =
                    format!("{path} is on {here} and not on {active_node}, where {id} reads that directory");
                self.warn("path-extra", &path, text);
            }
        }
    }

    /// Returns whether the file has the same settings here, and warns if not.
    fn compare_contents(&mut self, used: &PathUse) -> bool {
        let Spare { host, here, active_node, .. } = *self;
        let path = &used.path;
        self.result.compared_files.insert(path.clone());
        let digests = files::comparable(path).map(|text| host.masks.digests(&text)).unwrap_or_default();
        let is_same = digests.iter().zip(&used.digests).any(|(ours, theirs)| ours == theirs);
        if !is_same {
            let text = format!("{path} differs between {active_node} and {here}");
            self.result.warnings.push(warning(format!("file-differs@{path}"), text, FILE_DIFFERS_FIX));
        }
        is_same
    }

    /// Checks that a symlink resource can create its link. Without `backup_suffix`, the agent replaces no existing
    /// file.
    pub(super) fn check_link(&mut self, candidate: &Candidate) {
        let Spare { host, id, .. } = *self;
        let Some(link) = parameter(candidate, "link").filter(|_| candidate.agent.name == "symlink") else {
            return;
        };
        let directory = files::parent(link);
        if is_below(directory, &host.layout.moving_paths) || self.follows_unknown_resource() {
            return;
        }
        let resolve = |path: &str| std::fs::canonicalize(path).ok();
        if resolve(&format!("{directory}/")).is_none() {
            self.result.losses.push(format!("{directory} is missing, where {id} makes its link"));
            return;
        }
        let Some(existing) = resolve(link) else { return };
        let points_to_target = Some(existing) == parameter(candidate, "target").and_then(resolve);
        if !points_to_target && parameter(candidate, "backup_suffix").is_none_or(str::is_empty) {
            self.result.losses.push(format!("{link} exists, and is not the link of {id}"));
        }
    }

    /// Warns of each mount that the service uses, that the cluster does not manage, and that is missing here.
    pub(super) fn check_mounts(&mut self) {
        let Spare { usage, id, here, active_node, .. } = *self;
        if usage.mounts.is_empty() {
            return;
        }
        let mounts = files::mounts();
        for point in usage.mounts.iter().filter(|point| !mounts.contains_key(*point)) {
            let text = format!("{id} uses the mount {point} on {active_node}, and {here} lacks it");
            self.warn("not-mounted", point, text);
        }
    }
}
