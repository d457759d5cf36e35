//! Judges the push of a file that was saved from this cluster.
//!
//! Edits of a file leave its [`Cib::LAST_WRITE`] alone, so that names the checkpoint from which it was saved. What
//! differs between that checkpoint and the present is a later change, unless an earlier push of this file has made it.

use crate::Storage;
use rhapsody_cib::undone::{self, Digests, Settings};
use rhapsody_cib::{Cib, data_state, digest};
use rhapsody_host::{Paths, files};
use rhapsody_reports::{Report, messages};
use std::io;
use std::path::{Path, PathBuf};

/// The number of files whose last push is remembered.
const REMEMBERED_MAX: usize = 32;
/// The attribute of the root in which a client names its file. Two files that were saved at the same version are
/// otherwise alike, and the second would pass for a further push of the first.
const ORIGIN: &str = "update-origin";

/// Names the file in the CIB that was read from it. A live cluster does not take that attribute.
pub fn name_origin(cib: &mut Cib, path: &Path) {
    let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let (root, host) = (cib.root(), rustix::system::uname());
    let origin = format!("{}:{}", host.nodename().to_string_lossy(), path.display());
    cib.set_attr(root, ORIGIN, &digest::md5_hex(origin.as_bytes()));
}

/// A file that is about to be pushed.
pub struct SavedCopy {
    settings: Digests,
    scope: String,
    written: String,
    /// The settings as the file's author knows them. `None` if the checkpoint is gone.
    known: Option<Digests>,
    is_edited: bool,
    /// The file that has `known` after a push.
    memory: PathBuf,
}

impl SavedCopy {
    /// `scope` is the only section to push. Returns `None` for a file that no cluster has written.
    ///
    /// `visible` filters a checkpoint as `present` is filtered.
    pub fn new(
        storage: &dyn Storage,
        paths: &Paths,
        (file, scope): (&Cib, Option<&str>),
        present: &Cib,
        user: &str,
        visible: impl Fn(Cib) -> Option<Cib>,
    ) -> Option<SavedCopy> {
        let [Some(written), client] = last_write(file) else { return None };
        let origin = file.attr(file.root(), ORIGIN);
        let identity = [written, client.unwrap_or_default(), origin.unwrap_or_default(), user].join("\n");
        let memory = paths.pushed_files().join(digest::md5_hex(identity.as_bytes()));
        let originals: Vec<Digests> = if last_write(present) == last_write(file) {
            vec![Settings::of(present).digests]
        } else {
            let checkpoints = checkpoints_like(storage, file, written).into_iter().filter_map(visible);
            checkpoints.map(|cib| Settings::of(&cib).digests).collect()
        };
        let settings = Settings::of(file).digests;
        let is_edited = !originals.contains(&settings);
        // Without the memory, the file's own pushes count as later changes. That errs towards a refusal.
        let remembered = || serde_json::from_slice(&std::fs::read(&memory).ok()?).ok();
        let known = originals.into_iter().next().map(|original| {
            // After a rollback, the file may be tried again.
            remembered().filter(|_| Settings::of(present).digests != original).unwrap_or(original)
        });
        let scope = scope.unwrap_or("configuration").to_owned();
        Some(SavedCopy { settings, scope, written: written.to_owned(), known, is_edited, memory })
    }

    /// Whether the configuration from which the file was saved is known.
    pub fn has_original(&self) -> bool {
        self.known.is_some()
    }

    /// Whether the file is as it was saved. Whoever pushes such a file means to undo changes.
    pub fn is_rollback(&self) -> bool {
        !self.is_edited
    }

    /// The refusal of the push that turns `present` into `new`, or a warning.
    pub fn review(&self, present: &Cib, new: &Cib, is_forced: bool) -> Option<Report> {
        let Some(known) = &self.known else {
            return Some(Report::warning(messages::push_is_unchecked(&self.written)));
        };
        let objects = undone::objects(known, present, new);
        let message = || messages::push_undoes_change(&data_state::listed(&objects), &objects);
        (!objects.is_empty()).then(|| Report::unless_forced(is_forced, message()))
    }

