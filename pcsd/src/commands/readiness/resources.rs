//! Finds out whether each resource could start on this node. The only agent action that it runs is `validate-all`.
//!
//! That action may write, so it runs only at an administrator's request, and only with a permit from the core.

use crate::app::App;
use rhapsody_agents_catalog::{AgentName, Agents};
use rhapsody_agents_run::by_hand::Call;
use rhapsody_agents_run::exec::End;
use rhapsody_agents_run::local_secrets;
use rhapsody_agents_run::permit::{Kind, Permit};
use rhapsody_agents_run::surroundings::Surroundings;
use rhapsody_cib::secrets;
use rhapsody_readiness::{Candidate, NodeEvidence, ResourceProblem, paths_in};
use rhapsody_scheduler::observe::rc;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

const CONCURRENT_AGENTS: usize = 4;
const VALIDATE_TIMEOUT_MS: u64 = 10_000;
/// No further agent is started after this time.
const PROBES_TIMEOUT: Duration = Duration::from_secs(15);
const FILE_BYTES_MAX: u64 = 1 << 20;
const REASON_CHARS_MAX: usize = 200;
const LINES_SEARCHED_MAX: usize = 50;
/// The most attempts at a validation, which the resource's own operations can interrupt.
const TRIES: usize = 2;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    /// Calls no agent. The last validation of each resource is reused while its definition is unchanged.
    Read,
    /// Also runs each agent's `validate-all`.
    Validate,
}

/// The last validation of each resource on this node, with the parameters that it had.
pub type Validations = BTreeMap<String, (String, Option<ResourceProblem>)>;

fn unknown(text: impl Into<String>) -> Option<ResourceProblem> {
    Some(ResourceProblem::Unknown { text: text.into() })
}

pub fn surroundings(app: &App) -> Surroundings {
    let paths = &app.paths;
    Surroundings::find(&paths.run(), &paths.log(), paths.at("/run/resource-agents"), paths.root())
}

/// Checks the candidates, several at a time, and computes the digests of the files in `/etc` that they name.
pub fn probe(
    app: &App,
    here: &str,
    candidates: &[Candidate],
    moving_paths: &[String],
    depth: Depth,
) -> NodeEvidence {
    app.readiness.cached().validations.retain(|id, _| candidates.iter().any(|candidate| candidate.id == *id));
    let prober =
        Prober { app, here, moving_paths, depth, surroundings: surroundings(app), began: Instant::now() };
    let next = AtomicUsize::new(0);
    let work = || {
        let claimed = std::iter::from_fn(|| candidates.get(next.fetch_add(1, Ordering::Relaxed)));
        claimed
            .filter_map(|candidate| Some((candidate.id.clone(), prober.problem(candidate)?)))
            .collect::<Vec<_>>()
    };
    let resources = std::thread::scope(|scope| {
        let helpers = (1..CONCURRENT_AGENTS.min(candidates.len()))
            .map(|_| std::thread::Builder::new().spawn_scoped(scope, work));
        let helpers: Vec<_> = helpers.flatten().collect();
        work()
            .into_iter()
            .chain(helpers.into_iter().flat_map(|helper| helper.join().unwrap_or_default()))
            .collect()
    });
    let named = candidates.iter().flat_map(|candidate| &candidate.parameters).map(|(_, value)| value);
    // Files elsewhere are mostly state, or on shared storage.
    let files = named.filter(|path| path.starts_with("/etc/") && !path.contains(char::is_whitespace));
    let files = files.filter_map(|path| Some((path.clone(), digest(path)?))).collect();
    NodeEvidence { resources, files, ..NodeEvidence::default() }
}

/// Returns a file's SHA-256, an empty string for a missing file, and `None` for anything but a small regular file.
fn digest(path: &str) -> Option<String> {
    match std::fs::symlink_metadata(path) {
        Err(error) => (error.kind() == ErrorKind::NotFound).then(String::new),
        Ok(file) if file.is_file() && file.len() <= FILE_BYTES_MAX => {
            Some(Sha256::digest(std::fs::read(path).ok()?).iter().map(|byte| format!("{byte:02x}")).collect())
        }
        Ok(_) => None,
    }
}

/// Finds the line about an address or a path that moves with the service. An agent's last line often hides that cause.
fn line_about_moving_part(stderr: &str, moving_paths: &[String]) -> Option<String> {
    let moves = |path: &Path| moving_paths.iter().any(|moving| path.starts_with(moving));
    let link_into = |path: &str| {
        Path::new(path)
            .ancestors()
            .filter_map(|ancestor| std::fs::read_link(ancestor).ok())
            .find(|target| moves(target))
    };
    stderr.lines().rev().take(LINES_SEARCHED_MAX).find_map(|line| {
        let line = line.trim_start_matches("ocf-exit-reason:").trim();
        if line.contains("assign requested address") {
            return Some(line.to_owned());
        }
        let path = paths_in(line)
            .find_map(|named| moves(Path::new(named)).then(|| named.into()).or_else(|| link_into(named)))?;
        // The reason is truncated later, so put the path first unless it is sure to survive.
        let (path, is_short) = (path.to_str()?, line.len() <= REASON_CHARS_MAX);
        Some(if is_short && line.contains(path) { line.to_owned() } else { format!("{path}: {line}") })
    })
}

struct Prober<'a> {
    app: &'a App,
    here: &'a str,
    moving_paths: &'a [String],
    depth: Depth,
    surroundings: Surroundings,
    began: Instant,
}

