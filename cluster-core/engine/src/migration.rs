//! The checks before a switch between engines, and the state that the switch carries over. These are functions of the
//! CIB and corosync.conf; pcsd performs the steps.

pub mod guard;
pub mod pending;

use crate::{AttributeUpdate, Capabilities, Feature, TicketValues, node_state};
use rhapsody_cib::{Cib, Element, Version, nvpair, unsupported};
use rhapsody_conf::Conf;
use rhapsody_status::Status;
use std::collections::BTreeSet;

/// The name of the cluster property that stops resource management during the switch.
pub const MAINTENANCE: &str = "maintenance-mode";
/// These attributes are carried over, because unfencing would otherwise restart every resource. Other attributes that
/// begin with `#` are private to an engine.
const UNFENCING: [&str; 3] = ["#node-unfenced", "#digests-all", "#digests-secure"];
/// Corosync's default token timeout.
const COROSYNC_TOKEN_MS: u64 = 3000;

/// The result of [`check`].
#[derive(Debug, Default, PartialEq)]
pub struct Findings {
    /// Problems that prevent the switch.
    pub obstacles: Vec<String>,
    /// Problems that are reported, but do not prevent the switch.
    pub warnings: Vec<String>,
}

/// Finds the settings that the target engine cannot run or would ignore. `conf` is the file as written.
pub fn check(target: &Capabilities, cib: &Cib, conf: &Conf) -> Findings {
    let settings = conf.settings();
    let mut needs: Vec<(String, Feature)> =
        resource_elements(cib).filter_map(|element| feature_of(cib, element)).collect();
    for (is_used, subject, feature) in [
        (settings.quorum.device.is_some(), "corosync.conf", Feature::QuorumDevice),
        (!conf.searches().is_empty(), "corosync.conf", Feature::NodeDiscovery),
    ] {
        needs.extend(is_used.then(|| (subject.to_owned(), feature)));
    }
    let mut findings = Findings::default();
    if cib.property("have-watchdog").is_some_and(rhapsody_cib::boolean::is_true)
        || !rhapsody_cib::sbd::watchdog_waits(cib).is_empty()
    {
        findings.obstacles.push(
            "have-watchdog: an armed watchdog cannot be handed over; run 'rhapsody stonith sbd disable', restart the \
             cluster, and enable sbd again after the switch"
                .to_owned(),
        );
    }
    for (subject, feature) in needs.into_iter().filter(|(_, feature)| !target.has(*feature)) {
        findings.obstacles.push(format!(
            "{subject}: the {} engine does not support {}",
            target.engine,
            feature.description()
        ));
    }
    findings.obstacles.extend(blocked_resources(cib).iter().map(|id| {
format!("resource '{id}' is blocked by a failure that the new engine would not know of; repair it and run 'rhapsody resource cleanup'")
}));
    findings.obstacles.extend(implicitly_unique(cib).map(|id| {
        format!("clone '{id}' has a clone-node-max above 1, for which the engines differ; set globally-unique on it")
    }));
    if !target.keeps_whitespace {
        findings.obstacles.extend(with_line_breaks(cib).map(|id| {
            format!(
                "'{id}' has a tab or line break in its value, which the {} engine would change",
                target.engine
            )
        }));
    }
    if let Some(max) = target.nodes_max.filter(|max| settings.nodes.len() > *max) {
        findings.obstacles.push(format!("the {} engine supports at most {max} nodes", target.engine));
    }
    if !target.all_settings {
        findings.obstacles.extend(conf.witness_problem().map(|problem| problem.to_string()));
        let cib_settings =
            unsupported::all(cib).into_iter().map(|setting| (setting.affects_safety, setting.to_string()));
        let conf_options =
            conf.ignored().into_iter().map(|option| (option.affects_safety, option.problem().to_string()));
        for (affects_safety, text) in cib_settings.chain(conf_options) {
            if affects_safety { findings.obstacles.push(text) } else { findings.warnings.push(text) }
        }
    }
    if target.token_ring && settings.token_ms < COROSYNC_TOKEN_MS {
        findings.warnings.push(format!("The token timeout is short for Corosync; consider 'rhapsody cluster config update totem token={COROSYNC_TOKEN_MS}'"));
    }
    findings
}

