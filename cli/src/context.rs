//! The state of one command: its options, its target and its buffered output.

use crate::failure::Failure;
use crate::options::Options;
use crate::output::reports;
use crate::target::{Response, Target};
use crate::target_live::LiveTarget;
use rhapsody_api::report::Level;
use rhapsody_ops::Call;
use rhapsody_ops::work::ForceFlags;
use rhapsody_rest::wait::Wait;
use rhapsody_text::printable;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::io::Write;

/// The codes with which pcsd reports that it has withheld parts of a configuration.
const INCOMPLETE_CIB_CODES: &[&str] = &["CIB_SEEN_IN_PART", "SECRETS_ARE_HIDDEN"];

/// Adds `wait` to the parameters. Every change accepts it, but it is not a field of the request types.
pub fn with_wait(mut params: Value, wait: Wait) -> Value {
    if let Some(params) = params.as_object_mut().filter(|_| wait != Wait::No) {
        params.insert("wait".to_owned(), serde_json::json!(wait));
    }
    params
}

fn make_printable(value: &mut Value) {
    match value {
        Value::String(text) => *text = printable::line(text).into_owned(),
        Value::Array(values) => values.iter_mut().for_each(make_printable),
        Value::Object(fields) => fields.values_mut().for_each(make_printable),
        _ => {}
    }
}

pub struct Context {
    pub options: Options,
    pub(crate) target: Option<Target>,
    /// The live cluster that a held copy of the CIB was read from and will be pushed to; see [`crate::hold`].
    pub(crate) origin: Option<LiveTarget>,
    /// Values that are masked in all later output.
    pub(crate) secrets: std::collections::BTreeSet<String>,
    out: String,
}

impl Context {
    pub fn new(options: Options) -> Self {
        Context { options, target: None, origin: None, secrets: Default::default(), out: String::new() }
    }

    /// Returns the command's target, which is chosen on the first call.
    pub fn target(&mut self) -> Result<&mut Target, Failure> {
        if self.target.is_none() {
            self.target = Some(Target::choose(&self.options)?);
        }
        self.target.as_mut().ok_or_else(|| Failure::message("no target"))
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
        call.answer(self.handle_response(response)?).map_err(Failure::Message)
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
        call.answer(self.handle_response(response)?).map_err(Failure::Message)
    }

