//! `/var/lib/pcsd`, where pcs and configuration management read and write permissions, known hosts and the certificate.
//!
//! Each file exists twice: "ours" in Rhapsody's directory, and "theirs" in `/var/lib/pcsd`. Each pass compares both with
//! their digests from the last pass, and copies the side that has changed to the other. A damaged file is never copied.
//!
//! An import may store a file in another format or with another version. Their file is nevertheless left as it was
//! written until ours changes again, so that a tool such as Ansible finds nothing to do on its second run.

use crate::app::App;
use crate::auth::permissions;
use crate::auth::tls::{CERTIFICATE_FILE, KEY_FILE};
use crate::local::pcs_defaults::PcsDefaults;
use crate::peers::known_hosts::{self, HostsFile};
use anyhow::{Context, bail};
use rhapsody_host::known_hosts::DEFAULT_PORT;
use rhapsody_host::state::{Damage, StateFile};
use rhapsody_host::{Paths, files};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;
use std::time::{Duration, SystemTime};

pub const DIRECTORY: &str = "/var/lib/pcsd";
/// The suffix of the backup of a file that had changed on both sides.
const REPLACED: &str = ".replaced";
/// Deleted files are restored once their directory has been unchanged for this long. A purge of pcs removes the
/// directory with `rm -r`, which fails if a file reappears meanwhile.
pub(super) const RESTORE_DELAY: Duration = Duration::from_secs(1);
/// A file of ours is restored only if it is still damaged after this time, because a program may be writing it.
const WRITE_TIME: Duration = Duration::from_millis(300);

/// Files that only make sense together.
struct Group {
    names: &'static [&'static str],
    /// Checks their contents, in the order of `names`, and puts them into effect.
    import: fn(&App, &[&[u8]]) -> anyhow::Result<()>,
    /// Checks our files.
    damage: fn(&App) -> Option<Damage>,
    /// Whether their files replace ours if those are damaged.
    restores: bool,
}

const GROUPS: [Group; 3] = [
    Group {
        names: &[permissions::FILE_NAME],
        import: |app, files| permissions::import(&app.paths, files[0]),
        damage: |app| permissions::damage(&app.paths),
        restores: true,
    },
    Group {
        names: &[known_hosts::FILE_NAME],
        import: |app, files| import_hosts(app, files[0]),
        damage: |app| app.known_hosts.damage(),
        restores: true,
    },
    Group {
        names: &[CERTIFICATE_FILE, KEY_FILE],
        import: |app, files| app.tls.replace(files[0], files[1]),
        damage: |app| app.tls.damage(),
        // An administrator may have replaced the certificate, and not yet the key.
        restores: false,
    },
];

pub(super) fn names() -> impl Iterator<Item = &'static str> {
    GROUPS.iter().flat_map(|group| group.names).copied()
}

/// Adopts the file whatever its version, but never lowers the version.
fn import_hosts(app: &App, bytes: &[u8]) -> anyhow::Result<()> {
    let mut file = HostsFile::parse(str::from_utf8(bytes)?)?;
    file.data_version = file.data_version.max(app.known_hosts.load()?.data_version);
    app.known_hosts.accept(file, true).map(drop)
}

/// Says why their known-hosts is not used, if it exists and is not.
pub fn unused_known_hosts(app: &App) -> Option<String> {
    let path = app.paths.at(DIRECTORY).join(known_hosts::FILE_NAME);
    let reason = if !path.metadata().ok()?.is_file() {
        "it is not a regular file".to_owned()
    } else if is_foreign(&app.paths, app.settings.port) {
        "it belongs to the original pcsd, which has another port".to_owned()
    } else {
        match HostsFile::read(&path).err()?.kind() {
            ErrorKind::Unsupported => "its format_version is not 1".to_owned(),
            // The parser's own text may quote a token.
            ErrorKind::InvalidData | ErrorKind::UnexpectedEof => "it is not in the format of pcs".to_owned(),
            other => other.to_string(),
        }
    };
    Some(format!("{} is not used: {reason}", path.display()))
}

/// The digests of both sides after the last pass.
#[derive(PartialEq, Serialize, Deserialize)]
struct Digests {
    ours: String,
    theirs: String,
}

/// The state of the mirror. "Ours" are Rhapsody's files, and "theirs" those in [`DIRECTORY`].
pub struct PcsFiles {
    /// The digests of each group, by its first file name.
    last_digests: BTreeMap<String, Digests>,
    /// Whether pcsd had served a certificate of its own before this start. If not, no client knows ours yet, and a
    /// certificate that pcs has left behind replaces it, however old that is.
    had_certificate: bool,
    /// The directory belongs to the original pcsd, so nothing is copied. See [`is_foreign()`].
    is_foreign: bool,
}

