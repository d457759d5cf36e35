//! The durable configuration in /var/lib/rhapsody/cib.
//!
//! Each version is a file of its own, `NUMBER.xml`, never changed after it was renamed into place;
//! the present one is that with the highest number whose checksum is right (see
//! [`rhapsody_cib::stored`]). A file whose checksum is wrong is renamed to `bad-NUMBER.xml`; a
//! configuration that lost in a merge is kept as `loser-NUMBER.xml`. `newest` has the number and the version of the
//! present one, so that it is missed when a repair of the file system has taken it away or left an older one there.

use anyhow::Context;
use rhapsody_cib::stored::{Stored, StoredError};
use rhapsody_host::files;
use rhapsody_node::Document;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// So many versions are kept, and so many losers.
const KEPT: usize = 100;
const NEWEST: &str = "newest";

pub struct Store {
    folder: PathBuf,
    next: u64,
    /// The present one and its number.
    present: Option<(u64, Document)>,
}

/// What was found at start.
#[derive(Debug, Default)]
pub struct Found {
    pub document: Option<Document>,
    /// Files that were not as they had been written, by the name they have now.
    pub set_aside: Vec<String>,
    /// One of them (or one from an earlier start) is newer than the document: something is lost here
    /// until the others have given it back.
    pub lost: bool,
    /// Its (admin_epoch, epoch), where that is still known.
    pub missed: Option<(u64, u64)>,
}

impl Store {
    /// Opens the folder and finds the present configuration.
    pub fn open(folder: &Path) -> anyhow::Result<(Store, Found)> {
        files::private_folder(folder).with_context(|| format!("cannot make {}", folder.display()))?;
        let mut found = Found::default();
        let mut present = None;
        let (good, bad) = (numbers(folder, "")?, numbers(folder, "bad-")?);
        for number in good.iter().rev() {
            let path = folder.join(format!("{number}.xml"));
            match read(&path) {
                Ok(document) => {
                    present = Some((*number, document.clone()));
                    found.document = Some(document);
                    break;
                }
                Err(error) if is_newer(&error) => {
                    return Err(error.context(format!("cannot use {}", path.display())));
                }
                Err(error) => {
                    let bad = format!("bad-{number}.xml");
                    crate::log::error(format!("{}: {error:#}; set aside as {bad}", path.display()));
                    fs::rename(&path, folder.join(&bad))
                        .with_context(|| format!("cannot set {} aside", path.display()))?;
                    found.set_aside.push(bad);
                }
            }
        }
        // With those that were set aside just now.
        let note = fs::read_to_string(folder.join(NEWEST)).unwrap_or_default();
        let mut note = note.split_whitespace().map_while(|word| word.parse::<u64>().ok());
        let (noted, version) = (note.next().filter(|_| present.is_some()), note.next().zip(note.next()));
        let is_replaced = |(number, document): &(u64, Document)| {
            noted == Some(*number) && version > Some((document.admin_epoch, document.epoch))
        };
        let newest = good.iter().chain(&bad).chain(&noted).max().copied().unwrap_or(0);
        found.lost = newest > present.as_ref().map_or(0, |(number, _)| *number)
            || present.as_ref().is_some_and(is_replaced);
        found.missed = version.filter(|_| found.lost);
        let next = newest + 1;
        Ok((Store { folder: folder.to_owned(), next, present }, found))
    }

    /// On disk when this returns, or not at all.
    pub fn write(&mut self, document: &Document) -> anyhow::Result<()> {
        let path = self.folder.join(format!("{}.xml", self.next));
        let text = render(document, "");
        let mut written = files::write_whole(&path, text.as_bytes(), 0o600);
        // On a full disk the next version is worth more than the oldest ones.
        while written.as_ref().is_err_and(|error| error.kind() == ErrorKind::StorageFull)
            && prune(&self.folder, "", numbers(&self.folder, "")?.len() / 2)
        {
            written = files::write_whole(&path, text.as_bytes(), 0o600);
        }
        // What was taken back is not found by a later start, and to remove it needs no room.
        let is_withdrawn =
            |old: &Document| (old.admin_epoch, old.epoch) > (document.admin_epoch, document.epoch);
        // The same configuration with other notes beside it is no further version.
        let is_same = |old: &Document| old.xml == document.xml && written.is_ok();
        if let Some((number, _)) = self.present.take_if(|(_, old)| is_withdrawn(old) || is_same(old)) {
            let _ = fs::remove_file(self.folder.join(NEWEST));
            let _ = fs::remove_file(self.folder.join(format!("{number}.xml")));
        }
        written.with_context(|| format!("cannot write {}", path.display()))?;
        self.present = Some((self.next, document.clone()));
        // Not synced: an older number does no harm.
        let _ = fs::write(
            self.folder.join(NEWEST),
            format!("{} {} {}\n", self.next, document.admin_epoch, document.epoch),
        );
        self.next += 1;
        prune(&self.folder, "", KEPT);
        Ok(())
    }

    /// Keeps a configuration that was given up in a merge; its file name.
    pub fn keep_loser(&mut self, origin: &str, document: &Document) -> anyhow::Result<String> {
        let next = numbers(&self.folder, "loser-")?.last().map_or(1, |last| last + 1);
        let name = format!("loser-{next}.xml");
        let text = render(document, origin);
        files::write_whole(&self.folder.join(&name), text.as_bytes(), 0o600)
            .with_context(|| format!("cannot write {name}"))?;
        prune(&self.folder, "loser-", KEPT);
        Ok(name)
    }
}