/// The resources that an engine cannot run, with the feature that each needs.
pub fn unsupported_resources(engine: &Capabilities, cib: &Cib) -> Vec<(String, Feature)> {
    let resources =
        resource_elements(cib).filter(|element| matches!(cib.name(*element), "primitive" | "bundle"));
    resources
        .filter_map(|element| feature_of(cib, element))
        .filter(|(_, feature)| !engine.has(*feature))
        .collect()
}

/// The clones with `clone-node-max` above 1 and no `globally-unique`. Pacemaker 2 runs one instance of them on a
/// node; Pacemaker 3 and the embedded core run several.
fn implicitly_unique(cib: &Cib) -> impl Iterator<Item = &str> {
    let meta = |clone, name| nvpair::value(cib, clone, "meta_attributes", name);
    resource_elements(cib)
        .filter(move |clone| meta(*clone, "clone-node-max").and_then(|max| max.parse::<u32>().ok()) > Some(1))
        .filter(move |clone| meta(*clone, "globally-unique").is_none())
        .filter_map(|clone| cib.attr(clone, "id"))
}

/// The ids of the resources that have failed and are blocked.
fn blocked_resources(cib: &Cib) -> BTreeSet<String> {
    let status = Status::new(cib, rhapsody_host::unix_seconds() as i64);
    let primitives = status.resources.iter().flat_map(|entry| entry.primitives());
    primitives
        .filter(|resource| resource.failed && resource.blocked)
        .map(|resource| resource.id.to_string())
        .collect()
}

/// The ids of parameters, attributes and expressions that are carried over and contain a tab or a line break.
fn with_line_breaks(cib: &Cib) -> impl Iterator<Item = &str> {
    cib.descendants(cib.root())
        .filter(|element| cib.attr(*element, "name").is_none_or(is_carried))
        .filter(|element| cib.attr(*element, "value").is_some_and(|value| value.contains(['\t', '\n', '\r'])))
        .filter_map(|element| cib.attr(element, "id"))
}

fn resource_elements(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.resources().into_iter().flat_map(|section| cib.descendants(section))
}

/// The feature that a resource needs, if any, together with the name of the resource for messages.
fn feature_of(cib: &Cib, element: Element) -> Option<(String, Feature)> {
    let attribute = |name| cib.attr(element, name).unwrap_or_default();
    let feature = match (attribute("class"), attribute("provider"), attribute("type")) {
        _ if cib.name(element) == "bundle" && cib.child(element, "primitive").is_some() => Feature::Bundles,
        _ if nvpair::value(cib, element, "meta_attributes", "remote-node").is_some() => Feature::RemoteNodes,
        ("ocf", "pacemaker", "remote") => Feature::RemoteNodes,
        ("ocf", "pacemaker", "controld")
        | ("ocf", _, "o2cb" | "clvm")
        | ("systemd" | "service", _, "dlm" | "dlm.service") => Feature::CorosyncApi,
        ("nagios" | "upstart", ..) => Feature::LegacyAgents,
        _ => return None,
    };
    Some((format!("resource '{}'", attribute("id")), feature))
}

/// Sets `maintenance-mode` in every property set that has it, or removes it if `value` is `None`.
pub fn set_maintenance(cib: &mut Cib, value: Option<&str>) {
    let section = cib.crm_config_mut();
    let mut sets: Vec<Element> =
        cib.children(section).filter(|set| nvpair::find(cib, *set, MAINTENANCE).is_some()).collect();
    if sets.is_empty() && value.is_some() {
        let bootstrap =
            cib.children(section).find(|set| cib.attr(*set, "id") == Some("cib-bootstrap-options"));
        sets.push(bootstrap.unwrap_or_else(|| {
            nvpair::new_block(cib, section, "cluster_property_set", "cib-bootstrap-options")
        }));
    }
    sets.into_iter().for_each(|set| nvpair::set_or_remove(cib, set, MAINTENANCE, value.unwrap_or_default()));
}

