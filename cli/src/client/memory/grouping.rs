//! Which hosts share a context. A host begins with one of its own. Two contexts merge if their hosts confirm each
//! other, or if they are of one batch and nothing speaks against it. A context that turns out to be two clusters ends.

use super::{Choice, Memory, Number, Record};
use crate::client::here;
use crate::client::identity::Identity;
use crate::client::survey::{Answer, Survey, pairs};
use std::collections::{BTreeMap, BTreeSet};

impl Memory {
    /// Whether it is worth while to [ask for the peers](Survey::ask_for_peers).
    pub fn has_doubts(&self, survey: &Survey) -> bool {
        let circle = |it: &Answer| self.hosts.get(self.login_of(&it.host)?)?.circle;
        survey
            .lookalikes()
            .into_iter()
            .any(|(one, other)| circle(one).is_none() || circle(one) != circle(other))
    }

    /// Whether two logins have claimed to be the same node, and have different certificates.
    pub fn are_rivals(&self, one: &str, other: &str) -> bool {
        let pin = |host| self.logins.find(host).map(|login| &login.cert_sha256);
        self.claim_one_node(one, other) && pin(one) != pin(other)
    }

    /// Gives a host a context and a circle of its own, and returns their number.
    pub(super) fn set_apart(&mut self, host: &str) -> Number {
        let number = self.next_number();
        if let Some(record) = self.hosts.get_mut(host) {
            (record.context, record.circle) = (Some(number), Some(number));
        }
        number
    }

    pub(super) fn regroup(&mut self, survey: &Survey) {
        let login = |it: &Answer| self.login_of(&it.host).cloned();
        let (mut together, mut apart) = (Vec::new(), Vec::new());
        for (one, other) in survey.lookalikes() {
            if survey.are_together(one, other) {
                together.extend(login(one).zip(login(other)));
            } else if survey.are_apart(one, other) {
                apart.extend(login(one).zip(login(other)));
            }
        }
        for (one, other) in apart {
            self.break_shared_circle(&one, &other);
        }
        for (one, other) in together {
            self.merge(&one, &other, |record| &mut record.circle);
            self.merge_contexts(&one, &other);
        }
        for context in self.contexts() {
            if self.has_strangers(&context.hosts, survey) {
                self.dissolve(context.number);
            }
        }
        for host in self.hosts.keys().cloned().collect::<Vec<_>>() {
            self.join_batch(&host, survey);
        }
    }

    /// The logins that may be on those nodes of a cluster for which its context has no host.
    pub(super) fn candidates(&self, cluster: &Identity, hosts: &[String]) -> Vec<String> {
        let members: Vec<&Record> = hosts.iter().filter_map(|host| self.hosts.get(host)).collect();
        let is_open = |node: &String| {
            cluster.nodes.contains(node) && members.iter().all(|it| it.node.as_ref() != Some(node))
        };
        let is_candidate = |name: &&String| match self.hosts.get(*name) {
            Some(Record { cluster: Some(its), node, has_left, .. }) => {
                !has_left
                    && its.is_same(cluster)
                    && node.as_ref().map_or(hosts.len() < cluster.nodes.len(), is_open)
            }
            // It has never answered.
            Some(Record { batch: batch @ Some(_), has_left: false, .. })
                if hosts.len() < cluster.nodes.len() && members.iter().any(|it| it.batch == *batch) =>
            {
                true
            }
            _ => self.is_listed(name, cluster),
        };
        self.logins
            .known_hosts
            .keys()
            .filter(|name| !hosts.contains(name))
            .filter(is_candidate)
            .cloned()
            .collect()
    }

    /// 0.7.0 has grouped hosts by their cluster's description. Each such group becomes a batch, and is checked like one.
    pub(super) fn adopt_older_file(&mut self) {
        if self.last_number.is_some() {
            return;
        }
        let mut groups: Vec<(Identity, Number)> = Vec::new();
        for (host, cluster) in
            self.hosts.clone().into_iter().filter_map(|(host, it)| Some((host, it.cluster?)))
        {
            let own = self.set_apart(&host);
            let number =
                groups.iter().find(|(its, _)| its.is_same(&cluster)).map_or(own, |(_, number)| *number);
            if number == own {
                groups.push((cluster, own));
            }
            let record = self.hosts.entry(host).or_default();
            (record.context, record.batch) = (Some(number), Some(number));
        }
        let only_group = |fits: &dyn Fn(&Identity) -> bool| {
            let mut fitting = groups.iter().filter(|(cluster, _)| fits(cluster));
            fitting.next().filter(|_| fitting.next().is_none()).map(|(_, number)| *number)
        };
        for host in self.logins.known_hosts.keys().cloned().collect::<Vec<_>>() {
            if self.cluster_of(&host).is_none()
                && let Some(number) = only_group(&|cluster| self.is_listed(&host, cluster))
            {
                self.hosts.entry(host).or_default().batch = Some(number);
            }
        }
        if let Some(chosen) = self.chosen.clone() {
            let context =
                only_group(&|cluster| cluster.is_same(&chosen)).unwrap_or_else(|| self.next_number());
            self.choice = Some(Choice { context, machine: None });
        }
    }

