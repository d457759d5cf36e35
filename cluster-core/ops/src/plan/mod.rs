//! Makes a CIB match a whole configuration, with the operations that the single commands use.
//!
//! [`run`] compares the two, runs the resulting [`Step`]s on a [`Batch`] and compares again, because one step can
//! remove what another must then create. It is done when no difference is left, so nothing in a file is
//! dropped silently: a difference that no step removes is a [`Refusal`].

mod compare;
mod constraints;
mod deletions;
mod dependents;
mod file;
mod hidden;
mod json;
pub mod omissions;
mod operator;
mod resources;
mod sections;
mod step;

pub use deletions::deleted;
pub use file::export::{Export, export};
pub use file::to_toml;
pub use file::value::Reference;
pub use step::{Request, Section, Step, Subject};

use crate::batch::Batch;
use crate::configuration::{self, Configuration};
use crate::work::Env;
use rhapsody_api::Report;
use rhapsody_cib::Cib;
use std::collections::BTreeSet;

/// Removing, changing and creating take a round each at most; one more is for what depends on them.
const ROUNDS_MAX: usize = 4;

/// The configuration that a CIB is to match.
pub struct Wanted(Form);

enum Form {
    Json(Box<Configuration>),
    Toml(Box<file::Source>),
}

impl Wanted {
    /// Reads a cluster file, or the JSON of `config --output-format json`.
    pub fn parse(text: &str) -> Result<Wanted, String> {
        if text.trim_start().starts_with('{') {
            json::parse(text).map(Wanted::from)
        } else {
            file::Source::parse(text).map(|source| Wanted(Form::Toml(Box::new(source))))
        }
    }

    /// The sections that the file does not have, and from which nothing may be deleted.
    fn absent_sections(&self) -> Vec<&'static str> {
        let given = match &self.0 {
            Form::Toml(source) => return source.absent_sections(),
            Form::Json(given) => given,
        };
        let sections = [
            ("constraints", given.constraints.is_some()),
            ("tags", given.tags.is_some()),
            ("fencing_levels", given.fencing_levels.is_some()),
            ("acls", given.acls.is_some()),
        ];
        sections.into_iter().filter(|(_, is_present)| !is_present).map(|(name, _)| name).collect()
    }
}

impl From<Configuration> for Wanted {
    fn from(configuration: Configuration) -> Self {
        Wanted(Form::Json(Box::new(configuration)))
    }
}

/// Reads a secret. `None` keeps the value that the cluster has.
pub type ReadSecret<'a> = &'a dyn Fn(&Reference) -> Result<Option<String>, String>;

pub struct Options<'a> {
    /// Forces every step that can be forced, and allows deletions in sections that the file does not have.
    pub force: bool,
    pub read_secret: ReadSecret<'a>,
}

/// The result of [`run`].
#[derive(Debug, Default)]
pub struct Plan {
    /// The steps that ran, with their secrets hidden.
    pub steps: Vec<Step>,
    pub reports: Vec<Report>,
    /// Values of references that [`rhapsody_cib::secrets`] would not recognise by their names.
    pub unmarked_secrets: BTreeSet<String>,
    /// If set, the CIB is half edited and must be discarded.
    pub refusal: Option<Refusal>,
}

/// The reason why the wanted configuration cannot be reached.
#[derive(Debug)]
pub struct Refusal {
    /// The line and field of a cluster file, such as `line 7, resources.vip.agent`.
    pub place: Option<String>,
    pub cause: Cause,
}

#[derive(Debug)]
pub enum Cause {
    /// The file is wrong, or asks for what no operation can do.
    Impossible(String),
    /// The step failed. The plan's reports have the reason.
    Failed(Box<Step>),
    /// The step succeeds, but does not remove the difference.
    NoProgress(Box<Step>),
}

/// Edits `cib`, which is the base of `batch` with its changes so far.
pub fn run(wanted: &Wanted, batch: &mut Batch, cib: &mut Cib, env: &Env<'_>, options: &Options<'_>) -> Plan {
    let mut planner = Planner { batch, cib, env, options, plan: Plan::default(), origins: None };
    let refusal = planner.run(wanted).err();
    Plan { refusal, ..planner.plan }
}

struct Planner<'a> {
    batch: &'a mut Batch,
    cib: &'a mut Cib,
    env: &'a Env<'a>,
    options: &'a Options<'a>,
    plan: Plan,
    /// Set for a cluster file.
    origins: Option<(&'a file::Source, file::Origins)>,
}

