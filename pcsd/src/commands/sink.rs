//! Collects what a running command produces besides its return value.

use super::resource::awaited::Expectation;
use super::versions::Versions;
use crate::cancellation::Cancellation;
use rhapsody_api::Report;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::watch;

/// Further error reports are dropped. One is enough to fail the command, and each can take a thousand times the memory
/// of the input that caused it.
const ERRORS_MAX: usize = 100;

/// The reports and other output of a running command. Clones share them, so the caller can read them while it runs.
#[derive(Clone, Default)]
pub struct Sink {
    reports: Arc<Mutex<Vec<Report>>>,
    /// A result that is already serialized; see [`Sink::set_serialized_result`].
    serialized_result: Arc<Mutex<Option<Arc<str>>>>,
    versions: Arc<Mutex<Versions>>,
    expectation: Arc<Mutex<Option<Expectation>>>,
    /// Closed when the client has gone away.
    client: Option<watch::Receiver<()>>,
    pub cancellation: Cancellation,
    /// The request comes from `/v1`, where a repetition is no error, and the response says whether it had an effect.
    pub may_be_repeated: bool,
    /// The request is a PUT, which must not end a drain.
    pub keeps_drains: bool,
}

impl Sink {
    /// A sink whose command can find out that the client has disconnected.
    pub fn for_client(client: watch::Receiver<()>) -> Sink {
        Sink { client: Some(client), ..Sink::default() }
    }

    /// A sink with its own, empty list of reports. It shares everything else with this one.
    pub fn with_separate_reports(&self) -> Sink {
        Sink { reports: Default::default(), ..self.clone() }
    }

    /// Whether the client has disconnected, for example after Ctrl-C, or has cancelled the task.
    pub fn is_abandoned(&self) -> bool {
        self.cancellation.is_requested()
            || self.client.as_ref().is_some_and(|client| client.has_changed().is_err())
    }

    pub fn push(&self, report: Report) {
        let mut reports = self.reports();
        let is_full = || reports.iter().filter(|report| report.is_error()).count() >= ERRORS_MAX;
        if !(report.is_error() && is_full()) {
            reports.push(report);
        }
    }

    /// Returns a copy of the reports so far.
    pub fn list(&self) -> Vec<Report> {
        self.reports().clone()
    }

    pub fn has_errors(&self) -> bool {
        self.reports().iter().any(Report::is_error)
    }

    /// Sets a result that is already serialized as JSON. It is sent instead of the command's return value.
    pub fn set_serialized_result(&self, json: Arc<str>) {
        *self.serialized_result.lock().unwrap_or_else(PoisonError::into_inner) = Some(json);
    }

    pub fn serialized_result(&self) -> Option<Arc<str>> {
        self.serialized_result.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The version of the configuration that the caller requires, and the one that the command has produced.
    pub fn versions(&self) -> MutexGuard<'_, Versions> {
        self.versions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The state that the caller waits for after the command, or `None` if it does not wait. Each change of the CIB
    /// replaces it.
    pub fn expectation(&self) -> MutexGuard<'_, Option<Expectation>> {
        self.expectation.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn reports(&self) -> MutexGuard<'_, Vec<Report>> {
        self.reports.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
