//! What the user's logins have seen: the cluster of each host, from which the contexts follow.

mod file;
#[cfg(test)]
mod tests;

use super::LiveError;
use super::identity::Identity;
use super::known_hosts::{Host, HostsFile};
use super::survey::{Answer, Survey};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Memory {
    /// The cluster of `context use`.
    pub chosen: Option<Identity>,
    /// By the names of the logins. A record counts only while its login exists.
    pub hosts: BTreeMap<String, Record>,
    /// The cluster of this command's context, which follows that cluster's changes as `chosen` does.
    #[serde(skip)]
    pub in_use: Option<Identity>,
    #[serde(skip)]
    pub logins: HostsFile,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    /// The first cluster in which the login has seen its host, as that cluster was last described.
    pub cluster: Option<Identity>,
    /// The host's name in that cluster.
    node: Option<String>,
    /// The host was last seen in no cluster.
    has_left: bool,
    /// When the login ends, in seconds since 1970. 0 means never.
    pub expires: Option<u64>,
}

/// A cluster, and those of its nodes on which the user has a login.
#[derive(Debug, Clone)]
pub struct ClusterContext {
    pub name: String,
    pub cluster: Identity,
    pub hosts: Vec<String>,
}

impl Memory {
    /// The name of the login for a host, which may be given by its address.
    fn login_of(&self, host: &str) -> Option<&String> {
        let login = self.logins.find(host)?;
        self.logins.known_hosts.iter().find(|(_, it)| std::ptr::eq(*it, login)).map(|(name, _)| name)
    }

    pub fn cluster_of(&self, host: &str) -> Option<&Identity> {
        self.hosts.get(self.login_of(host)?)?.cluster.as_ref()
    }

    /// Records the answers, and takes out those of hosts that are now in another cluster.
    pub fn learn(&mut self, survey: &mut Survey) {
        for answer in std::mem::take(&mut survey.answers) {
            match self.check(&answer) {
                Ok(()) => survey.answers.push(answer),
                Err(error) => survey.missing.push((answer.host, error)),
            }
        }
        let mut answers: Vec<&Answer> = survey.answers.iter().collect();
        // The best description of a cluster comes last, and so stays.
        answers.sort_by_key(|it| (it.summary.quorate == Some(true), it.summary.conf_version));
        answers.into_iter().for_each(|answer| self.record(answer));
        // A node that was away while its cluster got a new name or UUID is still of that cluster.
        for Answer { host, summary } in
            survey.answers.iter_mut().filter(|it| it.summary.quorate != Some(true))
        {
            if let Some(cluster) = self
                .cluster_of(host)
                .filter(|it| !summary.nodes.is_empty() && it.conf_version > summary.conf_version)
            {
                (summary.cluster_name, summary.cluster_uuid) =
                    (Some(cluster.name.clone()), cluster.uuid.clone());
            }
        }
    }

    /// Like [`Memory::learn`], but accepts any cluster, because the user has just logged in or put the hosts there.
    pub fn learn_anew(&mut self, survey: &mut Survey) {
        let has_moved = |it: &&Answer| it.summary.cluster_name.is_none() || self.check(it).is_err();
        let moved: Vec<&String> = survey.answers.iter().filter(has_moved).map(|it| &it.host).collect();
        for host in moved.into_iter().chain(survey.missing.iter().map(|(host, _)| host)) {
            self.hosts.remove(host);
        }
        self.learn(survey);
    }

    fn check(&self, Answer { host, summary }: &Answer) -> Result<(), LiveError> {
        let (Some(before), Some(now)) = (self.cluster_of(host), Identity::of(summary)) else { return Ok(()) };
        // A limited token, or a hurried question to an older pcsd, shows no nodes.
        let has_stayed = if now.nodes.is_empty() { before.is_same(&now) } else { before.goes_on_as(&now) };
        if has_stayed {
            return Ok(());
        }
        Err(LiveError::Unusable(format!(
            "{host} is now in another cluster ('{}') than at your login ('{}'); if that is intended, repeat \
             'rhapsody host auth {}', or give one --host",
            now.name.escape_debug(),
            before.name.escape_debug(),
            self.login_of(host).unwrap_or(host),
        )))
    }

