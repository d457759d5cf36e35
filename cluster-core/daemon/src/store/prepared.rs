//! Deals with the `cib.xml` that a start finds. A node without a stored configuration begins with one that another
//! program has prepared; any other node ignores it.

use super::cib::{Recovered, Store};
use crate::log;
use anyhow::{Context, anyhow, bail};
use rhapsody_cib::{Cib, VALIDATE_WITH, Version, unsupported};
use rhapsody_host::reset::StopRecord;
use rhapsody_host::{Paths, cib_copy, text_file};
use rhapsody_node::Document;
use rhapsody_node::membership::view::ViewId;
use rhapsody_node::replica::config::{Configuration, PersistentState};

/// The name under which the last ignored file is kept.
const IGNORED: &str = "cib.xml.ignored";
/// No real view lacks a proposer.
const BEFORE_FIRST_VIEW: ViewId = ViewId { counter: 1, proposer: 0 };

/// Fails if the node seems to belong to another cluster than at its last stop. That is too little evidence for a reset, and
/// too much to start the old services.
pub fn refuse_ambiguous_start(paths: &Paths) -> anyhow::Result<()> {
    let Some(record) = StopRecord::read(paths).filter(|_| !paths.switch_state().exists()) else {
        return Ok(());
    };
    let (file, stop_record) = (cib_copy::path(paths), paths.stop_record());
    let doubt = if cib_copy::is_signed_by_pacemaker(paths) {
        // Installing Pacemaker starts it too, but without resources.
        let text =
            "Pacemaker has run resources here since the last stop (to stay with it, disable rhapsody-core)";
        read(paths).is_ok_and(|cib| has_resources(&cib)).then_some(text)
    } else if record.has_other_conf(paths) && cib_copy::is_foreign(paths) && read(paths).is_ok() {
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

/// Stores a prepared file as the first configuration. Returns the reason, for the status, if it cannot be used.
pub fn take(paths: &Paths, store: &mut Store, recovered: &mut Recovered) -> anyhow::Result<Option<String>> {
    let path = cib_copy::path(paths);
    if paths.switch_state().exists() || !path.exists() {
        return Ok(None);
    }
    let is_new = recovered.document.is_none() && !recovered.lost && !paths.added().exists();
    if !is_new || !cib_copy::is_foreign(paths) {
        let is_prepared = cib_copy::is_foreign(paths) && read(paths).is_ok();
        let kept = keep_ignored(paths, recovered.document.as_ref())
            .filter(|_| is_prepared && StopRecord::read(paths).is_some());
        return Ok(kept.map(|kept| {
            format!("the node has a stored configuration, which the file does not replace; {kept}")
        }));
    }
    let problem = match read(paths).and_then(first_configuration) {
        Ok(document) => {
            store.write(&document)?;
            recovered.document = Some(document);
            log::info(format!("this node has no stored configuration, and begins with {}", path.display()));
            None
        }
        Err(error) => {
            log::error(format!("this node starts without {}: {error:#}", path.display()));
            Some(format!("{error:#}"))
        }
    };
    if let Err(error) = cib_copy::save_foreign_files(paths) {
        log::warning(format!("cannot save {}: {error}", path.display()));
    }
    Ok(problem)
}

fn read(paths: &Paths) -> anyhow::Result<Cib> {
    let text = text_file::read(&cib_copy::path(paths)).context("it cannot be read")?;
    // Its message already includes its cause.
    Cib::parse(&text).map_err(|error| anyhow!("{error}"))
}

/// Saves a file that has something which the store lacks, because the next copy overwrites it. Returns a text on where it is.
fn keep_ignored(paths: &Paths, stored: Option<&Document>) -> Option<String> {
    let text = cib_copy::read(paths).ok()??;
    let is_known = stored.is_some_and(|stored| match StopRecord::read(paths) {
        Some(_) => text == cib_copy::render(&stored.xml),
        // After a crash, the copy may lag behind.
        None => cib_copy::is_own(&text),
    });
    if is_known || text.is_empty() || cib_copy::is_signed_by_pacemaker(paths) {
        return None;
    }
    let kept = match cib_copy::write_beside(paths, IGNORED, &text) {
        Ok(()) => format!("it is kept as {IGNORED}"),
        Err(error) => format!("it cannot be kept: {error}"),
    };
    let path = cib_copy::path(paths);
    log::warning(format!(
        "{} differs from the stored configuration, and is not used; {kept}",
        path.display()
    ));
    Some(kept)
}

/// Gives the file the rank of a change that a new node has made without quorum. It then wins over an empty node, and
/// loses to every configuration that a quorum has used, whatever the versions are.
fn first_configuration(mut cib: Cib) -> anyhow::Result<Document> {
    let empty = Configuration::new(Cib::empty(), ViewId::default(), None);
    let root = cib.root();
    for name in ["have-quorum", "dc-uuid", "execution-date"] {
        cib.remove_attr(root, name);
    }
    // `pcs -f` creates a file with an old schema. The later ones of a major version only add to it.
    let schemas = cib.schema_number().zip(empty.cib.schema_number());
    if schemas.is_some_and(|(theirs, ours)| theirs.0 == ours.0 && theirs < ours) {
        cib.set_attr(root, "validate-with", VALIDATE_WITH);
    }
    cib.set_attr(root, "crm_feature_set", rhapsody_cib::CRM_FEATURE_SET);
    if cib.status().is_none() {
        cib.append(root, "status");
    }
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
