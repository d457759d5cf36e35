//! Resolves the resource and operation defaults.

use super::settings::sets_or_empty;
use super::{Checked, Resolver};
use crate::defaults::Defaults;
use crate::dto::nvset::Nvset;
use crate::dto::rule::Expression;
use crate::ids;
use crate::options::present_options;
use crate::plan::defaults::DefaultsKind;
use crate::plan::file::model::{self, DefaultSet};
use crate::plan::file::value::Settings;
use std::collections::HashSet;

impl Resolver<'_> {
    /// A result of `None` leaves the cluster's defaults unchanged.
    pub(super) fn defaults(&mut self, kind: DefaultsKind) -> Checked<Option<Defaults>> {
        let (file, current) = (self.file, self.current);
        let (given, old) = match kind {
            DefaultsKind::Resource => (&file.resource_defaults, &current.resource_defaults),
            DefaultsKind::Operation => (&file.operation_defaults, &current.operation_defaults),
        };
        let old = sets_or_empty(old.as_ref(), |old| &old.meta_attributes);
        let meta_attributes = match given {
            None if !file.complete => return Ok(None),
            None => no_defaults(old),
            Some(model::Defaults::Plain(settings)) => self.single_default_set(kind, settings, old)?,
            Some(model::Defaults::Sets(sets)) => self.default_sets(kind, sets, old)?,
        };
        Ok(Some(Defaults { instance_attributes: Vec::new(), meta_attributes }))
    }

    fn single_default_set(
        &mut self,
        kind: DefaultsKind,
        given: &Settings,
        old: &[Nvset],
    ) -> Checked<Vec<Nvset>> {
        // A single set keeps its id, whichever tool has made it.
        let filled: Vec<&Nvset> = old.iter().filter(|set| !set.nvpairs.is_empty()).collect();
        let id = match filled.as_slice() {
            [set] => set.id.clone(),
            _ => kind.default_set_id(),
        };
        let at = self.record_origin(kind.section(), &id, &[kind.file_key()])?;
        match self.settings(&at, None, given, old)?.pop() {
            Some(set) => Ok(vec![Nvset { id, ..set }]),
            None => Ok(no_defaults(old)),
        }
    }

    fn default_sets(
        &mut self,
        kind: DefaultsKind,
        given: &[DefaultSet],
        old: &[Nvset],
    ) -> Checked<Vec<Nvset>> {
        let mut taken: HashSet<String> = given.iter().filter_map(|set| set.id.clone()).collect();
        let mut sets = Vec::new();
        for (index, set) in given.iter().enumerate() {
            let id = set.id.clone().unwrap_or_else(|| ids::free_among(&taken, &kind.default_set_id()));
            taken.insert(id.clone());
            let at = self.record_origin(kind.section(), &id, &[kind.file_key(), &index.to_string()])?;
            let old = old.iter().find(|old| old.id == id).map(std::slice::from_ref).unwrap_or_default();
            let meta = self.settings(&at, Some("meta"), &set.meta, old)?.pop().unwrap_or_default();
            sets.push(Nvset {
                id,
                options: present_options([("score", set.score.clone().map(|score| score.0))]),
                rule: set.rule.clone().map(|as_string| Expression { as_string, ..Default::default() }),
                nvpairs: meta.nvpairs,
            });
        }
        Ok(sets)
    }
}

/// The wanted sets if the file has no defaults.
///
/// Removing the last default with a command leaves its empty set in the CIB. If the `old` sets are all empty, they are
/// therefore kept, so that the plan has no steps for them.
fn no_defaults(old: &[Nvset]) -> Vec<Nvset> {
    if old.iter().all(|set| set.nvpairs.is_empty()) { old.to_vec() } else { Vec::new() }
}
