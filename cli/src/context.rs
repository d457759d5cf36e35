//! The state of one command: its options, its target and its buffered output. This file runs operations on the target;
//! [`output`] has the methods that print.

mod output;

use crate::client::Remote;
use crate::failure::Failure;
use crate::options::Options;
use crate::output::reports;
use crate::target::live::LiveTarget;
use crate::target::{Response, Target};
use rhapsody_ops::Call;
use rhapsody_ops::work::ForceFlags;
use rhapsody_reports::messages;
use rhapsody_reports::report::Level;
use rhapsody_requests::wait::Wait;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeSet;

/// The codes with which pcsd reports that it has withheld parts of a configuration.
const INCOMPLETE_CIB_CODES: &[&str] = &["CIB_SEEN_IN_PART", "SECRETS_ARE_HIDDEN"];

/// The codes with which an operation succeeds without a change.
const NO_CHANGE_CODES: &[&str] = &["CHECK_ALREADY_EXISTS", "CIB_PUSH_NOTHING"];

/// Adds `wait` to the parameters. Every change accepts it, but it is not a field of the request types.
pub fn with_wait(mut params: Value, wait: Wait) -> Value {
    if let Some(params) = params.as_object_mut().filter(|_| wait != Wait::No) {
        params.insert("wait".to_owned(), serde_json::json!(wait));
    }
    params
}

/// The argument of every command.
pub struct Context {
    pub options: Options,
    /// The words after those of the verb.
    pub(crate) arguments: Vec<String>,
    /// The hosts that get the requests instead of this machine.
    pub remote: Option<Remote>,
    /// `None` until the command first needs its target.
    pub(crate) target: Option<Target>,
    /// The live cluster that a held copy of the CIB was read from and will be pushed to; see [`crate::target::hold`].
    pub(crate) origin: Option<LiveTarget>,
    /// Values that are masked in all later output.
    pub(crate) secrets: BTreeSet<String>,
    /// Collects the result of a dry run that is printed as JSON.
    pub(crate) dry_run: Option<rhapsody_requests::preview::Outcome>,
    /// Whether a file or the cluster has accepted a change.
    pub(crate) has_made_change: bool,
    /// The held changes have been printed as commands, so a dry run prints no difference.
    pub has_shown_plan: bool,
    /// Whether the command has added anything to stdout.
    pub(crate) has_output: bool,
    /// Whether `CIB_shadow` keeps the command from changing the live CIB.
    pub(crate) heeds_shadow: bool,
    /// The text for stdout, which [`Context::flush`] writes.
    out: String,
}

impl Context {
    pub fn new(options: Options) -> Self {
        Context {
            options,
            arguments: Vec::new(),
            remote: None,
            target: None,
            origin: None,
            secrets: BTreeSet::new(),
            dry_run: None,
            has_made_change: false,
            has_shown_plan: false,
            has_output: false,
            heeds_shadow: false,
            out: String::new(),
        }
    }

    /// Returns the command's target, which is chosen on the first call.
    pub fn target(&mut self) -> Result<&mut Target, Failure> {
        let target = match self.target.take() {
            Some(target) => target,
            None => Target::choose(&self.options, self.remote.clone())?,
        };
        Ok(self.target.insert(target))
    }

    /// Returns the CIB of a file target, or `None` for a live cluster.
    pub fn cib(&mut self) -> Result<Option<&rhapsody_cib::Cib>, Failure> {
        Ok(match self.target()? {
            Target::File(file) => Some(file.cib()),
            Target::Live(_) => None,
        })
    }

