//! The rule by which one host of a list gets a request. There is no I/O here.

#[cfg(test)]
mod tests;

use super::survey::{Answer, Survey};
use rhapsody_requests::workstation::{HostSummary, newest};
use std::cmp::Reverse;

/// What a host must know to serve a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// The state of the whole cluster: it has quorum, or the newest configuration of a stopped cluster.
    Cluster,
    /// The same, and the nodes that the list omits count too.
    Backup,
    /// The nodes, to start or stop them.
    Nodes,
    /// Only its own view, for a person who looks for a fault.
    View,
    /// The same, and the host is named even if it has quorum.
    NamedView,
    /// Nothing, as for the description of an agent.
    Nothing,
}

pub struct Choice<'a> {
    pub answer: &'a Answer,
    /// Lines for standard error.
    pub notes: Vec<String>,
}

/// Of equally good hosts, the first is chosen. The error is the reason why none will do.
pub fn choose(survey: &Survey, need: Need) -> Result<Choice<'_>, String> {
    let newest = newest::of(&survey.answers);
    let is_newest = |answer: &Answer| newest.as_ref().is_ok_and(|newest| newest.host == answer.host);
    let rank = |answer: &&Answer| {
        let it = &answer.summary;
        let conf_version = if need == Need::Nodes { it.conf_version } else { 0 };
        Reverse((conf_version, it.quorate, it.cluster_name.is_some(), is_newest(answer)))
    };
    let mut answer = survey.answers.iter().min_by_key(rank).ok_or("no host answers")?;
    let (host, has_quorum) = (&answer.host, answer.summary.quorate == Some(true));
    let mut notes = Vec::new();
    match need {
        Need::Cluster | Need::Backup if survey.is_split() => {
            return Err(format!("hosts have quorum in different views ({})", views(survey)));
        }
        Need::Cluster | Need::Backup if has_quorum => {}
        Need::Cluster | Need::Backup if survey.is_stopped() => {
            answer = newest.map_err(|reason| format!("the cluster is stopped, and {reason}"))?;
            // For a backup, the chosen host itself compares all nodes.
            let doubt = unasked_nodes(survey, answer).filter(|_| need == Need::Cluster);
            notes.extend(doubt.map(|doubt| format!("Warning: {doubt}")));
        }
        Need::Cluster | Need::Backup => {
            return Err(format!("no host that answers has quorum ({})", states(survey)));
        }
        Need::Nodes => notes.extend(doubts_about_nodes(survey, answer)),
        Need::View | Need::NamedView if survey.is_split() => {
            notes.push(format!(
                "Warning: this is the view of {host}, but hosts have quorum in different views ({})",
                views(survey)
            ));
        }
        Need::View | Need::NamedView if !has_quorum => {
            notes.push(format!("Warning: this is only the view of {host} ({})", states(survey)));
        }
        Need::NamedView => notes.push(format!("This is the view of {host}.")),
        Need::View | Need::Nothing => {}
    }
    Ok(Choice { answer, notes })
}

fn unasked_nodes(survey: &Survey, chosen: &Answer) -> Option<String> {
    let asked = survey.answers.iter().filter(|it| it.summary.cluster_name.is_some()).count();
    let (host, nodes) = (&chosen.host, &chosen.summary.nodes);
    (asked < nodes.len()).then(|| {
        format!(
            "{host} is stopped, and only {asked} of the nodes {} could be compared; another may run, or have \
             a newer configuration",
            nodes.join(", ")
        )
    })
}

fn doubts_about_nodes(survey: &Survey, chosen: &Answer) -> Option<String> {
    let ours = &chosen.summary;
    let is_rival = |it: &HostSummary| {
        it.conf_version == ours.conf_version && !it.nodes.is_empty() && it.nodes != ours.nodes
    };
    let rivals = survey.answers.iter().filter(|it| is_rival(&it.summary));
    let doubts: Vec<String> =
        missing(survey).chain(rivals.map(|it| format!("{} lists other nodes", it.host))).collect();
    (!doubts.is_empty())
        .then(|| format!("Warning: {}; the list of nodes is that of {}", doubts.join(", "), chosen.host))
}

fn missing(survey: &Survey) -> impl Iterator<Item = String> {
    survey.missing.iter().map(|(host, error)| {
        format!("{host} {}", if error.is_outage() { "does not answer" } else { "cannot be used" })
    })
}

fn states(survey: &Survey) -> String {
    let state = |it: &HostSummary| match it.quorate {
        Some(true) => "has quorum",
        Some(false) => "has no quorum",
        None if it.is_stalled => "hangs or runs only in part",
        None if it.cluster_name.is_some() || it.stored.is_some() => "is stopped",
        None => "is in no cluster",
    };
    let answered = survey.answers.iter().map(|it| format!("{} {}", it.host, state(&it.summary)));
    answered.chain(missing(survey)).collect::<Vec<_>>().join(", ")
}

/// Groups the hosts that have quorum, as in `n1 / n2, n3`.
fn views(survey: &Survey) -> String {
    let mut views = indexmap::IndexMap::<_, Vec<&str>>::new();
    for answer in survey.answers.iter().filter(|it| it.summary.quorate == Some(true)) {
        views.entry(&answer.summary.view).or_default().push(&answer.host);
    }
    views.values().map(|hosts| hosts.join(", ")).collect::<Vec<_>>().join(" / ")
}