pub fn is_in_maintenance(cib: &Cib) -> bool {
    cib.property(MAINTENANCE).is_some_and(rhapsody_cib::boolean::is_true)
}

/// The CIB from which the new engine starts.
pub fn without_status(mut cib: Cib) -> Cib {
    let (root, status) = (cib.root(), cib.status_mut());
    cib.clear(status);
    cib.remove_attr(root, "dc-uuid");
    cib.remove_attr(root, "have-quorum");
    cib.set_version(Version { num_updates: 0, ..cib.version() });
    cib
}

/// The CIB as if every node had been asked to shut down. It is used to check that maintenance protects every resource.
pub fn shutting_down(mut cib: Cib) -> Cib {
    for node in node_state::all(&cib).map(|(node, _)| node.to_owned()).collect::<Vec<_>>() {
        set_attribute(&mut cib, &node, "shutdown", "1");
    }
    cib
}

/// The CIB without the failed operations that the new engine will not know of; `on-fail=stop` depends on them.
pub fn without_failures(mut cib: Cib) -> Cib {
    let is_failure = |entry: &Element| {
        let is_record = cib.attr(*entry, "id").is_some_and(|id| id.ends_with("_last_failure_0"));
        // A probe that finds a resource running is recorded in the same way (0 is running, 8 is promoted).
        is_record && !matches!(cib.attr(*entry, "rc-code"), Some("0" | "8"))
    };
    let failures: Vec<Element> =
        cib.status().into_iter().flat_map(|status| cib.descendants(status)).filter(is_failure).collect();
    failures.into_iter().for_each(|entry| cib.remove(entry));
    cib
}

/// Whether a transient attribute is carried over to the new engine.
fn is_carried(attribute: &str) -> bool {
    UNFENCING.contains(&attribute)
        || !(attribute.starts_with('#') || matches!(attribute, "shutdown" | "terminate" | "probe_complete"))
}

/// Sets a transient attribute in a saved CIB.
pub fn set_attribute(cib: &mut Cib, node: &str, name: &str, value: &str) {
    let Some(state) = cib.node_state(node) else { return };
    let transient = nvpair::block_mut(cib, state, "transient_attributes");
    let set = nvpair::block_mut(cib, transient, "instance_attributes");
    nvpair::set(cib, set, name, value);
}

/// Removes a node's transient attributes and the tickets from a saved CIB.
pub fn forget_status(cib: &mut Cib, node: &str) {
    let attributes = cib.node_state(node).and_then(|state| cib.child(state, "transient_attributes"));
    let tickets = cib.status().and_then(|status| cib.child(status, "tickets"));
    attributes.into_iter().chain(tickets).for_each(|element| cib.remove(element));
}

/// Replaces the configuration of a saved CIB with `stored` if that is newer. The saved status is kept.
pub fn adopt_if_newer(saved: &mut Cib, mut stored: Cib) {
    if stored.version().base() <= saved.version().base() {
        return;
    }
    let (root, empty) = (stored.root(), stored.status_mut());
    if let Some(status) = saved.status() {
        stored.remove(empty);
        stored.copy_from(root, usize::MAX, saved, status);
    }
    set_maintenance(&mut stored, Some("true"));
    *saved = stored;
}

/// The saved transient attributes that must be set again. A value that was set under the new engine takes precedence,
/// unless the initial probes may have written it.
pub fn attributes_to_restore(saved: &Cib, current: &Cib) -> Vec<AttributeUpdate> {
    let is_from_probe =
        |name: &str| ["master-", "fail-count-", "#"].iter().any(|prefix| name.starts_with(prefix));
    let newer: BTreeSet<_> = attributes(current)
        .into_iter()
        .filter(|set| !is_from_probe(&set.name))
        .map(|set| (set.node, set.name))
        .collect();
    attributes(saved)
        .into_iter()
        .filter(|old| !newer.contains(&(old.node.clone(), old.name.clone())))
        .collect()
}

