//! The live cluster: pcsd over its unix socket (root) or HTTPS (`--host`, or not root).

use crate::client::{Live, Remote, selection};
use crate::failure::Failure;
use crate::options::Options;
use crate::progress;
use crate::target::Response;
use rhapsody_ops::Call;
use rhapsody_ops::guards;
use rhapsody_reports::task::{CommandOptions, TaskFinish};
use serde::Serialize;
use serde_json::Value;
use std::time::Duration;

/// pcsd limits the duration of commands itself. This timeout only applies if pcsd hangs.
const TIMEOUT: Duration = Duration::from_secs(20 * 60);

/// The most that `--wait` adds to [`TIMEOUT`].
const WAIT_MAX_S: u64 = 24 * 3600;

/// The pcsd that runs a command, with the timeouts from the command line.
pub struct LiveTarget {
    /// `None` for this machine.
    remote: Option<Remote>,
    /// The timeout for the response to a command.
    timeout: Duration,
    /// The value of `--request-timeout`, which applies to the requests that pcsd makes.
    request_timeout: Option<u64>,
    /// Whether what the guards refuse is only a warning.
    pub(crate) accepts_harm: bool,
}

impl LiveTarget {
    /// Does not connect yet, so that invalid arguments are reported even if no daemon runs.
    pub fn new(options: &Options, remote: Option<Remote>) -> Result<Self, Failure> {
        // `--wait=n` extends the timeout.
        let wait_s = options.wait_seconds().map_err(Failure::Message)?.unwrap_or(0);
        let timeout = TIMEOUT + Duration::from_secs(wait_s.min(WAIT_MAX_S));
        let request_timeout = options.request_timeout().map_err(Failure::Message)?;
        Ok(LiveTarget { remote, timeout, request_timeout, accepts_harm: options.force() })
    }

    /// Like [`LiveTarget::run_command`], with a typed request.
    pub fn run_raw<R: Serialize, T>(&mut self, call: Call<R, T>, request: &R) -> Result<Response, Failure> {
        self.run_command(call.name, call.params(request))
    }

    /// Runs a command in pcsd, and shows its progress while it waits.
    pub fn run_command(&mut self, name: &str, mut params: Value) -> Result<Response, Failure> {
        if !self.accepts_harm || rhapsody_ops::declaration(name).is_none() {
            return self.run_once(name, params);
        }
        let response = self.run_once(name, params.clone())?;
        if !response.reports.iter().any(guards::is_refusal) {
            return Ok(response);
        }
        guards::Consent::All.give(&mut params);
        self.run_once(name, params)
    }

    fn run_once(&mut self, name: &str, params: Value) -> Result<Response, Failure> {
        let timeout = self.timeout;
        let options = CommandOptions { request_timeout: self.request_timeout, ..CommandOptions::default() };
        let awaited = progress::Awaited::planned_work(name, &params)
            .or_else(|| progress::Awaited::declared(rhapsody_requests::declaration(name)?.waits, &params));
        let request = || match &self.remote {
            Some(remote) => remote.run_named(name, params, options, timeout),
            None => Live::local()
                .and_then(|local| local.run_named(name, params, options, timeout))
                .map_err(selection::with_contexts),
        };
        let task = progress::show_during(awaited, self.remote.as_ref(), request)?;
        let succeeded = task.task_finish_type == TaskFinish::Success;
        if !succeeded && task.reports.iter().all(|report| !report.is_error()) {
            // A failed task without an error report must still print an error.
            return Err(Failure::Message(format!(
                "'{name}' did not finish: {}",
                task.kill_reason.as_deref().unwrap_or("rhapsody-pcsd gave no reason, its log has more")
            )));
        }
        Ok(Response { succeeded, reports: task.reports, result: task.result })
    }
}
