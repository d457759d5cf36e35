//! The problems of remote and guest nodes that are offline.

use super::{Cause, Facts, List, resources};
use crate::remote::{self, Reach, RemoteNode};
use rhapsody_cib::Role;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_scheduler::Cluster;

/// Whether the cluster is trying to connect to a node that was found unfit for that.
pub(super) fn is_tried_in_vain(facts: Facts, name: &str) -> bool {
    facts.remote.iter().any(|(node, reach)| node.name == name && !matches!(reach, Reach::Ready | Reach::Open))
        && facts.cluster.config.node(name).is_some_and(|node| !remote::is_connected(facts.cluster, node))
}

/// The problem of a node that has no connection. The caller adds it to the list.
pub(super) fn offline<'a>(list: &mut List<'a>, facts: Facts<'a>, name: &'a str) -> Option<Condition> {
    let Cluster { config, observed, .. } = facts.cluster;
    let node = &config[config.node(name)?];
    if node.reserved_for.is_some()
        || node.container.is_some_and(|machine| observed[machine].active.is_empty())
    {
        return None;
    }
    let mut found =
        Kind::NodeDown.says(format!("Node {name} is offline")).next(format!("rhapsody resource why {name}"));
    if config[node.connection?].target_role == Some(Role::Stopped) {
        found.text.push_str(": its connection is disabled");
        found
            .advice
            .push(Advice::after("Once it is fit to return, run", format!("rhapsody resource enable {name}")));
        return node.container.is_none().then_some(found);
    }
    if let Some((node, reach)) = facts.remote.iter().find(|(node, _)| node.name == name) {
        let (cause, advice) = explain(node, reach);
        found.text.push_str(&format!(": {cause}"));
        found.advice.extend(advice.map(Advice::from));
    }
    let failures: Vec<_> = facts.status.failures.iter().filter(|it| it.resource() == name).collect();
    if !failures.is_empty() && !observed[node.connection?].blocked {
        (found.evidence, found.resources) =
            (resources::evidence(facts, &failures, None), vec![name.to_owned()]);
        found
            .advice
            .push(Advice::after("To connect it again, run", format!("rhapsody resource cleanup {name}")));
        list.positions.insert(Cause::Failure(name), list.problems.len());
    }
    Some(found)
}

fn explain(RemoteNode { name, address, port, .. }: &RemoteNode, reach: &Reach) -> (String, Option<String>) {
    let key = format!(
        "{name} needs the /etc/pacemaker/authkey of the cluster nodes, and then a restart of pacemaker_remote"
    );
    let (cause, advice) = match reach {
        Reach::Closed => (
            format!("its port {port} is closed"),
            format!(
                "Run 'systemctl start pacemaker_remote' on {name}; if that runs, open TCP port {port} in its firewall"
            ),
        ),
        Reach::Filtered => (
            format!("its pcsd answers, but its port {port} at {address} does not"),
            format!("Check that address, and open TCP port {port} in the firewalls on the way"),
        ),
        Reach::Silent(error) => (
            format!("it does not answer at {address} ({error})"),
            format!("Check the power and the network of {name}"),
        ),
        Reach::WrongKey => ("it has a wrong key, or none".to_owned(), key),
        Reach::Open => (format!("its port {port} is open, but its key could not be compared"), key),
        Reach::Ready => return ("it answers now".to_owned(), None),
    };
    (cause, Some(advice))
}

/// A guest is down when its machine is. That is named at the machine's own problem. A machine without one is disabled
/// on purpose, which matters only while a service is down.
pub(super) fn add_stopped_guests(list: &mut List, facts: Facts) {
    let Cluster { config, observed, .. } = facts.cluster;
    for name in remote::names(config) {
        let machine = config.node(&name).and_then(|node| config[node].container);
        let Some(machine) = machine.filter(|&machine| observed[machine].active.is_empty()) else { continue };
        let id = config[machine].name.to_string();
        let text = format!("The guest node {name} is offline, because its machine {id} is stopped");
        if let Some(cause) =
            list.problems.iter_mut().find(|it| it.resources.contains(&id) || it.down.contains(&id))
        {
            cause.consequences.push(text);
        } else if list.problems.iter().any(|it| !it.down.is_empty()) {
            list.problems
                .push(Kind::NodeDown.says(text).of(&id).on(name).next(format!("rhapsody resource why {id}")));
        }
    }
}
