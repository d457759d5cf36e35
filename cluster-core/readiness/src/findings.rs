//! Finds problems that no single predicted failure shows.

use crate::baseline::Baseline;
use crate::fault::LINKS_DOWN;
use crate::fencing::{Attempt, same_machine};
use crate::services::{self, Names};
use crate::settle::Broken;
use crate::text::{list, quote};
use rhapsody_api::readiness::Finding;
use rhapsody_cib::sbd;
use rhapsody_fencing::devices::Device;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{NoQuorum, Requires, ResourceIdx};
use rhapsody_watchdog::{IGNORED_ATTRIBUTE, LOST_DISKS_ATTRIBUTE};
use std::collections::BTreeMap;

/// A certificate gets a warning this many days before it expires.
const CERTIFICATE_NOTICE_DAYS: i64 = 30;
const SECONDS_PER_DAY: i64 = 86_400;
/// The agents of management boards, without the `fence_` prefix. Such a board depends on its node's power supply.
const BOARD_AGENTS: [&str; 10] =
    ["ipmilan", "ilo", "idrac", "drac", "imm", "redfish", "amt", "irmc", "rsa", "rsb"];

/// The fix for a file that differs between nodes. It does not suggest a copy, because some settings must differ.
pub const FILE_DIFFERS_FIX: &str =
    "compare the nodes' versions, and keep the settings that belong to one node";

/// Builds a finding that does not make the cluster "not ready".
pub fn warning(id: impl Into<String>, text: impl Into<String>, fix: impl Into<String>) -> Finding {
    Finding { id: id.into(), error: false, text: text.into(), fix: Some(fix.into()), acknowledged: None }
}

pub(crate) fn error(id: impl Into<String>, text: impl Into<String>, fix: impl Into<String>) -> Finding {
    Finding { error: true, ..warning(id, text, fix) }
}

/// All findings, with errors first.
pub fn all(base: &Baseline) -> Vec<Finding> {
    let mut findings: Vec<Finding> = Vec::new();
    let by_topic = [
        cluster_findings(base),
        fencing_findings(base),
        node_findings(base),
        probe_findings(base),
        crate::service_findings::all(base),
        crate::alert_findings::all(&base.cib),
    ];
    for mut finding in by_topic.into_iter().flatten().chain(base.durations.findings.clone()) {
        if !findings.iter().any(|earlier| earlier.id == finding.id) {
            let code = finding.id.split('@').next().unwrap_or_default();
            finding.acknowledged =
                base.acknowledged.get(&finding.id).or(base.acknowledged.get(code)).cloned();
            findings.push(finding);
        }
    }
    findings.sort_by_key(|finding| !finding.error);
    findings
}

fn cluster_findings(base: &Baseline) -> Vec<Finding> {
    let Cluster { config, .. } = &base.state.cluster;
    let (settings, has_peers) = (&config.settings, base.votes.corosync().nodes.len() > 1);
    let mut findings = Vec::new();
    if let Some(problem) = base.site.conf_errors.first() {
        let text = format!("No node can start with {problem}");
        findings.push(error("corosync-conf-refused", text, "correct the file on all nodes"));
    }
    if !base.state.is_quorate && settings.no_quorum != NoQuorum::Ignore {
        let text = "This partition has no quorum, so it recovers nothing. It may be the minority of a split";
        findings.push(error("no-quorum", text, "run the check on the other nodes, or start them"));
    }
    for cause in base.state.causes.iter().filter(|cause| cause.code == "fencing") {
        findings.push(error("fencing-blocked", cause.text.clone(), cause.fix.clone().unwrap_or_default()));
    }
    if settings.fencing && !config.can_fence() && config.units().next().is_some() {
        let text = "Fencing is enabled and there is no fence device, so no resource starts";
        findings.push(error("no-fence-device", text, "rhapsody stonith create ID AGENT"));
    }
    if !settings.fencing && has_peers {
        let text =
            "Fencing is off: a node that hangs or is cut off can run a service at the same time as another";
        findings.push(warning("fencing-off", text, "rhapsody property set stonith-enabled=true"));
    }
    let skips_fencing = |primitive: &ResourceIdx| {
        matches!(config[*primitive].requires, Requires::Nothing | Requires::Quorum)
            && !config[*primitive].is_fence_device()
            && services::name(config, *primitive) == Some(config[*primitive].name.as_str())
            && config[*primitive].agent().is_some_and(|agent| agent.name != "remote")
    };
    for primitive in
        config.units().filter(|_| settings.fencing && config.can_fence() && has_peers).filter(skips_fencing)
    {
        let id = &config[primitive].name;
        let text = format!("{id} starts elsewhere before its lost node is fenced, so it can run twice");
        findings.push(warning(
            format!("no-fencing-wait@{id}"),
            text,
            format!("rhapsody resource meta {id} requires=fencing"),
        ));
    }
    if settings.no_quorum == NoQuorum::Ignore && has_peers {
        let text = "With no-quorum-policy=ignore, each side of a split runs the services";
        findings.push(warning("quorum-ignored", text, "rhapsody property set no-quorum-policy=stop"));
    }
    for (node, problem) in base.votes.witness_state().into_iter().flat_map(|state| state.problems) {
        let text = format!("The witness gives no vote to {node}: {problem}");
        findings.push(warning(format!("witness-vote@{node}"), text, "rhapsody quorum device status"));
    }
    let is_listed =
        |name: &str| base.votes.corosync().nodes.iter().any(|peer| peer.name.eq_ignore_ascii_case(name));
    for node in
        config.nodes.iter().filter(|node| !node.is_remote() && !is_listed(&node.name)).map(|node| &node.name)
    {
        let text = format!(
            "{node} is in the CIB and not in corosync.conf; it is fenced when the cluster next starts"
        );
        findings.push(warning(
            format!("removed-node@{node}"),
            text,
            format!("rhapsody cluster node clear {}", quote(node)),
        ));
    }
    findings
}

