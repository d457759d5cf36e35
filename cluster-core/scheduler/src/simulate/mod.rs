//! Simulation: applies the requested changes to the input, computes the transition, runs it on a copy of the CIB, and
//! reports the result.
//!
//! This crate reads no files and no clock: the caller gives the document and the time.

mod dot;
mod engine;
mod graph_xml;
mod inject;
mod op_spec;
mod output;
mod status;

pub use engine::Recorder;
pub use inject::Injections;
pub use op_spec::OpSpec;
pub use output::{InjectedAttribute, Modification, Output, Step, When};

use crate::plan::{self, PlanContext};
use crate::{Cluster, Input, Issue, export, lower, place, summary};
use engine::Execution;
use rhapsody_cib::rules::Dialect;
use rhapsody_cib::{Cib, number, time};
use rhapsody_xml::Document;
use status::StatusWriter;

/// The options of a simulation.
#[derive(Debug, Clone, Default)]
pub struct Request {
    /// Seconds since 1970. Used unless `set_datetime` or the CIB's `execution-date` gives the time.
    pub now: i64,
    /// `--set-datetime`, as given.
    pub set_datetime: Option<String>,
    /// Carry the transition out (`--simulate`).
    pub simulate: bool,
    /// Compute and print the transition (`--run`).
    pub plan: bool,
    pub show_scores: bool,
    pub show_utilization: bool,
    /// Render the transition graph.
    pub graph: bool,
    /// Render the transition graph in the DOT language.
    pub dot: bool,
    /// The DOT graph also shows the actions that are not required.
    pub all_actions: bool,
    /// Changes that are applied before scheduling.
    pub injections: Injections,
    /// Operations that fail when the transition is carried out.
    pub to_fail: Vec<OpSpec>,
}

/// The results of a simulation, other than those written to the [`Output`].
#[derive(Debug, Clone, Default)]
pub struct Answer {
    /// The transition graph as XML, if requested.
    pub graph: Option<String>,
    /// The transition graph in the DOT language, if requested.
    pub dot: Option<String>,
    /// The CIB after the injections, when there were any.
    pub input: Option<Document>,
    /// The CIB after the transition, when it was carried out.
    pub document: Option<Document>,
    /// The transition could not be completed, because some actions wait for each other.
    pub is_stuck: bool,
    /// Errors and warnings about the configuration.
    pub issues: Vec<Issue>,
}

/// Runs a simulation. An error means an invalid request, such as a bad date or an unknown node.
///
/// The document may have any schema version. Those that [`Answer`] and [`Output`] get are upgraded.
pub fn simulate(doc: &Document, request: &Request, out: &mut dyn Output) -> Result<Answer, String> {
    let upgraded = Cib::upgraded_copy(doc);
    let doc = upgraded.as_ref().unwrap_or(doc);
    let time = EffectiveTime::choose(doc, request)?;
    let mut input = time.input_for(doc);
    let mut cluster = Cluster::read(&input);
    // The injections are applied before any output, so that an invalid one yields only the error.
    let mut injected = None;
    if !request.injections.is_empty() {
        let mut changed = doc.clone();
        let modifications = request.injections.apply(&mut changed, &cluster, time.now)?;
        injected = Some((changed, modifications));
    }
    time.report(out);
    out.status(When::Before, doc, &cluster);

    let mut answer = Answer::default();
    if let Some((changed, modifications)) = &injected {
        out.modifications(modifications);
        time.report(out);
        input = time.input_for(changed);
        cluster = Cluster::read(&input);
        answer.input = Some(changed.clone());
    }
    if !request.needs_transition() {
        answer.issues = cluster.issues().cloned().collect();
    } else if let Some(execution) = schedule_and_execute(&input, cluster, request, out, &mut answer) {
        time.report(out);
        answer.document = Some(report_final_status(execution, time.now, out));
    }
    Ok(answer)
}

impl Request {
    fn shows_score_lines(&self) -> bool {
        self.show_scores || self.show_utilization
    }

    fn needs_transition(&self) -> bool {
        self.simulate || self.plan || self.shows_score_lines() || self.graph || self.dot
    }
}

/// The time at which a simulation takes place.
struct EffectiveTime {
    /// Seconds since 1970.
    now: i64,
    /// The time zone of `--set-datetime`, in which rules are then evaluated.
    utc_offset_s: Option<i32>,
    /// Names the time for the user, unless it is the present.
    remark: Option<String>,
}