/// Whether the original pcsd may be serving on another port. The directory then belongs to it.
pub fn is_foreign(paths: &Paths, port: u16) -> bool {
    let pcs_port = || PcsDefaults::load(paths).ok()?.port().ok()?;
    super::has_original_pcs(paths) && pcs_port().unwrap_or(DEFAULT_PORT) != port
}

impl PcsFiles {
    /// Loads the state. Call this before the first certificate is generated.
    pub fn load(paths: &Paths, port: u16) -> PcsFiles {
        // A missing or damaged state counts as empty. Both sides then count as changed, and the newer one wins.
        let last_digests = match StateFile::read_json(&paths.mirror_digests(), u32::MAX) {
            StateFile::Intact(digests) => digests,
            _ => BTreeMap::new(),
        };
        PcsFiles {
            last_digests,
            had_certificate: paths.pcsd_certificate().exists() && !paths.certificate_never_served().exists(),
            is_foreign: is_foreign(paths, port),
        }
    }

    /// Runs one pass over all groups, and returns their errors.
    pub(super) fn synchronize(&mut self, app: &App) -> Vec<anyhow::Error> {
        if self.is_foreign || !app.paths.at(DIRECTORY).is_dir() {
            return Vec::new();
        }
        GROUPS.iter().filter_map(|group| self.synchronize_group(app, group).err()).collect()
    }

    /// Copies the side that has changed to the other. If both have, the newer one wins.
    fn synchronize_group(&mut self, app: &App, group: &Group) -> anyhow::Result<()> {
        let (our_directory, their_directory) = (app.paths.pcsd(""), app.paths.at(DIRECTORY));
        let ours = Snapshot::read(&our_directory, group)?;
        let theirs = Snapshot::read(&their_directory, group)?;
        let name = group.names[0];
        let mut current = Digests { ours: ours.digest(), theirs: theirs.digest() };
        let last = self.last_digests.get(name);
        let is_deleted = theirs.modified.is_none() && last.is_some_and(|last| last.ours == current.ours);
        if last == Some(&current) || (is_deleted && has_just_changed(&their_directory)) {
            return Ok(());
        }
        let step = match (group.damage)(app) {
            None => self.choose_step(name, &current, &ours, &theirs),
            Some(damage) => {
                let is_renewed = last.is_none_or(|last| last.theirs != current.theirs);
                if !damage.is_replaceable() || theirs.modified.is_none() || !(group.restores || is_renewed) {
                    return Err(damage.into());
                }
                std::thread::sleep(WRITE_TIME);
                Step::Import
            }
        };
        // The step is right only for the files that were checked. Their change causes another pass.
        if Snapshot::read(&our_directory, group)?.digest() != current.ours {
            return Ok(());
        }
        match step {
            Step::Nothing => {}
            Step::Import => {
                let path = their_directory.join(name);
                theirs.import(app, group).with_context(|| format!("{} is not applied", path.display()))?;
                tracing::info!("{} is applied", path.display());
                current.ours = Snapshot::read(&our_directory, group)?.digest();
            }
            Step::Export { back_up } => {
                if back_up {
                    theirs.write(&their_directory, group, REPLACED)?;
                    tracing::warn!(
                        "{name} in {DIRECTORY} is older than ours, and is kept as {name}{REPLACED}"
                    );
                }
                ours.write(&their_directory, group, "")?;
                current.theirs.clone_from(&current.ours);
            }
        }
        self.last_digests.insert(name.to_owned(), current);
        let state = app.paths.mirror_digests();
        files::write_whole(&state, &serde_json::to_vec(&self.last_digests)?, 0o600)
            .with_context(|| format!("cannot write {}", state.display()))
    }

    /// Decides in which direction to copy the group whose first file is `name`.
    fn choose_step(&self, name: &str, current: &Digests, ours: &Snapshot, theirs: &Snapshot) -> Step {
        if current.ours == current.theirs {
            return Step::Nothing;
        }
        let last = self.last_digests.get(name);
        // Deleting their files is no change, because purging pcs must not reset anything.
        let theirs_changed =
            theirs.modified.is_some() && last.is_none_or(|last| last.theirs != current.theirs);
        let ours_changed = match last {
            Some(last) => last.ours != current.ours,
            // In the first pass our side counts as changed, so that the newer side wins. The exception is a certificate
            // that was only just generated: it is always the newer one, but the clients know theirs.
            None => name != CERTIFICATE_FILE || self.had_certificate,
        };
        if theirs_changed && (!ours_changed || theirs.modified >= ours.modified) {
            Step::Import
        } else {
            Step::Export { back_up: theirs_changed }
        }
    }
}

/// Whether the directory was modified within [`RESTORE_DELAY`].
fn has_just_changed(directory: &Path) -> bool {
    let modified = directory.metadata().and_then(|metadata| metadata.modified());
    modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age < RESTORE_DELAY))
}