fn fencing_findings(base: &Baseline) -> Vec<Finding> {
    let members = base.state.members();
    if !base.state.cluster.config.can_fence() || base.votes.corosync().nodes.len() < 2 {
        return Vec::new();
    }
    let nodes: Vec<String> = members.iter().cloned().collect();
    let levels: BTreeMap<&str, _> =
        nodes.iter().map(|node| (&**node, base.devices.levels(&base.cib, node))).collect();
    let devices_of = |node: &str| {
        let is_used = |id: &String| {
            levels.get(node).is_some_and(|levels| levels.iter().any(|level| level.contains(id)))
        };
        base.devices.enabled().iter().filter(|device| is_used(&device.id)).cloned().collect::<Vec<_>>()
    };
    let mut findings = Vec::new();
    for target in nodes.iter().filter(|_| nodes.len() > 1) {
        let others = &members - &Names::from([target.clone()]);
        let attempt = Attempt { base, target, members: &others, broken: &Broken::default() };
        if let Some(cause) = attempt.run().err().into_iter().flatten().next() {
            findings.push(warning(
                format!("unfenceable@{target}"),
                cause.text,
                cause.fix.unwrap_or_default(),
            ));
            continue;
        }
        for id in levels[&**target].iter().flatten() {
            if let Err(problem) = attempt.time_by_device(id) {
                let text = format!("One way to fence {target} does not work: {}", problem.text);
                findings.push(warning(format!("fence-device@{id}"), text, problem.fix));
            }
        }
        findings.extend(
            devices_of(target)
                .iter()
                .filter_map(|device| action_finding(device, base.devices.action.as_str())),
        );
        findings.extend(board_finding(target, &levels[&**target], &devices_of(target)));
        let has_fixed_port =
            |device: &Device| ["plug", "port"].iter().any(|name| device.param(name).is_some());
        for device in devices_of(target).into_iter().filter(has_fixed_port) {
            if let Some(other) = same_machine(&device, target, &nodes, devices_of) {
                let id = &device.id;
                let text = format!(
                    "{id} switches the same machine for {target} and {other}, so a service can run twice"
                );
                let map = quote(&format!("{target}:PORT;{other}:PORT"));
                let fix = format!("rhapsody stonith update {id} plug= port= pcmk_host_map={map}");
                findings.push(error(format!("same-plug@{id}"), text, fix));
            }
        }
    }
    findings
}

/// A board that has lost its power with the node cannot confirm that the node is off.
fn board_finding(target: &str, levels: &[Vec<String>], devices: &[Device]) -> Option<Finding> {
    let is_board = |id: &&String| {
        let agent = devices
            .iter()
            .find(|device| device.id == **id)
            .and_then(|device| device.agent.strip_prefix("fence_"));
        agent.is_some_and(|agent| BOARD_AGENTS.iter().any(|board| agent.starts_with(board)))
    };
    let levels = levels.iter().filter(|level| !level.is_empty());
    let boards: Option<Names> = levels.map(|level| level.iter().find(is_board).cloned()).collect();
    let boards = list(boards.filter(|boards| !boards.is_empty())?);
    Some(warning(
        format!("fence-needs-power@{target}"),
        format!(
            "If {target} loses all power, so does {boards}; then it cannot be fenced, and nothing is recovered"
        ),
        "add a second fencing level with a power switch or sbd; see 'rhapsody stonith level add --help'",
    ))
}

/// Checks `pcmk_*_action`. It can replace the fencing action by one that does not fence, and probes would not notice.
fn action_finding(device: &Device, action: &str) -> Option<Finding> {
    let (id, name) = (&device.id, format!("pcmk_{action}_action"));
    let replacement = device.param(&name).filter(|replacement| !["off", "reboot"].contains(replacement))?;
    let (code, fix) = (format!("fence-action@{id}"), format!("rhapsody stonith update {id} {name}="));
    Some(if ["on", "status", "monitor", "list", "metadata", "validate-all"].contains(&replacement) {
        error(
            code,
            format!("{id} fences with '{replacement}', which leaves the node on, so a service can run twice"),
            fix,
        )
    } else {
        warning(
            code,
            format!("{id} fences with '{replacement}', which is no standard action of fence agents"),
            fix,
        )
    })
}

