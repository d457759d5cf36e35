//! The notifications of promotable clones, from which some agents learn which primary to follow. Without them, the
//! replicas stay empty, and a failover loses all data.

use super::Change;
use super::relations::{clones, is_promotable, option};
use crate::configuration::Configuration;
use crate::resource::tree;
use rhapsody_cib::known_agents::{Fact, Replication};
use rhapsody_cib::{Cib, Element, boolean, mounts};
use rhapsody_reports::{Message, Report, messages};
use std::collections::HashSet;

/// A primitive in a promotable clone, whose agent needs notifications.
struct Database<'a> {
    id: &'a str,
    is_redis: bool,
    clone: Element,
    clone_id: &'a str,
    /// The clone's option, or else the default for all resources.
    notify: Option<bool>,
}

fn databases(cib: &Cib) -> impl Iterator<Item = Database<'_>> {
    clones(cib).filter(move |(_, clone)| is_promotable(cib, *clone)).flat_map(move |(clone_id, clone)| {
        let notify = option(cib, clone, "notify").map(boolean::is_true);
        tree::primitives_in(cib, clone).into_iter().filter_map(move |primitive| {
            let (id, agent) = (cib.attr(primitive, "id")?, mounts::agent(cib, primitive));
            let is_ocf = cib.attr(primitive, "class").is_none_or(|class| class == "ocf");
            let database = Database {
                id,
                is_redis: Replication::of(agent) == Some(Replication::Redis),
                clone,
                clone_id,
                notify,
            };
            (is_ocf && Fact::NeedsNotifications.holds_for(agent)).then_some(database)
        })
    })
}

fn unnotified(cib: &Cib) -> impl Iterator<Item = Database<'_>> {
    databases(cib).filter(|it| it.notify != Some(true))
}

/// The databases that lack notifications only in `new`.
fn newly_unnotified<'a>(old: &Cib, new: &'a Cib) -> Vec<Database<'a>> {
    let mut found = Vec::from_iter(unnotified(new));
    if !found.is_empty() {
        let known: HashSet<&str> = unnotified(old).map(|it| it.id).collect();
        found.retain(|it| !known.contains(it.id));
    }
    found
}

/// Sets `notify=true` where a change has left it out. A clone that ran without it stays as it is, because a replica
/// discards its own data when it attaches.
pub(super) fn turn_on(old: &Cib, new: &mut Cib) -> Vec<Report> {
    let unset = newly_unnotified(old, new).into_iter().filter(|it| it.notify.is_none());
    let mut clones = Vec::from_iter(unset.map(|it| (it.clone, messages::notify_turned_on(it.clone_id))));
    clones.dedup_by_key(|(clone, _)| *clone);
    clones.iter().for_each(|(clone, _)| super::set_meta(new, *clone, "notify", "true"));
    clones.into_iter().map(|(_, message)| Report::info(message)).collect()
}

/// Removes from `current`, which describes `cib`, the options that [`turn_on`] would add to `wanted`. A plan then sees
/// no difference there.
pub(crate) fn leave_out(cib: &Cib, current: &mut Configuration, wanted: &Configuration) {
    let mut implied: HashSet<&str> =
        databases(cib).filter(|it| it.notify == Some(true)).map(|it| it.clone_id).collect();
    for clone in wanted.resources.iter().flat_map(|all| &all.clones) {
        if clone.meta_attributes.iter().any(|set| set.get("notify").is_some()) {
            implied.remove(clone.id.as_str());
        }
    }
    let clones = current.resources.iter_mut().flat_map(|all| &mut all.clones);
    for set in clones.filter(|it| implied.contains(it.id.as_str())).flat_map(|it| &mut it.meta_attributes) {
        set.nvpairs.retain(|pair| pair.name != "notify");
    }
}

pub(super) fn turned_off(change: &Change<'_>) -> Vec<Message> {
    redis_clones(change, Some(false)).map(messages::redis_notify_turned_off).collect()
}

/// Only a file that crm or a low-level tool writes can lack the option.
pub(super) fn left_out(change: &Change<'_>) -> Vec<Message> {
    redis_clones(change, None).map(messages::redis_without_notify).collect()
}

