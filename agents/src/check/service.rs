//! The start and monitor of a ServiceCheck.
//!
//! A failed monitor restarts the service, and a failed start moves it. With `fail_open`, neither fails if that would
//! leave the service without a node. The check is then *open*: it runs, and only its notice tells that it is down.
//!
//! A failed start leaves its notice behind as the mark of a node that was tried. The first pass removes all marks.
//!
//! If the cluster does not tell in time whether there is another node, the service stays, and the next monitor asks again.

use super::cluster::{self, FailCountWatch};
use super::record::{Record, is_within, now_ms};
use super::state::{Limits, State};
use super::{ASK_INTERVAL, Check, Settings, forecast, restart};
use crate::ocf::Failure;
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// The delay between attempts during a start.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// The timeout of `start` in the metadata.
const DEFAULT_START_TIMEOUT: Duration = Duration::from_secs(60);
/// A start ends this long before its timeout, which would lose the reason and fail on the last node too.
/// `resource check add` adds it to `start_timeout`.
const START_MARGIN: Duration = Duration::from_secs(2);
/// The cluster is asked what to do this long before the start ends, because the margin has no room for that.
const VERDICT_LEAD: Duration = Duration::from_secs(6);

/// How a start ends if the check has not passed.
#[derive(Clone, Copy)]
enum Verdict {
    Fail,
    Open,
    /// An administrator may have stopped an unmanaged service on purpose, and a failure recorded now would still count
    /// against the service when it is managed again.
    Unmanaged,
}

/// The names that questions to the cluster need.
#[derive(Clone)]
struct Subject {
    check: String,
    service: String,
    node: String,
}

impl Subject {
    fn of(check: &Check) -> Option<Subject> {
        let (service, node) = (check.service()?.to_owned(), check.node().unwrap_or_default().to_owned());
        Some(Subject { check: check.id().to_owned(), service, node })
    }

    fn can_move(&self) -> Option<bool> {
        let cib = cluster::read_cib().filter(|cib| cib.node_state(&self.node).is_some())?;
        forecast::can_move(cib, &self.service, &self.check, &self.node)
    }

    fn verdict(&self, fails_open: bool) -> Verdict {
        if cluster::is_unmanaged(&self.service) {
            Verdict::Unmanaged
        } else if fails_open && self.can_move() != Some(true) {
            Verdict::Open
        } else {
            Verdict::Fail
        }
    }

    /// Finds the verdict on a thread at `time`, so that the attempts go on meanwhile.
    fn verdict_at(self, time: Instant, fails_open: bool) -> mpsc::Receiver<Verdict> {
        let (sender, receiver) = mpsc::channel();
        let _ = std::thread::Builder::new().spawn(move || {
            std::thread::sleep(time.saturating_duration_since(Instant::now()));
            sender.send(self.verdict(fails_open)).is_ok()
        });
        receiver
    }
}

pub fn start(check: &Check, settings: &Settings) -> Result<(), Failure> {
    let result = if is_still_open(check, settings) {
        settings.attempt().map_err(|reason| (Verdict::Open, reason))
    } else {
        await_pass(check, settings)
    };
    let record = match result {
        Ok(()) => {
            if settings.fails_open {
                remove_marks(check);
            }
            // Publishing this clears the failures that were published before the service was recovered.
            Record { passed_at_ms: now_ms(), ..Record::default() }
        }
        Err((Verdict::Unmanaged, _)) => Record::default(),
        Err((Verdict::Open, reason)) => {
            let state = State::down(&reason, settings.limits.fall);
            Record { state, is_open: true, ..Record::default() }
        }
        Err((Verdict::Fail, reason)) => {
            if settings.fails_open {
                check.publish_notice(&State::down(&reason, settings.limits.fall).notice);
            }
            return Err(Failure::generic(reason));
        }
    };
    check.publish_and_save(settings, record);
    Ok(())
}

/// Whether an open check is started without a stop, as after a cleanup. Its service has then had its time to start.
fn is_still_open(check: &Check, settings: &Settings) -> bool {
    let store = check.store();
    let record = (settings.fails_open && store.file.exists()).then(|| store.load());
    record.is_some_and(|record| record.is_open && is_within(DEFAULT_START_TIMEOUT, record.asked_at_ms))
}

/// Repeats the attempt until it passes. Gives up if the service fails or the operation is about to time out.
fn await_pass(check: &Check, settings: &Settings) -> Result<(), (Verdict, String)> {
    let timeout = check.env.operation_timeout().unwrap_or(DEFAULT_START_TIMEOUT);
    let margin = (timeout / 4).min(START_MARGIN);
    let began = Instant::now();
    let deadline = began + timeout - margin;
    let Err(mut reason) = settings.attempt() else { return Ok(()) };

    let subject = Subject::of(check);
    let ask_at = began + (timeout - margin).saturating_sub(VERDICT_LEAD);
    let verdict = subject.clone().map(|subject| subject.verdict_at(ask_at, settings.fails_open));
    let mut service_failures = check.service().map(FailCountWatch::new);
    while Instant::now() < deadline {
        // If the service itself has failed, give up at once: the cluster waits for this start to end before it
        // recovers the service.
        if Instant::now() < ask_at && service_failures.as_mut().is_some_and(FailCountWatch::poll_increase) {
            let verdict = subject.map_or(Verdict::Fail, |subject| subject.verdict(settings.fails_open));
            return Err((verdict, format!("its service has failed before the check passed: {reason}")));
        }
        std::thread::sleep(RETRY_INTERVAL.min(deadline.saturating_duration_since(Instant::now())));
        let limit = settings.timeout.min(deadline.saturating_duration_since(Instant::now()) + margin / 4);
        match settings.target.attempt(limit) {
            Ok(()) => return Ok(()),
            // An attempt that the deadline has cut short says less than the one before.
            Err(_) if Instant::now() >= deadline => {}
            Err(latest) => reason = latest,
        }
    }
    let unanswered = if settings.fails_open { Verdict::Open } else { Verdict::Fail };
    let verdict =
        verdict.map_or(Verdict::Fail, |verdict| verdict.recv_timeout(margin / 4).unwrap_or(unanswered));
    Err((verdict, format!("the check did not pass within {} s: {reason}", (timeout - margin).as_secs())))
}

