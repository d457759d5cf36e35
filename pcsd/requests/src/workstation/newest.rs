//! Finds, among hosts without quorum, the one whose configuration a start of all of them would use.

use super::{Answer, StoredCopy};
use rhapsody_node::replica::config::Meta;
use rhapsody_node::replica::merge::{self, Rule};
use rhapsody_node::wire::FlushState;
use std::cmp::Reverse;
use std::collections::BTreeMap;

type Holder<'a> = (&'a Answer, &'a StoredCopy);

/// The copies that the hosts have. A host outside any cluster may have none.
fn holders(answers: &[Answer]) -> Result<Vec<Holder<'_>>, String> {
    let mut holders = Vec::new();
    for answer in answers {
        holders.extend(answer.copy()?.map(|copy| (answer, copy)));
    }
    Ok(holders)
}

fn differ(holders: &[Holder]) -> String {
    let hosts: Vec<&str> = holders.iter().map(|(it, _)| it.host.as_str()).collect();
    format!("the configurations of {} differ, with nothing to show which is the newest", hosts.join(", "))
}

/// The newest CIB, whatever corosync.conf its hosts have. `None` if no host has a copy.
pub fn cib(answers: &[Answer]) -> Result<Option<&StoredCopy>, String> {
    let holders = holders(answers)?;
    let Some((_, first)) = holders.first() else { return Ok(None) };
    let agreed = Some(*first).filter(|first| holders.iter().all(|(_, copy)| copy.digest == first.digest));
    ranked(&holders).or(agreed).map(Some).ok_or_else(|| differ(&holders))
}

/// The host must have both the newest CIB and the newest corosync.conf, because a backup holds both.
pub fn of(answers: &[Answer]) -> Result<&Answer, String> {
    let Some(winner) = cib(answers)? else {
        return answers.first().ok_or_else(|| "no host answers".to_owned());
    };
    let holders = holders(answers)?;
    let rank = |(answer, copy): &Holder| (answer.summary.conf_version, copy.digest == winner.digest);
    let with_winner = holders.iter().filter(|(_, copy)| copy.digest == winner.digest);
    let best = with_winner
        .min_by_key(|it| {
            Reverse((rank(it), it.0.summary.cluster_name.is_some(), it.1.version == winner.version))
        })
        .ok_or_else(|| differ(&holders))?;
    let has_other_conf = |it: &Answer| {
        it.summary.cluster_name.is_some() && it.summary.conf_digest != best.0.summary.conf_digest
    };
    match holders.iter().find(|it| has_other_conf(it.0) && rank(it) >= rank(best)) {
        Some((other, _)) => Err(format!(
            "{} has the newest CIB, but {} may have a newer corosync.conf",
            best.0.host, other.host
        )),
        None => Ok(best.0),
    }
}

/// `None` if the copies have no common order.
fn ranked<'a>(holders: &[Holder<'a>]) -> Option<&'a StoredCopy> {
    if holders.iter().any(|(answer, _)| !answer.summary.is_complete) {
        return None;
    }
    let copies: Vec<&StoredCopy> =
        holders.iter().map(|(_, copy)| *copy).filter(|copy| !copy.digest.is_empty()).collect();
    if copies.iter().all(|copy| copy.history.is_none()) {
        // Pacemaker takes the highest version.
        let best = *copies.iter().max_by_key(|copy| copy.version)?;
        return copies
            .iter()
            .all(|copy| copy.version < best.version || copy.digest == best.digest)
            .then_some(best);
    }
    let members: BTreeMap<u32, FlushState> =
        (0..).zip(&copies).map(|(id, copy)| Some((id, at_start(copy)?))).collect::<Option<_>>()?;
    let latest = members.values().map(|it| (it.persistent.since, it.persistent.unordered)).max();
    let is_unordered = latest.is_some_and(|(_, is_unordered)| is_unordered);
    let is_two_node = holders.iter().max_by_key(|(it, _)| it.summary.conf_version)?.0.summary.is_two_node;
    let rule = if is_unordered || is_two_node { Rule::LastActive } else { Rule::LatestQuorum };
    copies.get(merge::winner(rule, &members)? as usize).copied()
}

/// The state that a node with this copy would bring into its first view.
fn at_start(copy: &StoredCopy) -> Option<FlushState> {
    let meta: Meta = serde_json::from_str(copy.history.as_ref()?).ok()?;
    Some(FlushState {
        stamp: meta.stamp,
        lineage: meta.lineage,
        persistent: meta.persistent,
        // The merge reads the text only to see whether there are resources.
        xml: copy.has_resources.then(|| "<primitive />".to_owned()),
        stored: true,
        last_view: Default::default(),
        was_quorate: false,
        was_active: false,
        was_dc: false,
        quorum: Default::default(),
        cannot_persist: false,
        state: Default::default(),
        others: Default::default(),
        shutting_down: false,
        at_rest: false,
        withdrawn: None,
        owes_note: false,
        ballot: None,
        records: Default::default(),
    })
}
