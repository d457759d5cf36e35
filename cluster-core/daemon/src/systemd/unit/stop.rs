//! Stops a unit. The stop is complete only when none of its processes and parts is left, which can be later than the
//! end of systemd's job.

use super::client::{POLL_MAX, Systemd, to_failure};
use super::leftovers::Cgroup;
use super::{is_in_cgroup, is_service};
use crate::agent::rc;
use crate::systemd::bus::{SERVICE_INTERFACE, UNIT_INTERFACE};
use crate::systemd::state::{Outcome, State};
use rhapsody_host::Process;
use rustix::process::Signal;
use std::process::{Command, Stdio};
use std::time::Duration;

/// How long a main process that outlives its unit may take before it gets SIGTERM. It is also the part of the timeout
/// that is kept for the leftovers.
const MAIN_PROCESS_TIME: Duration = Duration::from_secs(10);

/// The properties that are read before the stop, because systemd forgets an inactive unit.
#[derive(Default)]
struct UnitBeforeStop {
    /// 0 if the unit has no main process.
    main_pid: u32,
    /// The unit is active, but systemd tracks no process of it. Only the result of `ExecStop` shows whether it has
    /// stopped.
    depends_on_stop_command: bool,
    /// Services that are `PartOf=` it, such as the clusters of postgresql.service. They stop with it, but may take
    /// longer.
    parts: Vec<String>,
    /// `None` if the processes that the unit leaves behind are spared.
    cgroup: Option<Cgroup>,
}

impl Systemd {
    pub(super) fn stop(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        let before = match self.read_before_stop(unit) {
            // A unit that does not exist counts as stopped.
            Err(Outcome { code: rc::INSTALLED, .. }) => UnitBeforeStop::default(),
            before => before?,
        };
        let state = self.stop_until_down(unit)?;
        for part in &before.parts {
            self.await_settled(part)?;
        }
        let mut remarks = Vec::new();
        if let Some(cgroup) = &before.cgroup {
            remarks.extend(self.let_main_process_end(unit, &state, before.main_pid)?);
            remarks.extend(cgroup.empty(unit, self.remaining_time()));
        }
        self.await_main_process(unit, &state, before.main_pid)?;
        if before.depends_on_stop_command
            && state.active == "failed"
            && has_failed_command(&show_exec_stop(unit)?)
        {
            let reason = format!("the ExecStop of {unit} has failed, see 'journalctl -u {unit}'");
            return Ok(Outcome::generic_error(reason));
        }
        let has_timed_out = before.main_pid != 0 && state.active == "failed" && self.has_timed_out(unit);
        self.remove_drop_in_of_stopped(unit)?;
        if has_timed_out {
            // It is no failure, which would get the node fenced for a service that is merely slow to end.
            let by_systemd =
                if remarks.is_empty() { ", and systemd has killed the processes in its cgroup" } else { "" };
            remarks.insert(0, format!("{unit} did not end in time{by_systemd}"));
        }
        Ok(Outcome { code: rc::OK, reason: remarks.join("; ") })
    }

    fn has_timed_out(&mut self, unit: &str) -> bool {
        self.property(unit, SERVICE_INTERFACE, "Result")
            .is_ok_and(|it| it.text().as_deref() == Some("timeout"))
    }

    fn read_before_stop(&mut self, unit: &str) -> Result<UnitBeforeStop, Outcome> {
        let mut parts = self.property(unit, UNIT_INTERFACE, "ConsistsOf")?.texts().unwrap_or_default();
        parts.retain(|part| is_service(part));
        if !is_service(unit) {
            return Ok(UnitBeforeStop { parts, ..UnitBeforeStop::default() });
        }
        let main_pid = self.property(unit, SERVICE_INTERFACE, "MainPID")?.number().unwrap_or(0);
        Ok(UnitBeforeStop {
            main_pid,
            depends_on_stop_command: main_pid == 0 && self.must_clean_up_itself(unit)?,
            parts,
            cgroup: self.cgroup_to_empty(unit)?,
        })
    }