impl<'a> Planner<'a> {
    fn run(&mut self, wanted: &'a Wanted) -> Result<(), Refusal> {
        let mut current = self.current()?;
        let absent = wanted.absent_sections();
        let before = (!self.options.force && !absent.is_empty()).then(|| deletions::entries(self.cib));
        let mut wanted = match &wanted.0 {
            Form::Json(configuration) => (**configuration).clone(),
            Form::Toml(source) => {
                let resolved = source.resolve(&current, self.cib, self.env, self.options.read_secret)?;
                self.plan.reports.extend(resolved.reports);
                self.plan.unmarked_secrets = resolved.unmarked_secrets;
                self.origins = Some((source, resolved.origins));
                resolved.configuration
            }
        };
        hidden::put_back(&current, &mut wanted)
            .map_err(|error| impossible(format!("the configuration cannot be compared: {error}")))?;
        // Only a cluster file preserves the state that operators set, such as bans and maintenance.
        let keeps_state = self.origins.is_some();
        let lost_maintenance =
            keeps_state.then(|| dependents::lost_maintenance(self.cib, &current, &wanted)).flatten();
        if let Some(text) =
            lost_maintenance.or_else(|| dependents::loss(self.cib, &current, &wanted, keeps_state))
        {
            return Err(impossible(text));
        }
        for round in 0..=ROUNDS_MAX {
            if self.origins.is_some() {
                operator::leave_out(&mut current, &wanted);
            }
            let difference = sections::between(&current, &wanted);
            if let Some((subject, text)) = difference.impossible.into_iter().next() {
                let place = subject.and_then(|subject| self.place(&subject, &[]));
                return Err(Refusal { place, cause: Cause::Impossible(text) });
            }
            match difference.steps.first() {
                None => break,
                Some(step) if round == ROUNDS_MAX => {
                    let step = hidden::in_step(step.clone(), &self.plan.unmarked_secrets, &mut []);
                    return Err(self.refusal(step, Cause::NoProgress));
                }
                Some(_) => self.run_steps(difference.steps)?,
            }
            current = self.current()?;
        }
        if let Some(text) = before.and_then(|before| deletions::outside_the_file(&before, self.cib, &absent))
        {
            return Err(impossible(text));
        }
        for mut warning in crate::misread_since(self.batch.base(), self.cib) {
            if let Some(place) = self.place_of_setting(&warning) {
                warning.message.message.insert_str(0, &format!("{place}: "));
            }
            self.plan.reports.push(warning);
        }
        Ok(())
    }

    /// The line and field in the cluster file of the setting that a `SETTING_MISREAD` warning is about.
    fn place_of_setting(&self, warning: &Report) -> Option<String> {
        let (source, origins) = self.origins.as_ref()?;
        let field = |name: &str| warning.message.payload.get(name)?.as_str();
        let path = match field("owner")? {
            "crm_config" => vec!["properties".to_owned()],
            "rsc_defaults" => vec!["resource_defaults".to_owned()],
            "op_defaults" => vec!["operation_defaults".to_owned()],
            id => [Section::Resources, Section::FenceDevices, Section::Nodes]
                .into_iter()
                .find_map(|section| origins.get(&(section, id.to_owned())))?
                .clone(),
        };
        source.place_of_field(&path, field("option_name")?)
    }

    fn current(&self) -> Result<Configuration, Refusal> {
        configuration::read(self.cib, self.env)
            .map_err(|_| impossible("the present configuration cannot be read".to_owned()))
    }

    fn run_steps(&mut self, steps: Vec<Step>) -> Result<(), Refusal> {
        // For each change of this round, the index of its step.
        let (earlier_changes, mut step_of_change) = (self.batch.changes(), Vec::new());
        for step in steps {
            let params = if self.options.force {
                step.request.clone().forced().params()
            } else {
                step.request.params()
            };
            let mut outcome = self.batch.run(step.request.name(), params, self.cib, self.env);
            let step = hidden::in_step(step, &self.plan.unmarked_secrets, &mut outcome.reports);
            self.plan.reports.extend(outcome.reports);
            if !outcome.done {
                return Err(self.refusal(step, Cause::Failed));
            }
            step_of_change.resize(self.batch.changes() - earlier_changes, self.plan.steps.len());
            self.plan.steps.push(step);
        }
        self.batch.verify(self.cib, self.env).map_err(|invalid| {
            self.plan.reports.extend(invalid.reports);
            match step_of_change.get(invalid.change.saturating_sub(earlier_changes)) {
                Some(index) => self.refusal(self.plan.steps[*index].clone(), Cause::Failed),
                None => impossible("the result is not a valid CIB".to_owned()),
            }
        })
    }

    fn refusal(&self, step: Step, cause: fn(Box<Step>) -> Cause) -> Refusal {
        Refusal { place: self.place(&step.subject, &self.plan.reports), cause: cause(Box::new(step)) }
    }

    fn place(&self, subject: &Subject, reports: &[Report]) -> Option<String> {
        let (source, origins) = self.origins.as_ref()?;
        source.place_of(origins.get(&(subject.section, subject.id.clone()))?, reports)
    }
}

fn impossible(text: String) -> Refusal {
    Refusal { place: None, cause: Cause::Impossible(text) }
}
