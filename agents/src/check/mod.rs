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
use crate::unimplemented;
use state::{Limits, State};
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use target::Target;

/// The delay between attempts during a start.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// A node's attributes are lost when the cluster restarts on it in maintenance, so they are set again this often.
const REPUBLISH_INTERVAL: Duration = Duration::from_secs(30);
/// The timeout of `start` in the metadata.
const DEFAULT_START_TIMEOUT: Duration = Duration::from_secs(60);
/// A start stops retrying at most this long before its timeout.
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

struct Settings {
    target: Target,
    /// The timeout of one attempt.
    timeout: Duration,
    limits: Limits,
}

impl Settings {
    fn read(env: &Env) -> Result<Settings, Failure> {
        let count = |name, default| match env.number(name, default)? {
            0 => Err(Failure::configured(format!("{name} must be at least 1"))),
            count => Ok(count),
        };
        let timeout = env.seconds("timeout", 5)?;
        Ok(Settings {
            target: Target::read(env)?,
            // An attempt must end before the operation times out, because a timeout would bypass the `fall` count.
            timeout: env.operation_timeout().map_or(timeout, |limit| timeout.min(limit / 2)),
            limits: Limits { fall: count("fall", 3)?, rise: count("rise", 2)? },
        })
    }

    fn attempt(&self) -> Result<(), String> {
        self.target.attempt(self.timeout)
    }
}

struct Check<'a> {
    kind: Kind,
    env: &'a Env,
}

