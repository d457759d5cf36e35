//! `cluster cib-push`: replaces the CIB, or one section of it, with the content of a file.

use crate::sections;
use crate::work::{ForceFlags, Stop, Work};
use rhapsody_cib::data_state::{self, Replacement};
use rhapsody_cib::{Cib, Version, constraints, ids, patch};
use rhapsody_reports::{Message, Report, messages};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt::Display;

/// The valid values of `scope`.
pub const SCOPES: &[&str] = &[
    "acls",
    "alerts",
    "configuration",
    "constraints",
    "crm_config",
    "fencing-topology",
    "nodes",
    "op_defaults",
    "resources",
    "rsc_defaults",
    "tags",
];

/// The attributes of `<cib>` that a live cluster takes from a pushed CIB.
const PUSHED_ROOT_ATTRIBUTES: [&str; 4] =
    ["validate-with", "crm_feature_set", "remote-tls-port", "remote-clear-port"];

/// The force flag of a difference that operations have made. Like them, it changes only the configuration and its schema.
const EDITS: &str = "EDITS";
/// The force flag of a difference from the present CIB, whose changes of bars and records are meant.
const OF_PRESENT: &str = "OF_PRESENT";
/// The force flag of a checkpoint's push.
const CHECKPOINT: &str = "CHECKPOINT";

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// The XML to push.
    pub cib: String,
    /// The only section to replace.
    pub scope: Option<String>,
    /// The text that `cib` was made from: only the difference is pushed.
    pub diff_against: Option<String>,
    /// `FORCE` allows a push that undoes later changes. `DATA_RESTORED` takes DRBD's bars and the agents' records from
    /// `cib`; otherwise the present ones stay.
    pub force_flags: ForceFlags,
}

impl Request {
    /// Carries over what operations have made of the present CIB, including their changes of bars and records.
    pub fn of_edits(before: String, after: String, mut force_flags: ForceFlags) -> Request {
        force_flags.0.push(OF_PRESENT.to_owned());
        Request { cib: after, scope: None, diff_against: Some(before), force_flags }
    }

    /// Confines the difference to the configuration, so that it needs no more permission than single operations.
    pub fn confined(mut self) -> Request {
        self.force_flags.0.push(EDITS.to_owned());
        self
    }

    /// Marks the push as the [restore](is_restore) of a checkpoint.
    pub fn of_checkpoint(mut self) -> Request {
        self.force_flags.0.push(CHECKPOINT.to_owned());
        self
    }
}

/// Whether the parameters are those of a push that restores a checkpoint, or that follows a restore of the data.
pub fn is_restore(params: &serde_json::Value) -> bool {
    let mut flags = params["force_flags"].as_array().into_iter().flatten();
    flags.any(|flag| flag == CHECKPOINT || flag == ForceFlags::DATA_RESTORED)
}

/// Whether the parameters are those of a [confined](Request::confined) difference.
pub(crate) fn has_only_edits(params: &serde_json::Value) -> bool {
    let flags = params["force_flags"].as_array();
    params["diff_against"].is_string() && flags.is_some_and(|flags| flags.iter().any(|flag| flag == EDITS))
}

/// Takes back all changes outside the configuration, except an upgrade of the schema, which any operation may need.
fn confine(work: &mut Work<'_>, old: &Cib) -> Result<(), Stop> {
    let Some(configuration) = section_of(&work.cib, "configuration") else {
        return work.stop(messages::cib_push_error_scope_missing("configuration"));
    };
    let (mut confined, root) = (old.clone(), old.root());
    replace_section(&mut confined, "configuration", &work.cib, configuration);
    let is_upgrade = work.cib.schema_number() > old.schema_number();
    for name in ["validate-with", "crm_feature_set"] {
        if is_upgrade && let Some(value) = work.cib.attr(work.cib.root(), name) {
            confined.set_attr(root, name, value);
        }
    }
    work.cib = confined;
    Ok(())
}

/// [`data_state::keep`], with the warning that says what it has done.
pub fn keep_data_state(present: &Cib, new: &mut Cib, replacement: Replacement) -> Option<Report> {
    let kept = data_state::keep(present, new, replacement)?;
    Some(Report::warning(messages::data_state_kept(kept.to_string(), &kept.kept, &kept.left_out)))
}

