//! Compares the files and directories that a service uses with those of a spare.

use super::{Spare, parameter};
use crate::files::{self, is_below};
use crate::masks;
use crate::reader::{Metadata, Miss};
use crate::spares::collect::paths::is_packaged;
use crate::spares::runs::inputs;
use crate::spares::usage::{Need, PathKind, PathUse};
use rhapsody_procedures::copy::command_line;
use rhapsody_readiness::{Candidate, FILE_DIFFERS_FIX};
use rhapsody_reports::conditions::{Advice, Kind};
use std::collections::BTreeSet;

impl Spare<'_> {
    /// Compares all paths. `has_other_version` is true if one of the service's packages has another version here.
    pub(super) fn compare_paths(&mut self, has_other_version: bool) {
        let usage = self.usage;
        let has_other_release = usage.paths.iter().any(|used| self.is_other_release(used));
        let mut same_files: BTreeSet<&String> = BTreeSet::new();
        for used in &usage.paths {
            // A path that was found in a file, such as an include, is needed here only if that file is the same here.
            // Another version of the file may name other paths. The file precedes its paths in the list, so it has
            // been compared already. Two files count as the same even if they differ in the names of nodes, which is
            // harmless because paths with such a name were not collected.
            if used.named_by.as_ref().is_some_and(|file| !same_files.contains(file)) {
                continue;
            }
            let lasting = self.result.lasting.clone();
            // Another version of a program may use other libraries and paths.
            let may_be_unused =
                (used.is_seen || used.kind == PathKind::Library) && (has_other_version || has_other_release);
            if self.compare_path(used, if may_be_unused { Need::Doubt } else { used.need }) {
                same_files.insert(&used.path);
            }
            // The service has done without it if it has run here.
            if used.is_seen {
                let differs = Kind::FileDiffers.says("").item(&used.path).id();
                self.result.lasting.retain(|id| lasting.contains(id) || *id == differs);
            }
            if used.is_writable {
                self.check_writable(&used.path);
            }
            if !has_other_release {
                self.compare_site(used);
            }
        }
    }

    /// Compares the contents of the further files that both nodes have, such as modules and binary lists.
    pub(super) fn compare_inputs(&mut self) {
        for (path, input) in self.usage.inputs.iter().filter(|(_, input)| !input.digests.is_empty()) {
            if inputs::digests(self.host, path).is_some_and(|ours| !masks::agree(&ours, &input.digests)) {
                self.warn_of_contents(path, None);
            }
        }
    }

    /// A run shows that the service starts, but not that it works alike.
    fn warn_of_contents(&mut self, path: &str, fix: Option<Advice>) {
        let text = format!("{path} differs between {} and {}", self.active_node, self.here);
        let found = Kind::FileDiffers.says(text).item(path);
        self.result.lasting.insert(found.id());
        self.result.warnings.push(found.fix(fix.unwrap_or(FILE_DIFFERS_FIX.into())));
    }

    /// Whether the path shows that this node has another release of the service, outside any package.
    fn is_other_release(&self, used: &PathUse) -> bool {
        let reader = &self.host.reader;
        match (used.kind, reader.entry(&used.path)) {
            (PathKind::Library | PathKind::Device | PathKind::Socket, _) => false,
            (kind, Ok(entry)) => {
                let is_rewritten =
                    kind == PathKind::Program && !used.digests.is_empty() && !self.has_same_settings(used);
                is_rewritten || !(used.target.is_empty() || used.target == entry.target)
            }
            (kind, Err(_)) => kind == PathKind::Program && used.is_seen && used.need != Need::Loss,
        }
    }

    /// Warns if a directory lacks files that the service hands out on the active node.
    fn compare_site(&mut self, used: &PathUse) {
        let Spare { host, id, here, active_node, .. } = *self;
        let is_absent = |path: &str| host.reader.entry(path).err() == Some(Miss::Absent);
        if used.contents.is_empty() || is_absent(&used.path) || self.follows_unknown_resource() {
            return;
        }
        let mut missing = used.contents.iter().filter(|path| is_absent(path));
        let Some(first) = missing.next() else { return };
        let files = match missing.count() {
            0 => format!("{first} is"),
            more => format!("{first} and {more} more files are"),
        };
        let text = format!("{files} missing on {here}, unlike on {active_node}, where {id} runs");
        self.warn_with_copy(Kind::PathMissing, used, text);
    }

    /// A directory that does not exist yet would be created on the file system of its parent.
    pub(super) fn check_writable(&mut self, path: &str) {
        let Spare { host, id, here, active_node, .. } = *self;
        let mut ancestors = std::path::Path::new(path).ancestors().filter_map(|it| it.to_str());
        let existing = ancestors.find(|it| host.reader.entry(it).err() != Some(Miss::Absent));
        if let Some(state) = existing.and_then(|it| host.reader.unwritable(it)) {
            let text =
                format!("The file system of {path} is {state} on {here}, and {id} uses it on {active_node}");
            self.warn(Kind::PathUnwritable, path, text);
        }
    }

    /// Compares one path. Returns whether it is a file with the same settings here.
    fn compare_path(&mut self, used: &PathUse, need: Need) -> bool {
        // Where the service runs already, only its configuration is of interest.
        if self.is_active && used.digests.is_empty() && used.entries.is_none() {
            return false;
        }
        let metadata = match self.host.reader.entry(&used.path) {
            Ok(entry) => entry.metadata,
            Err(miss) => {
                self.add_unreadable(used, need, &miss);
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
    fn add_unreadable(&mut self, used: &PathUse, need: Need, miss: &Miss) {
        let Spare { id, here, active_node, .. } = *self;
        let (path, is_missing) = (&used.path, *miss == Miss::Absent);
        let is_refuted = self.has_run && !matches!(used.kind, PathKind::Directory | PathKind::Device);
        let may_appear = self.follows_unknown_resource() && !is_below(path, &["/etc", "/usr"]);
        if !is_missing || may_appear || need == Need::Doubt {
            self.result.has_doubt = true;
        } else if need == Need::Loss && !self.is_active && !is_refuted {
            self.result.losses.push(format!("{path} is missing, which {id} uses on {active_node}"));
            self.result.copies.extend(self.copy_fix(used).map(|_| path.clone()));
        } else {
            let text = format!("{path} is missing on {here}, and {id} uses it on {active_node}");
            self.warn_with_copy(Kind::PathMissing, used, text);
        }
        self.result.compared_files.insert(path.to_owned());
    }

    /// Checks that a program can be executed, and that the path has the same owner and at least the same permissions.
    fn compare_access(&mut self, used: &PathUse, need: Need, metadata: &Metadata) {
        let Spare { here, active_node, .. } = *self;
        let path = &used.path;
        // The execute bit alone does not show that the service runs a file. It may merely read one that is in /etc, or
        // that is named by a configuration file other than its unit.
        let is_executed = used.kind == PathKind::Program
            && need == Need::Loss
            && used.named_by.as_ref().is_none_or(|file| file.ends_with(".service"))
            && !is_below(path, &["/etc"]);
        if is_executed && !files::is_executable(metadata) && !self.is_active && !self.has_run {
            self.result.losses.push(format!("{path} is not executable"));
            return;
        }
        let (owner, mode) = (self.host.owner(metadata), files::permissions(metadata));
        let lacks_permissions = used.mode & !mode != 0;
        let access_matters = matches!(used.kind, PathKind::File | PathKind::Program | PathKind::Directory)
            && need != Need::Doubt;
        if access_matters && (owner != used.owner || lacks_permissions) {
            let theirs = format!("{} and {:o} on {active_node}", used.owner, used.mode);
            let text = format!("{path} has the owner {owner} and the mode {mode:o} on {here}, but {theirs}");
            self.warn_with_copy(Kind::PathAccess, used, text);
        }
    }

    /// Warns of each file in a configuration directory that the active node does not have.
    fn compare_entries(&mut self, directory: &str, their_entries: &[String]) {
        let Spare { host, id, here, active_node, .. } = *self;
        for name in host.reader.names(directory).into_iter().flatten() {
            if !their_entries.contains(&name) && !host.masks.names_a_node(&name) {
                let path = format!("{directory}/{name}");
                let text =
                    format!("{path} is on {here} and not on {active_node}, where {id} reads that directory");
                self.warn(Kind::PathExtra, &path, text);
            }
        }
    }

    /// Returns whether the file has the same settings here, and warns if not.
    fn compare_contents(&mut self, used: &PathUse) -> bool {
        self.result.compared_files.insert(used.path.clone());
        let is_same = self.has_same_settings(used);
        if !is_same {
            let fix = self
                .copy_fix(used)
                .map(|fix| fix.when(format!("if the version of {} is right:", self.active_node)));
            self.warn_of_contents(&used.path, fix);
        }
        is_same
    }

    /// The command that copies the path from the active node. There is none for a service's state, for a file that a
    /// package brings, or for one that has a node's name, address or id. Nor does a copy cover remote nodes.
    fn copy_fix(&self, used: &PathUse) -> Option<Advice> {
        let Spare { host, active_node, .. } = *self;
        if host.remote_nodes.iter().any(|node| *node == host.name || node == active_node) {
            return None;
        }
        // Masking has changed nothing if the digests are all the same.
        let is_general = |digests: &[String]| digests.iter().all(|digest| *digest == digests[0]);
        let own =
            host.reader.comparable(&used.path).map(|text| host.masks.digests(&text)).unwrap_or_default();
        let is_text = !used.digests.is_empty() && is_general(&used.digests) && is_general(&own);
        let is_installed = used.entries.is_some() || !used.contents.is_empty() || is_text;
        // A copy follows no link, so both nodes must have the same real path.
        let real = host.reader.entry(&used.path).map_or_else(|_| used.path.clone(), |entry| entry.target);
        (is_installed && real == used.target && !is_packaged(&real))
            .then(|| Advice::bare(command_line([real.as_str(), "--from", active_node])))
    }

    fn warn_with_copy(&mut self, kind: Kind, used: &PathUse, text: String) {
        self.warn(kind, &used.path, text);
        // The access to a directory is no reason to copy all that it holds.
        let fix =
            self.copy_fix(used).filter(|_| kind != Kind::PathAccess || used.kind != PathKind::Directory);
        if let Some((fix, warning)) = fix.zip(self.result.warnings.last_mut()) {
            warning.fix = Some(fix);
        }
    }

    fn has_same_settings(&self, used: &PathUse) -> bool {
        let text = self.host.reader.comparable(&used.path);
        text.is_some_and(|text| masks::agree(&self.host.masks.digests(&text), &used.digests))
    }

    /// Checks that a symlink resource can create its link. Without `backup_suffix`, the agent replaces no existing
    /// file.
    pub(super) fn check_link(&mut self, candidate: &Candidate) {
        let Spare { host, id, .. } = *self;
        let Some(link) = parameter(candidate, "link").filter(|_| candidate.agent.name == "symlink") else {
            return;
        };
        let directory = files::parent(link);
        if self.follows_unknown_resource() {
            return;
        }
        // The reader does not follow the link itself, which moves.
        let name = link[directory.len()..].trim_start_matches('/');
        let existing = match host.reader.link_in(&format!("{directory}/"), name) {
            Ok(Some(existing)) => existing,
            Err(Miss::Absent) => {
                return self.result.losses.push(format!("{directory} is missing, where {id} makes its link"));
            }
            Ok(None) | Err(_) => return,
        };
        let resolve = |path: &str| host.reader.entry(path).ok().map(|entry| entry.target);
        // A link that leads nowhere is replaced.
        let is_replaceable = existing.is_some_and(|leads_to| {
            let resolved = leads_to.to_str().and_then(resolve);
            resolved.is_none() || resolved == parameter(candidate, "target").and_then(resolve)
        });
        if !is_replaceable && parameter(candidate, "backup_suffix").is_none_or(str::is_empty) {
            self.result.losses.push(format!("{link} exists, and is not the link of {id}"));
        }
    }

    /// Warns of each mount that the service uses, that the cluster does not manage, and that is missing here.
    pub(super) fn check_mounts(&mut self) {
        let Spare { host, usage, id, here, active_node, .. } = *self;
        for point in usage.mounts.iter().filter(|point| !host.mounts.contains_key(*point)) {
            let text = format!("{id} uses the mount {point} on {active_node}, and {here} lacks it");
            self.warn(Kind::NotMounted, point, text);
        }
    }
}