impl Check<'_> {
    fn run(&self, action: &str) -> Outcome {
        let settings = || Settings::read(self.env);
        match action {
            "meta-data" => print!("{}", metadata::text(self.kind)),
            "validate-all" | "reload-agent" => drop(settings()?),
            "test" => settings()?.attempt().map_err(Failure::generic)?,
            "start" => self.start(&settings()?)?,
            "stop" => self.stop(),
            "monitor" if self.env.is_probe() && !self.file().exists() => return Ok(Exit::NotRunning),
            "monitor" if self.env.is_probe() => {}
            "monitor" => self.monitor(&settings()?)?,
            _ => {
                let supported = "start, stop, monitor, test, reload-agent, validate-all and meta-data";
                return Err(unimplemented("A check", action, supported));
            }
        }
        Ok(Exit::Success)
    }

    /// The resource's id, without the number of a clone instance.
    fn id(&self) -> &str {
        self.env.instance().split(':').next().unwrap_or_default()
    }

    fn file(&self) -> PathBuf {
        self.env.state_file("check", self.id())
    }

    fn load(&self) -> State {
        State::parse(&fs::read_to_string(self.file()).unwrap_or_default())
    }

    /// Publishes the state if necessary, and saves it. A write error only loses the count, so it does not fail the
    /// check.
    fn store(&self, mut state: State) {
        if !state.is_published {
            let passes = if state.is_down { "0" } else { "1" };
            state.is_published = (self.kind == Kind::Service || self.publish_result(passes))
                && self.publish_notice(&state.notice);
        }
        if let Err(error) = rhapsody_host::files::write_volatile(&self.file(), state.text().as_bytes(), 0o600)
        {
            eprintln!("cannot write {}: {error}", self.file().display());
        }
    }

    fn publish_result(&self, value: &str) -> bool {
        cluster::publish(&format!("passes-{}", self.id()), value)
    }

    /// Sets the attribute from which the status and the log report a failing check.
    fn publish_notice(&self, notice: &str) -> bool {
        cluster::publish(&format!("#check-failing-{}", self.id()), notice)
    }

    /// Fails unless the service is unmanaged. An administrator may then have stopped it on purpose, and a failure would
    /// count against it afterwards.
    fn fail_unless_unmanaged(&self, reason: String) -> Result<(), Failure> {
        let is_unmanaged = self.env.get("CRM_meta_container").is_some_and(cluster::is_unmanaged);
        if is_unmanaged { Ok(()) } else { Err(Failure::generic(reason)) }
    }

    fn start(&self, settings: &Settings) -> Result<(), Failure> {
        if self.kind == Kind::Node {
            // There are no earlier results to rely on, so the first one decides.
            self.store(State::default().after(&settings.attempt(), Limits { fall: 1, rise: 1 }));
            return Ok(());
        }
        let limit = self.env.operation_timeout().unwrap_or(DEFAULT_START_TIMEOUT);
        // Stop retrying shortly before the operation's timeout, which would lose the reason for the failure.
        let (began, retry_window) = (Instant::now(), limit - (limit / 4).min(START_MARGIN_MAX));
        let mut service = ServiceWatch::new(self.env.get("CRM_meta_container"));
        while let Err(reason) = settings.attempt() {
            // The cluster cannot recover the service while this start is running.
            if service.has_failed() {
                self.fail_unless_unmanaged(format!(
                    "its service has failed before the check passed: {reason}"
                ))?;
                break;
            }
            if began.elapsed() + RETRY_INTERVAL + settings.timeout >= retry_window {
                self.fail_unless_unmanaged(format!(
                    "the check did not pass within {} s: {reason}",
                    began.elapsed().as_secs()
                ))?;
                break;
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
        // This also clears the failures that were published before the service was recovered.
        self.store(State::default());
        Ok(())
    }

    fn monitor(&self, settings: &Settings) -> Result<(), Failure> {
        let (before, result) = (self.load(), settings.attempt());
        let limits = match self.kind {
            Kind::Service => Limits { rise: 1, ..settings.limits },
            Kind::Node => settings.limits,
        };
        let mut state = before.after(&result, limits);
        let age = || fs::metadata(self.file()).ok()?.modified().ok()?.elapsed().ok();
        state.is_published &= self.kind == Kind::Service || age().is_some_and(|age| age < REPUBLISH_INTERVAL);
        if self.kind == Kind::Service
            && state.is_down
            && let Err(reason) = &result
        {
            // Nothing is published with the failure; see `stop`.
            self.fail_unless_unmanaged(format!(
                "the check failed ({0} of {0} in a row): {reason}",
                limits.fall
            ))?;
        }
        if state != before || !state.is_published {
            self.store(state);
        }
        Ok(())
    }

    /// Clears a NodeCheck's failing result, so that a stopped check bans no node. A passing result stays, so that
    /// restarting the check moves no resource.
    ///
    /// A ServiceCheck changes no attribute here. That would abort Pacemaker's transition between this stop and the
    /// service's, and the next transition would only start the check again.
    fn stop(&self) {
        let state = self.load();
        if self.kind == Kind::Node && state.is_down {
            self.publish_result("");
        }
        if self.kind == Kind::Node && (!state.notice.is_empty() || !state.is_published) {
            self.publish_notice("");
        }
        let _ = fs::remove_file(self.file());
    }
}

/// Notices that the cluster has counted a failure of the service since the first query.
struct ServiceWatch<'a> {
    resource: Option<&'a str>,
    first_count: Option<u64>,
    next_query: Instant,
}

impl<'a> ServiceWatch<'a> {
    const QUERY_INTERVAL: Duration = Duration::from_secs(2);

    fn new(resource: Option<&'a str>) -> Self {
        ServiceWatch { resource, first_count: None, next_query: Instant::now() }
    }

    fn has_failed(&mut self) -> bool {
        let Some(resource) = self.resource.filter(|_| Instant::now() >= self.next_query) else {
            return false;
        };
        let count = cluster::fail_count(resource);
        self.next_query = Instant::now() + Self::QUERY_INTERVAL;
        count.is_some_and(|count| count > *self.first_count.get_or_insert(count))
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
        let env = Env::of(&[("port", "80"), ("timeout", "30s"), ("CRM_meta_timeout", "20000")]);
        assert_eq!(Settings::read(&env).unwrap().timeout, Duration::from_secs(10));
    }

    #[test]
    fn a_start_fails_with_the_reason_before_its_timeout() {
        let env = Env::of(&[("command", "false"), ("CRM_meta_timeout", "2000")]);
        let reason = service_check("start", &env).unwrap_err().reason;
        assert!(reason.starts_with("the check did not pass within "), "{reason}");
    }
}