/// Deletes the check's notices on the other nodes. If the check was down here too, those nodes were not the cause, and
/// their bans are lifted.
fn remove_marks(check: &Check) {
    let name = cluster::notice_attribute(check.id());
    // Pacemaker 2.1.5 answers `attrd_updater --query --all` for the local node only.
    let notices = cluster::read_cib().map(|cib| forecast::notices(&cib, check.id())).unwrap_or_default();
    let (own, others): (Vec<_>, Vec<_>) =
        notices.into_iter().partition(|(node, _)| Some(node.as_str()) == check.node());
    let lifts_bans = own.iter().any(|(_, notice)| State::is_notice_of_down(notice));
    for (node, _) in &others {
        // After one slow call, more of them could run into the operation's timeout.
        if !cluster::delete_attribute_on(node, &name) || (lifts_bans && !cluster::clean_up(check.id(), node))
        {
            return;
        }
    }
}

/// Makes an attempt, and saves and publishes the result. Nothing is published together with a failure of the monitor,
/// for the reason that [`Check::stop`] gives.
pub fn monitor(check: &Check, settings: &Settings) -> Result<(), Failure> {
    let before = check.store().load();
    let record = match attempt(check, settings, &before.state) {
        (_, Ok(())) => {
            if before.is_open {
                remove_marks(check);
            }
            let state = before.state.after(&Ok(()), settings.limits);
            Record { state, is_open: false, passed_at_ms: now_ms(), starting_until_ms: 0, ..before }
        }
        (state, Err(_)) if !state.is_down => Record { state, ..before },
        (state, Err(reason)) => tolerate(check, settings, before, state).ok_or_else(|| {
            let fall = settings.limits.fall;
            Failure::generic(format!("the check failed ({fall} of {fall} in a row): {reason}"))
        })?,
    };
    check.publish_and_save(settings, record);
    Ok(())
}

/// Returns the state after the attempt, and its result.
///
/// The interval counts from the end of a monitor, so attempts that hang fall behind it. Once they have lost a whole
/// interval, the deciding attempt follows at once.
fn attempt(check: &Check, settings: &Settings, before: &State) -> (State, Result<(), String>) {
    let (began, Limits { fall, .. }) = (Instant::now(), settings.limits);
    let result = settings.attempt();
    let state = before.after(&result, settings.limits);
    let interval_ms = check.env.number("CRM_meta_interval", u32::MAX).unwrap_or(u32::MAX);
    let is_behind = began.elapsed() >= settings.timeout
        && settings.timeout * (fall - 1) >= Duration::from_millis(interval_ms.into());
    let has_room =
        check.env.operation_timeout().is_some_and(|limit| limit >= 2 * settings.timeout + VERDICT_LEAD);
    if result.is_err() && state.is_one_from(fall) && is_behind && has_room {
        let result = settings.attempt();
        return (state.after(&result, settings.limits), result);
    }
    (state, result)
}

/// Returns the record to go on with although the check is `down`, or `None` if the service is to be recovered.
fn tolerate(check: &Check, settings: &Settings, before: Record, down: State) -> Option<Record> {
    let subject = Subject::of(check)?;
    if before.is_open && settings.fails_open {
        if is_within(ASK_INTERVAL, before.asked_at_ms) {
            return Some(Record { state: down, ..before });
        }
        // A node may have become available that was not tried yet.
        if subject.can_move() == Some(true) {
            ban_this_node(check);
            return None;
        }
        return Some(Record { state: down, asked_at_ms: now_ms(), ..before });
    }
    if cluster::is_unmanaged(&subject.service) {
        return Some(Record { state: down, ..before });
    }
    let Some(cib) = cluster::read_cib() else {
        return settings.fails_open.then_some(Record { state: down, ..before });
    };
    let start_timeout = restart::start_timeout(&cib, &subject.check).unwrap_or(DEFAULT_START_TIMEOUT);
    // Only one restart since the last pass counts, or a service that keeps crashing would never move.
    let starting_until_ms = match before.starting_until_ms {
        0 => restart::latest_ms(&cib, &subject.service, &subject.node)
            .filter(|time_ms| *time_ms > before.passed_at_ms)
            .map_or(0, |time_ms| time_ms.saturating_add(start_timeout.as_millis() as u64)),
        time_ms => time_ms,
    };
    if now_ms() < starting_until_ms
        && is_within(start_timeout.saturating_add(START_MARGIN), starting_until_ms)
    {
        return Some(Record { starting_until_ms, ..before });
    }
    if !settings.fails_open {
        return None;
    }
    match forecast::would_stop(cib, &subject.service, &subject.node) {
        Some(false) => None,
        Some(true) => Some(Record { state: down, is_open: true, asked_at_ms: now_ms(), ..before }),
        None => Some(Record { state: down, ..before }),
    }
}

/// Makes the coming failure of the monitor move the service. Otherwise it would first be restarted here, and be given
/// its whole time to start.
fn ban_this_node(check: &Check) {
    let interval_ms = check.env.get("CRM_meta_interval").unwrap_or("0");
    cluster::set_attribute(&format!("fail-count-{}#monitor_{interval_ms}", check.id()), Some("INFINITY"));
}
