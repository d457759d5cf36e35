//! Health checks as resources.
//!
//! `ocf:rhapsody:ServiceCheck` names its service in the meta attribute `container`. Both engines then start it after
//! the service on the same node, and recover the service if the check fails. `ocf:rhapsody:NodeCheck` runs on every
//! node and never fails; it maintains a node attribute for location rules.
//!
//! A probe does not run the check, and a stop always succeeds, so that a check cannot get a node fenced.

mod cluster;
mod metadata;
mod state;
mod target;

use crate::ocf::{Env, Exit, Failure, Outcome};
use cluster::FailCountWatch;
use state::{Limits, State};
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use target::Target;

// The defaults of the parameters `timeout`, `fall` and `rise`.
const DEFAULT_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
const DEFAULT_FALL: u32 = 3;
const DEFAULT_RISE: u32 = 2;

/// The delay between attempts during a start.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// A node's attributes are lost when the cluster restarts on it in maintenance, so they are set again this often.
const REPUBLISH_INTERVAL: Duration = Duration::from_secs(30);
/// The timeout of `start` in the metadata.
const DEFAULT_START_TIMEOUT: Duration = Duration::from_secs(60);
/// A start stops retrying a quarter of its timeout early, but at most this much.
const START_MARGIN_MAX: Duration = Duration::from_secs(7);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Service,
    Node,
}

pub fn service_check(action: &str, env: &Env) -> Outcome {
    Check { kind: Kind::Service, env }.run(action)
}

pub fn node_check(action: &str, env: &Env) -> Outcome {
    Check { kind: Kind::Node, env }.run(action)
}

/// The parameters of a check.
struct Settings {
    target: Target,
    /// The timeout of one attempt.
    timeout: Duration,
    limits: Limits,
}

impl Settings {
    fn read(env: &Env) -> Result<Settings, Failure> {
        let timeout = env.seconds("timeout", DEFAULT_ATTEMPT_TIMEOUT)?;
        Ok(Settings {
            target: Target::read(env)?,
            // An attempt must end before the operation times out, because a timeout would bypass the `fall` count.
            timeout: env.operation_timeout().map_or(timeout, |limit| timeout.min(limit / 2)),
            limits: Limits {
                fall: read_count(env, "fall", DEFAULT_FALL)?,
                rise: read_count(env, "rise", DEFAULT_RISE)?,
            },
        })
    }

    fn attempt(&self) -> Result<(), String> {
        self.target.attempt(self.timeout)
    }
}

fn read_count(env: &Env, name: &str, default: u32) -> Result<u32, Failure> {
    match env.number(name, default)? {
        0 => Err(Failure::configured(format!("{name} must be at least 1"))),
        count => Ok(count),
    }
}

/// One call of either agent.
struct Check<'a> {
    kind: Kind,
    env: &'a Env,
}

