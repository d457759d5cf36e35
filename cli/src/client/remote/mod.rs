//! The hosts of `--host`, `RHAPSODY_HOST` or a context. One of them is chosen, and gets a command's requests for as
//! long as it knows enough.

mod list;
#[cfg(test)]
mod tests;

use super::identity::Identity;
use super::memory::ClusterContext;
use super::{Live, LiveError, Need, choice, contexts, environment, survey};
use rhapsody_host::default_host::VARIABLE;
use rhapsody_ops::Claim;
use rhapsody_reports::conditions::quote;
use rhapsody_reports::task::{CommandOptions, TaskResult};
use rhapsody_requests::{self as requests, Call, Effect, Waits};
use serde::Serialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

/// After this time a read chooses again, so that a command which keeps running follows the quorum.
const READ_LIFETIME: Duration = Duration::from_secs(10);
/// The same for a change, which may follow a question or a long wait.
const CHANGE_LIFETIME: Duration = Duration::from_secs(1);

/// Where the hosts come from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    HostOption,
    ContextOption,
    Variable,
    StoredChoice,
}

/// Clones share the chosen host and the connections. No host is asked before the first request.
#[derive(Clone)]
pub struct Remote {
    /// The hosts as the user has given them, or as their context had them at first.
    list: String,
    source: Source,
    /// Why the source gives no hosts.
    unusable: Option<String>,
    /// Why changes are refused.
    only_reads: Option<String>,
    /// The command ends with a line that names the cluster.
    defers_heading: bool,
    need: Need,
    connect: fn(&str) -> Result<Live, LiveError>,
    /// Hosts that are chosen only if no other is as good.
    avoided: Vec<String>,
    /// The time at which all requests are abandoned.
    deadline: Option<Instant>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    context: Option<ClusterContext>,
    hosts: BTreeMap<String, Live>,
    chosen: Option<Chosen>,
    /// The clusters of the hosts that have answered so far. A later choice must be of the same one.
    seen: BTreeMap<String, Identity>,
    /// The hosts have been asked for their peers. That can take seconds, so a doubt that remains does not repeat it.
    has_asked_for_peers: bool,
    /// The notes of the last choice.
    notes: Vec<String>,
    /// See [`Remote::say_once`].
    said: BTreeSet<String>,
    /// See [`Remote::deferring_heading`].
    deferred_heading: Option<String>,
    /// See [`Remote::abandon`].
    failure: Option<String>,
}

#[derive(Clone)]
struct Chosen {
    host: Live,
    need: Need,
    /// The host was chosen for its quorum.
    is_for_quorum: bool,
    since: Instant,
}

impl Remote {
    /// Returns the hosts of the option, or else of the variable.
    pub fn new(option: Option<&str>, variable: Option<&str>) -> Option<Remote> {
        let source = if option.is_some() { Source::HostOption } else { Source::Variable };
        Some(Remote::of(source, option.or(variable)?))
    }

    fn of(source: Source, list: &str) -> Remote {
        Remote {
            list: list.to_owned(),
            source,
            unusable: None,
            only_reads: None,
            defers_heading: false,
            need: Need::Cluster,
            connect: Live::remote,
            avoided: Vec::new(),
            deadline: None,
            state: Arc::default(),
        }
    }

    pub(super) fn of_context(source: Source, context: ClusterContext) -> Remote {
        let remote = Remote { connect: Live::of_context, ..Remote::of(source, &context.hosts.join(",")) };
        remote.state().context = Some(context);
        remote
    }

    /// Leaves the line that names the cluster of a change to [`Remote::say_deferred_heading`].
    pub fn deferring_heading(self, defers_heading: bool) -> Remote {
        Remote { defers_heading, ..self }
    }

    pub fn say_deferred_heading(&self) {
        let line = self.state().deferred_heading.take();
        line.into_iter().for_each(|line| self.say_once(line));
    }

    /// Refuses changes if there is a `reason`.
    pub(super) fn only_reading(self, reason: Option<String>) -> Remote {
        Remote { only_reads: reason, ..self }
    }

    /// The context of the stored choice as its hosts show it now, or `None` if the hosts have another source.
    pub fn stored_choice(&self) -> Result<Option<ClusterContext>, LiveError> {
        if self.source != Source::StoredChoice {
            return Ok(None);
        }
        self.names()?;
        // The context may turn out to be two, which `check` reports. Hosts that are down do not matter here.
        let _ = self.survey(Need::Nothing);
        self.check()?;
        Ok(self.state().context.clone())
    }

