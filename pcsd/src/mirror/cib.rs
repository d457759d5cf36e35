//! Copies the CIB to `/var/lib/pacemaker/cib`, from which the original pcs makes backups and lists checkpoints. The
//! copies are never read back.

use anyhow::Context;
use rhapsody_api::engine::Checkpoint;
use rhapsody_engine::Engine;
use rhapsody_host::{Paths, files};
use std::fs;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

const DIRECTORY: &str = "/var/lib/pacemaker/cib";
/// The copy of the newest checkpoint.
const CURRENT: &str = "cib.xml";
/// Only Pacemaker signs its files, so this one shows that the files in the directory are Pacemaker's.
const PACEMAKER_SIGNATURE: &str = "cib.xml.sig";
/// The subdirectory for the files that Pacemaker wrote, which a takeover may still need.
const SAVED: &str = "pre-rhapsody";

/// Whether Rhapsody is installed in place of Pacemaker. Otherwise the directory belongs to Pacemaker.
fn replaces_pacemaker(paths: &Paths) -> bool {
    fs::read_link(paths.at("/usr/sbin/pacemakerd")).is_ok_and(|target| target.ends_with("rhapsody"))
        && paths.at(DIRECTORY).is_dir()
}

/// Whether this host is a node on which the original pcs may look for the copies.
pub(super) fn is_needed(paths: &Paths) -> bool {
    replaces_pacemaker(paths) && super::has_original_pcs(paths) && paths.corosync_conf().exists()
}

/// Copies new checkpoints, and the newest also as `cib.xml`.
pub(super) fn export(paths: &Paths, engine: &dyn Engine) -> anyhow::Result<()> {
    if !is_needed(paths) {
        return Ok(());
    }
    let (checkpoints, directory) = (engine.checkpoints()?, paths.at(DIRECTORY));
    copy(engine, &checkpoints, &directory)
        .with_context(|| format!("cannot copy the configuration to {}", directory.display()))
}

/// Makes `directory` hold `checkpoints`, of which the last is the newest, and `cib.xml`. A checkpoint that cannot be read
/// is skipped, and tried again in the next pass.
fn copy(engine: &dyn Engine, checkpoints: &[Checkpoint], directory: &Path) -> anyhow::Result<()> {
    let names: Vec<String> = checkpoints.iter().map(|stored| format!("cib-{}.raw", stored.number)).collect();
    let Some(newest_name) = names.last() else { return Ok(()) };
    let has_pruned = prune(directory, |name| name == CURRENT || names.iter().any(|other| other == name))?;
    let current = directory.join(CURRENT);
    // A checkpoint without a copy means that the CIB has changed. So may a pruned copy: when a change is rolled back, its
    // checkpoint disappears, and the newest is again one that was copied earlier.
    let is_outdated = has_pruned || !current.exists() || !directory.join(newest_name).exists();
    if is_outdated && let Some(xml) = engine.stored_cib()? {
        files::write_whole(&current, xml.as_bytes(), 0o600)?;
    }
    for (checkpoint, name) in checkpoints.iter().zip(&names) {
        let path = directory.join(name);
        if !path.exists()
            && let Ok(Some(xml)) = engine.checkpoint(checkpoint.number)
        {
            files::write_volatile(&path, xml.as_bytes(), 0o600)?;
            fs::File::open(&path)?.set_modified(UNIX_EPOCH + Duration::from_secs(checkpoint.written))?;
        }
    }
    Ok(())
}

/// Removes the copies when the cluster is destroyed, because automation treats `cib.xml` as the sign of a cluster.
pub fn remove(paths: &Paths) -> anyhow::Result<()> {
    if replaces_pacemaker(paths) {
        prune(&paths.at(DIRECTORY), |_| false).with_context(|| format!("cannot clear {DIRECTORY}"))?;
    }
    Ok(())
}

/// Removes the copies that `keep` rejects. If the files are still Pacemaker's own, it instead moves all of them to
/// [`SAVED`], whatever `keep` says. Returns whether any file was removed or moved.
fn prune(directory: &Path, keep: impl Fn(&str) -> bool) -> std::io::Result<bool> {
    let is_pacemakers = directory.join(PACEMAKER_SIGNATURE).exists();
    let mut names: Vec<String> = fs::read_dir(directory)?
        .flatten()
        .filter_map(|entry| entry.file_name().into_string().ok())
        .filter(|name| is_cib_file(name) && (is_pacemakers || !keep(name)))
        .collect();
    // `cib.xml.sig` sorts last, and so is moved last. After an interruption, the next pass therefore still recognizes the
    // remaining files as Pacemaker's, and does not delete them.
    names.sort();
    for name in &names {
        if is_pacemakers {
            files::private_folder(&directory.join(SAVED))?;
            fs::rename(directory.join(name), directory.join(SAVED).join(name))?;
        } else {
            files::remove(&directory.join(name))?;
        }
    }
    Ok(!names.is_empty())
}

/// Whether a file is the CIB, a checkpoint, or the signature of either.
fn is_cib_file(name: &str) -> bool {
    let name = name.strip_suffix(".sig").unwrap_or(name);
    name == CURRENT || (name.starts_with("cib-") && name.ends_with(".raw"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn checkpoints_are_copied_only_in_place_of_pacemaker_and_its_files_are_kept() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let engines = rhapsody_engine::Engines::new(&paths).unwrap();
        engines.record_current().unwrap();
        let (directory, daemon) = (paths.at(DIRECTORY), paths.at("/usr/sbin/pacemakerd"));
        let read = |name: &str| fs::read_to_string(directory.join(name)).unwrap_or_default();
        let others = [paths.corosync_conf(), paths.at("/usr/share/pcsd/pcsd.rb"), daemon.clone()];
        for path in
            ["cib.xml", "cib.xml.sig", "cib-1.raw"].map(|name| directory.join(name)).iter().chain(&others)
        {
            files::write_volatile(path, b"original", 0o600).unwrap();
        }
        let change = |mark: &str| {
            engines
                .current()
                .store_cib(&format!("<cib mark='{mark}'><configuration/><status/></cib>"))
                .unwrap();
            export(&paths, engines.current()).unwrap();
        };
        // While pacemakerd is the original program, its files are not touched.
        change("first");
        remove(&paths).unwrap();
        assert_eq!(read("cib.xml"), "original");

        fs::remove_file(&daemon).unwrap();
        std::os::unix::fs::symlink("../bin/rhapsody", &daemon).unwrap();
        change("second");
        change("third");
        assert!(read("cib-1.raw").contains("first") && read("cib.xml").contains("third"));
        remove(&paths).unwrap();
        assert_eq!(["cib.xml", "cib-1.raw", "pre-rhapsody/cib.xml"].map(read), ["", "", "original"]);
    }
}
