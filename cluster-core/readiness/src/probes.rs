//! Selects the resources to probe on a node, and interprets the results. A failed validation counts only if nothing
//! else explains it.

use crate::Site;
use crate::relations::Relations;
use crate::services::{self, Names, Service};
use crate::validation::{Explains, explains};
use rhapsody_api::readiness::ResourceProblem;
use rhapsody_cib::digest::md5_hex;
use rhapsody_cib::{Cib, Element, Role, Values};
use rhapsody_fencing::devices;
use rhapsody_scheduler::config::{Agent, INFINITY, ResourceIdx};
use rhapsody_scheduler::lower::{self, Effect, Source};
use rhapsody_scheduler::observe::rc;
use rhapsody_scheduler::{Cluster, Input};
use std::collections::{BTreeMap, BTreeSet};

/// The prefix of the text of [`ResourceProblem::Missing`] if the missing item is an agent.
const MISSING_AGENT: &str = "the agent ocf:";

/// A start that would fail.
pub struct Obstacle {
    pub rc: i32,
    pub text: String,
    pub fix: String,
    /// The stop that follows the failed start fails too.
    pub fails_to_stop: bool,
}

/// The results of the probes that still apply to the current configuration.
#[derive(Default)]
pub struct Probes {
    /// Keyed by primitive and node.
    pub obstacles: BTreeMap<(String, String), Obstacle>,
    /// Why a probe was inconclusive, by primitive and node.
    pub unknown: BTreeMap<(String, String), String>,
    /// The resources and devices whose definitions have not changed since the probes.
    pub current: Names,
    /// The resources and devices that are new or changed since the probes.
    pub changed: Names,
}

/// A digest of the agent and the parameters of each primitive, and of whether it is disabled.
pub fn definitions(cib: &Cib) -> BTreeMap<String, String> {
    let digest = |primitive: Element| {
        let kind = devices::kind(cib, primitive);
        let mut text: String =
            ["class", "provider", "type"].iter().filter_map(|name| cib.attr(kind, name)).collect();
        for set in [primitive, kind].into_iter().flat_map(|e| cib.children_named(e, "instance_attributes")) {
            let attributes = cib.descendants(set).flat_map(|e| cib.attrs(e)).collect::<BTreeSet<_>>();
            text.extend(attributes.into_iter().flat_map(|(name, value)| ["\0", name, "=", value]));
        }
        // A disabled resource is not probed, so the results must not count once it is enabled.
        let lineage = std::iter::successors(Some(primitive), |e| cib.parent(*e));
        let pairs =
            lineage.flat_map(|e| cib.children_named(e, "meta_attributes")).flat_map(|set| cib.children(set));
        let mut roles = pairs
            .filter(|e| cib.attr(*e, "name") == Some("target-role"))
            .filter_map(|e| cib.attr(e, "value"));
        if roles.any(|role| role.eq_ignore_ascii_case("stopped")) {
            text.push_str("\0disabled");
        }
        Some((cib.attr(primitive, "id")?.to_owned(), md5_hex(text.as_bytes())))
    };
    let elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    elements.filter(|e| cib.name(*e) == "primitive").filter_map(digest).collect()
}

/// A primitive to probe, with the parameters that its agent would get on one node.
pub struct Candidate {
    pub id: String,
    pub agent: Agent,
    pub parameters: Vec<(String, String)>,
    /// The meta-attributes that the agent would get, without their `CRM_meta_` prefix.
    pub meta: Vec<(String, String)>,
    /// The primitive is not cloned, so it is meant to run on one node at a time.
    pub is_single: bool,
}

/// The primitives to probe on a node: those that are enabled, and that no permanent constraint keeps away.
pub fn candidates(cib: &Cib, node: &str, now: i64) -> Vec<Candidate> {
    let cib = cib.upgraded();
    let input = Input::new(&cib, now);
    let cluster = Cluster::read(&input);
    let Some(node) = cluster.config.node(node) else { return Vec::new() };
    let (config, facts) = (&cluster.config, lower::placement_facts(&input, &cluster));
    let (mut admitted, mut banned) = (BTreeSet::new(), BTreeSet::new());
    for preference in facts.preferences.iter().filter(|preference| preference.effect == Effect::Admit) {
        let Some(&(_, score)) = preference.scores.iter().find(|(at, _)| *at == node) else { continue };
        admitted.insert(config.outermost(preference.resource));
        if matches!(&preference.source, Source::Location { id, rule: None } if score <= -INFINITY && !id.starts_with("cli-"))
        {
            banned.insert(config.outermost(preference.resource));
        }
    }
    let is_probed = |&primitive: &ResourceIdx| {
        let top = config.outermost(primitive);
        services::name(config, primitive).is_some()
            && config.bundle_of(primitive).is_none()
            && config[primitive].instance.unwrap_or(0) == 0
            && config[primitive].target_role != Some(Role::Stopped)
            && facts.may_probe(primitive, node)
            && admitted.contains(&top)
            && !banned.contains(&top)
    };
    let to_pairs =
        |values: &Values| values.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    let candidate = |primitive: ResourceIdx| {
        let mut meta: Vec<(String, String)> = to_pairs(&config[primitive].meta);
        meta.push(("on_node".to_owned(), config[node].name.to_string()));
        if let Some((_, clone)) = config.clone_of(primitive) {
            let mut counts = vec![("clone", 0), ("clone-max", clone.max), ("clone-node-max", clone.node_max)];
            if clone.promotable {
                counts.extend(["promoted-max", "master-max"].map(|name| (name, clone.promoted_max)));
                counts.extend(
                    ["promoted-node-max", "master-node-max"].map(|name| (name, clone.promoted_node_max)),
                );
            }
            meta.extend(counts.into_iter().map(|(name, count)| (name.to_owned(), count.to_string())));
            meta.push(("globally-unique".to_owned(), config[primitive].unique.to_string()));
        }
        Some(Candidate {
            id: config[primitive].name.to_string(),
            agent: config[primitive].agent()?.clone(),
            parameters: to_pairs(&config.parameters(
                &input,
                primitive,
                Some(&cluster.observed[node].attributes),
            )),
            meta,
            is_single: config.clone_of(primitive).is_none(),
        })
    };
    config.units().filter(is_probed).filter_map(candidate).collect()
}

