//! Finds out whether Pacemaker has run on this node since the embedded core's store was last used.
//!
//! The files' times decide. Pacemaker's files alone prove nothing: release 0.4.0 has left them in place, and so does
//! a crash just after an engine switch.

use crate::reset::StopRecord;
use crate::{Paths, cib_copy};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

/// The length of Pacemaker's signature, which is an MD5 digest in hexadecimal.
const DIGEST_BYTES: usize = 32;

/// Fails if the stored configuration is outdated. The error says how to keep either configuration.
pub fn check(paths: &Paths) -> Result<(), String> {
    let has_our_signature = cib_copy::signature(paths).is_some() && !cib_copy::is_signed_by_pacemaker(paths);
    if has_our_signature || paths.switch_state().exists() {
        return Ok(());
    }
    let Some((stored_at, stored)) = newest_stored(paths) else { return Ok(()) };
    let used = [paths.incarnation(), paths.stop_record()]
        .iter()
        .filter_map(|path| modified(path))
        .fold(stored_at, Ord::max);
    // This holds even if Pacemaker's files have been emptied or purged since.
    let is_switched = fs::read_to_string(paths.engine_record()).is_ok_and(|name| name.trim() == "pacemaker")
        && modified(&paths.engine_record()) > Some(used);
    let is_outdated = has_run_resources(paths, used) || (is_switched && may_have_resources(&stored));
    if !is_outdated {
        return Ok(());
    }
    let mut evidence = vec![cib_copy::signature_path(paths), paths.stop_record()];
    evidence.extend(is_switched.then(|| paths.engine_record()));
    Err(refusal(paths, &evidence, used))
}

fn refusal(paths: &Paths, evidence: &[PathBuf], used: SystemTime) -> String {
    let evidence: Vec<_> = evidence.iter().map(|path| path.to_string_lossy()).collect();
    let (file, store) = (cib_copy::path(paths), paths.cib());
    let theirs = if file.exists() {
        "To keep Pacemaker's configuration in"
    } else {
        "To start empty, since there is no"
    };
    let seconds = used.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    // A typed start would take Pacemaker's file for an edit of ours.
    let set_aside =
        if file.exists() { format!(" && mv {0} {0}.{seconds}", file.display()) } else { String::new() };
    format!(
        "Pacemaker has run resources on this node since Rhapsody's stored configuration was last used. {theirs} {}, run \
         'mv {store} {store}.{seconds}'. To keep Rhapsody's older one, run 'rm -f {}{set_aside}'. Make the same choice on each node, and \
         start again. To stay with Pacemaker itself, disable rhapsody-core",
        file.display(),
        evidence.join(" "),
        store = store.display(),
    )
}

/// Installing Pacemaker starts it too, but without resources. Its checkpoints show those that it has deleted.
fn has_run_resources(paths: &Paths, since: SystemTime) -> bool {
    let Some(signature) = cib_copy::signature(paths) else { return false };
    let is_own = || cib_copy::read(paths).is_ok_and(|text| text.is_some_and(|text| cib_copy::is_own(&text)));
    if signature.trim_ascii().len() != DIGEST_BYTES && is_own() {
        // It is our signature, but damaged.
        return false;
    }
    // If the clock was set back, a clean stop still shows that the signature came later.
    let is_later_anyway = since > SystemTime::now() && StopRecord::read(paths).is_some();
    let directory = paths.pacemaker_cib();
    cib_copy::cib_files(paths).unwrap_or_default().iter().any(|name| {
        modified(&directory.join(format!("{name}.sig")))
            .is_some_and(|signed| signed >= since || is_later_anyway)
            && may_have_resources(&directory.join(name))
    })
}

fn may_have_resources(file: &Path) -> bool {
    crate::text_file::read(file)
        .ok()
        .is_none_or(|text| text.contains("<primitive") || text.contains("<bundle"))
}

fn newest_stored(paths: &Paths) -> Option<(SystemTime, PathBuf)> {
    let files = fs::read_dir(paths.cib()).ok()?.flatten().map(|entry| entry.path());
    files
        .filter(|path| crate::reset::number(path).is_some())
        .filter_map(|path| Some((modified(&path)?, path)))
        .max()
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    /// A file below /var/lib, with its text.
    type File = (&'static str, &'static str);

    const STORE: File = ("rhapsody/cib/1.xml", "<primitive/>");
    const START: File = ("rhapsody/incarnation", "1");
    const SWITCH: File = ("rhapsody/engine", "pacemaker\n");
    const THEIRS: File = ("pacemaker/cib/cib.xml", "<primitive/>");
    const EMPTY: File = (THEIRS.0, "<cib/>");
    const SIGNATURE: File = ("pacemaker/cib/cib.xml.sig", "0123456789abcdef0123456789abcdef");

    /// The files are written in this order. Each command of a refusal must end it.
    fn is_refused(files: &[File]) -> bool {
        ["'mv ", "'rm "].into_iter().all(|advice| {
            let root = tempfile::tempdir().unwrap();
            let paths = Paths::below(root.path());
            for (second, (name, text)) in (1..).zip(files) {
                let path = root.path().join("var/lib").join(name);
                crate::files::write_volatile(&path, text.as_bytes(), 0o600).unwrap();
                fs::File::open(path).unwrap().set_modified(UNIX_EPOCH + Duration::from_secs(second)).unwrap();
            }
            let Err(error) = check(&paths) else { return false };
            let command = error[error.find(advice).unwrap()..].split('\'').nth(1).unwrap();
            assert!(std::process::Command::new("sh").args(["-c", command]).status().unwrap().success());
            assert_eq!(check(&paths), Ok(()));
            true
        })
    }

    #[test]
    fn a_store_from_before_pacemaker_is_refused() {
        assert!(is_refused(&[START, STORE, THEIRS, SIGNATURE]));
        assert!(is_refused(&[STORE, SWITCH, THEIRS, SIGNATURE]));
        assert!(is_refused(&[STORE, SWITCH]));
        let checkpoint = ("pacemaker/cib/cib-1.raw", THEIRS.1);
        assert!(is_refused(&[STORE, checkpoint, ("pacemaker/cib/cib-1.raw.sig", ""), EMPTY, SIGNATURE]));
    }

    #[test]
    fn a_node_that_is_new_or_ours_or_switching_is_not_refused() {
        assert!(!is_refused(&[SWITCH, THEIRS, SIGNATURE]));
        assert!(!is_refused(&[SWITCH, THEIRS, SIGNATURE, STORE]));
        assert!(!is_refused(&[STORE, SWITCH, THEIRS, SIGNATURE, START]));
        assert!(!is_refused(&[STORE, SWITCH, THEIRS, SIGNATURE, ("rhapsody/engine-switch.json", "{}")]));
        assert!(!is_refused(&[STORE, EMPTY, SIGNATURE]));
        assert!(!is_refused(&[STORE, THEIRS]));
        let copy = (THEIRS.0, r#"<nvpair name="dc-version" value="0.5.0-rhapsody"/><primitive/>"#);
        assert!(!is_refused(&[STORE, copy, (SIGNATURE.0, "")]));
    }
}
