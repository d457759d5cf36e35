//! Judges from a saved CIB and corosync.conf whether a cluster can move to the embedded engine. It runs those checks of
//! the live switch that need no node, and names the others.

use super::checks::{Findings, check_handover, members};
use super::{leases, pending, planned_actions, set_maintenance, shutting_down, without_failures};
use crate::{Capabilities, EngineKind, node_state};
use rhapsody_cib::{Cib, Element, boolean, needs_pacemaker, nvpair};
use rhapsody_conf::{Conf, Severity};
use rhapsody_status::{NodeKind, Status, effects};
use serde::Serialize;

/// The property by which the scheduler knows the engine.
const DC_VERSION: &str = "dc-version";

/// The answers, from the best to the worst.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    #[default]
    SwitchesLive,
    /// The embedded engine can run it, but the switch would be refused.
    NeedsAStop,
    NeedsPacemaker,
}

impl Verdict {
    pub fn words(self) -> &'static str {
        match self {
            Verdict::SwitchesLive => "switches live",
            Verdict::NeedsAStop => "needs a stop",
            Verdict::NeedsPacemaker => "needs Pacemaker",
        }
    }
}

#[derive(Debug, Serialize)]
pub struct Reason {
    /// The verdict that this reason alone would give.
    pub verdict: Verdict,
    /// The id of a resource that needs Pacemaker.
    pub resource: Option<String>,
    pub text: String,
}

#[derive(Debug, Default, Serialize)]
pub struct Judgement {
    pub verdict: Verdict,
    /// The worst come first.
    pub reasons: Vec<Reason>,
    /// These do not change the verdict.
    pub warnings: Vec<String>,
    /// What the files cannot show.
    pub unchecked: Vec<String>,
}

/// `now` is in seconds since 1970. It fails if the saved state cannot be simulated.
pub fn judge(cib: &Cib, conf: Option<&Conf>, now: i64) -> Result<Judgement, String> {
    let mut judgement = Judgement::default();
    judgement.warnings.extend(conf.into_iter().flat_map(|conf| signs_of_another_cluster(cib, conf)));
    judgement.add_support(cib, conf);
    let is_valid = cib.errors().is_empty();
    let cib = cib.upgraded();
    let status = Status::new(&cib, now);
    judgement.add_remote_nodes(&status);
    judgement.add(Verdict::NeedsAStop, check_handover(embedded(), &cib).obstacles);
    let has_state = status.nodes.iter().any(|node| node.online);
    // The actions of an engine that cannot run the cluster mean nothing.
    if has_state && is_valid && judgement.verdict != Verdict::NeedsPacemaker {
        judgement.add_state(&cib, &status, now)?;
    }
    judgement.unchecked = unchecked(&cib, conf, has_state);
    judgement.reasons.sort_by_key(|reason| std::cmp::Reverse(reason.verdict));
    Ok(judgement)
}

/// The verdict means nothing if the two files are not of one cluster.
fn signs_of_another_cluster(cib: &Cib, conf: &Conf) -> Vec<String> {
    let mut signs = Vec::new();
    if let (Some(of_conf), Some(of_cib)) = (conf.get("totem", "cluster_name"), cib.property("cluster-name"))
        && of_conf != of_cib
    {
        signs.push(format!("corosync.conf names the cluster '{of_conf}', and the CIB names '{of_cib}'"));
    }
    let settings = conf.settings();
    let has_common_node = members(cib).any(|name| settings.node(name).is_some());
    if !has_common_node && !settings.nodes.is_empty() && members(cib).next().is_some() {
        signs.push(
            "corosync.conf lists no node of the CIB by name; check that both files are of one cluster"
                .to_owned(),
        );
    }
    signs
}

fn embedded() -> &'static Capabilities {
    Capabilities::of(EngineKind::Embedded)
}

impl Judgement {
    fn add(&mut self, verdict: Verdict, texts: impl IntoIterator<Item = String>) {
        texts.into_iter().for_each(|text| self.push(Reason { verdict, resource: None, text }));
    }

    fn push(&mut self, reason: Reason) {
        if self.reasons.iter().all(|earlier| earlier.text != reason.text) {
            self.verdict = self.verdict.max(reason.verdict);
            self.reasons.push(reason);
        }
    }

    /// Adds what the embedded engine cannot run, even after a stop.
    fn add_support(&mut self, cib: &Cib, conf: Option<&Conf>) {
        let verdict = Verdict::NeedsPacemaker;
        for it in needs_pacemaker::all(cib) {
            let text = format!(
                "resource '{}': the embedded engine does not support {}",
                it.id,
                it.need.description()
            );
            self.push(Reason { verdict, resource: Some(it.id.to_owned()), text });
        }
        let mut findings = Findings::default();
        findings.check_settings(embedded(), cib, conf.unwrap_or(&Conf::new()));
        self.add(verdict, findings.obstacles);
        self.warnings.extend(findings.warnings);
        self.add(
            verdict,
            cib.errors().iter().map(|error| format!("the embedded engine rejects the CIB: {error}")),
        );
        let problems = conf.into_iter().flat_map(Conf::check);
        self.add(verdict, problems.filter(|it| it.severity == Severity::Error).map(|it| it.to_string()));
    }