/// Fails if the present configuration has a newer format. Changes nothing.
pub fn check_format(folder: &Path) -> anyhow::Result<()> {
    for number in numbers(folder, "").unwrap_or_default().iter().rev() {
        let path = folder.join(format!("{number}.xml"));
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
fn numbers(folder: &Path, prefix: &str) -> anyhow::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()))? {
        let name = entry?.file_name();
        let name = name.to_string_lossy();
        let middle = name.strip_prefix(prefix).and_then(|rest| rest.strip_suffix(".xml"));
        numbers.extend(middle.and_then(|middle| middle.parse::<u64>().ok()));
    }
    numbers.sort_unstable();
    Ok(numbers)
}

/// Leaves the newest ones, two at least; whether any went. Failing to remove an old version is no reason
/// to refuse a new one.
fn prune(folder: &Path, prefix: &str, kept: usize) -> bool {
    let Ok(numbers) = numbers(folder, prefix) else { return false };
    let old = numbers.iter().rev().skip(kept.max(2));
    old.filter(|number| fs::remove_file(folder.join(format!("{prefix}{number}.xml"))).is_ok()).count() > 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(epoch: u64) -> Document {
        Document { xml: format!("<cib epoch=\"{epoch}\"/>\n"), meta: vec![1, 255], admin_epoch: 1, epoch }
    }

    fn folder(name: &str) -> PathBuf {
        let folder = std::env::temp_dir().join(format!("rhapsody-store-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        folder
    }

    #[test]
    fn the_latest_is_found_and_a_hundred_are_kept() {
        let folder = folder("kept");
        let (mut store, found) = Store::open(&folder).unwrap();
        assert!(found.document.is_none());
        for epoch in 1..=120 {
            store.write(&document(epoch)).unwrap();
        }
        store.keep_loser("n2 -- of the other side", &document(7)).unwrap();
        assert_eq!(numbers(&folder, "").unwrap(), (21..=120).collect::<Vec<_>>());
        let (mut store, found) = Store::open(&folder).unwrap();
        assert_eq!(found.document, Some(document(120)));
        assert_eq!(store.keep_loser("n3", &document(8)).unwrap(), "loser-2.xml");
        assert_eq!(read(&folder.join("loser-1.xml")).unwrap(), document(7));
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn what_was_taken_back_is_gone_also_where_nothing_can_be_written() {
        let folder = folder("withdrawn");
        let (mut store, _) = Store::open(&folder).unwrap();
        (1..=3).for_each(|epoch| store.write(&document(epoch)).unwrap());
        store.write(&document(2)).unwrap();
        assert_eq!(numbers(&folder, "").unwrap(), [1, 2, 4]);
        store.write(&document(3)).unwrap();
        // In the way of the next file.
        fs::create_dir_all(folder.join("6.xml/x")).unwrap();
        assert!(store.write(&document(2)).is_err());
        fs::remove_dir_all(folder.join("6.xml")).unwrap();
        let (_, found) = Store::open(&folder).unwrap();
        assert_eq!((found.document, found.lost), (Some(document(2)), false));
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn other_notes_beside_a_configuration_make_no_version() {
        let folder = folder("notes");
        let (mut store, _) = Store::open(&folder).unwrap();
        store.write(&document(1)).unwrap();
        for note in 1..=5 {
            store.write(&Document { meta: vec![note], ..document(2) }).unwrap();
        }
        assert_eq!(numbers(&folder, "").unwrap(), [1, 6]);
        assert_eq!(Store::open(&folder).unwrap().1.document, Some(Document { meta: vec![5], ..document(2) }));
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn a_damaged_file_is_set_aside_and_named() {
        let folder = folder("damaged");
        let (mut store, _) = Store::open(&folder).unwrap();
        for epoch in 1..=4 {
            store.write(&document(epoch)).unwrap();
        }
        let text = fs::read_to_string(folder.join("4.xml")).unwrap();
        fs::write(folder.join("4.xml"), text.replace("epoch=\"4\"", "epoch=\"5\"")).unwrap();
        fs::write(folder.join("3.xml"), "").unwrap();
        let (mut store, found) = Store::open(&folder).unwrap();
        assert_eq!(found.document, Some(document(2)));
        assert!(found.lost);
        assert_eq!(found.set_aside, ["bad-4.xml", "bad-3.xml"]);
        // Also at the next start, as long as nothing newer has come.
        assert!(Store::open(&folder).unwrap().1.lost);
        store.write(&document(9)).unwrap();
        let (_, found) = Store::open(&folder).unwrap();
        assert_eq!((found.document, found.lost), (Some(document(9)), false));
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn the_newest_file_is_missed() {
        let folder = folder("missed");
        let (mut store, _) = Store::open(&folder).unwrap();
        (1..=3).for_each(|epoch| store.write(&document(epoch)).unwrap());
        fs::copy(folder.join("1.xml"), folder.join("3.xml")).unwrap();
        assert!(Store::open(&folder).unwrap().1.lost, "an older one stands in its place");
        fs::remove_file(folder.join("3.xml")).unwrap();
        let (_, found) = Store::open(&folder).unwrap();
        assert_eq!((found.document, found.lost), (Some(document(2)), true));
        fs::remove_dir_all(folder).unwrap();
    }
}
