//! The hosts of `--host` or `RHAPSODY_HOST`. One of them is chosen, and gets a command's requests until it is lost.

#[cfg(test)]
mod tests;

use super::{Live, LiveError, environment, survey};
use rhapsody_api::task::{CommandOptions, TaskResult};
use rhapsody_host::default_host::VARIABLE;
use rhapsody_rest::workstation::HostSummary;
use rhapsody_rest::{self as rest, Call, Effect, Waits};
use serde::Serialize;
use serde_json::Value;
use std::cmp::Reverse;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

/// The time that a silent host costs. It has that long to show that it belongs to another cluster.
const GRACE: Duration = Duration::from_secs(1);
/// The same for a user who waits at the prompt.
const HURRIED_GRACE: Duration = Duration::from_millis(80);
/// After this time a read chooses again, so that a command which keeps running follows the quorum.
const CHOICE_LIFETIME: Duration = Duration::from_secs(10);
/// Each host of a list gets a thread.
const HOSTS_MAX: usize = 128;

/// Clones share the chosen host. Nothing is read or checked before the first request.
#[derive(Clone)]
pub struct Remote {
    /// The hosts as the user has given them.
    list: String,
    is_option: bool,
    connect: fn(&str) -> Result<Live, LiveError>,
    /// Hosts that are chosen only if no other is as good.
    avoided: Vec<String>,
    /// The time at which all requests are abandoned.
    deadline: Option<Instant>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    chosen: Option<(Live, Instant)>,
    /// The hosts that have answered so far. A later choice must be of the same cluster.
    seen: Vec<(String, HostSummary)>,
    /// See [`Remote::abandon`].
    failure: Option<String>,
}

impl Remote {
    /// Returns the hosts of the option, or else of the variable.
    pub fn new(option: Option<&str>, variable: Option<&str>) -> Option<Remote> {
        Some(Remote {
            is_option: option.is_some(),
            connect: Live::remote,
            ..Remote::logged_in(option.or(variable)?)
        })
    }

    /// One host, which is reached by its login even if the environment has an API token.
    pub fn logged_in(host: &str) -> Remote {
        Remote {
            list: host.to_owned(),
            is_option: true,
            connect: |name| Live::logged_in(name, environment::Accepted::read()?),
            avoided: Vec::new(),
            deadline: None,
            state: Arc::default(),
        }
    }

    /// Avoids the hosts that a command names, because one that is fenced or removed cannot report the result.
    pub fn avoiding(self, words: &[String]) -> Remote {
        Remote { avoided: words.to_vec(), ..self }
    }

    /// Limits the time of all requests together. It is only for reads.
    pub fn within(self, limit: Duration) -> Remote {
        Remote { deadline: Some(Instant::now() + limit), ..self }
    }

    pub fn list(&self) -> &str {
        &self.list
    }

    /// Whether the hosts were typed, so that the next command needs them again.
    pub(crate) fn is_option(&self) -> bool {
        self.is_option
    }

    pub fn is_list(&self) -> bool {
        self.list.contains(',')
    }

    /// Whether the user has chosen the node for this very command.
    pub fn names_one_node(&self) -> bool {
        self.is_option && !self.is_list()
    }