    /// Records that the cluster has taken the file. A failure can only make its next push need `--force`.
    pub fn remember(self) -> Option<Report> {
        Some(Report::warning(messages::push_is_not_remembered(self.write_memory().err()?)))
    }

    fn write_memory(self) -> io::Result<()> {
        let scope = self.scope.as_str();
        let (Some(mut known), Some(directory)) = (self.known, self.memory.parent()) else { return Ok(()) };
        known.retain(|path, _| !undone::is_in_scope(path, scope));
        known.extend(self.settings.into_iter().filter(|(path, _)| undone::is_in_scope(path, scope)));
        files::private_folder(directory)?;
        files::write_volatile(&self.memory, &serde_json::to_vec(&known)?, 0o600)?;
        let mut all: Vec<_> = directory.read_dir()?.flatten().collect();
        all.sort_by_cached_key(|entry| std::cmp::Reverse(entry.metadata().and_then(|it| it.modified()).ok()));
        all.iter().skip(REMEMBERED_MAX).try_for_each(|entry| files::remove(&entry.path()).map(drop))
    }
}

fn last_write(cib: &Cib) -> [Option<&str>; 2] {
    Cib::LAST_WRITE.map(|name| cib.attr(cib.root(), name))
}

/// The checkpoints from which the file may have been saved, the newest first. Pacemaker's marks have only whole seconds,
/// so there can be several. Edits only raise a file's version.
fn checkpoints_like(storage: &dyn Storage, file: &Cib, written: &str) -> Vec<Cib> {
    let read = |number| {
        // Most checkpoints need not be parsed.
        let xml = storage.checkpoint(number).ok()?.filter(|xml| xml.contains(written))?;
        let cib = Cib::parse(&xml).ok()?;
        (last_write(&cib) == last_write(file) && cib.version().base() <= file.version().base()).then_some(cib)
    };
    let newest_first = storage.checkpoints().unwrap_or_default().into_iter().rev();
    newest_first.map(|it| read(it.number)).skip_while(Option::is_none).map_while(|cib| cib).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::embedded::Embedded;

    /// A configuration with a primitive for each letter, whose last write was that of `epoch`.
    fn cib(epoch: u64, letters: &str) -> Cib {
        let resources: String = letters.chars().map(|id| format!("<primitive id='{id}'/>")).collect();
        Cib::parse(&format!(
            "<cib epoch='{epoch}' cib-last-written='Fri Dec 18 10:00:00 2026' update-client='rhapsody#{epoch}'>\
             <configuration><resources>{resources}</resources></configuration></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn a_file_may_undo_only_its_own_pushes() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        let storage = Embedded::new(&paths);
        let copy = |name: &str, mut file: Cib, present: &Cib| {
            name_origin(&mut file, Path::new(name));
            SavedCopy::new(&storage, &paths, (&file, None), present, "root", Some).unwrap()
        };
        let verdict = |name, file: Cib, present: &Cib| {
            copy(name, file.clone(), present).review(present, &file, false).map(|report| report.is_error())
        };
        let (saved, pushed) = (cib(1, "a"), cib(2, "ab"));
        storage.store_cib(&saved.to_xml()).unwrap();
        assert_eq!(verdict("mine", cib(1, "ab"), &saved), None);
        assert!(copy("mine", cib(1, "ab"), &saved).remember().is_none());
        storage.store_cib(&pushed.to_xml()).unwrap();

        assert_eq!(verdict("mine", cib(1, "ac"), &pushed), None);
        assert_eq!(verdict("theirs", cib(1, "ac"), &pushed), Some(true));
        assert_eq!(verdict("mine", cib(1, "abc"), &cib(3, "ad")), Some(true), "another has replaced b");
        assert_eq!(verdict("mine", cib(1, "abc"), &cib(3, "a")), None, "the push was rolled back");
        assert_eq!(verdict("theirs", cib(0, "ac"), &pushed), Some(false), "no checkpoint has that version");
        assert!(
            copy("theirs", saved, &pushed).is_rollback()
                && !copy("mine", cib(1, "ab"), &pushed).is_rollback()
        );
    }
}