/// The action of a pass on one group.
enum Step {
    /// Both sides are equal.
    Nothing,
    /// Applies their files.
    Import,
    /// Overwrites their files, after a backup if they have changed too.
    Export { back_up: bool },
}

/// The files of a group in one directory.
#[derive(Default)]
struct Snapshot {
    /// The content of each file, in the order of the group's names; `None` if the file is missing.
    contents: Vec<Option<Vec<u8>>>,
    /// The modification time of the newest file, or `None` if there is none.
    modified: Option<SystemTime>,
}

impl Snapshot {
    fn read(directory: &Path, group: &Group) -> anyhow::Result<Snapshot> {
        let mut snapshot = Snapshot::default();
        for path in group.names.iter().map(|name| directory.join(name)) {
            let metadata = path.metadata().ok();
            if metadata.as_ref().is_some_and(|metadata| !metadata.is_file()) {
                bail!("{} is not a regular file", path.display());
            }
            let bytes =
                files::read_optional(&path).with_context(|| format!("cannot read {}", path.display()))?;
            snapshot.contents.push(bytes);
            snapshot.modified = snapshot.modified.max(metadata.and_then(|metadata| metadata.modified().ok()));
        }
        Ok(snapshot)
    }

    fn digest(&self) -> String {
        let digest =
            |bytes: &Option<Vec<u8>>| bytes.as_deref().map(rhapsody_tls::fingerprint).unwrap_or_default();
        self.contents.iter().map(digest).collect::<Vec<_>>().join(",")
    }

    fn import(&self, app: &App, group: &Group) -> anyhow::Result<()> {
        let contents = self.contents.iter().zip(group.names);
        let contents =
            contents.map(|(bytes, name)| bytes.as_deref().with_context(|| format!("{name} is missing")));
        (group.import)(app, &contents.collect::<anyhow::Result<Vec<_>>>()?)
    }