/// Pushes the CIB. Returns false if it does not differ from `diff_against`.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<bool, Stop> {
    let old = work.cib.clone();
    let has_pushed = match (&request.diff_against, &request.scope) {
        (Some(_), Some(_)) => {
            return work.stop(messages::cib_push_error_scope_and_diff());
        }
        (Some(base), None) => push_difference(work, base, &request.cib)?,
        (None, Some(scope)) => {
            push_section(work, scope, &request.cib)?;
            true
        }
        (None, None) => {
            push_whole(work, &request)?;
            true
        }
    };
    if request.force_flags.0.iter().any(|flag| flag == EDITS) {
        confine(work, &old)?;
    }
    if work.env.live {
        drop_stale_temporary_constraints(&mut work.cib, &old);
    }
    let is_of_present = request.force_flags.0.iter().any(|flag| flag == OF_PRESENT);
    if !request.force_flags.is_data_restored() && !is_of_present {
        let warning = keep_data_state(&old, &mut work.cib, Replacement::Copy);
        work.report_all(warning);
    }
    check_structure(work, &old)?;
    Ok(has_pushed)
}

/// Unwraps the result of a parser, or reports its error. `what` names the input in the message.
fn parsed_or_stop<T, E: Display>(work: &mut Work<'_>, parsed: Result<T, E>, what: &str) -> Result<T, Stop> {
    parsed.or_else(|error| work.stop(messages::cib_push_error_unreadable(what, &error.to_string())))
}

/// Applies the changes from `base` to `target`. Returns false if there are none.
fn push_difference(work: &mut Work<'_>, base: &str, target: &str) -> Result<bool, Stop> {
    let base = parsed_or_stop(work, Cib::parse(base), "original cib")?;
    let target = parsed_or_stop(work, Cib::parse(target), "new cib")?;
    let version = work.cib.version();
    let Some(difference) = patch::diff(&base, &target) else {
        work.report(Report::info(messages::cib_push_nothing()));
        return Ok(false);
    };
    let applied =
        patch::Patch::parse(&difference).and_then(|difference| difference.apply_unchecked(&mut work.cib));
    if let Err(error) = applied {
        return work.stop(messages::cib_push_error_difference(&error.to_string()));
    }
    work.cib.set_version(version);
    Ok(true)
}

/// Replaces one section. `text` is that section alone, or a whole CIB that contains it.
fn push_section(work: &mut Work<'_>, scope: &str, text: &str) -> Result<(), Stop> {
    if !SCOPES.contains(&scope) {
        return work.stop(messages::cib_load_error_scope_missing(scope, SCOPES));
    }
    let document = parsed_or_stop(work, Document::parse(text), "new cib")?;
    let source = match document.name(document.root()) {
        name if name == scope => Some(document.root()),
        "cib" => section_of(&document, scope),
        _ => None,
    };
    let Some(source) = source else {
        return work.stop(messages::cib_push_error_scope_missing(scope));
    };
    replace_section(&mut work.cib, scope, &document, source);
    Ok(())
}

/// Replaces a file's whole CIB, or a live cluster's configuration and schema.
fn push_whole(work: &mut Work<'_>, request: &Request) -> Result<(), Stop> {
    let document = parsed_or_stop(work, Document::parse(&request.cib), "new cib")?;
    if document.name(document.root()) == "configuration" {
        return push_section(work, "configuration", &request.cib);
    }
    let new = parsed_or_stop(work, Cib::parse(&request.cib), "new cib")?;
    if !request.force_flags.force() {
        refuse_older_version(work, &new)?;
        refuse_to_undo(work, &new)?;
    }
    if work.env.live {
        return replace_live_configuration(work, &new, &document);
    }
    // A file is replaced completely, including its status. As in cibadmin, the write increments `num_updates`.
    let version = new.version();
    work.set_exact_version(Version { num_updates: version.num_updates + 1, ..version });
    work.cib = new;
    Ok(())
}

/// Takes the configuration and the schema from `new`, which is `document` as a CIB. The live status stays, and neither
/// epoch decreases.
fn replace_live_configuration(work: &mut Work<'_>, new: &Cib, document: &Document) -> Result<(), Stop> {
    let Some(source) = section_of(document, "configuration") else {
        return work.stop(messages::cib_push_error_scope_missing("configuration"));
    };
    let root = work.cib.root();
    for name in PUSHED_ROOT_ATTRIBUTES {
        if let Some(value) = new.attr(new.root(), name) {
            work.cib.set_attr(root, name, value);
        }
    }
    let (mut version, pushed) = (work.cib.version(), new.version());
    version.admin_epoch = version.admin_epoch.max(pushed.admin_epoch);
    version.epoch = version.epoch.max(pushed.epoch);
    work.cib.set_version(version);
    replace_section(&mut work.cib, "configuration", document, source);
    Ok(())
}

