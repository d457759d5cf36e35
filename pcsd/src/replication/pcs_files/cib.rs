//! Copies the checkpoints to `/var/lib/pacemaker/cib`, where the original pcs lists them. They are never read back.

use anyhow::Context;
use rhapsody_engine::Engine;
use rhapsody_host::{Paths, cib_copy, files};
use std::fs;
use std::time::{Duration, UNIX_EPOCH};

/// Whether Rhapsody is installed in place of Pacemaker. Otherwise the directory belongs to Pacemaker.
fn replaces_pacemaker(paths: &Paths) -> bool {
    fs::read_link(paths.at("/usr/sbin/pacemakerd")).is_ok_and(|target| target.ends_with("rhapsody"))
        && paths.pacemaker_cib().is_dir()
}

/// Whether this host is a node on which the original pcs may look for the copies.
pub(super) fn is_needed(paths: &Paths) -> bool {
    replaces_pacemaker(paths) && super::has_original_pcs(paths) && paths.corosync_conf().exists()
}

/// Copies new checkpoints, once the core has written `cib.xml` and so has saved those of Pacemaker.
pub(super) fn export(paths: &Paths, engine: &dyn Engine) -> anyhow::Result<()> {
    if !is_needed(paths) || !cib_copy::path(paths).exists() || cib_copy::is_foreign(paths) {
        return Ok(());
    }
    copy(paths, engine)
        .with_context(|| format!("cannot copy the checkpoints to {}", paths.pacemaker_cib().display()))
}

/// A checkpoint that cannot be read is skipped, and tried again in the next pass.
fn copy(paths: &Paths, engine: &dyn Engine) -> anyhow::Result<()> {
    let (checkpoints, directory) = (engine.checkpoints()?, paths.pacemaker_cib());
    let names: Vec<String> = checkpoints.iter().map(|stored| format!("cib-{}.raw", stored.number)).collect();
    for name in cib_copy::cib_files(paths)? {
        if name.ends_with(".raw") && !names.is_empty() && !names.contains(&name) {
            files::remove(&directory.join(name))?;
        }
    }
    for (checkpoint, name) in checkpoints.iter().zip(&names) {
        let path = directory.join(name);
        if !path.exists()
            && let Ok(Some(xml)) = engine.checkpoint(checkpoint.number)
        {
            // They stay root's, so that a Pacemaker which refuses `cib.xml` does not start from one of them.
            files::write_volatile(&path, xml.as_bytes(), 0o600)?;
            fs::File::open(&path)?.set_modified(UNIX_EPOCH + Duration::from_secs(checkpoint.written))?;
        }
    }
    Ok(())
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
        let (directory, daemon) = (paths.pacemaker_cib(), paths.at("/usr/sbin/pacemakerd"));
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
        assert_eq!(["cib-1.raw", "pre-rhapsody/cib-1.raw"].map(read), ["", "original"]);

        fs::remove_file(&daemon).unwrap();
        std::os::unix::fs::symlink("../bin/rhapsody", &daemon).unwrap();
        change("second");
        assert!(read("cib-1.raw").contains("first") && read("cib.xml").contains("second"));
    }
}
