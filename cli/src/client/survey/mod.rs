//! Asks several hosts at once about their cluster and its quorum, so that one of them can be chosen.

mod peers;

pub use peers::pairs;
pub use rhapsody_requests::workstation::Answer;

use super::{Live, LiveError, error_of};
use rhapsody_requests::workstation::{HostSummary, PeerInstances};
use rhapsody_requests::{self as requests, Nothing};
use std::collections::BTreeMap;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

/// How long to wait for any answer.
pub const TIMEOUT: Duration = Duration::from_secs(25);
/// The time that a silent host costs. It has that long to show that it is in another view or cluster.
const GRACE: Duration = Duration::from_secs(1);
/// The same for a user who waits at the prompt.
const HURRIED_GRACE: Duration = Duration::from_millis(80);
/// After an answer without quorum, the others get this many times as long as after one with quorum.
const GRACE_WITHOUT_QUORUM: u32 = 4;

#[derive(Default)]
pub struct Survey {
    /// In the order of the list.
    pub answers: Vec<Answer>,
    /// The other hosts, each with the reason why it cannot be used.
    pub missing: Vec<(String, LiveError)>,
    /// What each host has said about its peers. See [`Survey::ask_for_peers`].
    pub peers: BTreeMap<String, PeerInstances>,
}

impl Survey {
    /// With `is_hurried`, slow hosts get less time.
    pub fn of(hosts: Vec<(String, Result<Live, LiveError>)>, is_hurried: bool) -> Survey {
        let (sender, receiver) = channel();
        let mut results = Vec::new();
        for (index, (name, host)) in hosts.into_iter().enumerate() {
            results.push((name.clone(), Err(LiveError::Silent { host: name })));
            let sender = sender.clone();
            // The thread is not joined, because the lookup of a name cannot be interrupted.
            std::thread::spawn(move || drop(sender.send((index, host.and_then(|host| ask(&host))))));
        }
        drop(sender);
        let grace = if is_hurried { HURRIED_GRACE } else { GRACE };
        let mut deadline = Instant::now() + TIMEOUT;
        while let Ok((index, result)) =
            receiver.recv_timeout(deadline.saturating_duration_since(Instant::now()))
        {
            if let Ok(summary) = &result {
                let factor = if summary.quorate == Some(true) { 1 } else { GRACE_WITHOUT_QUORUM };
                deadline = deadline.min(Instant::now() + grace * factor);
            }
            results[index].1 = result;
        }
        let mut survey = Survey::default();
        for (host, result) in results {
            match result {
                Ok(summary) => survey.answers.push(Answer { host, summary }),
                Err(error) => survey.missing.push((host, error)),
            }
        }
        survey
    }

    /// Whether every host has answered, and the cluster runs on none.
    pub fn is_stopped(&self) -> bool {
        self.missing.is_empty()
            && self.answers.iter().all(|it| it.summary.quorate.is_none() && !it.summary.is_stalled)
    }

    /// Whether hosts have quorum in different views.
    pub fn is_split(&self) -> bool {
        let quorate = self.answers.iter().filter(|it| it.summary.quorate == Some(true));
        let mut views = quorate.filter_map(|it| it.summary.view.as_ref());
        views.next().is_some_and(|first| views.any(|view| view != first))
    }
}

pub fn ask(host: &Live) -> Result<HostSummary, LiveError> {
    let task = host.run_for(requests::HOST_SUMMARY, &Nothing {}, TIMEOUT)?;
    if error_of(&task.reports).is_some() {
        return Err(LiveError::NotPermitted { host: host.name() });
    }
    let summary =
        requests::HOST_SUMMARY.answer(task.result).map_err(|text| LiveError::BadResponse { text })?;
    if summary.release.is_none() {
        host.refuse_old_release(TIMEOUT)?;
        return Err(LiveError::BadResponse { text: format!("the summary of {} is incomplete", host.name()) });
    }
    Ok(summary)
}
