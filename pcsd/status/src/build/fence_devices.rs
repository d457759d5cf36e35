//! Detects the fence devices that address one machine, and are not clearly for one node.

use crate::node_state::node_versions;
use rhapsody_cib::Cib;
use rhapsody_fencing::assignment::{self, Assigned, Assignment};
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_scheduler::Cluster;

pub(super) fn warnings(cib: &Cib, cluster: &Cluster) -> Vec<Condition> {
    // A file may have no nodes yet.
    let devices =
        if cluster.config.nodes.is_empty() { Vec::new() } else { assignment::all(cib, cluster.now) };
    let older =
        |device: &Assigned| device.needs_the_rule().then(|| engine_without_the_rule(cib, cluster, device))?;
    devices.iter().filter_map(|device| warning(device, older(device))).collect()
}

/// The name of a program in this cluster that uses the device for any node.
fn engine_without_the_rule(cib: &Cib, cluster: &Cluster, device: &Assigned) -> Option<String> {
    if cluster.config.settings.remote_nodes {
        return cib.property("dc-version").map(|_| "Pacemaker".to_owned());
    }
    let (node, version) = node_versions(cib).into_iter().find(|(_, it)| !device.is_applied_by(it))?;
    Some(format!("Version {version} on {node}"))
}

fn warning(device: &Assigned, older: Option<String>) -> Option<Condition> {
    let (kind, effect) = match (older, &device.assignment) {
        (Some(engine), _) => (
            Kind::SamePlug,
            format!("{engine} can switch the wrong machine with it, and a service can then run twice"),
        ),
        (None, assignment @ Assignment::Disputed { .. }) => {
            let only = assignment.node().map_or("no node".to_owned(), |node| format!("only {node}"));
            (Kind::SamePlug, format!("It would switch the wrong machine, so it fences {only}"))
        }
        (None, Assignment::Unnamed | Assignment::ForStranger) => {
            (Kind::FencesNobody, "So it fences no node".to_owned())
        }
        (None, Assignment::Named { .. } | Assignment::ByBan { .. }) => return None,
    };
    let (words, command) = device.repair();
    let repair = Advice::after(words, command);
    let found = kind.says(format!("The fence device {device}. {effect}")).item(&device.device);
    Some(found.advice(repair.as_sentence("")).fix(repair))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The sentences about a board with these further parameters, while n2 runs this version.
    fn found(dc_version: &str, version: &str, parameters: &str) -> Vec<(Kind, String)> {
        let cib = Cib::parse(&format!(
            "<cib><configuration>
               <crm_config><cluster_property_set id='o'>
                 <nvpair id='v' name='dc-version' value='{dc_version}'/></cluster_property_set></crm_config>
               <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
               <resources><primitive id='board' class='stonith' type='fence_ipmilan'><instance_attributes id='i'>
                 <nvpair id='ip' name='ip' value='192.0.2.1'/>{parameters}</instance_attributes></primitive></resources>
             </configuration><status><node_state id='2' uname='n2' in_ccm='true' crmd='online'>
               <transient_attributes id='2'><instance_attributes id='t'>
                 <nvpair id='p' name='#program' value='{version}'/></instance_attributes></transient_attributes>
             </node_state></status></cib>"
        ))
        .unwrap();
        let cluster = rhapsody_scheduler::unpack(&cib, 0);
        warnings(&cib, &cluster).into_iter().map(|it| (it.kind, it.text)).collect()
    }

    const NEW: &str = "0.9.0-rhapsody";

    #[test]
    fn a_board_without_a_node_fences_nobody() {
        assert_eq!(found(NEW, NEW, "")[0].0, Kind::FencesNobody);
        let list = |nodes| format!("<nvpair id='l' name='pcmk_host_list' value='{nodes}'/>");
        assert_eq!(found(NEW, NEW, &list("n9"))[0].0, Kind::FencesNobody);
        assert_eq!(found(NEW, NEW, &list("n1 n2"))[0].0, Kind::SamePlug);
        assert_eq!(found("2.1.5", "", &list("n1")), []);
    }

    #[test]
    fn pacemaker_and_an_older_core_can_switch_the_wrong_machine() {
        for (dc_version, version, engine) in
            [("2.1.5", "", "Pacemaker"), (NEW, "0.8.0-rhapsody", "Version 0.8.0 on n2")]
        {
            let (kind, text) = &found(dc_version, version, "")[0];
            assert_eq!(*kind, Kind::SamePlug);
            assert!(text.contains(&format!("{engine} can switch the wrong machine")), "{text}");
        }
    }
}
