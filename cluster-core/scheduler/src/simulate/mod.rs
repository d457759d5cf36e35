//! Simulation: applies the requested changes to the input, computes the transition, runs it on a copy of the CIB, and
//! reports the result.
//!
//! This crate reads no files and no clock: the caller gives the document and the time.

mod dot;
mod engine;
mod graph_xml;
mod history;
mod inject;
mod output;

pub use engine::Recorder;
pub use inject::{Injections, OpSpec};
pub use output::{InjectedAttribute, Modification, Output, Step, When};

use crate::plan::{self, PlanContext};
use crate::{Cluster, Input, Issue, export, lower, place, summary};
use history::History;
use rhapsody_cib::{Cib, number, time};
use rhapsody_xml::Document;
use std::borrow::Cow;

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
    /// Actions that need not be done are drawn too.
    pub all_actions: bool,
    /// Changes that are applied before scheduling.
    pub injections: Injections,
    /// Operations that fail when the transition is carried out.
    pub to_fail: Vec<OpSpec>,
}

/// The results other than those written to the [`Output`].
#[derive(Debug, Clone, Default)]
pub struct Answer {
    pub graph: Option<String>,
    pub dot: Option<String>,
    /// The CIB after the injections, when there were any.
    pub input: Option<Document>,
    /// The CIB after the transition, when it was carried out.
    pub document: Option<Document>,
    /// Actions were left that wait for each other.
    pub is_stuck: bool,
    /// Errors and warnings about the configuration.
    pub issues: Vec<Issue>,
}

/// Runs a simulation. An error means an invalid request, such as a bad date or an unknown node.
pub fn simulate(doc: &Document, request: &Request, out: &mut dyn Output) -> Result<Answer, String> {
    let original = doc.attr(doc.root(), "execution-date").and_then(number::integer).filter(|t| *t > 0);
    let local_offset_s = time::local_offset_s(request.now);
    let mut given_offset = None;
    let (now, remark) = match (&request.set_datetime, original) {
        (Some(text), _) => {
            let Some((at, offset)) = time::parse_with_offset(text, request.now, local_offset_s) else {
                return Err(format!(
                    "'{text}' is not a date and time as ISO 8601 writes them, for example 2026-01-31T12:00:00Z"
                ));
            };
            given_offset = Some(offset);
            (at, Some(format!("Setting effective cluster time: {text}")))
        }
        (None, Some(at)) => {
            (at, Some(format!("Using the original execution date of: {}", time::format_utc(at))))
        }
        (None, None) => (request.now, None),
    };
    let input_for = |doc| {
        let mut input = Input::new(doc, now);
        input.sanitized = true;
        // Rules use the time zone of an explicitly given time.
        input.utc_offset_s = given_offset.unwrap_or(input.utc_offset_s);
        input
    };
    let mut input = input_for(doc);
    let mut cluster = Cluster::read(&input);
    let changed = match request.injections.is_empty() {
        true => None,
        false => {
            let mut changed = doc.clone();
            let modifications = request.injections.apply(&mut changed, &cluster, now)?;
            Some((changed, modifications))
        }
    };
    if let Some(remark) = &remark {
        out.remark(remark);
    }
    out.status(When::Before, doc, &cluster);
    let mut scheduled_doc = Cow::Borrowed(doc);
    if let Some((changed, modifications)) = changed {
        out.modifications(&modifications);
        if let Some(remark) = &remark {
            out.remark(remark);
        }
        scheduled_doc = Cow::Owned(changed);
    }
    let mut result = Answer::default();
    if let Cow::Owned(changed) = &scheduled_doc {
        input = input_for(changed);
        cluster = Cluster::read(&input);
        result.input = Some(changed.clone());
    }
    let shows_scores = request.show_scores || request.show_utilization;
    if !(request.simulate || request.plan || shows_scores || request.graph || request.dot) {
        result.issues = cluster.issues().cloned().collect();
        return Ok(result);
    }
    let options = crate::Options {
        now,
        show_scores: request.show_scores,
        show_utilization: request.show_utilization,
        ..crate::Options::default()
    };
    let cluster = cluster.for_planning();
    let facts = lower::placement_facts(&input, &cluster);
    let placement = place::place(&input, &cluster, &facts, &options);
    let ctx = PlanContext::new(&input, &cluster, &facts, &placement);
    let plan = plan::plan(ctx);
    if shows_scores {
        out.scores(&placement.scores);
    }
    out.summary(&summary::changes(ctx, &plan));
    result.dot = request.dot.then(|| dot::write(ctx, &plan, request.all_actions));
    result.issues = cluster.issues().chain(&facts.issues).chain(&plan.issues).cloned().collect();
    // The actions with all their parameters are most of the work: they are made only on request.
    result.graph =
        request.graph.then(|| graph_xml::write(&cluster.config.settings, &export::transition(ctx, &plan)));
    if !request.simulate {
        return Ok(result);
    }
    let mut after = scheduled_doc.clone().into_owned();
    let (steps, deleted) = engine::execute(ctx, &plan, &mut after, &request.to_fail);
    result.is_stuck = steps.contains(&Step::Incomplete);
    out.steps(&steps);
    drop((plan, placement, facts, cluster));
    if let Some(remark) = &remark {
        out.remark(remark);
    }
    let mut revised = Cluster::read(&Input::new(&after, now));
    // Only the initial status shows pending operations.
    revised.observed.resources.iter_mut().for_each(|state| state.pending = None);
    out.status(When::After, &after, &revised);
    History::new(&mut after, now).drop_deleted(&deleted);
    result.document = Some(after);
    Ok(result)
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
    Ok(match cib.upgraded() {
        Cow::Owned(upgraded) => upgraded.into_document(),
        Cow::Borrowed(_) => cib.into_document(),
    })
}