impl Probes {
    pub fn new(cib: &Cib, cluster: &Cluster, site: &Site) -> Probes {
        let Some(evidence) = &site.evidence else { return Probes::default() };
        let mut probes = Probes::default();
        for (id, digest) in definitions(cib) {
            let is_current = evidence.definitions.get(&id) == Some(&digest);
            if is_current { &mut probes.current } else { &mut probes.changed }.insert(id);
        }
        let running = services::running(cluster, |_, _| true);
        let (input, relations) = (Input::new(cib, cluster.now), Relations::new(cib, &cluster.config));
        let interpreter =
            Interpreter { input: &input, relations: &relations, cluster, site, running: &running };
        for (node, probed) in &evidence.nodes {
            for (id, problem) in probed.resources.iter().filter(|(id, _)| probes.current.contains(*id)) {
                let key = (id.clone(), node.clone());
                match interpreter.interpret(id, node, problem) {
                    Interpretation::Fails(obstacle) => drop(probes.obstacles.insert(key, obstacle)),
                    Interpretation::ProvesNothing(_) if site.alike.contains(&key) => {}
                    Interpretation::ProvesNothing(why) | Interpretation::MayFail(why) => {
                        drop(probes.unknown.insert(key, why))
                    }
                }
            }
        }
        probes
    }

    pub fn obstacle(&self, resource: &str, node: &str) -> Option<&Obstacle> {
        if self.obstacles.is_empty() {
            None
        } else {
            self.obstacles.get(&(resource.to_owned(), node.to_owned()))
        }
    }
}

/// The meaning of a problem that a probe has reported for a resource on a node.
enum Interpretation {
    Fails(Obstacle),
    /// Only a real start can show whether it works.
    MayFail(String),
    /// The validation is inconclusive, so the comparison with the active node decides.
    ProvesNothing(String),
}

struct Interpreter<'a> {
    input: &'a Input<'a>,
    relations: &'a Relations<'a>,
    cluster: &'a Cluster,
    site: &'a Site,
    running: &'a BTreeMap<String, Service>,
}

impl Interpreter<'_> {
    fn interpret(&self, id: &str, node: &str, problem: &ResourceProblem) -> Interpretation {
        let (rc, error) = match problem {
            ResourceProblem::Unknown { text } => return Interpretation::ProvesNothing(text.clone()),
            ResourceProblem::Missing { text, fix } => {
                let (fails_to_stop, text, fix) = (text.starts_with(MISSING_AGENT), text.clone(), fix.clone());
                return Interpretation::Fails(Obstacle { rc: rc::NOT_INSTALLED, text, fix, fails_to_stop });
            }
            ResourceProblem::Invalid { rc, text } => (*rc, text),
        };
        let text = format!("its agent's validation fails: {error}");
        let has_same_error = |host: &&String| {
            matches!(self.site.probed(host).and_then(|probed| probed.resources.get(id)),
                Some(ResourceProblem::Invalid { text, .. }) if normalized(text, host) == normalized(error, node))
        };
        if let Some(host) = self.running.get(id).and_then(|service| service.nodes.iter().find(has_same_error))
        {
            return Interpretation::ProvesNothing(format!("{text}, as it does on {host}, where it runs"));
        }
        match self.provider(id, node, error) {
            Some((Explains::Yes, provider)) => Interpretation::ProvesNothing(format!(
                "{text}; it needs {provider}, which is not active there"
            )),
            Some((Explains::Perhaps, provider)) => {
                Interpretation::MayFail(format!("{text}; it may need {provider}, which is not active there"))
            }
            Some((Explains::No, _)) | None => {
                let fix = format!("correct that on {node}; 'rhapsody cluster check' validates it again");
                Interpretation::Fails(Obstacle { rc, text, fix, fails_to_stop: false })
            }
        }
    }

    /// The resource that best explains the validation error, among those that start before this one and do not run on
    /// the node.
    fn provider(&self, id: &str, node: &str, error: &str) -> Option<(Explains, &str)> {
        let config = &self.cluster.config;
        let failed = config.resource_or_instance(id)?;
        let rate = |primitive: ResourceIdx| {
            let name = config[primitive].name.as_str();
            let is_active_there =
                self.running.get(name).is_some_and(|service| match config.is_promotable(primitive) {
                    true => service.promoted.contains(node),
                    false => service.nodes.contains(node),
                });
            let (agent, parameters) =
                (config[primitive].agent()?, config.parameters(self.input, primitive, None));
            let certainty = explains(agent, &parameters, config[failed].agent()?, error);
            (!is_active_there).then_some((certainty, name))
        };
        self.relations.predecessors(failed).into_iter().filter_map(rate).max()
    }
}

/// A validation error without the node's name, times and process ids.
fn normalized(error: &str, node: &str) -> String {
    error.replace(node, "").replace(|c: char| c.is_ascii_digit(), "")
}