    /// For a service without a main process: whether it is running, and only its own stop command can end it. That is
    /// so if its start command has exited (`RemainAfterExit=yes`), or if its `KillMode` spares the other processes.
    fn must_clean_up_itself(&mut self, unit: &str) -> Result<bool, Outcome> {
        let state = self.state(unit)?;
        let kill_mode = self.property(unit, SERVICE_INTERFACE, "KillMode")?.text();
        let spares_children = matches!(kill_mode.as_deref(), Some("none" | "process"));
        Ok(state.is_running() && (state.sub == "exited" || spares_children))
    }

    /// Repeats the stop, because a start in the meantime, such as by a socket or another unit, replaces the stop job.
    fn stop_until_down(&mut self, unit: &str) -> Result<State, Outcome> {
        loop {
            let state = self.stop_once(unit)?;
            if matches!(state.active.as_str(), "inactive" | "failed") {
                return Ok(state);
            }
            self.wait(POLL_MAX, &format!("{unit} was stopped and is {} ({})", state.active, state.sub))?;
        }
    }

    fn stop_once(&mut self, unit: &str) -> Result<State, Outcome> {
        let is_shutting_down = self.is_shutting_down()?;
        if is_shutting_down {
            self.remove_shutdown_ordering(unit)?;
        }
        // Mounts and sockets are ordered before all services, so during a shutdown their stop would wait for the
        // core's.
        let mode = if is_shutting_down && !is_service(unit) { "ignore-dependencies" } else { "replace" };
        match self.call_manager("StopUnit", &[unit, mode])?.map_err(to_failure) {
            Ok(_) => self.await_settled(unit),
            Err(Outcome { code: rc::INSTALLED, .. }) => {
                Ok(State { active: "inactive".into(), sub: String::new(), has_job: false })
            }
            Err(failure) => Err(failure),
        }
    }

    /// Gives a main process that has outlived its unit most of the timeout, because it may still be saving its data.
    /// Returns a remark if it has needed a signal.
    fn let_main_process_end(
        &mut self,
        unit: &str,
        state: &State,
        main_pid: u32,
    ) -> Result<Option<String>, Outcome> {
        let time = self.remaining_time();
        let margin = MAIN_PROCESS_TIME.min(time / 3);
        let mut remark = None;
        while self.remaining_time() > margin
            && (is_in_cgroup(main_pid, unit) || self.surviving_process(unit, state)?.is_some())
        {
            // With `KillMode=none`, nothing may have asked it to end.
            if remark.is_none()
                && self.remaining_time() < time - margin
                && let Some(main) = Process::of(main_pid)
            {
                main.signal(Signal::TERM);
                remark = Some(format!("the main process {main_pid} had outlived {unit}, and got SIGTERM"));
            }
            std::thread::sleep(POLL_MAX);
        }
        Ok(remark)
    }

    /// Waits for a main process that has outlived its unit.
    fn await_main_process(&mut self, unit: &str, state: &State, main_pid: u32) -> Result<(), Outcome> {
        while let Some(reason) = self.surviving_process(unit, state)? {
            self.wait(POLL_MAX, &reason)?;
        }
        // With `KillMode=none`, systemd does not wait for the main process.
        while is_in_cgroup(main_pid, unit) {
            self.wait(POLL_MAX, &format!("{unit} was stopped, and its main process {main_pid} runs on"))?;
        }
        Ok(())
    }
}

/// Returns one line for each `ExecStop` command, with its exit status.
fn show_exec_stop(unit: &str) -> Result<String, Outcome> {
    let output = Command::new("systemctl")
        .args(["show", "--property=ExecStop", "--", unit])
        .stdin(Stdio::null())
        .output();
    match output {
        Ok(output) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        _ => Err(Outcome::generic_error(format!("{unit} failed to stop, and systemctl shows no cause"))),
    }
}

/// Whether the output of [`show_exec_stop`] has a command that did not exit with 0, and whose errors count.
///
/// The state `failed` alone does not show that. A unit also gets it if its `ExecStopPost` fails or one of its processes
/// is killed, and in those cases the service has stopped.
fn has_failed_command(commands: &str) -> bool {
    commands.lines().any(|line| line.contains("ignore_errors=no") && !line.contains("code=exited ; status=0"))
}
