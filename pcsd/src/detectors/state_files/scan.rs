//! Checks the state files of this node.

use crate::app::App;
use crate::auth::{permissions, tls};
use crate::local::settings::Settings;
use crate::replication::node_files::Target;
use rhapsody_conf::{Conf, Severity};
use rhapsody_engine::corosync_conf;
use rhapsody_engine::files::names_in;
use rhapsody_host::state::{Damage, StateFile};
use rhapsody_watchdog::sysconfig;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The key lengths that the core accepts.
const KEY_BYTES: std::ops::RangeInclusive<usize> = 16..=4096;
const REASON_CHARS_MAX: usize = 200;
const FROM_OTHER_NODE: &str = "copy the file from another node";

/// A damaged file, as other nodes learn of it.
#[derive(Clone, PartialEq, Hash, Serialize, Deserialize)]
pub(super) struct Problem {
    pub path: String,
    pub reason: String,
    pub fix: String,
    /// The cluster cannot start on this node with the file.
    pub prevents_start: bool,
}

#[derive(Default)]
pub(super) struct Scanner {
    /// The result for the newest checkpoint, which is read again only if it has changed, because it may be large.
    checkpoint: Option<(CheckpointStamp, Option<Damage>)>,
}

/// The number, length and modification time of a checkpoint's file.
#[derive(PartialEq)]
struct CheckpointStamp(u64, u64, SystemTime);

#[derive(Default)]
struct Problems(Vec<Problem>);

impl Problems {
    /// Of two results for one file, the first counts.
    fn add(&mut self, found: impl IntoIterator<Item = Damage>, fix: &str) {
        for damage in found {
            let path = damage.path().display().to_string();
            // A reason may quote the random bytes of the file.
            let reason =
                damage.reason().replace(char::is_control, " ").chars().take(REASON_CHARS_MAX).collect();
            if self.0.iter().all(|problem| problem.path != path) {
                self.0.push(Problem { path, reason, fix: fix.to_owned(), prevents_start: false });
            }
        }
    }
}

impl Scanner {
    /// Returns the damaged files, and the fingerprint of each key by its path.
    pub fn scan(&mut self, app: &App) -> (Vec<Problem>, BTreeMap<String, String>) {
        let paths = &app.paths;
        let mut problems = Problems::default();
        problems.add(conf_damage(app), "correct it, or run 'rhapsody cluster sync corosync' on another node");
        problems.add(corosync_key(app).damage().or_else(|| missing_key(app)), FROM_OTHER_NODE);
        let sbd = sysconfig::load(paths);
        if let StateFile::Intact(text) = &sbd {
            // A full disk has a finding of its own, and the older copy still serves.
            let _ = sysconfig::keep_intact_copy(paths, text);
        }
        let _ = corosync_conf::keep_intact_copy(paths);
        let sbd_fix = format!("correct it; {} is its last intact version", paths.sbd_intact().display());
        let sbd = sbd.damage();
        problems.add(sbd.clone().filter(|_| sysconfig::is_enabled(paths)), &sbd_fix);
        problems.0.iter_mut().for_each(|problem| problem.prevents_start = true);

        problems.add(sbd, &sbd_fix);
        problems.add(pacemaker_key(app).damage(), FROM_OTHER_NODE);
        problems.add(rhapsody_engine::read_engine_record(paths).damage(), FROM_OTHER_NODE);
        problems.add(
            self.newest_checkpoint(app),
            "change the configuration, or restart the cluster on that node",
        );
        add_shared_files(app, &mut problems);
        add_credentials(app, &mut problems);
        let settings =
            Settings::load(paths).err().map(|error| Damage::invalid(&paths.pcsd_toml(), error.root_cause()));
        problems.add(settings, "correct it, because rhapsody-pcsd does not start with it");
        let copies = crate::local::site::kept::directory(paths);
        problems.add(
            app.settings.site.local_only.iter().map(|reason| Damage::invalid(&copies, reason)),
            "correct or drop the copy there, and restart rhapsody-pcsd, which now answers no other host",
        );
        let found_nodes = StateFile::read(&paths.found_nodes(), |bytes| {
            Conf::parse(&String::from_utf8_lossy(bytes)).map_err(|error| error.to_string())
        });
        problems.add(found_nodes.damage(), FROM_OTHER_NODE);
        let invalid_json =
            json_files(app).filter_map(|path| StateFile::<IgnoredAny>::read_json(&path, u32::MAX).damage());
        problems.add(invalid_json, "repair it, or move it away");

        let keys =
            [(Target::CorosyncAuthkey, corosync_key(app)), (Target::PacemakerAuthkey, pacemaker_key(app))];
        let fingerprint = |(target, key): (Target<'_>, StateFile<String>)| {
            let path = target.path(app);
            // Nodes below different roots must agree on the path.
            let below_root = paths.root().and_then(|root| path.strip_prefix(root).ok()).unwrap_or(&path);
            Some((Path::new("/").join(below_root).display().to_string(), key.into_result().ok()??))
        };
        (problems.0, keys.into_iter().filter_map(fingerprint).collect())
    }