    /// A remote node runs resources until the deletion of its connection has taken effect.
    fn add_remote_nodes(&mut self, status: &Status) {
        if self.reasons.iter().any(|reason| reason.resource.is_some()) {
            return;
        }
        for node in status.nodes.iter().filter(|node| matches!(node.kind, NodeKind::Remote | NodeKind::Guest))
        {
            if node.online || !node.resources.is_empty() {
                let text = format!("node '{}' is a remote or guest node that is still in use", node.name);
                self.add(Verdict::NeedsPacemaker, [text]);
            } else {
                self.warnings
                    .push(format!("The remote node '{}' has no connection, and stays offline", node.name));
            }
        }
    }

    /// Adds what the switch would do to the resources that ran when the CIB was saved.
    fn add_state(&mut self, cib: &Cib, status: &Status, now: i64) -> Result<(), String> {
        let planned =
            |copy: Cib| effects::of(&copy, now).map(|effects| planned_actions(&copy, &effects.text));
        let stop = Verdict::NeedsAStop;

        let mut frozen = cib.clone();
        set_maintenance(&mut frozen, Some("true"));
        let exempt = planned(shutting_down(frozen))?.into_iter().filter(|it| !it.starts_with("Shutdown"));
        self.add(stop, exempt.map(|action| format!("maintenance mode would not prevent: {action}")));

        let outdated = pending::resources(cib, &planned(pending::isolate(cib.clone()))?).into_iter();
        self.add(stop, outdated.map(|id| format!("resource '{id}' still runs as it was configured before")));

        // A start or a promotion interrupts nothing.
        let (starts, others): (Vec<_>, Vec<_>) = planned(without_failures(cib.clone()))?
            .into_iter()
            .partition(|action| action.starts_with("Start") || action.starts_with("Promote"));
        self.add(
            stop,
            others.iter().map(|action| format!("the embedded engine would take this action: {action}")),
        );
        if !starts.is_empty() {
            let text = "Some resources were not running or not promoted, and the embedded engine would start them. \
                        If that is still so, the switch needs --force";
            self.warnings.push(text.to_owned());
        }

        let held = leases(cib).into_iter();
        self.add(
            stop,
            held.map(|(id, _)| format!("ticket '{id}' is granted to this site; move it to another first")),
        );
        for node in status.nodes.iter().filter(|node| node.kind == NodeKind::Member && !node.online) {
            self.warnings
                .push(format!("Node '{}' was not online, and the switch needs all nodes", node.name));
        }
        Ok(())
    }
}

fn unchecked(cib: &Cib, conf: Option<&Conf>, has_state: bool) -> Vec<String> {
    let state = if has_state {
        "what has changed or failed since the CIB was saved"
    } else {
        "what runs, has failed or would move, because this CIB has no state; save it from the running cluster"
    };
    let lines = [
        conf.is_none()
            .then_some("the settings of corosync.conf, such as the quorum device; add --corosync_conf"),
        Some(state),
        cib.property("enable-acl")
            .is_some_and(boolean::is_true)
            .then_some("what ACLs hid from the user who saved the CIB"),
        Some(
            "whether programs outside the cluster's control use Corosync, such as a DLM that starts at boot",
        ),
        Some(
            "whether the nodes' agents, fence devices and secrets work, and their settings for sbd and systemd",
        ),
    ];
    lines.into_iter().flatten().map(str::to_owned).collect()
}

/// The CIB as it would be under an engine, for a prediction. What the engine cannot run has never run in it.
pub fn under(engine: EngineKind, mut cib: Cib) -> Cib {
    let section = cib.crm_config_mut();
    for set in Vec::from_iter(cib.children(section)) {
        nvpair::remove(&mut cib, set, DC_VERSION);
    }
    if engine == EngineKind::Pacemaker {
        return cib;
    }
    let set = super::bootstrap_set_mut(&mut cib, section);
    nvpair::set(&mut cib, set, DC_VERSION, concat!(env!("CARGO_PKG_VERSION"), "-rhapsody"));
    let unsupported = needs_pacemaker::all(&cib);
    let is_unsupported = |history: &Element| {
        let attribute = |name| cib.attr(*history, name).unwrap_or_default();
        let id = attribute("id").split(':').next();
        cib.name(*history) == "lrm_resource"
            && ((attribute("provider"), attribute("type")) == ("pacemaker", "remote")
                || unsupported.iter().any(|resource| Some(resource.id) == id))
    };
    let mut gone = Vec::new();
    for (node, state) in node_state::all(&cib) {
        if members(&cib).any(|member| member.eq_ignore_ascii_case(node)) {
            gone.extend(cib.descendants(state).filter(is_unsupported));
        } else {
            gone.push(state);
        }
    }
    gone.into_iter().for_each(|element| cib.remove(element));
    cib
}
