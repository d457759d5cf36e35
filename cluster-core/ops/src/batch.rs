//! Many operations on one CIB, in time proportional to their number.
//!
//! [`crate::run`] copies, validates and compares the whole CIB for each operation. A [`Batch`] edits in place
//! and validates once, in [`Batch::verify`]. It records the changes, so that it can rebuild the CIB after an
//! operation that failed halfway, and find the change that made the CIB invalid.

use crate::work::{Env, Work};
use crate::{Outcome, execute, outcome, table};
use rhapsody_api::Report;
use rhapsody_cib::{Cib, secrets};
use serde_json::Value;

/// A sequence of operations on one CIB, which is validated once at the end.
pub struct Batch {
    base: Cib,
    /// The name and the parameters of each operation that changed the CIB. As JSON text they take a tenth of
    /// the memory.
    changes: Vec<(String, String)>,
    unrequested_validations: usize,
}

/// Why the result of a batch must not be written.
#[derive(Debug)]
pub struct Invalid {
    /// Which change, counted from 0, made the CIB invalid.
    pub change: usize,
    pub reports: Vec<Report>,
}

impl Batch {
    pub fn new(base: &Cib) -> Batch {
        Batch { base: base.clone(), changes: Vec::new(), unrequested_validations: 0 }
    }

    /// The CIB before the first operation.
    pub fn base(&self) -> &Cib {
        &self.base
    }

    /// The number of changes so far.
    pub fn changes(&self) -> usize {
        self.changes.len()
    }

    /// As [`crate::run`] on `cib`, which is the base with this batch's changes, but not validated.
    pub fn run(&mut self, name: &str, params: Value, cib: &mut Cib, env: &Env<'_>) -> Outcome {
        let recorded = params.to_string();
        let revision = cib.revision();
        let outcome = edit(name, params, &recorded, cib, env, &mut self.unrequested_validations);
        if outcome.changed {
            self.changes.push((name.to_owned(), recorded));
        } else if cib.revision() != revision {
            *cib = self.replay(self.changes.len(), env);
        }
        outcome
    }

    /// Validates the result. Errors that the base already had may stay.
    pub fn verify(&self, cib: &Cib, env: &Env<'_>) -> Result<(), Invalid> {
        if cib.errors_since(&self.base).is_empty() {
            return Ok(());
        }
        // Bisect for the first change after which the CIB is invalid.
        let counts: Vec<usize> = (1..self.changes.len()).collect();
        let change =
            counts.partition_point(|count| self.replay(*count, env).errors_since(&self.base).is_empty());
        let mut work = Work::new(self.replay(change + 1, env), env);
        work.check_schema(&self.base);
        Err(Invalid { change, reports: work.into_reports() })
    }

    /// Rebuilds the CIB from the base and the first `count` changes.
    fn replay(&self, count: usize, env: &Env<'_>) -> Cib {
        let (mut cib, mut validations) = (self.base.clone(), 0);
        for (name, recorded) in self.changes.iter().take(count) {
            edit(
                name,
                serde_json::from_str(recorded).unwrap_or_default(),
                recorded,
                &mut cib,
                env,
                &mut validations,
            );
        }
        cib
    }
}

/// Runs one operation in place, and leaves `cib` half edited if it fails. `recorded` is `params` as JSON text, and
/// `validations` counts the batch's automatic validations by agents.
fn edit(
    name: &str,
    params: Value,
    recorded: &str,
    cib: &mut Cib,
    env: &Env<'_>,
    validations: &mut usize,
) -> Outcome {
    // A push replaces the document, and a hidden secret is looked up in the old one: both need the copy.
    if table::declaration(name).is_some_and(|command| command.replaces_cib)
        || recorded.contains(secrets::HIDDEN)
    {
        return crate::run(name, params, cib, env);
    }
    cib.index_for_edits();
    let revision = cib.revision();
    let mut work = Work::new(std::mem::replace(cib, Cib::empty()), env);
    work.unrequested_validations = *validations;
    let result = execute(name, params, &mut work);
    *validations = work.unrequested_validations;
    let changes = result.is_ok() && table::find(name).is_some_and(table::Row::changes);
    let changed = changes && work.advance_version(work.cib.revision() != revision);
    std::mem::swap(cib, &mut work.cib);
    outcome(name, work, result, changed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_agents_catalog::{AgentName, AgentUnavailable, Agents, Metadata, Validation};
    use serde_json::json;
    use std::cell::Cell;
    use std::sync::Arc;

    /// A catalog in which every agent exists, and which counts the validations.
    #[derive(Default)]
    struct Counting(Cell<usize>);

    impl Agents for Counting {
        fn installed(&self) -> Vec<AgentName> {
            Vec::new()
        }

        fn standards(&self) -> Vec<String> {
            Vec::new()
        }

        fn metadata(&self, _: &AgentName) -> Result<Arc<Metadata>, AgentUnavailable> {
            let text =
                "<resource-agent name='D'><actions><action name='validate-all'/></actions></resource-agent>";
            Ok(Arc::new(Metadata::parse_any(text).unwrap()))
        }

        fn validate(&self, _: &AgentName, _: &[(String, String)]) -> Validation {
            self.0.set(self.0.get() + 1);
            Validation::Valid
        }
    }

    #[test]
    fn a_batch_builds_the_same_cib_and_limits_unrequested_validations() {
        let agents = Counting::default();
        let env = Env { agents: &agents, now: 0, live: false, nodes: Vec::new() };
        let name = table::RESOURCE_CREATE.name;
        // The second to last request repeats an id and fails. The last one asks for validation.
        let requests = (0..103).chain([0, 103]).map(|n| {
            let strict = n == 103;
            json!({"resource_id": format!("r{n}"), "resource_agent_name": "ocf:t:D", "enable_agent_self_validation": strict})
        });
        let mut cib = Cib::empty();
        let mut batch = Batch::new(&cib);
        let reports: Vec<Report> =
            requests.clone().flat_map(|request| batch.run(name, request, &mut cib, &env).reports).collect();
        assert_eq!((agents.0.get(), batch.changes(), reports.len()), (101, 104, 2), "{reports:?}");
        assert!(batch.verify(&cib, &env).is_ok());
        let mut one_by_one = Cib::empty();
        requests.for_each(|request| drop(crate::run(name, request, &mut one_by_one, &env)));
        assert_eq!(cib.to_xml(), one_by_one.to_xml());
    }
}