impl Prober<'_> {
    /// Returns the reason why the resource could not start here, or why that is unknown.
    fn problem(&self, candidate: &Candidate) -> Option<ResourceProblem> {
        let (here, id) = (self.here, &candidate.id);
        let agent = &candidate.agent;
        let agent = &AgentName::new(&agent.class, agent.provider.as_deref(), &agent.name);
        let is_installed = match agent.standard.as_str() {
            "ocf" => self.app.agents.program(agent).is_some(),
            "systemd" | "service" | "lsb" => self.app.agents.metadata(agent).is_ok(),
            _ => return None,
        };
        if !is_installed {
            let text = format!("the agent {agent} is not installed");
            return Some(ResourceProblem::Missing { text, fix: format!("install it on {here}") });
        }
        let mut parameters: BTreeMap<String, String> = candidate.parameters.iter().cloned().collect();
        if let Err(text) = local_secrets::resolve(&self.surroundings.secrets, id, &mut parameters) {
            return Some(ResourceProblem::Missing {
                text,
                fix: "run 'cibsecret sync' on a node that has it".to_owned(),
            });
        }
        if agent.standard != "ocf" {
            return unknown(
                "it has no validation, and the comparison with the active node does not prove it",
            );
        }
        if self.app.engine().capabilities().external_daemons {
            return unknown("it is not validated, because Pacemaker could call its agent at the same time");
        }
        let definition = rhapsody_cib::digest::md5_hex(format!("{agent} {parameters:?}").as_bytes());
        if self.depth == Depth::Read {
            let last = self.app.readiness.cached().validations.get(id).cloned();
            let last = last.filter(|(validated, _)| *validated == definition);
            return last.map_or_else(
                || unknown("it is not validated yet; run 'rhapsody cluster check'"),
                |(_, problem)| problem,
            );
        }
        let mut refusal = String::new();
        for _ in 0..TRIES {
            if self.began.elapsed() > PROBES_TIMEOUT {
                return unknown("there was no time left to validate it");
            }
            let permit = Permit::acquire(&self.app.paths, Kind::Probe, id, VALIDATE_TIMEOUT_MS);
            let permit =
                match permit.unwrap_or_else(|| Err("the core on this node grants no permits".to_owned())) {
                    Ok(permit) => permit,
                    Err(reason) => return unknown(format!("it is not validated, because {reason}")),
                };
            let problem = self.validate(candidate, agent, &parameters, &permit);
            match permit.release() {
                Ok(()) => {
                    self.app.readiness.cached().validations.insert(id.clone(), (definition, problem.clone()));
                    return problem;
                }
                Err(reason) => refusal = reason,
            }
        }
        unknown(format!("its validation was ended, because {refusal}"))
    }

    fn validate(
        &self,
        candidate: &Candidate,
        agent: &AgentName,
        parameters: &BTreeMap<String, String>,
        permit: &Permit,
    ) -> Option<ResourceProblem> {
        let id = &candidate.id;
        // Level 10 asks whether this host is suitable, and not only whether the parameters are consistent.
        let added = [("OCF_CHECK_LEVEL", "10"), ("crm_feature_set", rhapsody_cib::CRM_FEATURE_SET)];
        let options =
            [&candidate.parameters[..], &added.map(|(name, value)| (name.to_owned(), value.to_owned()))]
                .concat();
        let call = Call {
            agent,
            action: "validate-all",
            instance: id,
            options: &options,
            meta: &candidate.meta,
            timeout_ms: VALIDATE_TIMEOUT_MS,
            surroundings: &self.surroundings,
        };
        let finished = self.app.agents.call_announced(&call, |pid| permit.started(pid))?;
        let reason = line_about_moving_part(&finished.stderr, self.moving_paths).or_else(|| {
            let last = finished.stderr.lines().rfind(|line| !line.trim().is_empty());
            finished.exit_reason().or(last).map(str::to_owned)
        });
        let local = local_secrets::values(&self.surroundings.secrets, id).collect();
        let reason = reason.map(|reason| secrets::scrub(secrets::scrub_given(reason, parameters), &local));
        match finished.end {
            End::Exited(rc::OK | rc::UNIMPLEMENTED) => None,
            // An agent without the action may print its usage and exit with any code.
            End::Exited(_)
                if !self
                    .app
                    .agents
                    .metadata(agent)
                    .is_ok_and(|metadata| metadata.has_action("validate-all")) =>
            {
                None
            }
            End::Exited(code @ 1..=rc::NOT_CONFIGURED) => {
                let reason = reason.map(|reason| reason.trim().chars().take(REASON_CHARS_MAX).collect());
                Some(ResourceProblem::Invalid {
                    rc: code,
                    text: reason.unwrap_or_else(|| format!("exit code {code}")),
                })
            }
            End::TimedOut => unknown("its validation timed out"),
            _ => unknown("its validation gave no result"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_about_a_moving_path_is_preferred_to_the_last_one() {
        let found = |stderr: &str| line_about_moving_part(stderr, &["/srv/data".to_owned()]);
        let hidden = "open() \"/srv/data/log\" failed\nocf-exit-reason:/etc/x.conf has an error";
        assert_eq!(found(hidden).unwrap(), "open() \"/srv/data/log\" failed");
        assert_eq!(found("ocf-exit-reason:/srv/database is missing"), None);
        let temp = tempfile::tempdir().unwrap();
        let link = temp.path().join("link");
        std::os::unix::fs::symlink("/srv/data/etc", &link).unwrap();
        let through_link = found(&format!("{}/x.conf is missing", link.display()));
        assert!(through_link.unwrap().starts_with("/srv/data/etc: "));
    }
}
