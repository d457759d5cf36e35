//! A unit has stopped when nothing of it is left, which is more than that systemd is done with the job.

use super::{LOOK, RESOURCES, Systemd, failed, lives_in};
use crate::agent::rc;
use crate::systemd::state::{End, State, serves};
use std::process::{Command, Stdio};

/// What is asked before the stop: systemd forgets a unit that is inactive.
#[derive(Default)]
struct Before {
    /// 0: it has none.
    main_pid: u32,
    /// It serves, and systemd knows no process whose end would tell that it has stopped.
    rests_on_command: bool,
    /// Services that are `PartOf=` it, as the clusters of postgresql.service. They stop with it, in their own time.
    parts: Vec<String>,
}

impl Systemd {
    pub(super) fn stop(&mut self, unit: &str) -> Result<End, End> {
        let before = match self.before_stop(unit) {
            Err((rc::INSTALLED, _)) => Before::default(),
            before => before?,
        };
        let mut state = self.stop_once(unit)?;
        // A start that comes meanwhile, as by a socket or another unit, takes the place of the stop.
        while !matches!(state.active.as_str(), "inactive" | "failed") {
            self.wait(LOOK.1, &format!("{unit} was stopped and is {} ({})", state.active, state.sub))?;
            state = self.stop_once(unit)?;
        }
        while let Some(why) = self.survivor(unit, &state)? {
            self.wait(LOOK.1, &why)?;
        }
        // With `KillMode=none` systemd does not wait for it.
        while lives_in(before.main_pid, unit) {
            self.wait(
                LOOK.1,
                &format!("{unit} was stopped, and its main process {} runs on", before.main_pid),
            )?;
        }
        for part in &before.parts {
            self.settled(part)?;
        }
        if before.rests_on_command && state.active == "failed" && has_failed(&stop_commands(unit)?) {
            return Ok((
                rc::GENERIC,
                format!("the ExecStop of {unit} has failed, see 'journalctl -u {unit}'"),
            ));
        }
        self.hand_back(unit)?;
        Ok((rc::OK, String::new()))
    }

    fn before_stop(&mut self, unit: &str) -> Result<Before, End> {
        let mut parts = self.get(unit, "Unit", "ConsistsOf")?.texts().unwrap_or_default();
        parts.retain(|part| part.ends_with(".service"));
        if !unit.ends_with(".service") {
            return Ok(Before { parts, ..Before::default() });
        }
        let main_pid = self.get(unit, "Service", "MainPID")?.number().unwrap_or(0);
        Ok(Before { main_pid, rests_on_command: main_pid == 0 && self.is_left_to_itself(unit)?, parts })
    }

    /// Of a service without a main process: what it has set up or started stays unless it takes it away.
    fn is_left_to_itself(&mut self, unit: &str) -> Result<bool, End> {
        let state = self.state(unit)?;
        let is_spared =
            matches!(self.get(unit, "Service", "KillMode")?.text().as_deref(), Some("none" | "process"));
        Ok(serves(&state) && (state.sub == "exited" || is_spared))
    }

    fn stop_once(&mut self, unit: &str) -> Result<State, End> {
        let shuts_down = self.state(RESOURCES)?.job;
        if shuts_down {
            self.release(unit)?;
        }
        // Mounts and sockets come before all services: at a shutdown their stop would wait for the end of ours.
        let mode = if shuts_down && !unit.ends_with(".service") { "ignore-dependencies" } else { "replace" };
        match self.manager("StopUnit", &[unit, mode])?.map_err(failed) {
            Err((rc::INSTALLED, _)) => {
                Ok(State { active: "inactive".into(), sub: String::new(), job: false })
            }
            done => done.and_then(|_| self.settled(unit)),
        }
    }
}

/// A line for each, with how it has ended.
fn stop_commands(unit: &str) -> Result<String, End> {
    let shown = Command::new("systemctl")
        .args(["show", "--property=ExecStop", "--", unit])
        .stdin(Stdio::null())
        .output();
    match shown {
        Ok(out) if out.status.success() => Ok(String::from_utf8_lossy(&out.stdout).into_owned()),
        _ => Err((rc::GENERIC, format!("{unit} has failed at its stop, and systemctl does not tell how"))),
    }
}

/// A unit also fails for its `ExecStopPost`, or for a process that had to be killed; then it has stopped.
fn has_failed(commands: &str) -> bool {
    commands.lines().any(|line| line.contains("ignore_errors=no") && !line.contains("code=exited ; status=0"))
}
