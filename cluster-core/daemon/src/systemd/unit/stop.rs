//! Stops a unit. The stop is complete only when none of its processes and parts is left, which can be later than the
//! end of systemd's job.

use super::{POLL_MAX, RESOURCES_TARGET, Systemd, is_in_cgroup, to_failure};
use crate::agent::rc;
use crate::systemd::state::{Outcome, State, is_running};
use std::process::{Command, Stdio};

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
}

impl Systemd {
    pub(super) fn stop(&mut self, unit: &str) -> Result<Outcome, Outcome> {
        let before = match self.before_stop(unit) {
            Err((rc::INSTALLED, _)) => UnitBeforeStop::default(),
            before => before?,
        };
        let mut state = self.stop_once(unit)?;
        // A start in the meantime, such as by a socket or another unit, replaces the stop job.
        while !matches!(state.active.as_str(), "inactive" | "failed") {
            self.wait(POLL_MAX, &format!("{unit} was stopped and is {} ({})", state.active, state.sub))?;
            state = self.stop_once(unit)?;
        }
        while let Some(reason) = self.surviving_process(unit, &state)? {
            self.wait(POLL_MAX, &reason)?;
        }
        // With `KillMode=none`, systemd does not wait for the main process.
        while is_in_cgroup(before.main_pid, unit) {
            self.wait(
                POLL_MAX,
                &format!("{unit} was stopped, and its main process {} runs on", before.main_pid),
            )?;
        }
        for part in &before.parts {
            self.await_settled(part)?;
        }
        if before.depends_on_stop_command && state.active == "failed" && has_failed(&stop_commands(unit)?) {
            return Ok((
                rc::GENERIC,
                format!("the ExecStop of {unit} has failed, see 'journalctl -u {unit}'"),
            ));
        }
        self.remove_override(unit)?;
        Ok((rc::OK, String::new()))
    }

    fn before_stop(&mut self, unit: &str) -> Result<UnitBeforeStop, Outcome> {
        let mut parts = self.get(unit, "Unit", "ConsistsOf")?.texts().unwrap_or_default();
        parts.retain(|part| part.ends_with(".service"));
        if !unit.ends_with(".service") {
            return Ok(UnitBeforeStop { parts, ..UnitBeforeStop::default() });
        }
        let main_pid = self.get(unit, "Service", "MainPID")?.number().unwrap_or(0);
        Ok(UnitBeforeStop {
            main_pid,
            depends_on_stop_command: main_pid == 0 && self.must_clean_up_itself(unit)?,
            parts,
        })
    }

    /// For a service without a main process: whether systemd leaves all cleanup to the service's own stop command.
    fn must_clean_up_itself(&mut self, unit: &str) -> Result<bool, Outcome> {
        let state = self.state(unit)?;
        let is_spared =
            matches!(self.get(unit, "Service", "KillMode")?.text().as_deref(), Some("none" | "process"));
        Ok(is_running(&state) && (state.sub == "exited" || is_spared))
    }

    fn stop_once(&mut self, unit: &str) -> Result<State, Outcome> {
        let shuts_down = self.state(RESOURCES_TARGET)?.job;
        if shuts_down {
            self.release(unit)?;
        }
        // Mounts and sockets are ordered before all services, so during a shutdown their stop would wait for the
        // core's.
        let mode = if shuts_down && !unit.ends_with(".service") { "ignore-dependencies" } else { "replace" };
        match self.manager("StopUnit", &[unit, mode])?.map_err(to_failure) {
            Err((rc::INSTALLED, _)) => {
                Ok(State { active: "inactive".into(), sub: String::new(), job: false })
            }
            result => result.and_then(|_| self.await_settled(unit)),
        }
    }
}

/// Returns one line for each `ExecStop` command, with its exit status.
fn stop_commands(unit: &str) -> Result<String, Outcome> {
    let output = Command::new("systemctl")
        .args(["show", "--property=ExecStop", "--", unit])
        .stdin(Stdio::null())
        .output();
    match output {
        Ok(out) if out.status.success() => Ok(String::from_utf8_lossy(&out.stdout).into_owned()),
        _ => Err((rc::GENERIC, format!("{unit} has failed at its stop, and systemctl does not tell how"))),
    }
}

/// Whether an `ExecStop` command has failed. A unit also fails for its `ExecStopPost` or a killed process, but has
/// then stopped.
fn has_failed(commands: &str) -> bool {
    commands.lines().any(|line| line.contains("ignore_errors=no") && !line.contains("code=exited ; status=0"))
}
