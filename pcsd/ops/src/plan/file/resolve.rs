//! Turns a cluster file into the configuration that it describes, with default operations, ids and secrets.
//!
//! Throughout this module, `given` is a part of the file, `old` is its counterpart in the cluster, and `at` is its
//! path in the file.

mod defaults;
mod resources;
mod sections;
mod settings;

use super::model::ClusterFile;
use super::operations::ImpliedCache;
use super::place::{FieldError, Path, path};
use super::source::Source;
use crate::configuration::Configuration;
use crate::plan::defaults::DefaultsKind;
use crate::plan::{Cause, ReadSecret, Refusal, Section};
use crate::work::Env;
use rhapsody_cib::Cib;
use rhapsody_reports::{Report, messages};
use std::collections::{BTreeSet, HashMap};

/// The path in the file of each object, by the section and the id that a step's subject has.
pub type Origins = HashMap<(Section, String), Path>;

/// The configuration that a file describes.
pub struct Resolved {
    pub configuration: Configuration,
    pub origins: Origins,
    pub reports: Vec<Report>,
    /// The values of secret references whose option names do not mark them as secrets.
    pub unmarked_secrets: BTreeSet<String>,
}

impl Source {
    /// Resolves the file against the cluster's `current` configuration, from which ids and unset secrets are taken.
    pub fn resolve(
        &self,
        current: &Configuration,
        cib: &Cib,
        env: &Env<'_>,
        read_secret: ReadSecret<'_>,
    ) -> Result<Resolved, Refusal> {
        let mut resolver = Resolver {
            file: &self.file,
            current,
            cib,
            env,
            read_secret,
            implied: ImpliedCache::new(env),
            origins: Origins::new(),
            unmarked_secrets: BTreeSet::new(),
            unset_variables: BTreeSet::new(),
        };
        let configuration = resolver.configuration().map_err(|error| Refusal {
            place: self.place_of(&error.path, &[]),
            cause: Cause::Impossible(error.problem),
        })?;
        let Resolver { origins, unmarked_secrets, unset_variables, .. } = resolver;
        let mut reports = Vec::new();
        if !unset_variables.is_empty() {
            let names = Vec::from_iter(unset_variables).join(", ");
            let text = format!("The cluster keeps its secrets for the variables that are not set: {names}");
            reports.push(Report::warning(messages::config_apply_warning(&text)));
        }
        Ok(Resolved { configuration, origins, reports, unmarked_secrets })
    }
}

type Checked<T> = Result<T, FieldError>;

struct Resolver<'a> {
    file: &'a ClusterFile,
    current: &'a Configuration,
    cib: &'a Cib,
    env: &'a Env<'a>,
    read_secret: ReadSecret<'a>,
    implied: ImpliedCache<'a>,
    origins: Origins,
    unmarked_secrets: BTreeSet<String>,
    /// The unset environment variables for which the cluster's current value is kept.
    unset_variables: BTreeSet<String>,
}

impl Resolver<'_> {
    fn configuration(&mut self) -> Checked<Configuration> {
        let file = self.file;
        Ok(Configuration {
            properties: self.section(&file.properties, Self::properties)?,
            resource_defaults: self.defaults(DefaultsKind::Resource)?,
            operation_defaults: self.defaults(DefaultsKind::Operation)?,
            nodes: self.section(&file.nodes, Self::nodes)?,
            resources: Some(self.resources()?),
            fencing_levels: self.section(&file.fencing_levels, |this, given| this.levels(given))?,
            tags: self.section(&file.tags, Self::tags)?,
            alerts: self.section(&file.alerts, Self::alerts)?,
            acls: self.section(&file.acls, Self::acls)?,
            // Last, so that generated ids avoid those of all other objects.
            constraints: self.section(&file.constraints, |this, given| this.constraints(given))?,
        })
    }

    /// Resolves one section of the file. A result of `None` leaves the cluster's section unchanged.
    fn section<T: Default, U>(
        &mut self,
        given: &Option<T>,
        resolve: impl FnOnce(&mut Self, &T) -> Checked<U>,
    ) -> Checked<Option<U>> {
        match given {
            Some(given) => resolve(self, given).map(Some),
            None if self.file.complete => resolve(self, &T::default()).map(Some),
            None => Ok(None),
        }
    }

    /// Records the path of an object, and returns it. Refuses an id that the section already has.
    fn record_origin(&mut self, section: Section, id: &str, keys: &[&str]) -> Checked<Path> {
        match self.origins.insert((section, id.to_owned()), path(keys)) {
            Some(_) => Err(FieldError::new(path(keys), format!("'{id}' is in the file twice"))),
            None => Ok(path(keys)),
        }
    }
}