fn redis_clones<'a>(change: &Change<'a>, notify: Option<bool>) -> impl Iterator<Item = &'a str> + use<'a> {
    let found = newly_unnotified(change.old, change.new).into_iter();
    found.filter(move |it| it.is_redis && it.notify == notify).map(|it| it.clone_id)
}

/// Only the replicas are restarted, because a restart of the primary could promote an empty one.
pub(super) fn replicas_to_restart(&Change { old, new, .. }: &Change<'_>) -> Vec<Message> {
    let repaired: HashSet<&str> = unnotified(old).filter(|it| it.is_redis).map(|it| it.id).collect();
    let mut findings = Vec::new();
    for it in databases(new).filter(|it| repaired.contains(it.id) && it.notify == Some(true)) {
        let nodes = replica_nodes(new, it.id).into_iter();
        findings.extend(nodes.map(|node| messages::redis_replica_needs_restart(it.clone_id, node)));
    }
    findings
}

/// The nodes on which the last operation has left an instance of the primitive running and unpromoted.
fn replica_nodes<'a>(cib: &'a Cib, id: &str) -> Vec<&'a str> {
    let last = format!("{id}_last_0");
    let is_of_replica = |op: Element| {
        cib.attr(op, "id") == Some(last.as_str())
            && matches!(cib.attr(op, "operation"), Some("start" | "demote" | "monitor"))
            && cib.attr(op, "rc-code") == Some("0")
    };
    let states = cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state"));
    states
        .filter(|&state| cib.descendants(state).any(is_of_replica))
        .filter_map(|state| cib.attr(state, "uname"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(agent: &str, options: &str) -> Cib {
        let pairs = options.split_whitespace().filter_map(|it| it.split_once('='));
        let pairs: String =
            pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
        let state = |(node, task): (&str, &str)| {
            format!(
                "<node_state uname='{node}'><lrm_rsc_op id='r_last_0' operation='{task}' rc-code='0'/></node_state>"
            )
        };
        let states = [("n1", "promote"), ("n2", "start"), ("n3", "stop")].map(state).concat();
        Cib::parse(&format!(
            "<cib><configuration><resources><clone id='c'><meta_attributes id='m'>{pairs}</meta_attributes>\
             <primitive id='r' class='ocf' provider='heartbeat' type='{agent}'/></clone></resources></configuration>\
             <status>{states}</status></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn only_a_clone_that_did_not_run_without_notifications_gets_them() {
        for (agent, before, after, is_set, is_refused) in [
            ("redis", "", "promotable=true", true, false),
            ("valkey", "", "promotable=true", true, false),
            ("valkey", "promotable=true notify=true", "promotable=true notify=no", false, true),
            ("mysql", "", "promotable=true", true, false),
            ("Stateful", "", "promotable=true", false, false),
            ("redis", "", "interleave=true", false, false),
            ("redis", "promotable=true notify=true", "promotable=true", true, false),
            ("redis", "promotable=true", "promotable=true interleave=true", false, false),
            ("redis", "promotable=true", "promotable=true notify=false", false, false),
            ("redis", "promotable=true notify=true", "promotable=true notify=no", false, true),
        ] {
            let (old, mut new) = (cib(agent, before), cib(agent, after));
            let reports = turn_on(&old, &mut new);
            let is_on = databases(&new).any(|it| it.notify == Some(true));
            let harms = Change::new(&old, &new, 0).harms();
            assert_eq!(
                [!reports.is_empty(), is_on, !harms.is_empty()],
                [is_set, is_set, is_refused],
                "{before}; {after}"
            );
        }
    }

    #[test]
    fn turning_notifications_on_asks_for_a_restart_of_the_redis_replica_only() {
        let [old, new] =
            [false, true].map(|notify| cib("redis", &format!("promotable=true notify={notify}")));
        let reports = Change::new(&old, &new, 0).warnings();
        assert!(reports.len() == 1 && reports[0].message.message.ends_with("restart c n2'"), "{reports:?}");
        assert!(Change::new(&new, &new, 0).warnings().is_empty());
    }
}
