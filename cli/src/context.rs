//! What a command has at hand: the options, the target, a place for its answer.

use crate::failure::Failure;
use crate::options::Options;
use crate::output::reports;
use crate::target::{Answer, Target};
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

/// What pcsd says of a configuration that is not all there is.
const LACKS: &[&str] = &["CIB_SEEN_IN_PART", "SECRETS_ARE_HIDDEN"];

/// `wait` goes along with every change, and is no field of its request.
pub fn waiting(mut params: Value, wait: Wait) -> Value {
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
    /// Where a copy of the live CIB came from and is given back to; see [`crate::hold`].
    pub(crate) origin: Option<LiveTarget>,
    /// Values to hide in all that is printed from now on.
    pub(crate) secrets: std::collections::BTreeSet<String>,
    out: String,
}

impl Context {
    pub fn new(options: Options) -> Self {
        Context { options, target: None, origin: None, secrets: Default::default(), out: String::new() }
    }

    /// Where this command acts; decided once.
    pub fn target(&mut self) -> Result<&mut Target, Failure> {
        if self.target.is_none() {
            self.target = Some(Target::choose(&self.options)?);
        }
        self.target.as_mut().ok_or_else(|| Failure::message("no target"))
    }

    /// The CIB of a file, to be read; None where the cluster has to be asked.
    pub fn cib(&mut self) -> Result<Option<&rhapsody_cib::Cib>, Failure> {
        Ok(match self.target()? {
            Target::File(file) => Some(file.cib()),
            Target::Live(_) => None,
        })
    }

    /// Runs one operation, tells its reports and returns its result.
    pub fn run<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let answer = self.ask(call, request)?;
        call.answer(self.told(answer)?).map_err(Failure::Message)
    }

    /// As [`Context::run`] for a copy that may be kept and given back: what it lacks is said.
    pub fn run_for_copy<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let mut answer = self.ask(call, request)?;
        for report in &mut answer.reports {
            if LACKS.contains(&report.message.code.as_str()) {
                report.severity.level = Level::Warning;
            }
        }
        call.answer(self.told(answer)?).map_err(Failure::Message)
    }

    /// As [`Context::run`] for what belongs to a node, also where a command acts on a file.
    pub fn run_on_node<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let answer = LiveTarget::new(&self.options)?.ask(call, request)?;
        call.answer(self.told(answer)?).map_err(Failure::Message)
    }

    /// Runs an operation that changes something; what `--wait` asks for goes along.
    pub fn change<R: Serialize, T: DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        let answer = self.ask_waiting(call, request)?;
        call.answer(self.told(answer)?).map_err(Failure::Message)
    }

    /// The same, with the reports left to the caller.
    pub fn ask_waiting<R: Serialize, T>(&mut self, call: Call<R, T>, request: &R) -> Result<Answer, Failure> {
        let wait = if self.target()?.is_file() { Wait::No } else { self.wait()? };
        self.send(call.name, waiting(call.params(request), wait))
    }

    /// Runs one operation and leaves the reports to the caller.
    pub fn ask<R: Serialize, T>(&mut self, call: Call<R, T>, request: &R) -> Result<Answer, Failure> {
        self.send(call.name, call.params(request))
    }

    /// Tells the reports; the result, if it is done.
    pub(crate) fn told(&self, mut answer: Answer) -> Result<Value, Failure> {
        if self.options.force() {
            answer.reports.iter_mut().for_each(reports::was_forced);
        }
        reports::tell(&answer.reports, self.options.has("--debug"));
        if answer.done { Ok(answer.result) } else { Err(Failure::Reported) }
    }

    /// Knows no types, so that it is built once and not for each command.
    pub(crate) fn send(&mut self, name: &str, params: Value) -> Result<Answer, Failure> {
        if let Some(answer) = self.ask_beyond_copy(name, &params) {
            return answer;
        }
        self.target()?.run_command(name, params)
    }

    /// Runs an operation that needs only the agents of this machine, not a cluster; with `--host` it
    /// is asked there.
    pub fn run_local<R: Serialize, T: DeserializeOwned>(
        &mut self,
        operation: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        if self.target.is_none() && !self.options.has("--host") && !self.options.has("-f") {
            self.target = Some(Target::nowhere());
        }
        self.run(operation, request)
    }

    /// `["FORCE"]` with `--force`, as pcs's commands take it.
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

    /// Configuration as the output format needs it. For text, control characters in its values are escaped,
    /// so that each value stays on its line; the other formats quote values themselves.
    pub fn for_display<T: Serialize + DeserializeOwned>(&self, found: T) -> T {
        let is_text = self.options.value("--output-format").is_none_or(|format| format == "text");
        let has_controls = |json: String| json.contains(|c| c == '\\' || printable::is_unprintable(c));
        if !is_text || !serde_json::to_string(&found).is_ok_and(has_controls) {
            return found;
        }
        let mut value = serde_json::to_value(&found).unwrap_or_default();
        make_printable(&mut value);
        serde_json::from_value(value).unwrap_or(found)
    }

    /// [`Context::run`], then [`Context::for_display`].
    pub fn run_for_display<R: Serialize, T: Serialize + DeserializeOwned>(
        &mut self,
        call: Call<R, T>,
        request: &R,
    ) -> Result<T, Failure> {
        self.run(call, request).map(|found| self.for_display(found))
    }

    /// The lines that `print` would have added to stdout.
    pub fn captured(
        &mut self,
        print: impl FnOnce(&mut Context) -> crate::Done,
    ) -> Result<Vec<String>, Failure> {
        let before = std::mem::take(&mut self.out);
        let done = print(self);
        let printed = std::mem::replace(&mut self.out, before);
        done.map(|()| printed.lines().map(str::to_owned).collect())
    }

    /// Adds commands, one after the other, to stdout; nothing when there are none.
    pub fn commands(&mut self, commands: &[Vec<String>]) {
        if !commands.is_empty() {
            self.line(crate::output::cmd::join_commands(commands));
        }
    }

    /// Takes what has gathered.
    #[cfg(test)]
    pub fn take_out(&mut self) -> String {
        std::mem::take(&mut self.out)
    }

    /// Writes what has gathered; a reader that has gone away is nobody's error.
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

    /// What `--wait` asks for, in seconds; 0 is "as long as it takes".
    pub fn wait_seconds(&self) -> Result<Option<u64>, Failure> {
        self.options.wait_seconds().map_err(Failure::Message)
    }

    /// The same as pcsd takes it.
    pub fn wait(&self) -> Result<Wait, Failure> {
        Ok(self.wait_seconds()?.map_or(Wait::No, Wait::seconds))
    }

    /// `text` unless `--output-format` says otherwise.
    pub fn format(&self, allowed: &[&'static str]) -> Result<&'static str, Failure> {
        let Some(asked) = self.options.value("--output-format") else { return Ok("text") };
        allowed.iter().copied().find(|known| *known == asked).ok_or_else(|| {
            let known: Vec<String> = allowed.iter().map(|format| format!("'{format}'")).collect();
            Failure::Message(format!(
                "Unknown value '{asked}' for '--output-format' option. Supported values are: {}",
                known.join(", ")
            ))
        })
    }
}
