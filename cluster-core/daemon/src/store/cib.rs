//! The durable configuration in /var/lib/rhapsody/cib.
//!
//! Each version is a file `NUMBER.xml`, which never changes after it is renamed into place. The current version is
//! the highest number with a valid checksum (see [`rhapsody_cib::stored`]). A file with a wrong checksum is renamed
//! to `bad-NUMBER.xml`. A configuration that lost in a merge is saved as `loser-NUMBER.xml`.
//!
//! The file `newest` records the number and version of the current configuration. It reveals a loss when a repair of
//! the file system has removed that file or restored older content.

use anyhow::Context;
use rhapsody_cib::stored::{Stored, StoredError};
use rhapsody_host::files;
use rhapsody_node::Document;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The number of versions that are kept, and also of configurations that lost in a merge.
const FILES_MAX: usize = 100;
const NEWEST_RECORD: &str = "newest";

pub struct Store {
    directory: PathBuf,
    next: u64,
    /// The current configuration and the number of its file.
    current: Option<(u64, Document)>,
}

/// The state of the directory at the start.
#[derive(Debug, Default)]
pub struct Recovered {
    pub document: Option<Document>,
    /// The new names of the files that were found damaged.
    pub set_aside: Vec<String>,
    /// A damaged or missing file was newer than `document`. This node lacks changes until it gets them from the
    /// others.
    pub lost: bool,
    /// The (admin_epoch, epoch) of the lost version, if it is known.
    pub missed: Option<(u64, u64)>,
}

impl Store {
    /// Opens the directory and finds the current configuration.
    pub fn open(directory: &Path) -> anyhow::Result<(Store, Recovered)> {
        files::private_folder(directory).with_context(|| format!("cannot make {}", directory.display()))?;
        let mut recovered = Recovered::default();
        let mut current = None;
        let (good, bad) = (numbers(directory, "")?, numbers(directory, "bad-")?);
        for number in good.iter().rev() {
            let path = directory.join(format!("{number}.xml"));
            match read(&path) {
                Ok(document) => {
                    current = Some((*number, document.clone()));
                    recovered.document = Some(document);
                    break;
                }
                Err(error) if is_newer(&error) => {
                    return Err(error.context(format!("cannot use {}", path.display())));
                }
                Err(error) => {
                    let bad = format!("bad-{number}.xml");
                    crate::log::error(format!("{}: {error:#}; set aside as {bad}", path.display()));
                    fs::rename(&path, directory.join(&bad))
                        .with_context(|| format!("cannot set {} aside", path.display()))?;
                    recovered.set_aside.push(bad);
                }
            }
        }
        // `good` was listed before the loop, so `newest` below also counts the files that were just set aside.
        let record = fs::read_to_string(directory.join(NEWEST_RECORD)).unwrap_or_default();
        let mut record = record.split_whitespace().map_while(|word| word.parse::<u64>().ok());
        let (recorded, version) =
            (record.next().filter(|_| current.is_some()), record.next().zip(record.next()));
        let is_replaced = |(number, document): &(u64, Document)| {
            recorded == Some(*number) && version > Some((document.admin_epoch, document.epoch))
        };
        let newest = good.iter().chain(&bad).chain(&recorded).max().copied().unwrap_or(0);
        recovered.lost = newest > current.as_ref().map_or(0, |(number, _)| *number)
            || current.as_ref().is_some_and(is_replaced);
        recovered.missed = version.filter(|_| recovered.lost);
        let next = newest + 1;
        Ok((Store { directory: directory.to_owned(), next, current }, recovered))
    }

