//! Supervises the node process: starts it, and restarts it after a crash or a hang.

use super::{Executor, GRACE, NodeProcess};
use crate::log;
use crate::node_process::{EXIT_CANNOT_START, EXIT_DETACHED, EXIT_LEFT};
use anyhow::Context;
use rhapsody_host::{ExitWatch, Process};
use rustix::process::{Signal, WaitOptions, WaitStatus};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::{Duration, Instant};

/// The longest delay before the restart of a node process that keeps crashing.
const RESTART_DELAY_MAX: Duration = Duration::from_secs(2);
const RESTART_DELAY_MIN: Duration = Duration::from_millis(50);
/// A node process that has run for longer than this is restarted without a delay.
const STABLE_UPTIME: Duration = Duration::from_secs(1);

/// A new node process reads its files and arms the watchdog before it connects. The timeout is generous, because on
/// a slow machine a replacement would be no faster.
const START_TIMEOUT: Duration = Duration::from_secs(60);

impl Executor {
    /// Starts a node process. A failure is fatal only if none has ever started; otherwise it is retried.
    pub(super) fn start_node(&mut self) -> anyhow::Result<()> {
        self.restart_at = None;
        let child = Command::new(&self.program)
            .arg("node")
            .args(&self.options.node_args)
            .process_group(0)
            .stdin(std::process::Stdio::null())
            .spawn();
        let process = child.map_err(anyhow::Error::from).and_then(|child| {
            let process = Process::unreaped(child.id()).context("the system does not show it")?;
            Ok((process, ExitWatch::of_child(process.pid)?))
        });
        match process {
            Ok((process, watch)) => {
                self.node = Some(NodeProcess { process, watch, since: Instant::now() });
                self.connect_by = Some(Instant::now() + START_TIMEOUT);
            }
            Err(error) if !self.has_started_once => {
                return Err(error.context(format!("cannot start {} node", self.program.display())));
            }
            Err(error) => {
                log::error(format!("cannot start the node process: {error:#}"));
                self.restart_later();
            }
        }
        Ok(())
    }

    fn restart_later(&mut self) {
        self.restart_at = Some(Instant::now() + self.restart_delay);
        self.restart_delay = (self.restart_delay * 2).clamp(RESTART_DELAY_MIN, RESTART_DELAY_MAX);
    }

    /// Kills a node process that does not respond, and handles its exit. Returns the executor's exit code after a
    /// shutdown or a refused configuration. After a crash it schedules a restart.
    pub(super) fn watch_node(&mut self, now: Instant) -> Option<i32> {
        if self.node.as_ref()?.watch.has_exited() {
            return self.handle_node_exit();
        }
        self.kill_node_if_overdue(now);
        None
    }

    /// Kills a node process that has not connected, or has not exited, in time.
    fn kill_node_if_overdue(&mut self, now: Instant) {
        let is_overdue = self.connect_by.is_some_and(|at| now >= at)
            || self.leaving.as_ref().is_some_and(|leaving| now >= leaving.deadline);
        if is_overdue && let Some(node) = &self.node {
            log::error(format!("the node process {} does not answer; it is killed", node.process.pid));
            node.process.signal_group(Signal::KILL);
            self.connect_by = None;
            if let Some(leaving) = &mut self.leaving {
                leaving.deadline = now + GRACE;
            }
        }
    }

    fn handle_node_exit(&mut self) -> Option<i32> {
        self.reap();
        // Its last messages may still be in the socket.
        self.receive_messages();
        let node = self.node.take()?;
        self.link = None;
        self.connect_by = None;
        let status = self.reaped.remove(&node.process.pid);
        let code = status.and_then(WaitStatus::exit_status);
        if self.leaving.is_none() && matches!(code, Some(EXIT_LEFT | EXIT_DETACHED)) {
            self.begin_leaving(code == Some(EXIT_DETACHED));
        }
        if let Some(leaving) = &self.leaving {
            if leaving.detach {
                // Everything is kept for the next core.
                log::info("detached: resources keep running");
            } else {
                self.clean_up_after_shutdown();
                log::info("left the cluster");
            }
            return Some(0);
        }
        if code == Some(EXIT_CANNOT_START) && !self.has_started_once {
            return Some(1);
        }
        if node.since.elapsed() > STABLE_UPTIME {
            self.restart_delay = Duration::ZERO;
        }
        log::error(format!(
            "the node process {} ended ({}); starting another",
            node.process.pid,
            describe_exit(status)
        ));
        self.restart_later();
        None
    }

    /// Reaps all children that have exited, and records the exit status of the node process.
    pub(super) fn reap(&mut self) {
        while let Ok(Some((pid, status))) = rustix::process::wait(WaitOptions::NOHANG) {
            let pid = pid.as_raw_nonzero().get() as u32;
            if self.node.as_ref().is_some_and(|node| node.process.pid == pid) {
                self.reaped.insert(pid, status);
            }
        }
    }
}

/// There is no status for a node process that was adopted from an earlier executor.
fn describe_exit(status: Option<WaitStatus>) -> String {
    match status {
        Some(status) if status.signaled() => format!("signal {}", status.terminating_signal().unwrap_or(0)),
        Some(status) => format!("exit code {}", status.exit_status().unwrap_or(-1)),
        None => "not my child".to_owned(),
    }
}