fn refuse_older_version(work: &mut Work<'_>, new: &Cib) -> Result<(), Stop> {
    let (pushed, current) = (new.version(), work.cib.version());
    if (pushed.admin_epoch, pushed.epoch) >= (current.admin_epoch, current.epoch) {
        return Ok(());
    }
    let text = |version: Version| format!("{}.{}", version.admin_epoch, version.epoch);
    stop_as_forceable(work, messages::cib_push_error_older(&text(pushed), &text(current)))
}

/// Refuses a copy that was taken before the cluster's last change, because pushing it would undo that change.
///
/// Epochs cannot show this, because editing the copy raises its epoch too. Instead, the attributes that record the time
/// and the client of the last write are compared. Nothing is checked for a file, or if either CIB lacks that time.
fn refuse_to_undo(work: &mut Work<'_>, new: &Cib) -> Result<(), Stop> {
    let last_write = |cib: &Cib| Cib::LAST_WRITE.map(|name| cib.attr(cib.root(), name).map(str::to_owned));
    let ([Some(copy_written), copy_client], [Some(live_written), live_client]) =
        (last_write(new), last_write(&work.cib))
    else {
        return Ok(());
    };
    if !work.env.live || (copy_written == live_written && copy_client == live_client) {
        return Ok(());
    }
    stop_as_forceable(work, messages::cib_push_error_changed_meanwhile(&live_written, &copy_written))
}

/// Makes `copy` pass for one that was saved from `present`, so that a push of all of it is not refused for its age.
pub fn mark_as_current(copy: &mut Cib, present: &Cib) {
    let root = copy.root();
    for name in Cib::LAST_WRITE {
        match present.attr(present.root(), name) {
            Some(value) => copy.set_attr(root, name, value),
            None => _ = copy.remove_attr(root, name),
        }
    }
    let version = copy.version();
    copy.set_version(Version { epoch: version.epoch.max(present.version().epoch), ..version });
}

/// Ends an unforced push with an error that forcing would avoid.
fn stop_as_forceable(work: &mut Work<'_>, message: Message) -> Result<(), Stop> {
    work.forceable(false, message);
    Err(Stop)
}

/// Drops temporary constraints that the live CIB does not have. A copy or checkpoint taken during a move contains the
/// move's constraint, and no command would remove it again.
fn drop_stale_temporary_constraints(new: &mut Cib, old: &Cib) {
    let is_stale = |id: &str| ids::for_now_by(id).is_some() && ids::find(old, id).is_none();
    let stale: Vec<Element> =
        constraints::all(new).filter(|each| is_stale(each.id())).map(|each| each.element()).collect();
    for constraint in stale {
        new.remove(constraint);
    }
}

/// Refuses a CIB that violates Pacemaker's schemas, except for errors that the old CIB already has.
fn check_structure(work: &mut Work<'_>, old: &Cib) -> Result<(), Stop> {
    let errors: Vec<String> = work.cib.errors_since(old).iter().map(ToString::to_string).collect();
    if errors.is_empty() { Ok(()) } else { work.stop(messages::cib_push_error_invalid(&errors)) }
}

/// Finds `configuration`, or one of its sections.
fn section_of(document: &Document, scope: &str) -> Option<Element> {
    let configuration = document.child(document.root(), "configuration")?;
    match scope {
        "configuration" => Some(configuration),
        scope => document.child(configuration, scope),
    }
}

/// Replaces the section `scope` with a copy of `source`, an element of `from`.
pub fn replace_section(cib: &mut Cib, scope: &str, from: &Document, source: Element) {
    let (parent, position) = match section_of(cib, scope) {
        Some(old) => remove_and_locate(cib, old),
        None if scope == "configuration" => (cib.root(), 0),
        None => {
            // Create an empty section only to learn its correct position.
            let placeholder = sections::make(cib, scope);
            remove_and_locate(cib, placeholder)
        }
    };
    cib.copy_from(parent, position, from, source);
}

/// Removes a section, and returns the parent and the position that it had.
fn remove_and_locate(cib: &mut Cib, section: Element) -> (Element, usize) {
    let location = (cib.parent(section).unwrap_or(cib.root()), cib.position(section));
    cib.remove(section);
    location
}