    /// Fails if the hosts are only for reads.
    pub fn allow_change(&self) -> Result<(), LiveError> {
        let Some(reason) = &self.only_reads else { return Ok(()) };
        let Some(context) = self.stored_choice()? else { return Ok(()) };
        Err(LiveError::Unusable(format!(
            "{reason}, so nothing was changed. If you mean the cluster '{}' ({}), type:\n  {}\n\
             To choose it on this machine, type:\n  {}",
            context.name.escape_debug(),
            context.hosts.join(","),
            contexts::typed_line_with(&context),
            contexts::line_to_type(&context),
        )))
    }

    /// Fails each request, so that none goes to this machine instead.
    pub(super) fn unusable(source: Source, reason: String) -> Remote {
        Remote { unusable: Some(reason), ..Remote::of(source, "") }
    }

    /// One host, which is reached by its login even if the environment has an API token.
    pub fn logged_in(host: &str) -> Remote {
        Remote {
            connect: |name| Live::logged_in(name, environment::Accepted::read()?),
            ..Remote::of(Source::HostOption, host)
        }
    }

    pub fn needing(self, need: Need) -> Remote {
        Remote { need, ..self }
    }

    /// Avoids the hosts that a command names, because one that is fenced or removed cannot report the result.
    pub fn avoiding(self, words: &[String]) -> Remote {
        Remote { avoided: words.to_vec(), ..self }
    }

    /// Limits the time of all requests together. It is only for reads, which any host may then answer.
    pub fn within(self, limit: Duration) -> Remote {
        Remote { deadline: Some(Instant::now() + limit), need: Need::Nothing, ..self }
    }

    pub fn list(&self) -> &str {
        &self.list
    }

    /// The option that was typed, and that the next command needs again.
    pub(crate) fn option(&self) -> Option<String> {
        match self.source {
            Source::HostOption => Some(format!("--host {}", self.list)),
            Source::ContextOption => {
                Some(format!("--context {}", quote(&self.state().context.as_ref()?.name)))
            }
            Source::Variable | Source::StoredChoice => None,
        }
    }

    pub fn is_list(&self) -> bool {
        self.list.contains(',')
    }

    /// Whether the user has chosen the node for this very command.
    pub fn names_one_node(&self) -> bool {
        self.source == Source::HostOption && !self.is_list()
    }

    pub fn is_from_variable(&self) -> bool {
        self.source == Source::Variable
    }