    /// Where the hosts come from, for a message.
    pub fn source(&self) -> &'static str {
        match (self.is_option, self.is_list()) {
            (false, _) => VARIABLE,
            (true, true) => "a list in --host",
            (true, false) => "--host",
        }
    }

    /// Fails the rest of the command. It is for a caller that has missed an answer, and cannot return an error.
    pub fn abandon(&self, reason: String) {
        self.state().failure.get_or_insert(reason);
    }

    /// Fails after [`Remote::abandon`].
    pub fn check(&self) -> Result<(), LiveError> {
        self.state().failure.clone().map_or(Ok(()), |reason| Err(LiveError::Unusable(reason)))
    }

    /// The host that has got the last request.
    pub fn chosen(&self) -> Option<Live> {
        self.state().chosen.as_ref().map(|(host, _)| host.clone())
    }

    /// Makes the next request choose again.
    pub fn forget_choice(&self) {
        self.state().chosen = None;
    }

    /// Like [`Live::run_for`].
    pub fn run_for<R: Serialize, T>(
        &self,
        call: Call<R, T>,
        request: &R,
        timeout: Duration,
    ) -> Result<TaskResult, LiveError> {
        let (remote, name, params) = (self.clone(), call.name, call.params(request));
        let run = move || remote.run_named(name, params, CommandOptions::default(), timeout);
        let Some(deadline) = self.deadline else { return run() };
        let (sender, receiver) = mpsc::channel();
        std::thread::spawn(move || drop(sender.send(run())));
        let answer = receiver.recv_timeout(deadline.saturating_duration_since(Instant::now()));
        answer.unwrap_or_else(|_| Err(LiveError::Silent { host: self.list.clone() }))
    }

    /// Like [`Live::run_named`]. A request goes to a second host only if it is a read, or was certainly not sent.
    pub fn run_named(
        &self,
        command: &str,
        params: Value,
        options: CommandOptions,
        timeout: Duration,
    ) -> Result<TaskResult, LiveError> {
        self.check()?;
        let declaration = rest::declaration(command);
        let is_read = declaration.is_some_and(|command| command.effect == Effect::Read);
        // A stop is forced to give up quorum, and not to act without it.
        let is_forced = !is_read
            && declaration.is_none_or(|command| command.waits != Waits::Stop)
            && params["force_flags"].as_array().is_some_and(|flags| flags.iter().any(|flag| flag == "FORCE"));
        // A node without quorum fences on request, even a node of the majority.
        let may_override_quorum = is_forced || command == rest::STONITH_FENCE.name;
        let send = |host: Live| {
            if may_override_quorum && !self.names_one_node() {
                self.require_quorum(&host)?;
            }
            host.run_named(command, params.clone(), options.clone(), timeout).map_err(|error| match error {
                LiveError::Lost { host, text } if !is_read => LiveError::OutcomeUnknown { host, text },
                other => other,
            })
        };
        let chosen =
            self.state().chosen.clone().filter(|(_, since)| !is_read || since.elapsed() < CHOICE_LIFETIME);
        let host = chosen.map_or_else(|| self.choose(), |(host, _)| Ok(host))?;
        match send(host) {
            Err(LiveError::Unreachable { .. } | LiveError::Lost { .. }) if self.is_list() => {
                self.forget_choice();
                send(self.choose()?)
            }
            result => result,
        }
    }

    /// A host whose cluster is stopped passes, because it has no quorum to override.
    fn require_quorum(&self, host: &Live) -> Result<(), LiveError> {
        if survey::ask(host)?.quorate != Some(false) {
            return Ok(());
        }
        Err(LiveError::Unusable(format!(
            "{} has no quorum, and {} does not choose the node that acts without it; give one --host",
            host.name(),
            self.source()
        )))
    }

    fn names(&self) -> Result<Vec<&str>, LiveError> {
        let names: Vec<&str> = self.list.split(',').map(str::trim).collect();
        let is_invalid =
            |name: &&str| name.is_empty() || name.contains(|c: char| c.is_whitespace() || c == '/');
        if names.len() > HOSTS_MAX || names.iter().any(is_invalid) {
            let (source, list) = (self.source(), self.list.escape_debug());
            return Err(LiveError::Unusable(format!(
                "{source} needs hosts such as n1,n2,n3, and not '{list}'"
            )));
        }
        Ok(names)
    }

    fn choose(&self) -> Result<Live, LiveError> {
        let host = match self.names()?.as_slice() {
            [name] => (self.connect)(name)?,
            names => self.best_of(names)?,
        };
        self.state().chosen = Some((host.clone(), Instant::now()));
        Ok(host)
    }

    fn best_of(&self, names: &[&str]) -> Result<Live, LiveError> {
        let (mut hosts, mut errors) = (Vec::new(), Vec::new());
        for name in names {
            match (self.connect)(name) {
                Ok(host) => hosts.push(host),
                Err(error) => errors.push(error),
            }
        }
        let answers = survey::ask_all(&hosts, if self.deadline.is_some() { HURRIED_GRACE } else { GRACE });
        let is_first_choice = self.state().seen.is_empty();
        let previous = self.chosen().map(|host| host.name());
        let mut ranked = Vec::new();
        for (host, answer) in hosts.into_iter().zip(answers) {
            match answer {
                Ok(summary) => {
                    let name = host.name();
                    let rank = Reverse(survey::rank(&summary));
                    ranked
                        .push(((rank, previous.as_ref() != Some(&name), self.avoided.contains(&name)), host));
                    self.record(name, summary)?;
                }
                Err(error) => errors.push(error),
            }
        }
        let Some((_, host)) = ranked.into_iter().min_by_key(|(order, _)| *order) else {
            let mut reasons: Vec<String> = errors.iter().map(LiveError::to_string).collect();
            reasons.dedup();
            return Err(LiveError::Unusable(format!(
                "none of {} can be used:\n{}",
                self.list,
                reasons.join("\n")
            )));
        };
        // A list is for hosts that are down. Any other fault would otherwise show only when that host is needed.
        for error in errors.iter().filter(|error| is_first_choice && !error.is_outage()) {
            eprintln!("Warning: {error}");
        }
        Ok(host)
    }

    /// Remembers a host's cluster, and fails if another host has shown a different one.
    fn record(&self, name: String, summary: HostSummary) -> Result<(), LiveError> {
        let seen = &mut self.state().seen;
        if let Some((other, its)) =
            seen.iter().find(|(_, its)| survey::are_of_different_clusters(its, &summary))
        {
            let [first, second] =
                [its, &summary].map(|it| it.cluster_name.as_deref().unwrap_or_default().escape_debug());
            return Err(LiveError::Unusable(format!(
                "{other} (in '{first}') and {name} (in '{second}') are of different clusters; {} must name only one",
                self.source()
            )));
        }
        seen.retain(|(other, _)| *other != name);
        seen.push((name, summary));
        Ok(())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