    fn record(&mut self, Answer { host, summary }: &Answer) {
        let Some(login) = self.login_of(host).cloned() else { return };
        let record = self.hosts.entry(login).or_default();
        record.expires = summary.login_expires.or(record.expires);
        record.has_left =
            summary.cluster_name.is_none() && summary.stored.is_none() && summary.quorate.is_none();
        let Some(now) = Identity::of(summary).filter(|now| !now.nodes.is_empty()) else { return };
        record.node = summary.node.clone().or(record.node.take().filter(|node| now.nodes.contains(node)));
        let before = record.cluster.get_or_insert_with(|| now.clone()).clone();
        let all =
            self.hosts.values_mut().map(|it| &mut it.cluster).chain([&mut self.chosen, &mut self.in_use]);
        let descriptions: Vec<&mut Identity> = all.flatten().filter(|it| it.is_same(&before)).collect();
        let is_newer = |it: &Identity| {
            summary.quorate != Some(true) && it.uuid == now.uuid && it.conf_version > now.conf_version
        };
        let newest =
            descriptions.iter().find(|it| is_newer(it)).map_or_else(|| now.clone(), |it| (**it).clone());
        descriptions.into_iter().for_each(|it| it.clone_from(&newest));
    }

    /// The logins on a cluster's nodes. One that has seen no cluster yet counts if it has a node's name or address.
    pub fn hosts_of(&self, cluster: &Identity) -> Vec<String> {
        let is_node = |(name, login): &(&String, &Host)| {
            let is_listed = cluster.nodes.contains(*name)
                || login.dest_list.iter().any(|it| cluster.addresses.contains(&it.addr));
            match self.hosts.get(*name) {
                Some(Record { cluster: Some(its), node, has_left, .. }) => {
                    its.is_same(cluster)
                        && (is_listed || node.as_ref().map_or(!has_left, |node| cluster.nodes.contains(node)))
                }
                _ => is_listed,
            }
        };
        self.logins.known_hosts.iter().filter(is_node).map(|(name, _)| name.clone()).collect()
    }

    /// One context for each cluster. Where clusters share a name, each is called `NAME@HOST`.
    pub fn contexts(&self) -> Vec<ClusterContext> {
        let mut found: Vec<(&String, &Identity)> = Vec::new();
        for (host, record) in self.hosts.iter().filter(|(_, record)| !record.has_left) {
            if let Some(cluster) = &record.cluster
                && !found.iter().any(|(_, other)| other.is_same(cluster))
                && self.hosts_of(cluster).contains(host)
            {
                found.push((host, cluster));
            }
        }
        let context = |&(host, cluster): &(&String, &Identity)| {
            let is_unique = found.iter().filter(|(_, other)| other.name == cluster.name).count() == 1;
            let name = if is_unique && !cluster.name.is_empty() {
                cluster.name.clone()
            } else {
                format!("{}@{host}", cluster.name)
            };
            ClusterContext { name, cluster: cluster.clone(), hosts: self.hosts_of(cluster) }
        };
        let mut contexts: Vec<ClusterContext> = found.iter().map(context).collect();
        contexts.sort_by(|one, other| one.name.cmp(&other.name));
        contexts
    }

    pub fn context_of(&self, cluster: &Identity) -> Option<ClusterContext> {
        self.contexts().into_iter().find(|it| it.cluster.is_same(cluster))
    }

    /// `NAME@HOST` works with any host of the cluster, and also while the name is unique.
    pub fn context_named(&self, name: &str) -> Option<ClusterContext> {
        self.contexts().into_iter().find(|it| it.name == name).or_else(|| {
            let (name, host) = name.rsplit_once('@')?;
            self.context_of(self.cluster_of(host).filter(|cluster| cluster.name == name)?)
        })
    }

    pub fn is_chosen(&self, context: &ClusterContext) -> bool {
        self.chosen.as_ref().is_some_and(|chosen| chosen.is_same(&context.cluster))
    }
}