    /// Like [`Context::run`], but always through pcsd, even with `-f`. It is for data that belongs to a node.
    pub fn run_on_node<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let response = LiveTarget::new(&self.options)?.run_raw(call, request)?;
        call.answer(self.handle_response(response)?).map_err(Failure::Message)
    }

    /// Runs an operation that changes the configuration, and passes `--wait` on to it.
    pub fn change<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let response = self.change_raw(call, request)?;
        call.answer(self.handle_response(response)?).map_err(Failure::Message)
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

    /// Runs one operation and leaves the reports to the caller.
    pub fn run_raw<R: Serialize, T>(&mut self, call: Call<R, T>, request: &R) -> Result<Response, Failure> {
        self.send(call.name, call.params(request))
    }

    /// Prints the reports, and returns the result if the operation succeeded.
    pub(crate) fn handle_response(&self, mut response: Response) -> Result<Value, Failure> {
        if self.options.force() {
            response.reports.iter_mut().for_each(reports::drop_force_hint);
        }
        reports::print(&response.reports, self.options.has("--debug"));
        if response.succeeded { Ok(response.result) } else { Err(Failure::Reported) }
    }

    /// Runs an operation by name. It is not generic, so that it is compiled once instead of once for each command.
    pub(crate) fn send(&mut self, name: &str, params: Value) -> Result<Response, Failure> {
        if let Some(response) = self.forward_to_cluster(name, &params) {
            return response;
        }
        self.target()?.run_command(name, params)
    }

    /// Runs an operation that needs only this machine's agents and no cluster. With `--host` it runs on that host.
    pub fn run_local<R: Serialize, T: DeserializeOwned>(
        &mut self,
        operation: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        if self.target.is_none() && !self.options.has("--host") && !self.options.has("-f") {
            self.target = Some(Target::without_cib());
        }
        self.run(operation, request)
    }

    /// Converts `--force`, `--skip-offline` and `--no-stop` to the flags that pcs's API uses.
    pub fn force_flags(&self) -> ForceFlags {
        let mut flags = Vec::new();
        if self.options.force() {
            flags.push("FORCE");
        }
        if self.options.has("--skip-offline") {
            flags.push("SKIP_OFFLINE_NODES");
        }
        if self.options.has("--no-stop") {
            flags.push("NO_STOP");
        }
        flags.into()
    }

    pub(crate) fn without_secrets(&self, text: String) -> String {
        rhapsody_cib::secrets::scrub(text, &self.secrets)
    }

    /// Adds a line to stdout.
    pub fn line(&mut self, text: impl AsRef<str>) {
        let text = self.without_secrets(text.as_ref().to_owned());
        self.out.push_str(&printable::for_stdout(&text));
        self.out.push('\n');
    }

    /// Prepares configuration for the output format. For text, control characters in values are escaped, so that each
    /// value stays on its line. The other formats quote values themselves.
    pub fn for_display<T: Serialize + DeserializeOwned>(&self, config: T) -> T {
        let is_text = self.options.value("--output-format").is_none_or(|format| format == "text");
        let has_controls = |json: String| json.contains(|c| c == '\\' || printable::is_unprintable(c));
        if !is_text || !serde_json::to_string(&config).is_ok_and(has_controls) {
            return config;
        }
        let mut value = serde_json::to_value(&config).unwrap_or_default();
        make_printable(&mut value);
        serde_json::from_value(value).unwrap_or(config)
    }

    /// [`Context::run`], then [`Context::for_display`].
    pub fn run_for_display<R: Serialize, T: Serialize + DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        self.run(call, request).map(|config| self.for_display(config))
    }

    /// Runs `print` and returns its lines instead of adding them to stdout.
    pub fn captured(
        &mut self,
        print: impl FnOnce(&mut Context) -> crate::Done,
    ) -> Result<Vec<String>, Failure> {
        let before = std::mem::take(&mut self.out);
        let result = print(self);
        let printed = std::mem::replace(&mut self.out, before);
        result.map(|()| printed.lines().map(str::to_owned).collect())
    }

    /// Adds the commands to stdout. An empty list adds no line.
    pub fn commands(&mut self, commands: &[Vec<String>]) {
        if !commands.is_empty() {
            self.line(crate::output::cmd::join_commands(commands));
        }
    }

    /// Takes the buffered output.
    #[cfg(test)]
    pub fn take_out(&mut self) -> String {
        std::mem::take(&mut self.out)
    }

    /// Writes the buffered output. A closed pipe is not an error.
    pub fn flush(&mut self) -> Result<(), Failure> {
        let mut stdout = std::io::stdout();
        let written = stdout.write_all(self.out.as_bytes()).and_then(|()| stdout.flush());
        self.out.clear();
        match written {
            Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
                Err(Failure::Message(format!("unable to write the answer: {error}")))
            }
            _ => Ok(()),
        }
    }

    /// Returns the value of `--wait` in seconds. 0 means no limit.
    pub fn wait_seconds(&self) -> Result<Option<u64>, Failure> {
        self.options.wait_seconds().map_err(Failure::Message)
    }

    /// Returns `--wait` in the form that pcsd accepts.
    pub fn wait(&self) -> Result<Wait, Failure> {
        Ok(self.wait_seconds()?.map_or(Wait::No, Wait::seconds))
    }

    /// Returns the value of `--output-format`, which must be in `allowed`. The default is `text`.
    pub fn format(&self, allowed: &[&'static str]) -> Result<&'static str, Failure> {
        let Some(requested) = self.options.value("--output-format") else { return Ok("text") };
        allowed.iter().copied().find(|known| *known == requested).ok_or_else(|| {
            let known: Vec<String> = allowed.iter().map(|format| format!("'{format}'")).collect();
            Failure::Message(format!(
                "Unknown value '{requested}' for '--output-format' option. Supported values are: {}",
                known.join(", ")
            ))
        })
    }
}