    /// Where the hosts come from, for a message.
    pub fn source(&self) -> &'static str {
        match self.source {
            Source::HostOption if self.is_list() => "a list in --host",
            Source::HostOption => "--host",
            Source::ContextOption => "--context",
            Source::Variable => VARIABLE,
            Source::StoredChoice => "the context in use",
        }
    }

    /// The line that names the cluster, for a caller that prints it.
    pub(super) fn heading(&self) -> Result<Option<String>, LiveError> {
        self.allow_change()?;
        if self.names_one_node() {
            let summary = self.host(&self.names()?.concat()).and_then(|host| survey::ask(&host));
            return Ok(Some(heading_of_host(&self.list, summary.map(|summary| summary.cluster_name))));
        }
        if self.chosen().is_none() {
            self.choose(Need::Nothing)?;
        }
        let line = self.cluster_line();
        self.state().said.extend(line.clone());
        Ok(line)
    }

    /// The name of the cluster that has got the last request. It asks that host only if nothing else has told.
    pub fn cluster_name(&self) -> Option<String> {
        let state = self.state();
        let known = state
            .context
            .as_ref()
            .map(|it| &it.name)
            .or(state.seen.values().next().map(|it| &it.name))
            .cloned();
        drop(state);
        known.or_else(|| survey::ask(&self.chosen()?).ok()?.cluster_name)
    }

    fn cluster_line(&self) -> Option<String> {
        let state = self.state();
        let (name, hosts) = match &state.context {
            Some(context) => (&context.name, context.hosts.join(",")),
            None => (&state.seen.values().next()?.name, self.list.clone()),
        };
        Some(format!("Cluster: {} ({hosts})", name.escape_debug()))
    }

    /// Prints a line on standard error, unless this command has done so, or completes a word.
    fn say_once(&self, line: String) {
        if self.deadline.is_none() && self.state().said.insert(line.clone()) {
            eprintln!("{line}");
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
        self.state().chosen.as_ref().map(|chosen| chosen.host.clone())
    }

    /// Chooses a host now, and returns a remote that has only that one.
    pub fn narrowed(&self) -> Result<Remote, LiveError> {
        let host = self.choose(self.need)?.host.name();
        Ok(Remote {
            connect: self.connect,
            only_reads: self.only_reads.clone(),
            ..Remote::of(Source::HostOption, &host)
        })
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
        let declaration = requests::declaration(command);
        let is_read = declaration.is_some_and(|command| command.effect == Effect::Read);
        if !is_read {
            self.allow_change()?;
        }
        let need = match self.need {
            _ if is_read && declaration.is_some_and(|command| command.runs_agents) => Need::Nothing,
            Need::View | Need::NamedView | Need::Nothing if !is_read => Need::Cluster,
            need => need,
        };
        let lifetime = match declaration {
            // Between the steps of a switch no engine runs.
            Some(command) if command.claim == Some(Claim::Switch) => Duration::MAX,
            _ if is_read => READ_LIFETIME,
            _ => CHANGE_LIFETIME,
        };
        let awaits_resources = declaration.is_some_and(|it| {
            let waits = it.waits == Waits::Idle
                || params.get("wait").is_some_and(|wait| !wait.is_null() && *wait != false);
            waits && (matches!(it.effect, Effect::Read | Effect::Cib) || it.operates.is_some())
        });
        let send = |chosen: Chosen| {
            if (!is_read || self.only_reads.is_some())
                && self.source == Source::StoredChoice
                && let Some(line) = self.cluster_line()
            {
                if self.defers_heading && self.only_reads.is_none() {
                    self.state().deferred_heading = Some(line);
                } else {
                    self.say_once(line);
                }
            }
            let task = chosen.host.run_named(command, params.clone(), options.clone(), timeout)?;
            if awaits_resources && super::error_of(&task.reports).is_none() {
                chosen.confirm_wait()?;
            }
            Ok(task)
        };
        let is_valid =
            |it: &Chosen| (it.need == need || need == Need::Nothing) && it.since.elapsed() < lifetime;
        let chosen = self.state().chosen.clone().filter(is_valid);
        match send(chosen.map_or_else(|| self.choose(need), Ok)?) {
            Err(LiveError::Unreachable { .. } | LiveError::Lost { .. }) if self.is_list() => {
                self.forget_choice();
                send(self.choose(need)?)
            }
            result => result,
        }
    }

    fn choose(&self, need: Need) -> Result<Chosen, LiveError> {
        let (name, has_quorum) =
            if self.names_one_node() { (self.names()?.concat(), false) } else { self.best(need)? };
        let is_for_quorum = has_quorum && need == Need::Cluster;
        let chosen = Chosen { host: self.host(&name)?, need, is_for_quorum, since: Instant::now() };
        self.state().chosen = Some(chosen.clone());
        Ok(chosen)
    }

    /// Returns the best host of the list, and whether it has quorum.
    fn best(&self, need: Need) -> Result<(String, bool), LiveError> {
        let mut survey = self.survey(need)?;
        let previous = self.chosen().map(|host| host.name());
        survey
            .answers
            .sort_by_key(|it| (previous.as_ref() != Some(&it.host), self.avoided.contains(&it.host)));
        let choice = choice::choose(&survey, need).map_err(|reason| {
            LiveError::Unusable(format!(
                "{reason}\nTo use a node although it may not know the cluster's state, give one --host"
            ))
        })?;
        let former = std::mem::replace(&mut self.state().notes, choice.notes.clone());
        choice.notes.iter().filter(|note| !former.contains(note)).for_each(|note| eprintln!("{note}"));
        Ok((choice.answer.host.clone(), choice.answer.summary.quorate == Some(true)))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One `--host` is the way to repair a broken cluster, so a host that cannot name it does not prevent the question.
fn heading_of_host(host: &str, cluster: Result<Option<String>, LiveError>) -> String {
    match cluster {
        Ok(Some(name)) => format!("Cluster: {} ({host})", name.escape_debug()),
        Ok(None) => format!("Cluster: not known ({host})"),
        Err(error) => format!("Warning: {error}\nCluster: not known ({host})"),
    }
}

impl Chosen {
    /// A host that loses its quorum during a wait sees all resources stop, although the majority may run them.
    fn confirm_wait(&self) -> Result<(), LiveError> {
        let is_in_doubt = self.is_for_quorum && self.since.elapsed() >= CHANGE_LIFETIME;
        if !is_in_doubt || survey::ask(&self.host).is_ok_and(|summary| summary.quorate == Some(true)) {
            return Ok(());
        }
        Err(LiveError::Unusable(format!(
            "{} has carried out the command, but no longer shows quorum, so the result is not known; look at the \
             cluster, or give one --host",
            self.host.name()
        )))
    }
}
