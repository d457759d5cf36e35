//! Runs an OCF agent's `validate-all`, and interprets its result.
//!
//! That action may write, so it runs only at an administrator's request, and only with a permit from the core.

use super::{Miss, Prober, Reader, unknown};
use rhapsody_agents_catalog::{AgentName, Agents};
use rhapsody_agents_run::by_hand::Call;
use rhapsody_agents_run::exec::{End, Finished};
use rhapsody_agents_run::local_secrets;
use rhapsody_agents_run::permit::{Kind, Permit};
use rhapsody_cib::{CRM_FEATURE_SET, secrets};
use rhapsody_readiness::{Candidate, ResourceProblem, paths_in};
use rhapsody_scheduler::observe::rc;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

const ACTION: &str = "validate-all";
const VALIDATE_TIMEOUT_MS: u64 = 10_000;
/// No further agent is started after this time.
const PROBES_TIMEOUT: Duration = Duration::from_secs(15);
/// The most attempts at a validation, which the resource's own operations can interrupt.
const TRIES: usize = 2;
const REASON_CHARS_MAX: usize = 200;
/// How many of the last lines of an agent's stderr are searched for the cause of its failure.
const LINES_SEARCHED_MAX: usize = 50;

/// A resource to validate.
pub(super) struct Subject<'a> {
    pub candidate: &'a Candidate,
    pub agent: &'a AgentName,
    /// The parameters with the values of their secrets.
    pub parameters: &'a BTreeMap<String, String>,
}

impl Prober<'_> {
    /// Validates a resource, and returns its problem if it has one. The error says why no validation was completed.
    pub(super) fn validate(&self, subject: &Subject) -> Result<Option<ResourceProblem>, String> {
        let mut interruption = String::new();
        for _ in 0..TRIES {
            if self.began.elapsed() > PROBES_TIMEOUT {
                return Err("there was no time left to validate it".to_owned());
            }
            let permit =
                Permit::acquire(&self.app.paths, Kind::Probe, &subject.candidate.id, VALIDATE_TIMEOUT_MS)
                    .unwrap_or_else(|| Err("the core on this node grants no permits".to_owned()))
                    .map_err(|reason| format!("it is not validated, because {reason}"))?;
            let problem =
                self.run_agent(subject, &permit).and_then(|finished| self.interpret(subject, &finished));
            match permit.release() {
                Ok(()) => return Ok(problem),
                Err(reason) => interruption = reason,
            }
        }
        Err(format!("its validation was ended, because {interruption}"))
    }

    fn run_agent(&self, subject: &Subject, permit: &Permit) -> Option<Finished> {
        let candidate = subject.candidate;
        let mut options = candidate.parameters.clone();
        // Level 10 asks whether this host is suitable, and not only whether the parameters are consistent.
        options.push(("OCF_CHECK_LEVEL".to_owned(), "10".to_owned()));
        options.push(("crm_feature_set".to_owned(), CRM_FEATURE_SET.to_owned()));
        let call = Call {
            agent: subject.agent,
            action: ACTION,
            instance: &candidate.id,
            options: &options,
            meta: &candidate.meta,
            timeout_ms: VALIDATE_TIMEOUT_MS,
            surroundings: &self.surroundings,
        };
        self.app.agents.call_announced(&call, |pid| permit.started(pid))
    }

    fn interpret(&self, subject: &Subject, finished: &Finished) -> Option<ResourceProblem> {
        let has_action =
            || self.app.agents.metadata(subject.agent).is_ok_and(|metadata| metadata.has_action(ACTION));
        match finished.end {
            End::Exited(rc::OK | rc::UNIMPLEMENTED) => None,
            // An agent without the action may print its usage and exit with any code.
            End::Exited(_) if !has_action() => None,
            End::Exited(code @ 1..=rc::NOT_CONFIGURED) => {
                let text =
                    self.failure_reason(subject, finished).unwrap_or_else(|| format!("exit code {code}"));
                Some(ResourceProblem::Invalid { rc: code, text })
            }
            End::TimedOut => unknown("its validation timed out"),
            _ => unknown("its validation gave no result"),
        }
    }

    /// The line of the agent's stderr that best explains its failure, shortened and without secrets.
    fn failure_reason(&self, subject: &Subject, finished: &Finished) -> Option<String> {
        let reason = line_about_moving_resource(&finished.stderr, self.moving_paths).or_else(|| {
            let last_line = finished.stderr.lines().rfind(|line| !line.trim().is_empty());
            finished.exit_reason().or(last_line).map(str::to_owned)
        })?;
        let local_secrets =
            local_secrets::values(&self.surroundings.secrets, &subject.candidate.id).collect();
        let reason = secrets::scrub(secrets::scrub_given(reason, subject.parameters), &local_secrets);
        Some(reason.trim().chars().take(REASON_CHARS_MAX).collect())
    }
}

/// Finds the line about an address or a path that moves with the service. An agent's last line often hides that cause.
fn line_about_moving_resource(stderr: &str, moving_paths: &[String]) -> Option<String> {
    let reader = Reader::new(moving_paths);
    stderr.lines().rev().take(LINES_SEARCHED_MAX).find_map(|line| {
        let line = line.trim_start_matches("ocf-exit-reason:").trim();
        // The text of EADDRNOTAVAIL.
        if line.contains("assign requested address") {
            return Some(line.to_owned());
        }
        let path = paths_in(line).find_map(|named| moving_path(&reader, named, moving_paths))?;
        let path = path.to_str()?;
        // The reason is truncated later, so put the path first unless it is sure to survive.
        let shows_path = line.len() <= REASON_CHARS_MAX && line.contains(path);
        Some(if shows_path { line.to_owned() } else { format!("{path}: {line}") })
    })
}

/// Returns the path if it is below one of the moving paths, or else the path there to which it leads.
fn moving_path(reader: &Reader, path: &str, moving_paths: &[String]) -> Option<PathBuf> {
    let moves = |path: &Path| moving_paths.iter().any(|moving| path.starts_with(moving));
    if moves(Path::new(path)) {
        return Some(path.into());
    }
    match reader.entry(path) {
        Err(Miss::Avoided(target)) if moves(&target) => Some(target),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line_about_data(stderr: &str) -> Option<String> {
        line_about_moving_resource(stderr, &["/srv/data".to_owned()])
    }

    #[test]
    fn the_line_about_a_moving_path_is_preferred_to_the_last_one() {
        let stderr = "open() \"/srv/data/log\" failed\nocf-exit-reason:/etc/x.conf has an error";
        assert_eq!(line_about_data(stderr).unwrap(), "open() \"/srv/data/log\" failed");
        assert_eq!(line_about_data("ocf-exit-reason:/srv/database is missing"), None);
    }

    #[test]
    fn a_link_into_a_moving_path_is_named_by_its_target() {
        let temp = tempfile::tempdir().unwrap();
        let link = temp.path().join("link");
        std::os::unix::fs::symlink("/srv/data/etc", &link).unwrap();
        let line = line_about_data(&format!("{}/x.conf is missing", link.display()));
        assert!(line.unwrap().starts_with("/srv/data/etc/x.conf: "));
    }
}
