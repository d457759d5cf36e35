//! Validates a request to enable sbd, and derives each node's configuration from it. This module does no I/O.

use indexmap::IndexMap;
use rhapsody_ops::options::{Check, Kind, Options, Table};
use rhapsody_ops::reports::Reports;
use rhapsody_reports::messages;
use rhapsody_requests::daemons::EnableSbd;
use rhapsody_watchdog::sysconfig::DISKS_MAX;

const DEFAULT_WATCHDOG: &str = "/dev/watchdog";
/// The variables that a request may set without `--force`.
const OPTIONS: &Table = &[
    ("SBD_DELAY_START", Kind::Fits(is_delay, "'yes', 'no' or a number of seconds")),
    ("SBD_STARTMODE", Kind::OneOf(&["always", "clean"])),
    ("SBD_TIMEOUT_ACTION", Kind::Fits(is_timeout_action, "[flush|noflush][,][reboot|off|crashdump]")),
    ("SBD_WATCHDOG_TIMEOUT", Kind::Positive),
];
/// The variables that are derived from other fields of the request, and so cannot be set as options.
const DERIVED: [&str; 4] = ["SBD_DEVICE", "SBD_OPTS", "SBD_PACEMAKER", "SBD_WATCHDOG_DEV"];
/// The characters that a value must not contain. Shells read the file too, and `;` separates disks.
const FORBIDDEN: &str = "\"'`$\\;";

/// The setup of each node, by its name.
pub type Plan = IndexMap<String, NodeSetup>;

/// The sbd configuration of one node.
pub struct NodeSetup {
    /// The path of the watchdog device.
    pub watchdog: String,
    /// The paths of the shared disks. There are none for diskless sbd.
    pub devices: Vec<String>,
    /// The node's existing file, if it is to be reused.
    pub existing: Option<String>,
}

fn is_delay(value: &str) -> bool {
    matches!(value, "yes" | "no") || value.parse::<u32>().is_ok()
}

/// Whether a comma-separated value has at most one word about flushing, at most one action, and nothing else.
fn is_timeout_action(value: &str) -> bool {
    let count = |group: &[&str]| value.split(',').filter(|word| group.contains(word)).count();
    let (flush, action) = (count(&["flush", "noflush"]), count(&["reboot", "off", "crashdump"]));
    flush <= 1 && action <= 1 && flush + action == value.split(',').count()
}

/// Derives each node's setup from the request, and adds its problems to `reports`.
pub fn build(request: &EnableSbd, nodes: &[String], reports: &mut Reports) -> Plan {
    check_options(request, reports);
    let devices = request.node_device_dict.clone().unwrap_or_default();
    for unknown in request.watchdog_dict.keys().chain(devices.keys()).filter(|node| !nodes.contains(node)) {
        reports.error(messages::node_not_found(unknown));
    }
    let setup_of = |node: &String| {
        NodeSetup::new(
            request.watchdog_dict.get(node).or(request.default_watchdog.as_ref()),
            devices.get(node).or(request.default_device_list.as_ref()),
        )
    };
    let plan: Plan = nodes.iter().map(|node| (node.clone(), setup_of(node))).collect();
    check_setups(&plan, reports);
    plan
}

/// Checks the setup of each node.
pub fn check_setups(plan: &Plan, reports: &mut Reports) {
    for (node, setup) in plan {
        setup.check(node, has_disks(plan), reports);
    }
}

/// Whether any node has a shared disk.
pub fn has_disks(plan: &Plan) -> bool {
    plan.values().any(|setup| !setup.devices.is_empty())
}

fn check_options(request: &EnableSbd, reports: &mut Reports) {
    let (settable, refused): (Options, Options) =
        request.sbd_options.clone().into_iter().partition(|(name, _)| is_settable(name));
    let check = Check::new("sbd", OPTIONS);
    // `--force` allows an unknown variable, but none of the refused ones.
    check.names(refused.keys(), reports);
    Check { force: Some(request.force_flags.force()), ..check }.attributes(&settable, reports);
    for (name, value) in &settable {
        check_characters(name, value, reports);
    }
}

/// Whether this is a valid name of a variable, and not one of [`DERIVED`].
fn is_settable(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        && !DERIVED.contains(&name)
}

fn check_characters(name: &str, value: &str, reports: &mut Reports) {
    if value.contains(|c: char| c.is_control() || FORBIDDEN.contains(c)) {
        reports.error(messages::option_cannot_contain(name, value, &format!(r"{FORBIDDEN}\n")));
    }
}

impl NodeSetup {
    pub fn new(watchdog: Option<&String>, devices: Option<&Vec<String>>) -> NodeSetup {
        NodeSetup {
            watchdog: watchdog.map_or(DEFAULT_WATCHDOG, String::as_str).to_owned(),
            devices: devices.cloned().unwrap_or_default(),
            existing: None,
        }
    }

    /// Checks the paths, and that the node has disks exactly if the cluster uses them.
    pub fn check(&self, node: &str, cluster_has_disks: bool, reports: &mut Reports) {
        check_characters("node name", node, reports);
        check_characters("watchdog", &self.watchdog, reports);
        Kind::Text("a path").check("watchdog", &self.watchdog, reports);
        for device in &self.devices {
            check_characters("device", device, reports);
            Kind::Fits(|path| path.starts_with('/'), "an absolute path").check("device", device, reports);
        }
        match (cluster_has_disks, self.devices.len()) {
            (true, 1..=DISKS_MAX) | (false, 0) => {}
            (true, 0) => reports.error(messages::sbd_no_device_for_node(node)),
            (true, _) => reports.error(messages::sbd_too_many_devices_for_node(node, DISKS_MAX)),
            (false, _) => reports.error(messages::sbd_not_used_cannot_set_sbd_options(node, "device")),
        }
    }

