//! Warnings about settings that do not have their intended effect: unsupported or misread options, and a quorum device,
//! authkey or sbd disk that some node cannot use.

use crate::node_state::{OnlineNode, online_nodes};
use crate::types::Warning;
use rhapsody_cib::{Cib, misread, sbd, unsupported};
use rhapsody_options::{
    AUTHKEY_ATTRIBUTE, IGNORED_OPTIONS_ATTRIBUTE, WITNESS_ATTRIBUTE, WITNESS_DISK_ATTRIBUTE, corosync_option,
};
use std::collections::BTreeMap;

/// The limit of misread settings that get a warning of their own.
const MISREAD_MAX: usize = 10;

pub fn warnings(cib: &Cib) -> Vec<Warning> {
    let nodes = online_nodes(cib);
    let mut warnings = unsupported_settings(cib);
    warnings.extend(misread_settings(cib));
    warnings.extend(ignored_corosync_options(&nodes));
    warnings.extend(missing_witness_votes(&nodes));
    warnings.extend(failing_witness_disk(&nodes));
    warnings.extend(differing_authkey(&nodes));
    warnings.extend(sbd::devices(cib).iter().filter_map(|device| unread_sbd_disk(device, &nodes)));
    warnings.extend(crate::watchdog::warnings(cib));
    warnings
}

fn unsupported_settings(cib: &Cib) -> Vec<Warning> {
    let findings = unsupported::all(cib).into_iter();
    findings.map(|finding| Warning::new("SETTING_NOT_SUPPORTED", finding.to_string())).collect()
}

fn misread_settings(cib: &Cib) -> Vec<Warning> {
    let findings = misread::all(cib);
    let mut texts: Vec<String> = findings.iter().take(MISREAD_MAX).map(ToString::to_string).collect();
    if findings.len() > MISREAD_MAX {
        let remaining = findings.len() - MISREAD_MAX;
        texts.push(format!("{remaining} more settings are misread; 'rhapsody cluster verify' lists all"));
    }
    texts.into_iter().map(|text| Warning::new("SETTING_MISREAD", text)).collect()
}

/// A warning of [`ignored_corosync_options`] without its list of nodes. `None` for any other text.
pub(crate) fn ignored_option_without_nodes(text: &str) -> Option<String> {
    let (option, rest) = text.split_once(" in corosync.conf is ignored on ")?;
    Some(format!("{option} in corosync.conf is ignored. {}", rest.split_once(". ")?.1))
}

/// One warning for each option in corosync.conf that a node ignores.
fn ignored_corosync_options(nodes: &[OnlineNode]) -> Vec<Warning> {
    let mut nodes_by_option: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for node in nodes {
        for path in node.attribute(IGNORED_OPTIONS_ATTRIBUTE).unwrap_or_default().split_whitespace() {
            nodes_by_option.entry(path).or_default().push(node.name);
        }
    }
    let mut warnings = Vec::new();
    for (path, names) in nodes_by_option {
        let note =
            corosync_option(path).map_or("No option has this name; check its spelling", |row| row.note);
        let note = note.trim_end_matches('.');
        // A path such as `nozzle.*` stands for a whole section.
        let option = path.trim_end_matches(".*").escape_debug();
        let text = format!("{option} in corosync.conf is ignored on {}. {note}", names.join(", "));
        warnings.push(Warning::new("SETTING_NOT_SUPPORTED", text));
    }
    warnings
}

/// One warning for each reason why the quorum device gives a node no vote.
fn missing_witness_votes(nodes: &[OnlineNode]) -> Vec<Warning> {
    let mut nodes_by_problem: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for node in nodes {
        if let Some(problem) = node.attribute(WITNESS_ATTRIBUTE) {
            nodes_by_problem.entry(problem).or_default().push(node.name);
        }
    }
    let mut warnings = Vec::new();
    for (problem, names) in nodes_by_problem {
        let text = format!("The quorum device gives no vote to {}: {problem}", names.join(", "));
        warnings.push(Warning::new("QDEVICE_NO_VOTE", text));
    }
    warnings
}

fn failing_witness_disk(nodes: &[OnlineNode]) -> Option<Warning> {
    let is_reported = nodes.iter().any(|node| node.attribute(WITNESS_DISK_ATTRIBUTE).is_some());
    let text = "The disk of the quorum device (the witness) is full, read-only or hung. Nodes that need its \
                vote may be unable to change the configuration, and it may give no vote after a restart";
    is_reported.then(|| Warning::new("QDEVICE_DISK_FAILING", text))
}

fn differing_authkey(nodes: &[OnlineNode]) -> Option<Warning> {
    let names = names_where(nodes, |node| node.attribute(AUTHKEY_ATTRIBUTE).is_some())?;
    let text = format!(
        "The authkey in use on {names} is not the one that every node has on its disk, so a node that \
         restarts may not be able to join: 'rhapsody cluster authkey corosync' gives all nodes a new one"
    );
    Some(Warning::new("AUTHKEY_DIFFERS", text))
}