    /// Writes a version atomically. It is durable when this returns without an error.
    pub fn write(&mut self, document: &Document) -> anyhow::Result<()> {
        let path = self.directory.join(format!("{}.xml", self.next));
        let text = render(document, "");
        let mut written = files::write_whole(&path, text.as_bytes(), 0o600);
        // On a full disk, old versions are deleted to make room.
        while written.as_ref().is_err_and(|error| error.kind() == ErrorKind::StorageFull)
            && prune(&self.directory, "", numbers(&self.directory, "")?.len() / 2)
        {
            written = files::write_whole(&path, text.as_bytes(), 0o600);
        }
        // A version that was rolled back must not be found by a later start. Removing it works even on a full disk.
        let is_rolled_back =
            |old: &Document| (old.admin_epoch, old.epoch) > (document.admin_epoch, document.epoch);
        // A file that differs only in its metadata replaces the previous one, instead of adding a version.
        let is_same = |old: &Document| old.xml == document.xml && written.is_ok();
        if let Some((number, _)) = self.current.take_if(|(_, old)| is_rolled_back(old) || is_same(old)) {
            let _ = fs::remove_file(self.directory.join(NEWEST_RECORD));
            let _ = fs::remove_file(self.directory.join(format!("{number}.xml")));
        }
        written.with_context(|| format!("cannot write {}", path.display()))?;
        self.current = Some((self.next, document.clone()));
        // This is not synced, because an older number does no harm.
        let _ = fs::write(
            self.directory.join(NEWEST_RECORD),
            format!("{} {} {}\n", self.next, document.admin_epoch, document.epoch),
        );
        self.next += 1;
        prune(&self.directory, "", FILES_MAX);
        Ok(())
    }

    /// Saves a configuration that lost in a merge. Returns the file name.
    pub fn keep_loser(&mut self, origin: &str, document: &Document) -> anyhow::Result<String> {
        let next = numbers(&self.directory, "loser-")?.last().map_or(1, |last| last + 1);
        let name = format!("loser-{next}.xml");
        let text = render(document, origin);
        files::write_whole(&self.directory.join(&name), text.as_bytes(), 0o600)
            .with_context(|| format!("cannot write {name}"))?;
        prune(&self.directory, "loser-", FILES_MAX);
        Ok(name)
    }
}

/// Fails if the current configuration has a newer format. Changes nothing.
pub fn check_format(directory: &Path) -> anyhow::Result<()> {
    for number in numbers(directory, "").unwrap_or_default().iter().rev() {
        let path = directory.join(format!("{number}.xml"));
        match read(&path) {
            Ok(_) => break,
            Err(error) if is_newer(&error) => {
                return Err(error.context(format!("cannot use {}", path.display())));
            }
            Err(_) => {}
        }
    }
    Ok(())
}

fn is_newer(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(StoredError::Newer(_)))
}

fn render(document: &Document, origin: &str) -> String {
    let Document { xml, meta, admin_epoch, epoch } = document.clone();
    Stored { xml, meta, admin_epoch, epoch, origin: origin.to_owned() }.render()
}

fn read(path: &Path) -> anyhow::Result<Document> {
    let Stored { xml, meta, admin_epoch, epoch, .. } = Stored::parse(&fs::read_to_string(path)?)?;
    Ok(Document { xml, meta, admin_epoch, epoch })
}

/// The numbers of the files `PREFIXnumber.xml`, ascending.
fn numbers(directory: &Path, prefix: &str) -> anyhow::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    for entry in fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))? {
        let name = entry?.file_name();
        let name = name.to_string_lossy();
        let middle = name.strip_prefix(prefix).and_then(|rest| rest.strip_suffix(".xml"));
        numbers.extend(middle.and_then(|middle| middle.parse::<u64>().ok()));
    }
    numbers.sort_unstable();
    Ok(numbers)
}