    /// Runs one operation, prints its reports and returns its result.
    pub fn run<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let response = self.run_raw(call, request)?;
        self.decode_response(call, response)
    }

    /// Like [`Context::run`], for a copy that the user may save and push back. Reports about withheld parts become
    /// warnings.
    pub fn run_for_copy<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let mut response = self.run_raw(call, request)?;
        for report in &mut response.reports {
            if INCOMPLETE_CIB_CODES.contains(&report.message.code.as_str()) {
                report.severity.level = Level::Warning;
            }
        }
        self.decode_response(call, response)
    }

    /// Like [`Context::run`], but always through pcsd, even with `-f`. It is for data that belongs to a node.
    pub fn run_on_node<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let response = LiveTarget::new(&self.options, self.remote.clone())?.run_raw(call, request)?;
        self.decode_response(call, response)
    }

    /// Runs an operation that changes the configuration, and passes `--wait` on to it.
    pub fn change<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let response = self.change_raw(call, request)?;
        self.decode_response(call, response)
    }

    /// Like [`Context::change`], but leaves the reports to the caller.
    pub fn change_raw<R: Serialize, T>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<Response, Failure> {
        let wait = if self.target()?.is_file() { Wait::No } else { self.wait()? };
        self.send(call.name, with_wait(call.params(request), wait))
    }

    /// Like [`Context::change`], for an operation that `--force` allows beside a node that is not fenced. The override is
    /// sent only after a refusal, because only a running cluster takes it.
    pub(crate) fn restrict<R: Serialize>(&mut self, call: Call<R, ()>, request: &R) -> Result<(), Failure> {
        let has_error = |response: &Response, code: &str| {
            response.reports.iter().any(|report| report.is_error() && report.message.code == code)
        };
        let mut response = self.change_raw(call, request)?;
        if self.options.force() && has_error(&response, &messages::cluster_request_failed("").code) {
            let mut params = with_wait(call.params(request), self.wait()?);
            params["may_be_lost"] = true.into();
            response = self.send(call.name, params)?;
        }
        self.decode_response(call, response)
    }

    /// Runs one operation and leaves the reports to the caller.
    pub fn run_raw<R: Serialize, T>(&mut self, call: Call<R, T>, request: &R) -> Result<Response, Failure> {
        self.send(call.name, call.params(request))
    }

    /// Prints the reports, and returns the result if the operation succeeded.
    pub(crate) fn handle_response(&self, mut response: Response) -> Result<Value, Failure> {
        if self.options.force() {
            response.reports.iter_mut().for_each(reports::drop_force_hint);
        }
        response.reports.iter_mut().for_each(|report| crate::output::advice::adapt_report(self, report));
        crate::misspelt::in_reports(self, &response.reports);
        reports::print(&response.reports, self.options.has("--debug"));
        if response.succeeded { Ok(response.result) } else { Err(Failure::Reported) }
    }

    /// Like [`Context::handle_response`], but converts the result to the operation's type.
    pub(crate) fn decode_response<R, T: DeserializeOwned>(
        &self,
        call: Call<R, T>,
        response: Response,
    ) -> Result<T, Failure> {
        call.answer(self.handle_response(response)?).map_err(Failure::Message)
    }

    /// Runs an operation by name. It is not generic, so that it is compiled once instead of once for each command.
    pub(crate) fn send(&mut self, name: &str, mut params: Value) -> Result<Response, Failure> {
        if self.heeds_shadow && !self.options.has("-f") && !self.options.has("--dry-run") {
            crate::target::shadow::refuse_live_change(name)?;
        }
        if let Some(response) = self.forward_to_cluster(name, &params) {
            return response;
        }
        let is_forced = self.options.force();
        if let Target::File(file) = self.target()?
            && (is_forced || file.only_warns())
        {
            rhapsody_ops::guards::Consent::All.give(&mut params);
        }
        let response = self.target()?.run_command(name, params)?;
        let is_change = rhapsody_requests::declaration(name)
            .is_some_and(|it| it.effect != rhapsody_requests::Effect::Read);
        let is_needless =
            response.reports.iter().any(|it| NO_CHANGE_CODES.contains(&it.message.code.as_str()));
        self.has_made_change |= is_change && response.succeeded && !is_needless && self.held().is_none();
        Ok(response)
    }

    /// Runs an operation that needs only this machine's agents and no cluster. A remote host runs it with its own.
    pub fn run_local<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        if self.target.is_none() && self.remote.is_none() && !self.options.has("-f") {
            self.target = Some(Target::without_cib());
        }
        self.run(call, request)
    }

    /// Converts `--force`, `--skip-offline`, `--no-stop` and the narrower consents to the flags of the API.
    pub fn force_flags(&self) -> ForceFlags {
        let mut flags = Vec::new();
        if self.options.force() {
            flags.push("FORCE");
        }
        if self.options.has("--skip-offline") {
            flags.push("SKIP_OFFLINE_NODES");
        }
        if self.options.has("--data-restored") {
            flags.push(ForceFlags::DATA_RESTORED);
        }
        if self.options.has("--no-stop") {
            flags.push("NO_STOP");
        }
        if self.options.has("--accept-standby") {
            flags.push(rhapsody_requests::rolling::ACCEPT_STANDBY);
        }
        if self.options.has("--accept-unchecked-replicas") {
            flags.push(rhapsody_requests::rolling::ACCEPT_UNCHECKED_REPLICAS);
        }
        flags.into()
    }

    /// The flags of a removal. With `--future`, resources are stopped first even if `--force` is given.
    pub fn removal_flags(&self) -> ForceFlags {
        let mut flags = self.force_flags();
        flags.0.extend(self.options.has("--future").then(|| "STOP".to_owned()));
        flags
    }

    /// Returns the value of `--wait` in seconds. 0 means no limit.
    pub fn wait_seconds(&self) -> Result<Option<u64>, Failure> {
        self.options.wait_seconds().map_err(Failure::Message)
    }

    /// Returns `--wait` in the form that pcsd accepts.
    pub fn wait(&self) -> Result<Wait, Failure> {
        let default =
            if self.options.has(crate::commands::undo::OPTION) { Wait::AsLongAsUsual } else { Wait::No };
        Ok(self.wait_seconds()?.map_or(default, Wait::seconds))
    }
}