/// The online nodes' transient attributes that are carried over, including fail counts and promotion scores.
pub fn attributes(cib: &Cib) -> Vec<AttributeUpdate> {
    let online = node_state::all(cib).filter(|(_, state)| node_state::is_online(cib, *state));
    let pairs = online.flat_map(|(node, state)| {
        node_state::attributes(cib, state).map(move |(name, value)| (node, name, value))
    });
    pairs
        .filter(|(_, name, _)| is_carried(name))
        .map(|(node, name, value)| AttributeUpdate {
            node: Some(node.to_owned()),
            name: name.to_owned(),
            value: Some(value.to_owned()),
            dampen_ms: None,
        })
        .collect()
}

/// The id and attributes of each ticket in the status section.
pub fn tickets(cib: &Cib) -> Vec<(String, TicketValues)> {
    let section = cib.status().and_then(|status| cib.child(status, "tickets"));
    let ticket = |state| {
        let values = cib.attrs(state).filter(|(name, _)| *name != "id");
        Some((
            cib.attr(state, "id")?.to_owned(),
            values.map(|(name, value)| (name.to_owned(), Some(value.to_owned()))).collect(),
        ))
    };
    section.into_iter().flat_map(|section| cib.children(section)).filter_map(ticket).collect()
}

/// Updates the tickets of a saved CIB with what the nodes saw later. If they disagree, a revocation wins, because
/// another site may hold the ticket by now.
pub fn update_tickets(cib: &mut Cib, mut seen: Vec<(String, TicketValues)>) {
    let is_granted = |values: &TicketValues| {
        values.iter().any(|(name, value)| name == "granted" && value.as_deref() == Some("true"))
    };
    // Revocations are sorted last, so they overwrite grants.
    seen.sort_by_key(|(_, values)| !is_granted(values));
    let status = cib.status_mut();
    for (id, values) in seen {
        let section = cib.child(status, "tickets").unwrap_or_else(|| cib.append(status, "tickets"));
        let existing = cib.children(section).find(|state| cib.attr(*state, "id") == Some(&id));
        let state = existing.unwrap_or_else(|| cib.append(section, "ticket_state"));
        cib.set_attr(state, "id", &id);
        for (name, value) in values.iter().filter_map(|(name, value)| Some((name, value.as_ref()?))) {
            cib.set_attr(state, name, value);
        }
    }
}

/// The full names of the systemd units that resources may stand for.
pub fn units(cib: &Cib) -> Vec<String> {
    const SUFFIXES: [&str; 6] = [".service", ".socket", ".mount", ".timer", ".path", ".target"];
    resource_elements(cib)
        .filter(|element| matches!(cib.attr(*element, "class"), Some("systemd" | "service")))
        .filter_map(|element| cib.attr(element, "type").filter(|name| !name.contains('/')))
        .map(|name| {
            if SUFFIXES.iter().any(|suffix| name.ends_with(suffix)) {
                name.to_owned()
            } else {
                format!("{name}.service")
            }
        })
        .collect()
}

