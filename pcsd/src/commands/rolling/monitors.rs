//! Runs the monitors of a node in maintenance once, to learn whether its services are as the CIB says.

use crate::app::{App, agent_surroundings};
use crate::commands::readiness::planned::agent_name;
use crate::commands::rolling::now;
use rhapsody_agents_run::by_hand::Call;
use rhapsody_agents_run::exec::End;
use rhapsody_agents_run::permit::{Kind, Permit};
use rhapsody_cib::CRM_FEATURE_SET;
use rhapsody_procedures::View;
use rhapsody_readiness::Candidate;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::observe::rc;

const MONITOR_TIMEOUT_MS: u64 = 20_000;

/// Fails with the reason unless each managed service is in the state that the CIB has for this node. The end of a
/// maintenance would also find one that was started manually. It blocks while the agents run.
pub fn confirm(app: &App, view: &View, here: &str) -> Result<(), String> {
    let Cluster { config, observed, .. } = &view.cluster;
    let instances: Vec<_> = view.instances().filter(|instance| instance.node == here).collect();
    for candidate in rhapsody_readiness::discoverable(&view.cib, here, now()) {
        let id = candidate.id.as_str();
        if view.services().any(|primitive| config[primitive].name == id && observed[primitive].managed) {
            let promoted =
                instances.iter().find(|instance| instance.id == id).map(|instance| instance.promoted);
            judge(id, promoted, monitor(app, &candidate)?)?;
        }
    }
    Ok(())
}

/// `promoted` is `None` for a service that should not run here. `code` is `None` if its agent is not installed.
fn judge(id: &str, promoted: Option<bool>, code: Option<i32>) -> Result<(), String> {
    match (promoted, code.unwrap_or(rc::NOT_INSTALLED)) {
        (Some(false), rc::OK) | (Some(true), rc::PROMOTED) | (None, rc::NOT_RUNNING | rc::NOT_INSTALLED) => {
            Ok(())
        }
        (Some(_), rc::NOT_RUNNING) => Err(format!("{id} is stopped, and would be started")),
        (None, rc::OK | rc::PROMOTED) => Err(format!("{id} was started there outside the cluster")),
        (_, code) => Err(format!("the monitor of {id} exits with {code}, so it would be recovered")),
    }
}

/// Returns the monitor's exit code, or `None` if the agent is not installed.
fn monitor(app: &App, candidate: &Candidate) -> Result<Option<i32>, String> {
    let unknown = |reason: &str| format!("the state of {} is not known, because {reason}", candidate.id);
    // Only a manual call is permitted in maintenance. Pacemaker has no permits, and calls no agent there.
    let permit = Permit::acquire(&app.paths, Kind::Manual, &candidate.id, MONITOR_TIMEOUT_MS)
        .transpose()
        .map_err(|reason| unknown(&reason))?;
    let (mut options, mut meta) = (candidate.parameters.clone(), candidate.meta.clone());
    options.push(("crm_feature_set".to_owned(), CRM_FEATURE_SET.to_owned()));
    // Agents take this for a probe, in which they repair nothing.
    meta.push(("interval".to_owned(), "0".to_owned()));
    let call = Call {
        agent: &agent_name(candidate),
        action: "monitor",
        instance: &candidate.id,
        options: &options,
        meta: &meta,
        timeout_ms: MONITOR_TIMEOUT_MS,
        surroundings: &agent_surroundings(&app.paths),
    };
    let finished =
        app.agents.call_announced(&call, |pid| permit.iter().for_each(|permit| permit.started(pid)));
    permit.map_or(Ok(()), Permit::release).map_err(|reason| unknown(&reason))?;
    match finished.map(|finished| finished.end) {
        // systemctl has a code of its own for a unit that this node lacks.
        Some(End::Exited(code)) if code != rc::OK && candidate.agent.class != "ocf" => {
            Ok(Some(rc::NOT_RUNNING))
        }
        Some(End::Exited(code)) => Ok(Some(code)),
        None | Some(End::Missing(_)) => Ok(None),
        Some(_) => Err(unknown("its monitor has given no result")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_must_be_in_its_role_or_not_be_there() {
        for (promoted, code) in [(Some(false), Some(0)), (Some(true), Some(8)), (None, Some(7)), (None, None)]
        {
            assert_eq!(judge("db", promoted, code), Ok(()));
        }
        for (promoted, code) in
            [(Some(false), Some(7)), (Some(true), Some(0)), (Some(false), None), (None, Some(0))]
        {
            assert!(judge("db", promoted, code).is_err(), "{promoted:?} {code:?}");
        }
    }
}
