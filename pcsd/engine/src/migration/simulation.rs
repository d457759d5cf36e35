//! Prepares CIBs for the simulations that show whether a switch would touch a resource, and reads their output.

use super::set_attribute;
use crate::{node_state, resources};
use rhapsody_cib::{Cib, Element};
use std::collections::BTreeSet;

// The values of `rc-code` with which a probe finds a resource active.
const RC_RUNNING: &str = "0";
const RC_RUNNING_PROMOTED: &str = "8";

/// The CIB as if every node had been asked to shut down. It is used to check that maintenance protects every resource.
pub fn shutting_down(mut cib: Cib) -> Cib {
    let nodes: Vec<String> = node_state::all(&cib).map(|(node, _)| node.to_owned()).collect();
    for node in nodes {
        set_attribute(&mut cib, &node, node_state::SHUTDOWN, "1");
    }
    cib
}

/// The CIB without its failed operations. The new engine will not know of them, so it may start a resource that
/// `on-fail=stop` keeps stopped.
pub fn without_failures(mut cib: Cib) -> Cib {
    let history = cib.status().into_iter().flat_map(|status| cib.descendants(status));
    let failures: Vec<Element> = history.filter(|entry| is_failure(&cib, *entry)).collect();
    for entry in failures {
        cib.remove(entry);
    }
    cib
}

fn is_failure(cib: &Cib, entry: Element) -> bool {
    let is_last_failure = cib.attr(entry, "id").is_some_and(|id| id.ends_with("_last_failure_0"));
    // A probe that finds a resource active is recorded under the same id.
    is_last_failure && !matches!(cib.attr(entry, "rc-code"), Some(RC_RUNNING | RC_RUNNING_PROMOTED))
}

/// The actions in a simulation's transition summary, such as `Stop web ( n2 )`. Those on fence devices are left out,
/// because every engine starts the devices again. So are the starts of service checks: no engine probes them, so they
/// count as stopped after every switch.
pub fn planned_actions(cib: &Cib, simulation: &str) -> Vec<String> {
    let (devices, checks) = (fence_devices(cib), service_checks(cib));
    simulation
        .lines()
        .skip_while(|line| !line.starts_with("Transition Summary"))
        .skip(1)
        .map_while(|line| line.trim_start().strip_prefix("* "))
        .filter(|action| !resource_of(action).is_some_and(|id| devices.contains(id)))
        .filter(|action| {
            !(action.starts_with("Start") && resource_of(action).is_some_and(|id| checks.contains(id)))
        })
        .map(|action| action.split_whitespace().collect::<Vec<_>>().join(" "))
        .collect()
}

/// The resource id in an action such as `Start web:0 ( n1 )`, without the number of a clone instance.
fn resource_of(action: &str) -> Option<&str> {
    action.split_whitespace().nth(1)?.split(':').next()
}

/// The ids of the resources whose class, or whose template's class, is `stonith`.
fn fence_devices(cib: &Cib) -> BTreeSet<&str> {
    let is_device = |element: &Element| {
        let template = cib.attr(*element, "template").and_then(|id| cib.by_id(id));
        cib.attr(template.unwrap_or(*element), "class") == Some("stonith")
    };
    resources::elements(cib).filter(is_device).filter_map(|device| cib.attr(device, "id")).collect()
}

fn service_checks(cib: &Cib) -> BTreeSet<&str> {
    let is_check = |element: &Element| {
        cib.attr(*element, "provider") == Some("rhapsody")
            && cib.attr(*element, "type") == Some("ServiceCheck")
    };
    resources::elements(cib).filter(is_check).filter_map(|check| cib.attr(check, "id")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::migration::test_cib;

    #[test]
    fn actions_on_fence_devices_are_left_out() {
        let simulation = concat!(
            "  * Online: n1\n\n",
            "Transition Summary:\n",
            "  * Start  fence:0 ( n1 )\n",
            "  * Stop   web     ( n2 )\n\n",
            "Revised:\n",
            "  * web\n",
        );
        let cib = test_cib("<primitive id='fence' class='stonith'/>", "");
        assert_eq!(planned_actions(&cib, simulation), ["Stop web ( n2 )"]);
    }

    #[test]
    fn only_the_start_of_a_service_check_is_left_out() {
        let simulation =
            "Transition Summary:\n  * Start  c ( n1 )\n  * Start  web ( n1 )\n  * Stop  c ( n2 )\n";
        let cib = test_cib("<primitive id='c' class='ocf' provider='rhapsody' type='ServiceCheck'/>", "");
        assert_eq!(planned_actions(&cib, simulation), ["Start web ( n1 )", "Stop c ( n2 )"]);
    }
}