/// The lines of a simulation's transition summary, except those about fence devices, which every engine starts again.
pub fn planned_actions(cib: &Cib, simulation: &str) -> Vec<String> {
    let class = |element| {
        cib.attr(cib.attr(element, "template").and_then(|id| cib.by_id(id)).unwrap_or(element), "class")
    };
    let devices: BTreeSet<&str> = resource_elements(cib)
        .filter(|element| class(*element) == Some("stonith"))
        .filter_map(|device| cib.attr(device, "id"))
        .collect();
    let summary = simulation.lines().skip_while(|line| !line.starts_with("Transition Summary")).skip(1);
    summary
        .map_while(|line| Some(line.trim_start().strip_prefix("* ")?.split_whitespace().collect::<Vec<_>>()))
        .filter(|words| {
            !words
                .get(1)
                .and_then(|instance| instance.split(':').next())
                .is_some_and(|id| devices.contains(id))
        })
        .map(|words| words.join(" "))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::EngineKind;

    fn cib(resources: &str, status: &str) -> Cib {
        Cib::parse(&format!("<cib><configuration><resources>{resources}</resources></configuration><status>{status}</status></cib>")).unwrap()
    }

    #[test]
    fn unsupported_resources_are_obstacles() {
        for resource in [
            "<bundle id='x'><primitive id='p'/></bundle>",
            "<primitive id='x' class='ocf' provider='pacemaker' type='remote'/>",
            "<clone id='c'><primitive id='x' class='ocf' provider='pacemaker' type='controld'/></clone>",
            "<primitive id='x'><meta_attributes><nvpair name='remote-node' value='g'/></meta_attributes></primitive>",
        ] {
            let obstacles =
                |engine| check(Capabilities::of(engine), &cib(resource, ""), &Conf::new()).obstacles;
            assert!(obstacles(EngineKind::Embedded)[0].starts_with("resource 'x'"), "{resource}");
            assert!(obstacles(EngineKind::Pacemaker).is_empty(), "{resource}");
        }
    }

    #[test]
    fn an_armed_watchdog_is_an_obstacle_both_ways() {
        let mut cib = Cib::empty();
        let section = cib.crm_config_mut();
        let set = cib.append(section, "cluster_property_set");
        nvpair::set(&mut cib, set, "have-watchdog", "true");
        for engine in [EngineKind::Embedded, EngineKind::Pacemaker] {
            assert!(check(Capabilities::of(engine), &cib, &Conf::new()).obstacles[0].contains("sbd disable"));
        }
    }

    #[test]
    fn an_engines_private_attributes_are_not_carried_over() {
        let pairs = ["fail-count-a#start_0", "shutdown", "#feature-set", "#node-unfenced"]
            .map(|name| format!("<nvpair name='{name}' value='1'/>"));
        let state = format!(
            "<node_state uname='n1' in_ccm='true' crmd='online'><transient_attributes>{}</transient_attributes></node_state>",
            pairs.concat()
        );
        let names: Vec<String> = attributes(&cib("", &state)).into_iter().map(|update| update.name).collect();
        assert_eq!(names, ["fail-count-a#start_0", "#node-unfenced"]);
    }

    #[test]
    fn a_value_that_the_target_would_change_is_an_obstacle() {
        let cib = cib(
            "<primitive id='r'><instance_attributes><nvpair id='p' name='p' value='a&#10;b'/></instance_attributes></primitive>",
            "",
        );
        let obstacles = |engine| check(Capabilities::of(engine), &cib, &Conf::new()).obstacles;
        assert!(obstacles(EngineKind::Pacemaker)[0].starts_with("'p' has a tab or line break"));
        assert!(obstacles(EngineKind::Embedded).is_empty());
    }

    #[test]
    fn a_blocked_resource_is_an_obstacle() {
        let cib = Cib::parse(
            "<cib have-quorum='1'><configuration><nodes><node id='1' uname='n1'/></nodes><resources>
             <primitive id='r' class='lsb' type='x'><operations><op id='o' name='stop' interval='0' on-fail='block'/>
             </operations></primitive></resources></configuration><status>
             <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'><lrm><lrm_resources>
             <lrm_resource id='r' class='lsb' type='x'><lrm_rsc_op id='r_last_0' operation='stop' call-id='2' interval='0'
             op-status='0' rc-code='1' transition-key='1:1:0:x'/></lrm_resource></lrm_resources></lrm></node_state></status></cib>");
        let findings = check(Capabilities::of(EngineKind::Embedded), &cib.unwrap(), &Conf::new());
        assert!(findings.obstacles[0].starts_with("resource 'r' is blocked"), "{findings:?}");
    }

    #[test]
    fn a_ticket_that_was_revoked_later_stays_revoked() {
        let with =
            |granted| cib("", &format!("<tickets><ticket_state id='t' granted='{granted}'/></tickets>"));
        let mut saved = with(true);
        update_tickets(&mut saved, [tickets(&with(false)), tickets(&with(true))].concat());
        assert_eq!(tickets(&saved), tickets(&with(false)));
    }

    #[test]
    fn only_fence_devices_may_start() {
        let simulation = "  * Online: n1\n\nTransition Summary:\n  * Start  f:0 ( n1 )\n  * Stop   a  ( n2 )\n\nRevised:\n  * a\n";
        assert_eq!(
            planned_actions(&cib("<primitive id='f' class='stonith'/>", ""), simulation),
            ["Stop a ( n2 )"]
        );
    }
}
