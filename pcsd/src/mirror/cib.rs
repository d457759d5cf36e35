//! Copies the CIB to `/var/lib/pacemaker/cib`, from which the original pcs makes backups and lists checkpoints. The
//! copies are never read back.

use anyhow::Context;
use rhapsody_engine::Engine;
use rhapsody_host::{Paths, files};
use std::fs;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

const DIRECTORY: &str = "/var/lib/pacemaker/cib";
/// The subdirectory for the files that Pacemaker wrote, which a takeover may still need.
const SAVED: &str = "pre-rhapsody";

/// Whether Rhapsody is installed in place of Pacemaker. Otherwise the directory belongs to Pacemaker.
fn replaces_pacemaker(paths: &Paths) -> bool {
    fs::read_link(paths.at("/usr/sbin/pacemakerd")).is_ok_and(|target| target.ends_with("rhapsody"))
        && paths.at(DIRECTORY).is_dir()
}

pub(super) fn is_wanted(paths: &Paths) -> bool {
    replaces_pacemaker(paths) && super::has_original_pcs(paths) && paths.corosync_conf().exists()
}

/// Copies new checkpoints, and the newest also as `cib.xml`.
pub(super) fn export(paths: &Paths, engine: &dyn Engine) -> anyhow::Result<()> {
    let checkpoints = if is_wanted(paths) { engine.checkpoints()? } else { Vec::new() };
    let Some(newest) = checkpoints.last() else { return Ok(()) };
    let directory = paths.at(DIRECTORY);
    let names: Vec<String> = checkpoints.iter().map(|stored| format!("cib-{}.raw", stored.number)).collect();
    let copy = || -> anyhow::Result<()> {
        let removed = prune(&directory, |name| name == "cib.xml" || names.iter().any(|other| other == name))?;
        let current = directory.join("cib.xml");
        // A change that was withdrawn makes an earlier checkpoint the newest again.
        if (removed || !current.exists() || !directory.join(format!("cib-{}.raw", newest.number)).exists())
            && let Some(xml) = engine.stored_cib()?
        {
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
    };
    copy().with_context(|| format!("cannot copy the configuration to {}", directory.display()))
}

/// Removes the copies when the cluster is destroyed, because automation treats `cib.xml` as the sign of a cluster.
pub fn remove(paths: &Paths) -> anyhow::Result<()> {
    if replaces_pacemaker(paths) {
        prune(&paths.at(DIRECTORY), |_| false).with_context(|| format!("cannot clear {DIRECTORY}"))?;
    }
    Ok(())
}

/// Removes the copies that `keep` rejects, and sets Pacemaker's own files aside. Returns whether there were any.
fn prune(directory: &Path, keep: impl Fn(&str) -> bool) -> std::io::Result<bool> {
    let is_pacemakers = directory.join("cib.xml.sig").exists();
    let names = fs::read_dir(directory)?.flatten().filter_map(|entry| entry.file_name().into_string().ok());
    let mut names: Vec<String> = names
        .filter(|name| {
            let file = name.strip_suffix(".sig").unwrap_or(name);
            let is_cib = file == "cib.xml" || (file.starts_with("cib-") && file.ends_with(".raw"));
            is_cib && (is_pacemakers || !keep(name))
        })
        .collect();
    // The signature of cib.xml comes last, so that an interrupted move is continued.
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