    fn newest_checkpoint(&mut self, app: &App) -> Option<Damage> {
        let (number, path) = newest_checkpoint_file(app)?;
        let file = path.metadata().ok()?;
        let stamp = CheckpointStamp(number, file.len(), file.modified().ok()?);
        self.checkpoint.take_if(|(old, _)| *old != stamp);
        self.checkpoint.get_or_insert_with(|| (stamp, checkpoint_damage(app))).1.clone()
    }
}

/// The files on which a scan and the replicated records depend, and the directories in which more may appear.
pub(super) fn inputs(app: &App) -> Vec<PathBuf> {
    let paths = &app.paths;
    let entries = |directory: &PathBuf| {
        Vec::from_iter(names_in(directory).into_iter().map(|name| directory.join(name)))
    };
    let directories = [paths.state(), paths.pcsd("")];
    let mut files: Vec<PathBuf> =
        directories.iter().flat_map(entries).filter(|path| !path.is_dir()).collect();
    files.extend(directories);
    files.extend(crate::replication::Kind::Secrets.files(paths));
    files.extend([
        paths.corosync_conf(),
        paths.corosync_conf_in_force(),
        paths.node_name(),
        paths.core_lock(),
    ]);
    files.extend([Target::CorosyncAuthkey.path(app), paths.pacemaker_authkey()]);
    files.extend([paths.site_authorities(), paths.qdevice_ca(), paths.qdevice_identity()]);
    files.extend([paths.pcsd_toml(), paths.watchdog_enabled(), paths.cib(), paths.imported_fencings()]);
    files.extend(paths.sbd().into_iter().chain(crate::local::site::inputs(paths)));
    files.extend(newest_checkpoint_file(app).map(|(_, path)| path));
    files
}

fn add_shared_files(app: &App, problems: &mut Problems) {
    let fetched = "start rhapsody-pcsd on a node that has it intact, or move it away";
    problems.add(
        app.secrets.store().damage(),
        "run 'cibsecret sync' on a node that has it intact, or 'cibsecret set'",
    );
    problems.add(app.api_tokens.damage(), fetched);
    problems.add(permissions::damage(&app.paths), fetched);
    problems.add(permissions::edited(&app.paths), permissions::EDITED_FIX);
    problems.add(app.known_hosts.damage(), fetched);
}

fn add_credentials(app: &App, problems: &mut Problems) {
    let paths = &app.paths;
    problems.add(app.tokens.repair(), "run 'rhapsody host auth' for that node");
    problems.add(
        app.tls.damage(),
        "install a certificate with 'rhapsody pcsd certkey', or remove both files and restart rhapsody-pcsd",
    );
    problems.add(tls::read_pem(&paths.site_authorities(), false).damage(), FROM_OTHER_NODE);
    problems.add(tls::read_pem(&paths.qdevice_ca(), false).damage(), FROM_OTHER_NODE);
    problems.add(tls::read_pem(&paths.qdevice_identity(), true).damage(), FROM_OTHER_NODE);
}

