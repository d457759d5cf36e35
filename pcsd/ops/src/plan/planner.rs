//! Runs rounds of steps until the CIB matches the wanted configuration.

use super::defaults::DefaultsKind;
use super::difference::Impossible;
use super::{Cause, Form, Options, Plan, Refusal, Section, Step, Subject, Wanted};
use super::{deletions, dependents, file, hidden, losses, operator, sections};
use crate::batch::Batch;
use crate::configuration::{self, Configuration};
use crate::expressible;
use crate::work::Env;
use rhapsody_cib::{Cib, secrets};
use rhapsody_reports::{Report, messages};

/// The most rounds of steps in a plan. A round compares the configurations once, and runs the resulting steps.
///
/// One round is not always enough: a new primitive, for example, joins an existing group only in the round after its
/// creation. The limit allows a round each for removing, changing and creating, and one for what depends on those.
const ROUNDS_MAX: usize = 4;

/// Edits `cib` until it matches `wanted`. `cib` must be the base of `batch` with the batch's changes so far.
pub fn run(wanted: &Wanted, batch: &mut Batch, cib: &mut Cib, env: &Env<'_>, options: &Options<'_>) -> Plan {
    let mut planner = Planner { batch, cib, env, options, plan: Plan::default(), cluster_file: None };
    let refusal = planner.run(wanted).err();
    Plan { refusal, ..planner.plan }
}

struct Planner<'a> {
    batch: &'a mut Batch,
    cib: &'a mut Cib,
    env: &'a Env<'a>,
    options: &'a Options<'a>,
    plan: Plan,
    /// `None` if the wanted configuration is JSON.
    cluster_file: Option<ResolvedFile<'a>>,
}

/// A cluster file, with the path of each object in it.
struct ResolvedFile<'a> {
    source: &'a file::Source,
    origins: file::Origins,
}

impl<'a> Planner<'a> {
    fn run(&mut self, wanted: &'a Wanted) -> Result<(), Refusal> {
        let current = self.read_current()?;
        let absent_sections = wanted.absent_sections();
        // Deleting a resource also deletes the objects that refer to it. Unless forced, that must not reach into a
        // section that the file lacks, so the objects are listed now and compared after the steps.
        let guards_deletions = !self.options.force && !absent_sections.is_empty();
        let entries_before = guards_deletions.then(|| deletions::entries(self.cib));

        let wanted = self.resolve(wanted, &current)?;
        if let Some(reason) =
            dependents::reason_to_refuse(self.cib, &current, &wanted, self.keeps_operator_state())
        {
            return Err(impossible(reason));
        }
        // Most configurations have nothing to lose, and need no copy.
        let before = (!expressible::missing(self.cib).is_empty()).then(|| self.cib.clone());
        let barred = dependents::barred_by_drbd(self.cib);
        let hidden = secrets::placeholders(self.cib);
        self.run_rounds(current, &wanted)?;
        self.plan.reports.retain_mut(|report| dependents::keep_lasting_removals(report, self.cib));
        self.plan.skips_secrets |= secrets::placeholders(self.cib).iter().any(|it| !hidden.contains(it));
        if let Some(reason) = dependents::lost_bar(&barred, self.cib) {
            return Err(impossible(reason));
        }
        self.check_losses(before.as_ref(), &wanted)?;
        if let Some(before) = entries_before
            && let Some(reason) = deletions::outside_the_file(&before, self.cib, &absent_sections)
        {
            return Err(impossible(reason));
        }
        self.review()
    }

    /// Refuses, unless forced, a result that lacks a part which no step can write.
    fn check_losses(&mut self, before: Option<&Cib>, wanted: &Configuration) -> Result<(), Refusal> {
        let mut lost = before.map(|before| losses::of_cluster(before, self.cib)).unwrap_or_default();
        if lost.is_empty() {
            lost = losses::of_input(wanted, self.cib);
        }
        if let Some(first) = lost.first().filter(|_| !self.options.force) {
            return Err(impossible(format!("{}; use --force to override", first.message)));
        }
        self.plan.reports.extend(lost.into_iter().map(Report::warning));
        Ok(())
    }

    /// Whether to preserve the state that operators set, such as bans and maintenance. Only a cluster file does.
    fn keeps_operator_state(&self) -> bool {
        self.cluster_file.is_some()
    }

    fn read_current(&self) -> Result<Configuration, Refusal> {
        configuration::read(self.cib, self.env)
            .map_err(|_| impossible("the present configuration cannot be read".to_owned()))
    }

