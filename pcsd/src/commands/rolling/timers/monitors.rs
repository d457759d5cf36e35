//! Runs the monitors of a node in maintenance once, to learn whether its services are as the CIB says.

use crate::app::{App, agent_surroundings};
use crate::commands::readiness::planned::agent_name;
use crate::commands::rolling::now;
use crate::commands::rolling::view::{Instance, View};
use rhapsody_agents_run::by_hand::Call;
use rhapsody_agents_run::exec::End;
use rhapsody_agents_run::permit::{Kind, Permit};
use rhapsody_cib::CRM_FEATURE_SET;
use rhapsody_readiness::Candidate;
use rhapsody_scheduler::observe::rc;

const MONITOR_TIMEOUT_MS: u64 = 20_000;

/// The instances on the node whose failed monitor would make the cluster act.
fn monitored<'a>(view: &'a View, node: &'a str) -> impl Iterator<Item = Instance<'a>> {
    view.instances().filter(move |instance| {
        instance.node == node
            && view.cluster.observed[instance.primitive].managed
            && view.monitor_interval_ms(instance.primitive).is_some()
    })
}

pub fn has_services(view: &View, node: &str) -> bool {
    monitored(view, node).next().is_some()
}

/// Fails with the reason unless each service on this node runs in its role. It blocks while the agents run.
pub fn confirm(app: &App, view: &View, here: &str) -> Result<(), String> {
    let candidates = rhapsody_readiness::candidates(&view.cib, here, now());
    for Instance { id, promoted, .. } in monitored(view, here) {
        let candidate = candidates.iter().find(|candidate| candidate.id == id);
        match candidate.and_then(|candidate| monitor(app, candidate)) {
            Some(End::Exited(rc::OK)) if !promoted => {}
            Some(End::Exited(rc::PROMOTED)) if promoted => {}
            Some(End::Exited(rc::NOT_RUNNING)) => {
                return Err(format!("{id} is stopped, and would be started"));
            }
            Some(End::Exited(code)) => {
                return Err(format!("the monitor of {id} exits with {code}, so it would be restarted"));
            }
            _ => return Err(format!("it is not known whether {id} still runs")),
        }
    }
    Ok(())
}

fn monitor(app: &App, candidate: &Candidate) -> Option<End> {
    // Only a manual call is permitted in maintenance. Pacemaker has no permits, and calls no agent there.
    let permit =
        Permit::acquire(&app.paths, Kind::Manual, &candidate.id, MONITOR_TIMEOUT_MS).transpose().ok()?;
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
        app.agents.call_announced(&call, |pid| permit.iter().for_each(|permit| permit.started(pid)))?;
    permit.map_or(Ok(()), Permit::release).ok()?;
    Some(finished.end)
}