/// Deletes all but the newest `count` files, leaving at least two. Returns whether any was deleted. Errors are
/// ignored, because they are no reason to refuse a new version.
fn prune(directory: &Path, prefix: &str, count: usize) -> bool {
    let Ok(numbers) = numbers(directory, prefix) else { return false };
    let old = numbers.iter().rev().skip(count.max(2));
    old.filter(|number| fs::remove_file(directory.join(format!("{prefix}{number}.xml"))).is_ok()).count() > 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(epoch: u64) -> Document {
        Document { xml: format!("<cib epoch=\"{epoch}\"/>\n"), meta: vec![1, 255], admin_epoch: 1, epoch }
    }

    #[test]
    fn the_latest_is_found_and_a_hundred_are_kept() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("cib");
        let (mut store, recovered) = Store::open(&directory).unwrap();
        assert!(recovered.document.is_none());
        for epoch in 1..=120 {
            store.write(&document(epoch)).unwrap();
        }
        store.keep_loser("n2 -- of the other side", &document(7)).unwrap();
        assert_eq!(numbers(&directory, "").unwrap(), (21..=120).collect::<Vec<_>>());
        let (mut store, recovered) = Store::open(&directory).unwrap();
        assert_eq!(recovered.document, Some(document(120)));
        assert_eq!(store.keep_loser("n3", &document(8)).unwrap(), "loser-2.xml");
        assert_eq!(read(&directory.join("loser-1.xml")).unwrap(), document(7));
    }

    #[test]
    fn a_rolled_back_version_is_removed_even_if_the_write_fails() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("cib");
        let (mut store, _) = Store::open(&directory).unwrap();
        (1..=3).for_each(|epoch| store.write(&document(epoch)).unwrap());
        store.write(&document(2)).unwrap();
        assert_eq!(numbers(&directory, "").unwrap(), [1, 2, 4]);
        store.write(&document(3)).unwrap();
        // A directory in its place makes the next write fail.
        fs::create_dir_all(directory.join("6.xml/x")).unwrap();
        assert!(store.write(&document(2)).is_err());
        fs::remove_dir_all(directory.join("6.xml")).unwrap();
        let (_, recovered) = Store::open(&directory).unwrap();
        assert_eq!((recovered.document, recovered.lost), (Some(document(2)), false));
    }

    #[test]
    fn a_change_of_metadata_adds_no_version() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("cib");
        let (mut store, _) = Store::open(&directory).unwrap();
        store.write(&document(1)).unwrap();
        for record in 1..=5 {
            store.write(&Document { meta: vec![record], ..document(2) }).unwrap();
        }
        assert_eq!(numbers(&directory, "").unwrap(), [1, 6]);
        assert_eq!(
            Store::open(&directory).unwrap().1.document,
            Some(Document { meta: vec![5], ..document(2) })
        );
    }

    #[test]
    fn a_damaged_file_is_set_aside_and_named() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("cib");
        let (mut store, _) = Store::open(&directory).unwrap();
        for epoch in 1..=4 {
            store.write(&document(epoch)).unwrap();
        }
        let text = fs::read_to_string(directory.join("4.xml")).unwrap();
        fs::write(directory.join("4.xml"), text.replace("epoch=\"4\"", "epoch=\"5\"")).unwrap();
        fs::write(directory.join("3.xml"), "").unwrap();
        let (mut store, recovered) = Store::open(&directory).unwrap();
        assert_eq!(recovered.document, Some(document(2)));
        assert!(recovered.lost);
        assert_eq!(recovered.set_aside, ["bad-4.xml", "bad-3.xml"]);
        // The loss is reported at the next start too, until a newer version is written.
        assert!(Store::open(&directory).unwrap().1.lost);
        store.write(&document(9)).unwrap();
        let (_, recovered) = Store::open(&directory).unwrap();
        assert_eq!((recovered.document, recovered.lost), (Some(document(9)), false));
    }

    #[test]
    fn a_missing_or_replaced_newest_file_is_detected() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("cib");
        let (mut store, _) = Store::open(&directory).unwrap();
        (1..=3).for_each(|epoch| store.write(&document(epoch)).unwrap());
        fs::copy(directory.join("1.xml"), directory.join("3.xml")).unwrap();
        assert!(Store::open(&directory).unwrap().1.lost, "an older one stands in its place");
        fs::remove_file(directory.join("3.xml")).unwrap();
        let (_, recovered) = Store::open(&directory).unwrap();
        assert_eq!((recovered.document, recovered.lost), (Some(document(2)), true));
    }
}
