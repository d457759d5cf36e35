//! Warnings about settings that do not have their intended effect: unsupported or misread options, and a quorum device,
//! authkey or sbd disk that some node cannot use.

use crate::types::Warning;
use rhapsody_cib::{Cib, Element, misread, nvpair, sbd, unsupported};
use rhapsody_options::{AUTHKEY_ATTRIBUTE, IGNORED_OPTIONS_ATTRIBUTE, corosync_option};
use std::collections::BTreeMap;

/// The limit of misread settings that get a warning of their own.
const MISREAD_MAX: usize = 10;

pub fn warnings(cib: &Cib) -> Vec<Warning> {
    [cib_warnings(cib), node_warnings(cib), crate::watchdog::warnings(cib)].concat()
}

/// The warnings about unsupported and misread settings in the CIB.
fn cib_warnings(cib: &Cib) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let mut warn = |code, text: String| warnings.push(Warning { code, text });
    for finding in unsupported::all(cib) {
        warn("SETTING_NOT_SUPPORTED", finding.to_string());
    }
    let misread = misread::all(cib);
    for finding in misread.iter().take(MISREAD_MAX) {
        warn("SETTING_MISREAD", finding.to_string());
    }
    if misread.len() > MISREAD_MAX {
        let remaining = misread.len() - MISREAD_MAX;
        warn(
            "SETTING_MISREAD",
            format!("{remaining} more settings are misread; 'rhapsody cluster verify' lists all"),
        );
    }
    warnings
}

/// The warnings about problems that online nodes report in their attributes.
fn node_warnings(cib: &Cib) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let mut warn = |code, text: String| warnings.push(Warning { code, text });
    let nodes = online_nodes(cib);
    let mut ignored: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, state) in &nodes {
        for path in attribute(cib, *state, IGNORED_OPTIONS_ATTRIBUTE).unwrap_or_default().split_whitespace() {
            ignored.entry(path).or_default().push(name);
        }
    }
    for (path, names) in ignored {
        let note =
            corosync_option(path).map_or("No option has this name; check its spelling", |row| row.note);
        let (path, note) = (path.trim_end_matches(".*").escape_debug(), note.trim_end_matches('.'));
        warn(
            "SETTING_NOT_SUPPORTED",
            format!("{path} in corosync.conf is ignored on {}. {note}", names.join(", ")),
        );
    }

    let mut problems: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, state) in &nodes {
        if let Some(problem) = attribute(cib, *state, rhapsody_options::WITNESS_ATTRIBUTE) {
            problems.entry(problem).or_default().push(name);
        }
    }
    for (problem, names) in problems {
        warn(
            "QDEVICE_NO_VOTE",
            format!("The quorum device gives no vote to {}: {problem}", names.join(", ")),
        );
    }

    // The online nodes that satisfy a condition, joined by commas; `None` if there are none.
    let nodes_where = |matches: &dyn Fn(Element) -> bool| {
        let names: Vec<&str> =
            nodes.iter().filter(|(_, state)| matches(*state)).map(|(name, _)| *name).collect();
        (!names.is_empty()).then(|| names.join(", "))
    };
    if nodes_where(&|state| attribute(cib, state, rhapsody_options::WITNESS_DISK_ATTRIBUTE).is_some())
        .is_some()
    {
        let text = "The disk of the quorum device (the witness) is full, read-only or hung. Nodes that need its vote \
                    may be unable to change the configuration, and it may give no vote after a restart";
        warn("QDEVICE_DISK_FAILING", text.to_owned());
    }
    if let Some(names) = nodes_where(&|state| attribute(cib, state, AUTHKEY_ATTRIBUTE).is_some()) {
        let text = format!(
            "The authkey in use on {names} is not the one that every node has on its disk, so a node that restarts may \
             not be able to join: 'rhapsody cluster authkey corosync' gives all nodes a new one"
        );
        warn("AUTHKEY_DIFFERS", text);
    }
    for device in sbd::devices(cib) {
        // Only our own nodes report their disks; the CIB may be Pacemaker's.
        let is_unread = |state| {
            attribute(cib, state, "#program").is_some()
                && !device.is_read_by(attribute(cib, state, sbd::DISKS_ATTRIBUTE))
        };
        if let Some(names) = nodes_where(&is_unread) {
            let id = device.id.escape_debug();
            warn(
                "FENCE_DISK_NOT_READ",
                format!("'{id}' cannot fence {names}: sbd does not read its disk. {}", sbd::ADVICE),
            );
        }
    }
    warnings
}

/// The name and `node_state` element of each online node.
pub(crate) fn online_nodes(cib: &Cib) -> Vec<(&str, Element)> {
    let states = cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state"));
    let online = states.filter(|state| cib.attr(*state, "crmd") == Some("online"));
    online.filter_map(|state| Some((cib.attr(state, "uname")?, state))).collect()
}

/// The version of the embedded core on each online node that runs it.
pub fn node_versions(cib: &Cib) -> BTreeMap<&str, &str> {
    let version =
        |(name, state)| Some((name, attribute(cib, state, "#program")?.trim_end_matches("-rhapsody")));
    online_nodes(cib).into_iter().filter_map(version).collect()
}

/// A transient node attribute from a `node_state` element.
pub(crate) fn attribute<'a>(cib: &'a Cib, state: Element, name: &str) -> Option<&'a str> {
    nvpair::value(cib, cib.child(state, "transient_attributes")?, "instance_attributes", name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(configuration: &str, attributes: &[(&str, &str)]) -> Vec<String> {
        let pairs: String = attributes
            .iter()
            .map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>"))
            .collect();
        let cib = Cib::parse(&format!(
            "<cib><configuration>{configuration}</configuration><status><node_state id='1' uname='n1' crmd='online'>\
             <transient_attributes><instance_attributes>{pairs}</instance_attributes></transient_attributes>\
             </node_state></status></cib>"
        ))
        .unwrap();
        let all = crate::Status::new(&cib, 0).warnings;
        assert!(warnings(&cib).iter().all(|warning| all.contains(warning)), "they are part of the status");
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
        assert!(texts("", &[(AUTHKEY_ATTRIBUTE, "true")])[0].contains("authkey in use on n1"));
    }

    #[test]
    fn a_watchdog_timeout_and_an_armed_watchdog_each_warn_without_the_other() {
        let wait = "<crm_config><cluster_property_set id='o'>\
            <nvpair id='w' name='stonith-watchdog-timeout' value='-1'/></cluster_property_set></crm_config>";
        let armed = [("#program", "1"), (rhapsody_watchdog::ATTRIBUTE, "timeout=5 disks=0 slot=n1")];
        assert!(texts(wait, &armed[..1])[0].starts_with("stonith-watchdog-timeout cannot fence n1"));
        assert!(texts("", &armed)[0].contains("stonith-watchdog-timeout=-1"));
        assert_eq!(texts(wait, &armed), [""; 0]);
    }

    #[test]
    fn an_sbd_device_needs_a_reader_on_every_node() {
        let device = "<resources><primitive id='pill' class='stonith' type='fence_sbd'/></resources>";
        assert!(texts(device, &[("#program", "1")])[0].starts_with("'pill' cannot fence n1"));
        assert_eq!(texts(device, &[("#program", "1"), (sbd::DISKS_ATTRIBUTE, "/dev/a")]), [""; 0]);
    }
}
