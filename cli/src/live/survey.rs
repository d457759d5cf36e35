//! Asks several hosts at once about their cluster and its quorum, so that one of them can be chosen.

use super::{Live, LiveError, error_of};
use rhapsody_conf::Conf;
use rhapsody_rest::workstation::HostSummary;
use rhapsody_rest::{self as rest, Nothing};
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

/// How long to wait for any answer.
const TIMEOUT: Duration = Duration::from_secs(25);
/// After an answer without quorum, the others get this many times as long as after one with quorum.
const GRACE_WITHOUT_QUORUM: u32 = 4;

/// Returns each host's answer, in the order of `hosts`. Once one with quorum has answered, the others get `grace`.
pub fn ask_all(hosts: &[Live], grace: Duration) -> Vec<Result<HostSummary, LiveError>> {
    let (sender, receiver) = channel();
    for (index, host) in hosts.iter().cloned().enumerate() {
        let sender = sender.clone();
        // The thread is not joined, because the lookup of a name cannot be interrupted.
        std::thread::spawn(move || drop(sender.send((index, ask(&host)))));
    }
    drop(sender);
    let mut answers: Vec<_> = hosts.iter().map(|host| Err(LiveError::Silent { host: host.name() })).collect();
    let mut deadline = Instant::now() + TIMEOUT;
    while let Ok((index, answer)) = receiver.recv_timeout(deadline.saturating_duration_since(Instant::now()))
    {
        if let Ok(summary) = &answer {
            let factor = if summary.quorate == Some(true) { 1 } else { GRACE_WITHOUT_QUORUM };
            deadline = deadline.min(Instant::now() + grace * factor);
        }
        answers[index] = answer;
    }
    answers
}

pub fn ask(host: &Live) -> Result<HostSummary, LiveError> {
    let task = host.run_for(rest::HOST_SUMMARY, &Nothing {}, TIMEOUT)?;
    match error_of(&task.reports) {
        None => rest::HOST_SUMMARY.answer(task.result).map_err(|text| LiveError::BadResponse { text }),
        Some(error) if error.code == "COMMAND_UNKNOWN" => ask_older(host),
        Some(_) => Err(LiveError::NotPermitted { host: host.name() }),
    }
}

/// Puts the summary together for a pcsd of 0.5.0.
fn ask_older(host: &Live) -> Result<HostSummary, LiveError> {
    let mut summary = HostSummary::default();
    let text = host.run_for(rest::CLUSTER_GET_COROSYNC_CONF, &Nothing {}, TIMEOUT)?.result;
    if let Some(conf) = text.as_str().and_then(|text| Conf::parse(text).ok()) {
        summary.cluster_name = Some(conf.get("totem", "cluster_name").unwrap_or_default().to_owned());
        summary.cluster_uuid = conf.get("totem", "cluster_uuid").map(str::to_owned);
        let nodes = crate::target_conf::node_names(&conf);
        summary.addresses = nodes.into_iter().flat_map(|node| node.addresses).collect();
        let status = host.run_for(rest::QUORUM_STATUS, &Nothing {}, TIMEOUT)?.result;
        summary.quorate = rest::QUORUM_STATUS.answer(status).ok().map(|status| status.quorum.quorate);
    }
    Ok(summary)
}

/// A higher rank is better: quorum, a running cluster, a stopped one, and none.
pub fn rank(summary: &HostSummary) -> (Option<bool>, bool) {
    (summary.quorate, summary.cluster_name.is_some())
}

pub fn are_of_different_clusters(a: &HostSummary, b: &HostSummary) -> bool {
    let differ = |a: &Option<String>, b: &Option<String>| Some(a.as_ref()? != b.as_ref()?);
    // A cluster of cloned machines has the UUID of its original.
    let are_apart = !a.addresses.is_empty()
        && !b.addresses.is_empty()
        && !a.addresses.iter().any(|address| b.addresses.contains(address));
    are_apart
        || differ(&a.cluster_uuid, &b.cluster_uuid).or(differ(&a.cluster_name, &b.cluster_name)) == Some(true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn clusters_are_told_apart_by_uuid_name_and_addresses() {
        let summary = |name: Option<&str>, uuid: Option<&str>, addresses: &[&str]| -> HostSummary {
            serde_json::from_value(
                json!({"cluster_name": name, "cluster_uuid": uuid, "addresses": addresses}),
            )
            .unwrap()
        };
        let web = summary(Some("web"), Some("1"), &["a", "b"]);
        for (other, differs) in [
            (summary(Some("renamed"), Some("1"), &["b", "c"]), false),
            (summary(Some("web"), None, &[]), false),
            (summary(None, None, &[]), false),
            (summary(Some("web"), Some("2"), &["a", "b"]), true),
            (summary(Some("web"), Some("1"), &["c"]), true),
            (summary(Some("db"), None, &[]), true),
        ] {
            assert_eq!(are_of_different_clusters(&web, &other), differs, "{other:?}");
            assert_eq!(are_of_different_clusters(&other, &web), differs, "{other:?}");
        }
    }
}