impl EffectiveTime {
    /// The time of `--set-datetime`, or else the CIB's `execution-date`, or else the present.
    fn choose(doc: &Document, request: &Request) -> Result<EffectiveTime, String> {
        if let Some(text) = &request.set_datetime {
            let local_offset_s = Dialect::of(doc).at(request.now).utc_offset_s;
            let Some((now, offset_s)) = time::parse_with_offset(text, request.now, local_offset_s) else {
                return Err(format!(
                    "'{text}' is not a date and time as ISO 8601 writes them, \
                     for example 2026-01-31T12:00:00Z"
                ));
            };
            let remark = format!("Setting effective cluster time: {text}");
            return Ok(EffectiveTime { now, utc_offset_s: Some(offset_s), remark: Some(remark) });
        }
        let execution_date =
            doc.attr(doc.root(), "execution-date").and_then(number::integer).filter(|&date| date > 0);
        let remark = execution_date
            .map(|date| format!("Using the original execution date of: {}", time::format_utc(date)));
        Ok(EffectiveTime { now: execution_date.unwrap_or(request.now), utc_offset_s: None, remark })
    }

    fn input_for<'a>(&self, doc: &'a Document) -> Input<'a> {
        let mut input = Input::new(doc, self.now);
        // The input of a simulation may come from a bug report, in which private parameters are overwritten.
        input.sanitized = true;
        input.reading.utc_offset_s = self.utc_offset_s.unwrap_or(input.reading.utc_offset_s);
        input
    }

    fn report(&self, out: &mut dyn Output) {
        if let Some(remark) = &self.remark {
            out.remark(remark);
        }
    }
}

/// Computes and reports the transition, and carries it out if the request asks for that. The results of the
/// scheduler's stages are freed on return, before the final status is read.
fn schedule_and_execute(
    input: &Input,
    cluster: Cluster,
    request: &Request,
    out: &mut dyn Output,
    answer: &mut Answer,
) -> Option<Execution> {
    let options = crate::Options {
        now: cluster.now,
        show_scores: request.show_scores,
        show_utilization: request.show_utilization,
        ..crate::Options::default()
    };
    let cluster = cluster.for_planning();
    let facts = lower::placement_facts(input, &cluster);
    let placement = place::place(input, &cluster, &facts, &options);
    let ctx = PlanContext::new(input, &cluster, &facts, &placement);
    let plan = plan::plan(ctx);
    if request.shows_score_lines() {
        out.scores(&placement.scores);
    }
    out.summary(&summary::changes(ctx, &plan));
    answer.dot = request.dot.then(|| dot::write(ctx, &plan, request.all_actions));
    answer.issues = cluster.issues().chain(&facts.issues).chain(&plan.issues).cloned().collect();
    // Building the actions with all their parameters is most of the work, so it is done only on request.
    answer.graph =
        request.graph.then(|| graph_xml::write(&cluster.config.settings, &export::transition(ctx, &plan)));
    if !request.simulate {
        return None;
    }
    let execution = engine::execute(ctx, &plan, &request.to_fail);
    answer.is_stuck = execution.steps.contains(&Step::Incomplete);
    out.steps(&execution.steps);
    Some(execution)
}

/// Reports the status after the transition, and returns the final CIB.
fn report_final_status(execution: Execution, now: i64, out: &mut dyn Output) -> Document {
    let Execution { mut doc, deleted, .. } = execution;
    let mut cluster = Cluster::read(&Input::new(&doc, now));
    // Only the initial status shows pending operations.
    cluster.observed.resources.iter_mut().for_each(|state| state.pending = None);
    out.status(When::After, &doc, &cluster);
    StatusWriter::new(&mut doc, now).remove_deleted(&deleted);
    doc
}

/// Parses a CIB and upgrades it from any older schema.
pub fn read_cib(xml: String) -> Result<Document, String> {
    let doc = Document::from_string(xml).map_err(|e| format!("not a CIB: {e}"))?;
    match doc.name(doc.root()) {
        "cib" => {}
        other => return Err(format!("not a CIB: the outermost element is <{other}>")),
    }
    if doc.child(doc.root(), "configuration").is_none() {
        // There is nothing to upgrade or schedule, but the status can be shown.
        return Ok(doc);
    }
    let cib = Cib::try_from(doc).map_err(|e| format!("not a CIB: {e}"))?;
    Ok(Cib::upgraded_copy(&cib).unwrap_or_else(|| cib.into_document()))
}