    /// Writes the files with `suffix` added to their names, and removes those that the snapshot lacks.
    fn write(&self, directory: &Path, group: &Group, suffix: &str) -> anyhow::Result<()> {
        for (bytes, name) in self.contents.iter().zip(group.names) {
            let path = directory.join(format!("{name}{suffix}"));
            let written = match bytes {
                Some(bytes) => files::write_whole(&path, bytes, 0o600),
                None => files::remove(&path).map(drop),
            };
            written.with_context(|| format!("cannot write {}", path.display()))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::local::settings::Settings;
    use std::fs;
    use std::sync::Arc;

    const READ_ONLY: &str = r#"{"format_version": 2, "data_version": 1, "clusters": [], "permissions":
        {"local_cluster": [{"type": "group", "name": "haclient", "allow": ["read"]}]}}"#;

    fn host() -> (tempfile::TempDir, Paths) {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        fs::create_dir_all(paths.at(DIRECTORY)).unwrap();
        (root, paths)
    }

    fn start(paths: &Paths) -> (PcsFiles, Arc<App>) {
        let mut mirror = PcsFiles::load(paths, DEFAULT_PORT);
        let app = App::new(paths.clone(), Settings::default()).unwrap();
        assert!(mirror.synchronize(&app).is_empty());
        (mirror, app)
    }

    fn levels(paths: &Paths) -> Vec<String> {
        permissions::list(paths).unwrap().permissions.remove(0).allow
    }

    #[tokio::test]
    async fn written_permissions_apply_and_outrank_those_of_other_nodes() {
        let (_root, paths) = host();
        let file = paths.at(DIRECTORY).join("pcs_settings.conf");
        (0..7).for_each(|_| permissions::change(&paths, None, |_| ()).unwrap());
        let (mut mirror, app) = start(&paths);
        fs::write(&file, READ_ONLY).unwrap();
        assert!(mirror.synchronize(&app).is_empty());
        assert_eq!(levels(&paths), ["read"]);
        assert_eq!(permissions::list(&paths).unwrap().data_version, 8);
        start(&paths);
        assert_eq!(
            fs::read_to_string(&file).unwrap(),
            READ_ONLY,
            "a restart leaves the file as it was written"
        );

        fs::remove_file(&file).unwrap();
        mirror.synchronize(&app);
        assert_eq!(levels(&paths), ["read"], "purging pcs must not widen access");
    }

    #[tokio::test]
    async fn a_known_hosts_that_is_not_used_is_named() {
        let (_root, paths) = host();
        let (_, app) = start(&paths);
        for (text, is_named) in
            [(r#"{"format_version": 1}"#, false), (r#"{"format_version": 2}"#, true), ("{", true)]
        {
            fs::write(paths.at(DIRECTORY).join("known-hosts"), text).unwrap();
            assert_eq!(
                unused_known_hosts(&app).is_some_and(|text| text.contains("pcsd/known-hosts")),
                is_named,
                "{text}"
            );
        }
    }

    #[tokio::test]
    async fn a_deleted_file_is_not_restored_while_its_directory_may_be_removed() {
        let (_root, paths) = host();
        let (mut mirror, app) = start(&paths);
        let files = [CERTIFICATE_FILE, KEY_FILE].map(|name| paths.at(DIRECTORY).join(name));
        files.iter().for_each(|file| fs::remove_file(file).unwrap());
        let deleted_at = std::time::Instant::now();
        assert!(mirror.synchronize(&app).is_empty());
        // A test that has stalled may rightly see the files again.
        assert!(!files[0].exists() || deleted_at.elapsed() > RESTORE_DELAY / 2);

        let directory = fs::File::open(paths.at(DIRECTORY)).unwrap();
        directory.set_modified(SystemTime::now() - RESTORE_DELAY).unwrap();
        assert!(mirror.synchronize(&app).is_empty());
        assert!(files.iter().all(|file| file.exists()));
    }

    #[tokio::test]
    async fn a_truncated_file_is_reported_and_changes_nothing() {
        let (_root, paths) = host();
        let file = paths.at(DIRECTORY).join("pcs_settings.conf");
        fs::write(&file, READ_ONLY).unwrap();
        let (mut mirror, app) = start(&paths);
        for length in 0..READ_ONLY.len() {
            fs::write(&file, &READ_ONLY[..length]).unwrap();
            assert!(mirror.synchronize(&app)[0].to_string().ends_with("pcs_settings.conf is not applied"));
            assert_eq!(levels(&paths), ["read"]);
        }
    }

    #[tokio::test]
    async fn a_damaged_file_never_replaces_the_copy_for_pcs() {
        let (_root, paths) = host();
        let theirs = |name: &str| paths.at(DIRECTORY).join(name);
        fs::write(theirs("pcs_settings.conf"), READ_ONLY).unwrap();
        fs::write(theirs("known-hosts"), r#"{"format_version":1,"known_hosts":{"a":{"token":"t"}}}"#)
            .unwrap();
        let (mut mirror, app) = start(&paths);
        for name in GROUPS.iter().flat_map(|group| group.names) {
            let (ours, copy) = (fs::read(paths.pcsd(name)).unwrap(), fs::read(theirs(name)).unwrap());
            fs::write(paths.pcsd(name), &ours[..ours.len() / 2]).unwrap();
            let is_restored = mirror.synchronize(&app).is_empty();
            assert_eq!(is_restored, !name.starts_with("pcsd."), "{name}");
            assert_eq!(fs::read(theirs(name)).unwrap(), copy, "{name}");
            if !is_restored {
                fs::write(paths.pcsd(name), ours).unwrap();
            }
        }
        assert!(GROUPS.iter().all(|group| (group.damage)(&app).is_none()));
        assert_eq!(
            (levels(&paths), app.known_hosts.get("a").unwrap().token),
            (vec!["read".into()], "t".into())
        );
    }

    #[tokio::test]
    async fn known_hosts_are_copied_both_ways() {
        let (_root, paths) = host();
        let file = paths.at(DIRECTORY).join("known-hosts");
        fs::write(&file, r#"{"format_version":1,"known_hosts":{"a":{"token":"t"},"b":{"token":"u"}}}"#)
            .unwrap();
        let (mut mirror, app) = start(&paths);
        assert_eq!(app.known_hosts.get("a").unwrap().token, "t");
        app.known_hosts.change(|hosts| drop(hosts.remove("a"))).unwrap();
        mirror.synchronize(&app);
        assert_eq!(Vec::from_iter(HostsFile::read(&file).unwrap().known_hosts.into_keys()), ["b"]);
    }

    #[tokio::test]
    async fn an_old_certificate_is_taken_over_only_at_the_first_start() {
        let (certificate, key) =
            (include_str!("../../../testdata/v1.crt"), include_str!("../../../testdata/v1.key"));
        for is_first in [true, false] {
            let (_root, paths) = host();
            for (name, text) in [(CERTIFICATE_FILE, certificate), (KEY_FILE, key)] {
                let path = paths.at(DIRECTORY).join(name);
                fs::write(&path, text).unwrap();
                fs::File::open(path).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
            }
            // Generate a certificate, as a command that runs without the daemon does.
            App::new(paths.clone(), Settings::default()).unwrap();
            if !is_first {
                assert!(files::remove(&paths.certificate_never_served()).unwrap());
            }
            let (_, app) = start(&paths);
            assert_eq!(app.tls.pair().unwrap().0 == certificate, is_first);
            assert_eq!(paths.at(DIRECTORY).join("pcsd.key.replaced").exists(), !is_first);
        }
    }
}