    /// Returns the node's file. It keeps the comments and other variables of `template`, and sets these options.
    pub fn config(&self, node: &str, options: &Options, template: &str) -> String {
        if let Some(existing) = &self.existing {
            return with_variables(existing, options);
        }
        let mut variables = options.clone();
        variables.insert("SBD_DEVICE".to_owned(), self.devices.join(";"));
        variables.insert("SBD_OPTS".to_owned(), format!("-n {node}"));
        variables.insert("SBD_PACEMAKER".to_owned(), "yes".to_owned());
        variables.insert("SBD_WATCHDOG_DEV".to_owned(), self.watchdog.clone());
        with_variables(template, &variables)
    }
}

/// Sets variables in `template`. An empty value removes the variable.
fn with_variables(template: &str, variables: &Options) -> String {
    let mut unwritten = variables.clone();
    let mut text = String::new();
    for line in template.lines() {
        match assigned_variable(line).filter(|name| variables.contains_key(*name)) {
            // The first assignment of a variable is replaced, and later ones are dropped.
            Some(name) => text.extend(unwritten.shift_remove(name).map(|value| assignment(name, &value))),
            None => text.extend([line, "\n"]),
        }
    }
    text.extend(unwritten.iter().map(|(name, value)| assignment(name, value)));
    text
}

fn assigned_variable(line: &str) -> Option<&str> {
    let (name, _) = line.split_once('=')?;
    Some(name.trim().trim_start_matches("export "))
}

/// The line that sets a variable, quoted if necessary. It is empty for an empty value.
fn assignment(name: &str, value: &str) -> String {
    if value.is_empty() {
        String::new()
    } else if value.chars().all(|c| c.is_ascii_alphanumeric() || "/,._-".contains(c)) {
        format!("{name}={value}\n")
    } else {
        format!("{name}=\"{value}\"\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_requests::daemons::{sbd_devices, sbd_settings};
    use serde_json::{Value, json};

    /// Returns the plan for the nodes n1 and n2, and the codes of the errors.
    fn planned(request: &Value) -> (Plan, Vec<String>) {
        let mut reports = Reports::default();
        let plan = build(
            &serde_json::from_value(request.clone()).unwrap(),
            &["n1".into(), "n2".into()],
            &mut reports,
        );
        let errors = reports.into_list().into_iter().filter(|report| report.is_error());
        (plan, errors.map(|report| report.message.code).collect())
    }

    #[test]
    fn bad_requests_are_refused() {
        let forced = |options: Value| json!({"sbd_options": options, "force_flags": ["FORCE"]});
        for (request, code) in [
            (json!({"sbd_options": {"other": "1"}}), "INVALID_OPTIONS"),
            (json!({"sbd_options": {"SBD_WATCHDOG_TIMEOUT": "0"}}), "INVALID_OPTION_VALUE"),
            (json!({"sbd_options": {"SBD_TIMEOUT_ACTION": "off,reboot"}}), "INVALID_OPTION_VALUE"),
            (forced(json!({"SBD_OPTS": "-v"})), "INVALID_OPTIONS"),
            (forced(json!({"a b": "1"})), "INVALID_OPTIONS"),
            (forced(json!({"other": "1\nb=2"})), "INVALID_OPTION_VALUE"),
            (json!({"watchdog_dict": {"n9": "/dev/w"}}), "NODE_NOT_FOUND"),
            (json!({"node_device_dict": {"n1": ["/dev/a"]}}), "SBD_NO_DEVICE_FOR_NODE"),
            (json!({"default_device_list": ["sda"]}), "INVALID_OPTION_VALUE"),
            (json!({"default_device_list": ["/a", "/b", "/c", "/d"]}), "SBD_TOO_MANY_DEVICES_FOR_NODE"),
        ] {
            assert_eq!(planned(&request).1.first().map(String::as_str), Some(code), "{request}");
        }
        assert!(planned(&forced(json!({"other": "1"}))).1.is_empty());
    }

    #[test]
    fn a_nodes_file_keeps_comments_and_other_variables() {
        let (plan, _) = planned(&json!({"watchdog_dict": {"n2": "/dev/w2"}}));
        let template = "# a=b\nSBD_DEVICE=/old\nSBD_OPTS=\nother='x y'\nSBD_OPTS=-v";
        assert_eq!(
            plan["n2"].config("n2", &Options::new(), template),
            "# a=b\nSBD_OPTS=\"-n n2\"\nother='x y'\nSBD_PACEMAKER=yes\nSBD_WATCHDOG_DEV=/dev/w2\n"
        );
        assert_eq!(plan["n1"].watchdog, "/dev/watchdog");
    }

    #[test]
    fn every_accepted_path_is_read_back() {
        for c in '\0'..='\u{17f}' {
            let devices = [format!("/a{c}b"), "/c".to_owned()];
            let (plan, errors) = planned(&json!({"default_device_list": devices}));
            let read = sbd_devices(&sbd_settings(&plan["n1"].config("n1", &Options::new(), "")));
            assert!(!errors.is_empty() || read == devices, "{c:?}");
        }
    }
}
