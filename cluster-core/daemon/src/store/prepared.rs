//! Deals with the `cib.xml` that a start finds. A node without a stored configuration begins with one that another
//! program has prepared; any other node keeps it as [unused](super::unused).

use super::cib::{Recovered, Store};
use crate::log;
use anyhow::{Context, anyhow, bail};
use rhapsody_cib::settings::Settings;
use rhapsody_cib::{Cib, VALIDATE_WITH, Version, unsupported};
use rhapsody_host::reset::StopRecord;
use rhapsody_host::{Paths, cib_copy, text_file, unused_cib};
use rhapsody_node::Document;
use rhapsody_node::membership::view::ViewId;
use rhapsody_node::replica::config::{Configuration, PersistentState};
use std::time::SystemTime;

/// No real view lacks a proposer.
const BEFORE_FIRST_VIEW: ViewId = ViewId { counter: 1, proposer: 0 };

/// Fails if the node seems to belong to another cluster than at its last stop. That is too little evidence for a reset, and
/// too much to start the old services.
pub fn refuse_ambiguous_start(paths: &Paths) -> anyhow::Result<()> {
    let Some(record) = StopRecord::read(paths).filter(|_| !paths.switch_state().exists()) else {
        return Ok(());
    };
    let (file, stop_record) = (cib_copy::path(paths), paths.stop_record());
    let is_prepared = || cib_copy::is_foreign(paths) && !cib_copy::is_signed_by_pacemaker(paths);
    let doubt = if record.has_other_conf(paths) && is_prepared() && read(paths).is_ok() {
        Some("corosync.conf and cib.xml were both replaced")
    } else {
        record
            .was_wiped_before_stop()
            .then_some("corosync.conf and its key were deleted before the last stop")
    };
    let Some(doubt) = doubt else { return Ok(()) };
    bail!(
        "{doubt}, but this node still has its last cluster's configuration; delete {} to start with that, or move {} \
         away to start empty; 'rhapsody cluster cib-push FILE --config' can then load it",
        stop_record.display(),
        file.display()
    )
}

fn has_resources(cib: &Cib) -> bool {
    cib.resources().is_some_and(|section| cib.children(section).next().is_some())
}

/// What a start has made of `cib.xml`.
#[derive(Default)]
pub struct Found {
    /// Why the file could not be used or kept, for the status.
    pub problem: Option<String>,
    /// The file with which the node begins, and its time. It can still lose to the configuration of its peers.
    pub taken: Option<(Settings, SystemTime)>,
    /// The node lacks its last configuration, so that of its peers may turn out to equal an unused file.
    pub awaits_peers: bool,
}

/// Stores a prepared file as the first configuration, or else keeps a file that has something which the store lacks.
pub fn take(paths: &Paths, store: &mut Store, recovered: &mut Recovered) -> anyhow::Result<Found> {
    let path = cib_copy::path(paths);
    let mut found =
        Found { awaits_peers: recovered.document.is_none() || recovered.lost, ..Found::default() };
    if paths.switch_state().exists() || !path.exists() {
        return Ok(found);
    }
    let is_new = recovered.document.is_none() && !recovered.lost && !paths.added().exists();
    if !is_new || !cib_copy::is_foreign(paths) {
        if !is_known(paths, store, recovered.document.as_ref()) {
            found.problem = keep(paths).err();
        }
        return Ok(found);
    }
    match read(paths).and_then(first_configuration) {
        Ok(document) => {
            store.write(&document)?;
            found.taken =
                Settings::of(&document.xml).zip(path.metadata().and_then(|file| file.modified()).ok());
            recovered.document = Some(document);
            log::info(format!("this node has no stored configuration, and begins with {}", path.display()));
        }
        Err(error) => {
            let (Ok(kept) | Err(kept)) = keep(paths);
            found.problem = Some(format!("{error:#}; {kept}"));
        }
    }
    if let Err(error) = cib_copy::save_foreign_files(paths) {
        log::warning(format!("cannot save {}: {error}", path.display()));
    }
    Ok(found)
}

fn read(paths: &Paths) -> anyhow::Result<Cib> {
    let text = text_file::read(&cib_copy::path(paths)).context("it cannot be read")?;
    // Its message already includes its cause.
    Cib::parse(&text).map_err(|error| anyhow!("{error}"))
}

/// Saves the file, because the next copy overwrites it. Either result is a text on where it is.
fn keep(paths: &Paths) -> Result<String, String> {
    let kept = unused_cib::keep(paths).map_err(|error| format!("it cannot be kept: {error}"))?;
    let text = format!("it is kept as {}", kept.display());
    log::info(format!("{} is not used; {text}", cib_copy::path(paths).display()));
    Ok(text)
}

/// Whether the file has the stored configuration, or merely was not brought up to date before a crash.
fn is_known(paths: &Paths, store: &Store, stored: Option<&Document>) -> bool {
    let Ok(text) = text_file::read(&cib_copy::path(paths)) else { return false };
    let Some(stored) = stored else { return text.is_empty() };
    if text.is_empty()
        || text == cib_copy::render(&stored.xml)
        || Settings::of(&text) == Settings::of(&stored.xml)
    {
        return true;
    }
    let is_older =
        Cib::parse(&text).is_ok_and(|cib| cib.version().base() < (stored.admin_epoch, stored.epoch));
    cib_copy::lags_since_crash(
        paths,
        &text,
        is_older,
        store.written(),
        store.history().map(|earlier| earlier.xml),
    )
}

/// Gives another program's file the frame of our own.
pub(super) fn adapt(cib: &mut Cib) {
    let root = cib.root();
    for name in ["have-quorum", "dc-uuid", "execution-date"] {
        cib.remove_attr(root, name);
    }
    // `pcs -f` creates a file with an old schema. The later ones of a major version only add to it.
    let schemas = cib.schema_number().zip(Cib::empty().schema_number());
    if schemas.is_some_and(|(theirs, ours)| theirs.0 == ours.0 && theirs < ours) {
        cib.set_attr(root, "validate-with", VALIDATE_WITH);
    }
    cib.set_attr(root, "crm_feature_set", rhapsody_cib::CRM_FEATURE_SET);
    if cib.status().is_none() {
        cib.append(root, "status");
    }
}

/// Gives the file the rank of a change that a new node has made without quorum. It then wins over an empty node, and
/// loses to every configuration that a quorum has used, whatever the versions are.
fn first_configuration(mut cib: Cib) -> anyhow::Result<Document> {
    let empty = Configuration::new(Cib::empty(), ViewId::default(), None);
    adapt(&mut cib);
    if let Some(error) = cib.errors().first() {
        bail!("{error}");
    }
    if let Some(setting) = unsupported::unsafe_since(&cib, &empty.cib) {
        bail!("{setting}");
    }
    let has_resources = has_resources(&cib);
    if !has_resources {
        // With this version, the node joins an existing cluster without a conflict.
        cib.set_version(Version::new(0, 0, 0));
    }
    // An absent node may have a cluster that has run, or a newer file. So resources wait until all nodes have met.
    let persistent = PersistentState { lost: has_resources, ..PersistentState::default() };
    Ok(Configuration::new(cib, BEFORE_FIRST_VIEW, Some(&empty.lineage)).document(&persistent))
}