/// The problems that nodes report in attributes.
fn node_findings(base: &Baseline) -> Vec<Finding> {
    let Cluster { config, observed, .. } = &base.state.cluster;
    let disk_full_text = match base.votes.options().auto_tie_breaker {
        true => {
            "cannot store the configuration, so no half of the cluster gets quorum after the tie breaker has moved"
        }
        false => "cannot store the configuration",
    };
    // Each entry has the node attribute, and the finding's code, text and fix. The attribute's value replaces
    // `VALUE`.
    let reported_problems = [
        (
            rhapsody_options::WITNESS_DISK_ATTRIBUTE,
            "witness-disk",
            "reports that the witness cannot write to its disk",
            "make room in /var/lib/rhapsody-witness on the witness",
        ),
        (
            rhapsody_options::AUTHKEY_ATTRIBUTE,
            "authkey",
            "has another authkey, and cannot rejoin after a restart",
            "rhapsody cluster authkey corosync",
        ),
        (
            "#other-corosync-conf",
            "corosync-conf",
            "has another corosync.conf than the one in force",
            "rhapsody cluster sync corosync",
        ),
        ("#disk-refuses", "disk-full", disk_full_text, "make room in /var/lib/rhapsody"),
        (
            LINKS_DOWN,
            "link-down",
            "has a link that is down or drops long datagrams: VALUE",
            "rhapsody status links",
        ),
        (
            LOST_DISKS_ATTRIBUTE,
            "sbd-disk",
            "cannot read these sbd disks: VALUE",
            "rhapsody stonith sbd status --full",
        ),
        (IGNORED_ATTRIBUTE, "sbd-setting", "ignores this in sbd's file: VALUE", "remove it from the file"),
        (
            sbd::MISFIT_ATTRIBUTE,
            "watchdog-settings",
            "has a watchdog that does not fit: VALUE",
            "rhapsody stonith sbd config",
        ),
    ];
    let mut findings = Vec::new();
    for (node, state) in config.nodes.iter().zip(&observed.nodes).filter(|(_, state)| state.online) {
        let name = node.name.as_str();
        for (attribute, code, text, fix) in reported_problems {
            let text = |value| format!("{name} {}", text.replace("VALUE", value));
            findings.extend(
                state.attr(attribute).map(|value| warning(format!("{code}@{name}"), text(value), fix)),
            );
        }
        let unmanaged = state
            .active
            .iter()
            .find(|&&primitive| !observed[primitive].managed && !config[primitive].is_fence_device());
        let outcome = if base.watchdogs.is_diskless(name) {
            "its watchdog resets it"
        } else if !config.settings.fencing {
            "the resource can later run twice"
        } else {
            continue;
        };
        findings.extend(unmanaged.map(|&primitive| {
            let text = format!(
                "If the cluster is stopped on {name} while {} is unmanaged, {outcome}",
                config[primitive].name
            );
            warning(
                format!("stop-while-unmanaged@{name}"),
                text,
                "end the maintenance before you stop the node",
            )
        }));
    }
    findings
}

fn probe_findings(base: &Baseline) -> Vec<Finding> {
    let Some(evidence) = &base.site.evidence else { return Vec::new() };
    let mut findings = evidence.findings.clone();
    // For each path, the nodes by the digest of their copy. An empty digest means that the file is missing.
    let mut files: BTreeMap<&str, BTreeMap<&str, Vec<&String>>> = BTreeMap::new();
    for (node, probed) in &evidence.nodes {
        findings.extend(probed.findings.iter().cloned());
        for (path, digest) in &probed.files {
            files.entry(path).or_default().entry(digest).or_default().push(node);
        }
        for certificate in &probed.certificates {
            let (name, left_s) = (&certificate.name, certificate.expires_at.saturating_sub(base.site.now));
            if left_s < CERTIFICATE_NOTICE_DAYS * SECONDS_PER_DAY {
                let when = if left_s > 0 {
                    format!("expires in {} days", left_s / SECONDS_PER_DAY)
                } else {
                    "has expired".to_owned()
                };
                let fix = if name == "pcsd" {
                    "rhapsody pcsd certkey CERTIFICATE KEY --force"
                } else {
                    "add the quorum device again"
                };
                findings.push(warning(
                    format!("{name}-certificate@{node}"),
                    format!("The {name} certificate of {node} {when}"),
                    fix,
                ));
            }
        }
    }
    for (path, versions) in files.into_iter().filter(|(_, versions)| versions.len() > 1) {
        let text = match versions.get("") {
            Some(nodes) => format!("{path} is missing on {}", list(nodes)),
            None => format!(
                "{path} differs between {}",
                versions.values().map(list).collect::<Vec<_>>().join(" and ")
            ),
        };
        findings.push(warning(format!("file-differs@{path}"), text, FILE_DIFFERS_FIX));
    }
    findings
}