    /// Turns either form of the input into a configuration that has the real values of its secrets.
    fn resolve(&mut self, wanted: &'a Wanted, current: &Configuration) -> Result<Configuration, Refusal> {
        let mut configuration = match &wanted.0 {
            Form::Json(configuration) => (**configuration).clone(),
            Form::Toml(source) => {
                let resolved = source.resolve(current, self.cib, self.env, self.options.read_secret)?;
                self.plan.reports.extend(resolved.reports);
                self.plan.unmarked_secrets = resolved.unmarked_secrets;
                self.cluster_file = Some(ResolvedFile { source, origins: resolved.origins });
                resolved.configuration
            }
        };
        for ignored in operator::take_drbd_constraints(&mut configuration) {
            let message = messages::drbd_constraint_ignored(&ignored.attributes.constraint_id);
            self.plan.reports.push(Report::warning(message));
        }
        let incomparable = |error| impossible(format!("the configuration cannot be compared: {error}"));
        hidden::restore_secrets(current, &mut configuration).map_err(incomparable)?;
        // The live CIB has placeholders only for a user who may not see its secrets.
        let hidden = if self.env.live { secrets::placeholders(self.cib) } else { Vec::new() };
        if !hidden.is_empty() {
            self.plan.skips_secrets =
                hidden::assume_unchanged(current, &mut configuration).map_err(incomparable)?;
            self.batch.keep_placeholders();
            let names = hidden.iter().map(|it| (it.name.as_str(), it.owner.as_str()));
            self.plan.reports.push(Report::warning(messages::secrets_not_compared(names)));
        }
        Ok(configuration)
    }

    /// Compares the configurations and runs the resulting steps, until no difference is left.
    fn run_rounds(&mut self, mut current: Configuration, wanted: &Configuration) -> Result<(), Refusal> {
        // The last pass runs no steps. It only checks that the last round has left no difference.
        for round in 0..=ROUNDS_MAX {
            operator::take_drbd_constraints(&mut current);
            if self.keeps_operator_state() {
                operator::leave_out(&mut current, wanted);
            }
            crate::guards::notifications::leave_out(self.cib, &mut current, wanted);
            let difference = sections::compare_configurations(&current, wanted);
            if let Some(Impossible { subject, reason }) = difference.impossible.into_iter().next() {
                let place = subject.and_then(|subject| self.place_of_subject(&subject, &[]));
                return Err(Refusal { place, cause: Cause::Impossible(reason) });
            }
            match difference.steps.first() {
                None => break,
                Some(step) if round == ROUNDS_MAX => {
                    let step = hidden::mask_step(step.clone(), &self.plan.unmarked_secrets, &mut []);
                    return Err(self.refusal(step, Cause::NoProgress));
                }
                Some(_) => self.run_steps(difference.steps)?,
            }
            current = self.read_current()?;
        }
        Ok(())
    }

    /// Runs the steps of one round, and then validates the CIB.
    fn run_steps(&mut self, steps: Vec<Step>) -> Result<(), Refusal> {
        let earlier_changes = self.batch.changes();
        // The batch counts only the steps that have changed the CIB, and blames an invalid CIB on one of these changes.
        // This maps each change of this round to the index of its step in the plan.
        let mut step_of_change = Vec::new();
        for step in steps {
            let params = if self.options.force {
                step.request.clone().forced().params()
            } else {
                step.request.params()
            };
            let mut outcome = self.batch.run(step.request.name(), params, self.cib, self.env);
            // A later round gives the members the attributes that are wanted.
            outcome.reports.retain(|it| it.message.code != "META_ATTRIBUTE_PASSED_DOWN");
            let step = hidden::mask_step(step, &self.plan.unmarked_secrets, &mut outcome.reports);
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

    /// Adds the findings of the guards, each with its place in the cluster file if that is known.
    fn review(&mut self) -> Result<(), Refusal> {
        self.plan.reports.extend(self.batch.complete(self.cib));
        let findings = self.batch.review(self.cib, self.env, self.options.force);
        let is_refused = findings.iter().any(Report::is_error);
        for mut finding in findings {
            if self.plan.reports.contains(&finding) {
                continue;
            }
            if let Some(place) = self.place_of_setting(&finding) {
                finding.message.message.insert_str(0, &format!("{place}: "));
            }
            self.plan.reports.push(finding);
        }
        if is_refused { Err(impossible("the resulting configuration is refused".to_owned())) } else { Ok(()) }
    }

    fn refusal(&self, step: Step, cause: fn(Box<Step>) -> Cause) -> Refusal {
        let place = self.place_of_subject(&step.subject, &self.plan.reports);
        Refusal { place, cause: cause(Box::new(step)) }
    }

    /// The line and field in the cluster file of an object, or of its field that the first error in `reports` is about.
    fn place_of_subject(&self, subject: &Subject, reports: &[Report]) -> Option<String> {
        let ResolvedFile { source, origins } = self.cluster_file.as_ref()?;
        source.place_of(origins.get(&(subject.section, subject.id.clone()))?, reports)
    }

    /// The line and field in the cluster file of the setting that a finding is about.
    fn place_of_setting(&self, warning: &Report) -> Option<String> {
        let ResolvedFile { source, origins } = self.cluster_file.as_ref()?;
        let field = |name: &str| warning.message.payload.get(name)?.as_str();
        let path = match field("owner")? {
            "crm_config" => vec!["properties".to_owned()],
            "rsc_defaults" => vec![DefaultsKind::Resource.file_key().to_owned()],
            "op_defaults" => vec![DefaultsKind::Operation.file_key().to_owned()],
            id => [Section::Resources, Section::FenceDevices, Section::Nodes]
                .into_iter()
                .find_map(|section| origins.get(&(section, id.to_owned())))?
                .clone(),
        };
        source.place_of_field(&path, field("option_name")?)
    }
}

fn impossible(reason: String) -> Refusal {
    Refusal { place: None, cause: Cause::Impossible(reason) }
}