/// The files that need no check of their own. They are listed, so that a new one is covered too.
fn json_files(app: &App) -> impl Iterator<Item = PathBuf> {
    let paths = &app.paths;
    let in_directory = |directory: PathBuf| {
        names_in(&directory)
            .into_iter()
            .filter(|name| name.ends_with(".json"))
            .map(move |name| directory.join(name))
    };
    // The core rebuilds that cache, which is large.
    let cache = paths.descriptions();
    let listed = [paths.state(), paths.pcsd(""), paths.cib()].into_iter().flat_map(in_directory);
    let others = [Target::DisasterRecovery.path(app), paths.sync_options()];
    listed.filter(move |path| *path != cache).chain(others)
}

fn conf_damage(app: &App) -> Option<Damage> {
    let check = |conf: Conf| {
        // Corosync has options that the embedded core refuses.
        let problems = if app.engine().capabilities().all_settings { Vec::new() } else { conf.check() };
        let error = problems.into_iter().find(|problem| problem.severity == Severity::Error);
        error.map_or(Ok(()), |error| Err(Damage::invalid(&app.paths.corosync_conf(), error)))
    };
    corosync_conf::on_disk(&app.paths).and_then(check).damage()
}

/// The fingerprint of the links' key file. It counts as absent if corosync.conf has the key itself.
fn corosync_key(app: &App) -> StateFile<String> {
    if crate::local::corosync::usable(&app.paths).is_some_and(|conf| conf.inline_key().is_some()) {
        return StateFile::Absent;
    }
    read_key(&Target::CorosyncAuthkey.path(app), KEY_BYTES)
}

fn pacemaker_key(app: &App) -> StateFile<String> {
    read_key(&app.paths.pacemaker_authkey(), 1..=usize::MAX)
}

fn read_key(path: &Path, lengths: std::ops::RangeInclusive<usize>) -> StateFile<String> {
    StateFile::read(path, |key| match key.len() {
        0 => Err("it is empty".to_owned()),
        length if !lengths.contains(&length) => Err(format!("a key cannot have {length} bytes")),
        _ => Ok(rhapsody_tls::fingerprint(key)),
    })
}

/// The damage of a key that the cluster uses.
pub fn key_damage(app: &App) -> Option<Damage> {
    let is_used =
        crate::local::corosync::usable(&app.paths).is_some_and(|conf| !conf.settings().crypto.is_none());
    corosync_key(app).damage().filter(|_| is_used).or_else(|| pacemaker_key(app).damage())
}

fn missing_key(app: &App) -> Option<Damage> {
    let (conf, path) = (crate::local::corosync::usable(&app.paths)?, Target::CorosyncAuthkey.path(app));
    let is_needed = conf.inline_key().is_none() && !conf.settings().crypto.is_none();
    (is_needed && !path.exists()).then(|| Damage::invalid(&path, "it is missing"))
}

/// Only the embedded core's checkpoints have a checksum.
fn newest_checkpoint_file(app: &App) -> Option<(u64, PathBuf)> {
    let checkpoints =
        app.engine().checkpoints().ok().filter(|_| !app.engine().capabilities().external_daemons)?;
    let number = checkpoints.last()?.number;
    Some((number, app.paths.cib().join(format!("{number}.xml"))))
}

fn checkpoint_damage(app: &App) -> Option<Damage> {
    let (number, path) = newest_checkpoint_file(app)?;
    app.engine().checkpoint(number).err().map(|error| Damage::invalid(&path, error.root_cause()))
}

/// Fails if a file that belongs into a backup is damaged. The secrets are checked when they are read.
pub fn check_for_backup(app: &App) -> Result<(), Damage> {
    let damage = conf_damage(app).or_else(|| key_damage(app)).or_else(|| permissions::damage(&app.paths));
    damage.or_else(|| checkpoint_damage(app)).map_or(Ok(()), Err)
}
