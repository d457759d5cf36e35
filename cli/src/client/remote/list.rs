//! Surveys a list of hosts, and leaves only the answers from its cluster.

use super::{Remote, Source};
use crate::client::identity::Identity;
use crate::client::memory::Memory;
use crate::client::survey::{Answer, Survey, pairs};
use crate::client::{Live, LiveError, Need, contexts};
use std::time::Duration;

/// Each host of a list gets a thread.
const HOSTS_MAX: usize = 128;
/// Members install a new view one after the other, so different views count only if this many surveys show them.
const SURVEYS_MAX: u32 = 3;
const SURVEY_PAUSE: Duration = Duration::from_millis(400);

impl Remote {
    pub(super) fn names(&self) -> Result<Vec<String>, LiveError> {
        if let Some(reason) = &self.unusable {
            return Err(LiveError::Unusable(reason.clone()));
        }
        if let Some(context) = &self.state().context {
            return Ok([&context.hosts[..], &context.candidates].concat());
        }
        let names: Vec<String> = self.list.split(',').map(|name| name.trim().to_owned()).collect();
        let is_invalid =
            |name: &String| name.is_empty() || name.contains(|c: char| c.is_whitespace() || c == '/');
        if names.len() > HOSTS_MAX || names.iter().any(is_invalid) {
            let (source, list) = (self.source(), self.list.escape_debug());
            return Err(LiveError::Unusable(format!(
                "{source} needs hosts such as n1,n2,n3, and not '{list}'"
            )));
        }
        Ok(names)
    }

    /// The same host each time, so that its connection is used again.
    pub(super) fn host(&self, name: &str) -> Result<Live, LiveError> {
        if let Some(host) = self.state().hosts.get(name) {
            return Ok(host.clone());
        }
        let host = (self.connect)(name)?;
        self.state().hosts.insert(name.to_owned(), host.clone());
        Ok(host)
    }

    /// Fails unless some host answers.
    pub(super) fn survey(&self, need: Need) -> Result<Survey, LiveError> {
        let mut survey = Survey::default();
        for round in 1..=SURVEYS_MAX {
            let names = self.names()?;
            survey = Survey::of(
                names.iter().map(|name| (name.clone(), self.host(name))).collect(),
                self.deadline.is_some(),
            );
            self.compare_with_memory(&mut survey)?;
            survey.answers.iter().try_for_each(|answer| self.require_one_cluster(answer))?;
            if let Some((one, other)) = survey.twins() {
                return Err(self.names_twins(&one.host, &other.host));
            }
            if matches!(need, Need::Cluster | Need::Backup) && survey.is_split() && round < SURVEYS_MAX {
                std::thread::sleep(SURVEY_PAUSE);
            } else if self.names()?.iter().all(|name| names.contains(name)) {
                break;
            }
        }
        if survey.answers.is_empty() {
            return Err(self.none_usable(survey));
        }
        // A list is for hosts that are down. Any other fault would otherwise show only when that host is needed.
        for (_, error) in survey.missing.iter().filter(|(_, error)| !error.is_outage()) {
            self.say_once(format!("Warning: {error}"));
        }
        Ok(survey)
    }

    fn none_usable(&self, mut survey: Survey) -> LiveError {
        if survey.missing.len() == 1 {
            return survey.missing.remove(0).1;
        }
        let mut reasons: Vec<String> = survey.missing.iter().map(|(_, error)| error.to_string()).collect();
        reasons.dedup();
        LiveError::Unusable(format!("none of {} can be used:\n{}", self.list, reasons.join("\n")))
    }

    /// Takes out the hosts that have moved to another cluster, and lets a context follow its nodes.
    fn compare_with_memory(&self, survey: &mut Survey) -> Result<(), LiveError> {
        let is_context = matches!(self.source, Source::ContextOption | Source::StoredChoice);
        // An API token or a machine's token is no login, and its user may have no home directory.
        let uses_login =
            survey.answers.iter().any(|it| self.host(&it.host).is_ok_and(|host| host.uses_own_login()));
        let has_memory = is_context || uses_login;
        let has_doubts =
            has_memory && !self.state().has_asked_for_peers && Memory::load()?.has_doubts(survey);
        // A node that has never run takes its host name for its name, so even two claims to one node need a check.
        if survey.twins().is_some() || (has_doubts && self.deadline.is_none()) {
            survey.ask_for_peers(|name| self.host(name));
            self.state().has_asked_for_peers = true;
        }
        if !has_memory {
            return Ok(());
        }
        let former = self.state().context.clone();
        let (memory, stored) = Memory::update(|memory| {
            memory.in_use = former.as_ref().map(|context| context.number);
            memory.learn(survey);
        })?;
        stored.unwrap_or_else(|error| self.say_once(format!("Warning: {error}")));
        if let Some(former) = former {
            let by_anchor = || {
                memory.context_of(former.anchor.as_ref()?).filter(|it| it.cluster.is_same(&former.cluster))
            };
            let Some(context) = memory.in_use.and_then(|number| memory.context(number)).or_else(by_anchor)
            else {
                let reason = contexts::ended(&memory, "the cluster", &former.cluster);
                self.abandon(format!("{reason}; nothing more was sent\n{}", contexts::advice(&memory)));
                return self.check();
            };
            survey.answers.retain(|it| context.hosts.contains(&it.host));
            // A silent candidate may be a node that runs, so the cluster does not count as stopped.
            survey
                .missing
                .retain(|(host, _)| context.hosts.contains(host) || context.candidates.contains(host));
            self.state().context = Some(context);
        } else if let Some((one, other)) = pairs(&survey.answers).find(|(one, other)| {
            // A token for some resources shows no instance.
            let is_anonymous = one.summary.instance.is_none() || other.summary.instance.is_none();
            is_anonymous
                && one.summary.cluster_name == other.summary.cluster_name
                && memory.are_rivals(&one.host, &other.host)
        }) {
            return Err(self.names_twins(&one.host, &other.host));
        } else if let Some((first, cluster)) =
            survey.answers.iter().find_map(|it| Some((&it.host, Identity::of(&it.summary)?)))
        {
            for (host, _) in &survey.missing {
                if let Some(other) = memory.cluster_of(host).filter(|other| !other.is_same(&cluster)) {
                    let [ours, its] = [&cluster, other].map(|it| it.name.escape_debug());
                    self.say_once(format!("Warning: {first} is in '{ours}', but {host} was last seen in another cluster ('{its}')"));
                }
            }
        }
        Ok(())
    }

    fn names_twins(&self, one: &str, other: &str) -> LiveError {
        LiveError::Unusable(format!(
            "{one} and {other} are of different clusters with the same names; {} must name only one, or give one --host",
            self.source()
        ))
    }

    /// Remembers a host's cluster for this command, and fails if another host has shown a different one.
    fn require_one_cluster(&self, Answer { host, summary }: &Answer) -> Result<(), LiveError> {
        let Some(cluster) = Identity::of(summary) else { return Ok(()) };
        let seen = &mut self.state().seen;
        if let Some((other, its)) = seen.iter().find(|(_, its)| !its.is_same(&cluster)) {
            let [first, second] = [its, &cluster].map(|it| it.name.escape_debug());
            return Err(LiveError::Unusable(format!(
                "{other} (in '{first}') and {host} (in '{second}') are of different clusters; {} must name only \
                 one, or give one --host",
                self.source()
            )));
        }
        seen.insert(host.clone(), cluster);
        Ok(())
    }
}