fn unread_sbd_disk(device: &sbd::Device, nodes: &[OnlineNode]) -> Option<Warning> {
    // Pacemaker's nodes do not report their disks.
    let names = names_where(nodes, |node| {
        node.runs_embedded_core() && !device.is_read_by(node.attribute(sbd::DISKS_ATTRIBUTE))
    })?;
    let id = device.id.escape_debug();
    let text = format!("'{id}' cannot fence {names}: sbd does not read its disk. {}", sbd::ADVICE);
    Some(Warning::new("FENCE_DISK_NOT_READ", text))
}

/// The names of the nodes that satisfy a condition, joined by commas; `None` if there are none.
fn names_where(nodes: &[OnlineNode], condition: impl Fn(&OnlineNode) -> bool) -> Option<String> {
    let names: Vec<&str> = nodes.iter().filter(|&node| condition(node)).map(|node| node.name).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node_state::VERSION_ATTRIBUTE;

    /// The attribute that marks a node as running the embedded core.
    const EMBEDDED: (&str, &str) = (VERSION_ATTRIBUTE, "1");

    /// A CIB with this configuration, whose only node n1 has these attributes.
    fn cib(configuration: &str, attributes: &[(&str, &str)]) -> Cib {
        let pairs: String = attributes
            .iter()
            .map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>"))
            .collect();
        Cib::parse(&format!(
            "<cib><configuration>{configuration}</configuration>\
             <status><node_state id='1' uname='n1' crmd='online'>\
             <transient_attributes><instance_attributes>{pairs}</instance_attributes></transient_attributes>\
             </node_state></status></cib>"
        ))
        .unwrap()
    }

    fn texts(configuration: &str, attributes: &[(&str, &str)]) -> Vec<String> {
        let cib = cib(configuration, attributes);
        let in_status = crate::Status::new(&cib, 0).warnings;
        assert!(warnings(&cib).iter().all(|warning| in_status.contains(warning)), "{in_status:?}");
        warnings(&cib).into_iter().map(|warning| warning.text).collect()
    }

    #[test]
    fn ignored_settings_are_named_with_their_nodes() {
        let property = "<crm_config><cluster_property_set id='o'>\
            <nvpair id='w' name='shutdown-escalation' value='10s'/></cluster_property_set></crm_config>";
        let shown = texts(property, &[(IGNORED_OPTIONS_ATTRIBUTE, "nozzle.* totem.tocken")]);
        assert!(
            shown[0].starts_with("The cluster property shutdown-escalation=10s is not supported."),
            "{shown:?}"
        );
        assert_eq!(shown[1], "nozzle in corosync.conf is ignored on n1. The network device is not created");
        assert!(shown[2].starts_with("totem.tocken in corosync.conf is ignored on n1. No option"));
    }

    #[test]
    fn an_ignored_option_is_also_reported_where_names_are_hidden() {
        let cib = cib("<nodes><node id='1' uname='n1'/></nodes>", &[(IGNORED_OPTIONS_ATTRIBUTE, "nozzle.*")]);
        let mut status = crate::Status::new(&cib, 0);
        status.hide_names_in_warnings();
        let expected = "nozzle in corosync.conf is ignored. The network device is not created";
        assert!(status.warnings.iter().any(|warning| warning.text == expected), "{:?}", status.warnings);
    }

    #[test]
    fn a_differing_authkey_is_reported_with_its_node() {
        assert!(texts("", &[(AUTHKEY_ATTRIBUTE, "true")])[0].contains("authkey in use on n1"));
    }

    #[test]
    fn a_watchdog_timeout_and_an_armed_watchdog_each_warn_without_the_other() {
        let timeout = "<crm_config><cluster_property_set id='o'>\
            <nvpair id='w' name='stonith-watchdog-timeout' value='-1'/></cluster_property_set></crm_config>";
        let armed = [EMBEDDED, (rhapsody_watchdog::ATTRIBUTE, "timeout=5 disks=0 slot=n1")];
        assert!(texts(timeout, &[EMBEDDED])[0].starts_with("stonith-watchdog-timeout cannot fence n1"));
        assert!(texts("", &armed)[0].contains("stonith-watchdog-timeout=-1"));
        assert_eq!(texts(timeout, &armed), [""; 0]);
    }

    #[test]
    fn an_sbd_device_needs_a_reader_on_every_node() {
        let device = "<resources><primitive id='pill' class='stonith' type='fence_sbd'/></resources>";
        assert!(texts(device, &[EMBEDDED])[0].starts_with("'pill' cannot fence n1"));
        assert_eq!(texts(device, &[EMBEDDED, (sbd::DISKS_ATTRIBUTE, "/dev/a")]), [""; 0]);
    }
}
