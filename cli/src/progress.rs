//! Shows what a long command is waiting for.
//!
//! On a terminal it is a spinner on standard error. Elsewhere a slow `cluster start` or `cluster stop` prints a line for
//! each node that is still stopping its resources, or waits for a systemd unit. Planned work prints each of its waits.

mod awaited;

pub use awaited::Awaited;

use crate::client::{Live, Remote};
use crate::target::file::now;
use indicatif::{ProgressBar, ProgressStyle};
use rhapsody_cib::Cib;
use rhapsody_requests::cluster::Where;
use rhapsody_requests::rolling::WaitOf;
use rhapsody_requests::state::CibOf;
use rhapsody_requests::{self as requests, Call};
use rhapsody_status::Status;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::io::IsTerminal;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

/// How often the spinner's text is updated. Most commands end sooner, and then show no spinner.
const SPINNER_INTERVAL: Duration = Duration::from_millis(400);
/// How long each frame of the spinner's animation is shown.
const SPINNER_TICK: Duration = Duration::from_millis(120);
/// How often the progress is checked if standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(5);
/// How often pcsd is asked what planned work waits for.
const WAIT_INTERVAL: Duration = Duration::from_secs(1);
/// This is short, because the command's result is shown only after a pending status request has ended.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
/// This is longer than [`STATUS_TIMEOUT`], because pcsd has to query the other nodes.
const UNITS_TIMEOUT: Duration = STATUS_TIMEOUT.saturating_mul(2);

/// Runs a request and shows its progress on the cluster of `remote`, or on the local cluster for `None`.
pub fn show_during<T>(awaited: Option<Awaited>, remote: Option<&Remote>, request: impl FnOnce() -> T) -> T {
    let Some(awaited) = awaited else { return request() };
    let is_terminal =
        std::io::stderr().is_terminal() && std::env::var_os("TERM").is_some_and(|term| term != "dumb");
    if !is_terminal && matches!(awaited, Awaited::Idle | Awaited::FencingTest) {
        return request();
    }
    let (running, ended) = channel();
    let monitor = Monitor { awaited, remote, ended };
    thread::scope(|scope| {
        scope.spawn(move || match &monitor.awaited {
            Awaited::PlannedWork(request) => monitor.print_waits(request),
            _ if is_terminal => monitor.show_spinner(),
            _ => monitor.print_lines(),
        });
        let result = request();
        drop(running);
        result
    })
}

/// Polls the cluster in a second thread while a request runs.
struct Monitor<'a> {
    awaited: Awaited,
    remote: Option<&'a Remote>,
    /// Nothing is sent on this channel. Its sender is dropped when the request has ended.
    ended: Receiver<()>,
}

impl Monitor<'_> {
    fn show_spinner(&self) {
        let mut spinner = None;
        while self.is_running_after(SPINNER_INTERVAL) {
            let unit_lines = self.systemd_unit_lines();
            let text = if unit_lines.is_empty() {
                self.awaited.describe(self.fetch_status().as_ref())
            } else {
                unit_lines.join("; ")
            };
            let message = text.replace(char::is_control, " ");
            spinner.get_or_insert_with(start_spinner).set_message(message);
        }
        if let Some(spinner) = spinner {
            spinner.finish_and_clear();
        }
    }

    /// Prints each line once, when it appears.
    fn print_lines(&self) {
        let mut previous_lines = Vec::new();
        while self.is_running_after(LINE_INTERVAL) {
            let mut lines =
                self.fetch_status().map(|status| awaited::stopping_nodes(&status)).unwrap_or_default();
            lines.extend(self.systemd_unit_lines());
            for line in lines.iter().filter(|line| !previous_lines.contains(*line)) {
                eprintln!("{line}");
            }
            previous_lines = lines;
        }
    }

    /// Prints each wait when it begins. A lag that only changes its size is the same wait.
    fn print_waits(&self, request: &WaitOf) {
        let mut previous = String::new();
        while self.is_running_after(WAIT_INTERVAL) {
            let Some(text) = self.query(requests::CLUSTER_PLANNED_WAIT, request, STATUS_TIMEOUT).flatten()
            else {
                continue;
            };
            let words: String = text.split(' ').filter(|word| word.parse::<u64>().is_err()).collect();
            if words != previous {
                eprintln!("{}", rhapsody_text::printable::line(&text));
                previous = words;
            }
        }
    }

    /// Waits for `interval`, and returns false as soon as the request ends.
    fn is_running_after(&self, interval: Duration) -> bool {
        self.ended.recv_timeout(interval) == Err(RecvTimeoutError::Timeout)
    }

    fn fetch_status(&self) -> Option<Status> {
        let xml = self.query(requests::CLUSTER_CIB, &CibOf::default(), STATUS_TIMEOUT)?;
        Some(Status::new(&Cib::parse(&xml).ok()?, now()))
    }

    /// Returns a line for each node whose start waits for systemd units.
    fn systemd_unit_lines(&self) -> Vec<String> {
        let Awaited::Start(nodes) = &self.awaited else { return Vec::new() };
        let request = Where { nodes: nodes.clone(), all: nodes.is_empty(), ..Where::default() };
        let units_by_node =
            self.query(requests::CLUSTER_START_WAITS_FOR, &request, UNITS_TIMEOUT).unwrap_or_default();
        units_by_node
            .into_iter()
            .filter(|(_, units)| !units.is_empty())
            .map(|(node, units)| format!("{node}: waiting for {}", units.join(", ")))
            .collect()
    }

    /// Returns `None` if the cluster does not respond. The command itself reports such an error.
    fn query<R: Serialize, T: DeserializeOwned>(
        &self,
        call: Call<R, T>,
        request: &R,
        timeout: Duration,
    ) -> Option<T> {
        let host = self.remote.map_or_else(|| Live::local().ok(), Remote::chosen)?;
        let task = host.run_for(call, request, timeout).ok()?;
        call.answer(task.result).ok()
    }
}

fn start_spinner() -> ProgressBar {
    let style = ProgressStyle::with_template("{spinner} {elapsed:>3} {wide_msg}")
        .unwrap_or_else(|_| ProgressStyle::default_spinner())
        .tick_chars("|/-\\ ");
    let spinner = ProgressBar::new_spinner().with_style(style);
    spinner.enable_steady_tick(SPINNER_TICK);
    spinner
}
