//! The changes by which a tool replaces the live configuration, or a part of it, with an older copy.

use super::guards::{self, Override};
use super::{Store, acl_user, is_called_by_agent};
use crate::output::reports;
use crate::tools::exit::Problem;
use rhapsody_cib::Cib;
use rhapsody_cib::data_state::Replacement;
use rhapsody_engine::Engines;
use rhapsody_engine::saved_copy::{self, SavedCopy};
use rhapsody_host::Paths;
use rhapsody_ops::cluster::cib_push;
use std::path::Path;

/// A whole CIB from which a change takes the configuration.
pub struct Source<'a> {
    pub cib: Cib,
    /// `None` for the standard input.
    pub path: Option<&'a Path>,
    /// The only section that is taken.
    pub scope: Option<&'a str>,
}

impl Store {
    /// As [`Store::change`], but a live cluster keeps DRBD's bars and the agents' records, and refuses to undo a change
    /// that was made after `source` was saved. The owners of those bars and records are not held back.
    pub fn push(
        &mut self,
        replacement: Replacement,
        mut source: Option<Source>,
        change: impl Fn(&mut Cib) -> Result<(), Problem>,
    ) -> Result<(), Problem> {
        if self.is_file() || is_called_by_agent() || guards::is_called_by_drbd() {
            return self.change(change);
        }
        if let Some(Source { cib, path: Some(path), .. }) = &mut source {
            saved_copy::name_origin(cib, path);
        }
        let (mut warnings, copy) = self.change(|cib| {
            let present = cib.clone();
            change(cib)?;
            let mut warnings = Vec::from_iter(cib_push::keep_data_state(&present, cib, replacement));
            // What the guards have added to an earlier push is not undone by this one.
            guards::complete(&present, cib);
            let copy = source.as_ref().and_then(|source| saved_copy(source, &present));
            let reviewed = copy.as_ref().filter(|copy| !copy.is_rollback());
            match reviewed.and_then(|copy| copy.review(&present, cib, Override::current().is_given)) {
                Some(refusal) if refusal.is_error() => return Err(guards::refusal(&refusal.message.message)),
                warning => warnings.extend(warning),
            }
            Ok((warnings, copy))
        })?;
        warnings.extend(copy.and_then(SavedCopy::remember));
        warnings.iter().for_each(|warning| eprintln!("{}", reports::line(warning)));
        Ok(())
    }
}

/// Only root can read the checkpoints, and the copy of a user under ACLs cannot be compared with them.
fn saved_copy(source: &Source, present: &Cib) -> Option<SavedCopy> {
    if !crate::client::is_root() || acl_user().is_some() {
        return None;
    }
    let paths = Paths::from_env();
    let engines = Engines::new(&paths).ok()?;
    SavedCopy::new(engines.current(), &paths, (&source.cib, source.scope), present, "root", Some)
}