impl Check<'_> {
    fn run(&self, action: &str) -> Outcome {
        // Read on demand, because a probe and a stop must work with invalid parameters.
        let settings = || Settings::read(self.env);
        match action {
            "meta-data" => print!("{}", metadata::text(self.kind)),
            "validate-all" | "reload-agent" => drop(settings()?),
            "test" => settings()?.attempt().map_err(Failure::generic)?,
            "start" => self.start(&settings()?)?,
            "stop" => self.stop(),
            "monitor" if self.env.is_probe() && !self.state_file().exists() => return Ok(Exit::NotRunning),
            "monitor" if self.env.is_probe() => {}
            "monitor" => self.monitor(&settings()?)?,
            _ => {
                let supported = "start, stop, monitor, test, reload-agent, validate-all and meta-data";
                return Err(Failure::unimplemented("A check", action, supported));
            }
        }
        Ok(Exit::Success)
    }

    /// The resource's id, without the number of a clone instance.
    fn id(&self) -> &str {
        self.env.instance().split(':').next().unwrap_or_default()
    }

    /// The id of the service that a ServiceCheck belongs to.
    fn service(&self) -> Option<&str> {
        self.env.get("CRM_meta_container")
    }

    fn state_file(&self) -> PathBuf {
        self.env.state_file("check", self.id())
    }

    /// The time since the state was last saved.
    fn state_age(&self) -> Option<Duration> {
        fs::metadata(self.state_file()).ok()?.modified().ok()?.elapsed().ok()
    }

    /// The saved state. A missing or unreadable file yields that of a passing check that has published nothing.
    fn load_state(&self) -> State {
        State::parse(&fs::read_to_string(self.state_file()).unwrap_or_default())
    }

    /// Sets the node attributes unless they are up to date, and saves the state. A write error only loses the count,
    /// so it does not fail the check.
    fn publish_and_save(&self, mut state: State) {
        if !state.is_published {
            let passes = if state.is_down { "0" } else { "1" };
            state.is_published = match self.kind {
                Kind::Service => self.publish_notice(&state.notice),
                Kind::Node => self.publish_result(Some(passes)) && self.publish_notice(&state.notice),
            };
        }
        let file = self.state_file();
        if let Err(error) = rhapsody_host::files::write_volatile(&file, state.to_text().as_bytes(), 0o600) {
            eprintln!("cannot write {}: {error}", file.display());
        }
    }

    /// Sets the attribute that location rules read, or deletes it with `None`. Returns whether that worked.
    fn publish_result(&self, value: Option<&str>) -> bool {
        cluster::set_attribute(&format!("passes-{}", self.id()), value)
    }

    /// Sets the attribute from which the status and the log report a failing check; an empty notice deletes it.
    /// Returns whether that worked.
    fn publish_notice(&self, notice: &str) -> bool {
        let value = Some(notice).filter(|notice| !notice.is_empty());
        cluster::set_attribute(&format!("#check-failing-{}", self.id()), value)
    }

    /// Fails with `reason`, unless the service is unmanaged. An administrator may have stopped an unmanaged service on
    /// purpose, and a failure recorded now would still count against the service when it is managed again.
    fn fail_unless_unmanaged(&self, reason: String) -> Result<(), Failure> {
        let is_unmanaged = self.service().is_some_and(cluster::is_unmanaged);
        if is_unmanaged { Ok(()) } else { Err(Failure::generic(reason)) }
    }

    fn start(&self, settings: &Settings) -> Result<(), Failure> {
        let state = match self.kind {
            // There are no earlier results to rely on, so the first one decides.
            Kind::Node => State::default().after(&settings.attempt(), Limits { fall: 1, rise: 1 }),
            Kind::Service => {
                self.retry_until_passing(settings).or_else(|reason| self.fail_unless_unmanaged(reason))?;
                // Publishing this clears the failures that were published before the service was recovered.
                State::default()
            }
        };
        self.publish_and_save(state);
        Ok(())
    }

    /// Repeats the attempt until it passes. Gives up if the service fails or the operation is about to time out.
    fn retry_until_passing(&self, settings: &Settings) -> Result<(), String> {
        let timeout = self.env.operation_timeout().unwrap_or(DEFAULT_START_TIMEOUT);
        // Running into the operation's timeout would lose the reason for the failure.
        let retry_window = timeout - (timeout / 4).min(START_MARGIN_MAX);
        let began = Instant::now();
        let mut service_failures = self.service().map(FailCountWatch::new);
        while let Err(reason) = settings.attempt() {
            // If the service itself has failed, give up at once: the cluster waits for this start to end before it
            // recovers the service.
            if service_failures.as_mut().is_some_and(FailCountWatch::poll_increase) {
                return Err(format!("its service has failed before the check passed: {reason}"));
            }
            if began.elapsed() + RETRY_INTERVAL + settings.timeout >= retry_window {
                let seconds = began.elapsed().as_secs();
                return Err(format!("the check did not pass within {seconds} s: {reason}"));
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
        Ok(())
    }

    /// Makes one attempt, and saves and publishes the state if it has changed or is not published yet.
    fn monitor(&self, settings: &Settings) -> Result<(), Failure> {
        let before = self.load_state();
        let state = match self.kind {
            Kind::Service => self.monitor_service(&before, settings)?,
            Kind::Node => self.monitor_node(&before, settings),
        };
        if state != before || !state.is_published {
            self.publish_and_save(state);
        }
        Ok(())
    }

    /// Returns the state after one attempt, or fails if `fall` attempts in a row have failed. Nothing is published
    /// together with that failure, for the reason that [`Self::stop`] gives.
    fn monitor_service(&self, before: &State, settings: &Settings) -> Result<State, Failure> {
        let result = settings.attempt();
        let fall = settings.limits.fall;
        // Only a NodeCheck has the parameter `rise`. For a ServiceCheck, one pass is enough.
        let state = before.after(&result, Limits { fall, rise: 1 });
        if state.is_down
            && let Err(reason) = &result
        {
            self.fail_unless_unmanaged(format!("the check failed ({fall} of {fall} in a row): {reason}"))?;
        }
        Ok(state)
    }

    /// Returns the state after one attempt. It is marked as unpublished once [`REPUBLISH_INTERVAL`] has passed.
    fn monitor_node(&self, before: &State, settings: &Settings) -> State {
        let mut state = before.after(&settings.attempt(), settings.limits);
        state.is_published &= self.state_age().is_some_and(|age| age < REPUBLISH_INTERVAL);
        state
    }

    /// Clears a NodeCheck's failing result, so that a stopped check bans no node. A passing result stays, so that
    /// restarting the check moves no resource.
    ///
    /// A ServiceCheck changes no attribute here. To recover a service, Pacemaker stops first the check and then the
    /// service. A changed attribute would abort that transition between the two stops, and the next transition would
    /// only start the check again, without restarting the service.
    fn stop(&self) {
        let state = self.load_state();
        if self.kind == Kind::Node && state.is_down {
            self.publish_result(None);
        }
        if self.kind == Kind::Node && (!state.notice.is_empty() || !state.is_published) {
            self.publish_notice("");
        }
        let _ = fs::remove_file(self.state_file());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probe_examines_nothing_and_needs_no_valid_parameters() {
        let env = Env::from_vars([("HA_RSCTMP".into(), "/no/such/directory".into())]).unwrap();
        assert_eq!(service_check("monitor", &env), Ok(Exit::NotRunning));
        assert_eq!(node_check("monitor", &env), Ok(Exit::NotRunning));
        assert_eq!(node_check("validate-all", &env).unwrap_err().exit, Exit::Configured);
    }

    #[test]
    fn an_attempt_ends_before_its_operation() {
        let env = Env::from_parameters(&[("port", "80"), ("timeout", "30s"), ("CRM_meta_timeout", "20000")]);
        assert_eq!(Settings::read(&env).unwrap().timeout, Duration::from_secs(10));
    }

    #[test]
    fn a_start_fails_with_the_reason_before_its_timeout() {
        let env = Env::from_parameters(&[("command", "false"), ("CRM_meta_timeout", "2000")]);
        let reason = service_check("start", &env).unwrap_err().reason;
        assert!(reason.starts_with("the check did not pass within "), "{reason}");
    }
}