    /// Gives all records that have the second host's number that of the first. Returns both numbers.
    fn merge(
        &mut self,
        one: &str,
        other: &str,
        field: fn(&mut Record) -> &mut Option<Number>,
    ) -> Option<(Number, Number)> {
        let kept = (*field(self.hosts.get_mut(one)?))?;
        let ended = (*field(self.hosts.get_mut(other)?))?;
        self.hosts.values_mut().map(field).filter(|it| **it == Some(ended)).for_each(|it| *it = Some(kept));
        Some((kept, ended))
    }

    fn merge_contexts(&mut self, one: &str, other: &str) {
        let Some((kept, ended)) = self.merge(one, other, |record| &mut record.context) else { return };
        let followers = self.choice.iter_mut().map(|choice| &mut choice.context).chain(&mut self.in_use);
        followers.filter(|it| **it == ended).for_each(|it| *it = kept);
    }

    /// If strangers share a circle, a login has come to lead to another machine, and no earlier confirmation counts.
    fn break_shared_circle(&mut self, one: &str, other: &str) {
        let [circle, its] = [one, other].map(|host| self.hosts.get(host).and_then(|it| it.circle));
        if circle.is_some() && circle == its {
            for host in self.recorded(|it| it.circle == circle) {
                let own = self.next_number();
                self.hosts.entry(host).or_default().circle = Some(own);
            }
        }
    }

    /// Gives each circle a new context. Nothing says which of them the user has meant, so none gets the choice.
    fn dissolve(&mut self, context: Number) {
        let mut numbers = BTreeMap::new();
        for host in self.recorded(|it| it.context == Some(context)) {
            let number = *numbers.entry(self.hosts[&host].circle).or_insert_with(|| self.next_number());
            let record = self.hosts.entry(host).or_default();
            (record.context, record.batch) = (Some(number), None);
        }
    }

    fn join_batch(&mut self, host: &str, survey: &Survey) {
        let Some(Record { batch: batch @ Some(_), cluster: Some(cluster), .. }) = self.hosts.get(host) else {
            return;
        };
        let mut mates = self.recorded(|it| {
            it.batch == *batch && !it.has_left && it.cluster.as_ref().is_some_and(|its| its.is_same(cluster))
        });
        mates.retain(|mate| self.logins.known_hosts.contains_key(mate));
        let contexts: BTreeSet<Number> = mates.iter().filter_map(|mate| self.hosts[mate].context).collect();
        let able: Vec<&Answer> = mates.iter().filter_map(|mate| self.able_answer(mate, survey)).collect();
        let could_have_told = able.len() > 1 && able.iter().any(|it| !survey.peers.contains_key(&it.host));
        if contexts.len() < 2 || could_have_told {
            return;
        }
        let hosts: Vec<String> = contexts.into_iter().flat_map(|context| self.hosts_of(context)).collect();
        if self.has_strangers(&hosts, survey) {
            // The next survey may lack the host that has shown this.
            mates.into_iter().for_each(|mate| self.hosts.entry(mate).or_default().batch = None);
        } else {
            pairs(&mates).for_each(|(one, other)| self.merge_contexts(one, other));
        }
    }

    /// Whether two of the hosts are in different clusters, or claim one node and cannot show that they are one machine.
    fn has_strangers(&self, hosts: &[String], survey: &Survey) -> bool {
        let addresses = |host: &str| here::resolve(&self.logins.known_hosts[host].destinations(host));
        pairs(hosts).filter(|(one, other)| self.hosts[*one].circle != self.hosts[*other].circle).any(
            |(one, other)| {
                match self.able_answer(one, survey).zip(self.able_answer(other, survey)) {
                    Some((one, other)) => survey.are_apart(one, other),
                    None if !self.claim_one_node(one, other) => false,
                    None if self.are_rivals(one, other) => true,
                    // Machines can share a certificate.
                    None => {
                        let its = addresses(other);
                        !addresses(one).iter().any(|address| its.contains(address))
                    }
                }
            },
        )
    }

    fn claim_one_node(&self, one: &str, other: &str) -> bool {
        let node = |host| self.hosts.get(self.login_of(host)?)?.node.as_ref();
        node(one).is_some() && node(one) == node(other)
    }

    /// The answer of a login's host, if that is new enough to confirm a peer.
    fn able_answer<'a>(&self, login: &str, survey: &'a Survey) -> Option<&'a Answer> {
        let is_its = |it: &&Answer| self.login_of(&it.host).is_some_and(|name| name == login);
        survey.answers.iter().find(is_its).filter(|it| it.summary.instance.is_some())
    }

    fn recorded(&self, is_wanted: impl Fn(&Record) -> bool) -> Vec<String> {
        self.hosts.iter().filter(|(_, record)| is_wanted(record)).map(|(host, _)| host.clone()).collect()
    }
}
