//! What is probed on a node, and what the results mean. A failed validation counts only where nothing else explains it.

use crate::Site;
use crate::services::{self, Names, Service};
use rhapsody_api::readiness::ResourceProblem;
use rhapsody_cib::digest::md5_hex;
use rhapsody_cib::{Cib, Element, Role, Values};
use rhapsody_fencing::devices;
use rhapsody_scheduler::config::{Agent, INFINITY, ResourceIdx};
use rhapsody_scheduler::lower::{self, Effect, Source};
use rhapsody_scheduler::observe::rc;
use rhapsody_scheduler::{Cluster, Input};
use std::collections::{BTreeMap, BTreeSet};

/// Agents that provide no files to what follows them.
const WITHOUT_FILES: [&str; 7] = ["IPaddr", "IPaddr2", "IPv6addr", "Dummy", "Stateful", "ping", "MailTo"];

/// A start that would fail.
pub struct Obstacle {
    pub rc: i32,
    pub text: String,
    pub fix: String,
}

#[derive(Default)]
pub struct Probes {
    /// By primitive and node.
    pub obstacles: BTreeMap<(String, String), Obstacle>,
    pub unknown: BTreeMap<(String, String), String>,
    /// The resources and devices that are as they were when they were probed.
    pub current: Names,
}

/// A digest of the agent and the parameters of each primitive.
pub fn definitions(cib: &Cib) -> BTreeMap<String, String> {
    let digest = |primitive: Element| {
        let kind = devices::kind(cib, primitive);
        let mut text: String =
            ["class", "provider", "type"].iter().filter_map(|name| cib.attr(kind, name)).collect();
        for set in [primitive, kind].into_iter().flat_map(|e| cib.children_named(e, "instance_attributes")) {
            let attributes = cib.descendants(set).flat_map(|e| cib.attrs(e)).collect::<BTreeSet<_>>();
            text.extend(attributes.into_iter().flat_map(|(name, value)| ["\0", name, "=", value]));
        }
        Some((cib.attr(primitive, "id")?.to_owned(), md5_hex(text.as_bytes())))
    };
    let all = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    all.filter(|e| cib.name(*e) == "primitive").filter_map(digest).collect()
}

/// A primitive as its agent would get it on one node.
pub struct Candidate {
    pub id: String,
    pub agent: Agent,
    pub parameters: Vec<(String, String)>,
    pub meta: Vec<(String, String)>,
    /// It is meant to run on one node at a time.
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
    let is_wanted = |&unit: &ResourceIdx| {
        let top = config.outermost(unit);
        services::name(config, unit).is_some()
            && config.bundle_of(unit).is_none()
            && config[unit].instance.unwrap_or(0) == 0
            && config[unit].target_role != Some(Role::Stopped)
            && facts.may_probe(unit, node)
            && admitted.contains(&top)
            && !banned.contains(&top)
    };
    let pairs =
        |values: &Values| values.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    let candidate = |unit: ResourceIdx| {
        let mut meta: Vec<(String, String)> = pairs(&config[unit].meta);
        meta.push(("on_node".to_owned(), config[node].name.to_string()));
        if let Some((_, clone)) = config.clone_of(unit) {
            let mut counts = vec![("clone", 0), ("clone-max", clone.max), ("clone-node-max", clone.node_max)];
            if clone.promotable {
                counts.extend(["promoted-max", "master-max"].map(|name| (name, clone.promoted_max)));
                counts.extend(
                    ["promoted-node-max", "master-node-max"].map(|name| (name, clone.promoted_node_max)),
                );
            }
            meta.extend(counts.into_iter().map(|(name, count)| (name.to_owned(), count.to_string())));
            meta.push(("globally-unique".to_owned(), config[unit].unique.to_string()));
        }
        Some(Candidate {
            id: config[unit].name.to_string(),
            agent: config[unit].agent()?.clone(),
            parameters: pairs(&config.parameters(&input, unit, Some(&cluster.observed[node].attributes))),
            meta,
            is_single: config.clone_of(unit).is_none(),
        })
    };
    config.units().filter(is_wanted).filter_map(candidate).collect()
}

impl Probes {
    pub fn new(cib: &Cib, cluster: &Cluster, site: &Site) -> Probes {
        let Some(evidence) = &site.evidence else { return Probes::default() };
        let current =
            definitions(cib).into_iter().filter(|(id, now)| evidence.definitions.get(id) == Some(now));
        let mut probes = Probes { current: current.map(|(id, _)| id).collect(), ..Probes::default() };
        let running = services::running(cluster, |_, _| true);
        let reading = Reading { cib, cluster, site, running: &running };
        for (node, found) in &evidence.nodes {
            for (id, problem) in found.resources.iter().filter(|(id, _)| probes.current.contains(*id)) {
                let key = (id.clone(), node.clone());
                match reading.judge(id, node, problem) {
                    Ok(obstacle) => drop(probes.obstacles.insert(key, obstacle)),
                    Err(why) => drop(probes.unknown.insert(key, why)),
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

struct Reading<'a> {
    cib: &'a Cib,
    cluster: &'a Cluster,
    site: &'a Site,
    running: &'a BTreeMap<String, Service>,
}

impl Reading<'_> {
    /// An error says why the problem proves nothing.
    fn judge(&self, id: &str, node: &str, problem: &ResourceProblem) -> Result<Obstacle, String> {
        let (obstacle, is_missing) = match problem {
            ResourceProblem::Unknown { text } => return Err(text.clone()),
            ResourceProblem::Missing { text, fix } => {
                (Obstacle { rc: rc::NOT_INSTALLED, text: text.clone(), fix: fix.clone() }, true)
            }
            ResourceProblem::Invalid { rc, text } => {
                let fix = format!("correct that on {node}; 'rhapsody cluster check' validates it again");
                (Obstacle { rc: *rc, text: format!("its agent's validation fails: {text}"), fix }, false)
            }
        };
        let mut active = self.running.get(id).into_iter().flat_map(|service| &service.nodes);
        if let Some(host) = active.find(|host| {
            self.site
                .probed(host)
                .is_some_and(|it| matches!(it.resources.get(id), Some(ResourceProblem::Invalid { .. })))
        }) && !is_missing
        {
            return Err(format!("{}, as it does on {host}, where it runs", obstacle.text));
        }
        match self.provider(id, node, &obstacle.text).filter(|_| !is_missing) {
            Some(provider) => {
                Err(format!("{}; it may need {provider}, which is not active there", obstacle.text))
            }
            None => Ok(obstacle),
        }
    }

    /// A resource that starts before this one, does not run on the node, and might bring what is lacking.
    fn provider(&self, id: &str, node: &str, complaint: &str) -> Option<String> {
        let config = &self.cluster.config;
        let input = Input::new(self.cib, self.cluster.now);
        let may_provide = |unit: &ResourceIdx| {
            let Some(agent) = config[*unit].agent() else { return false };
            let service = self.running.get(config[*unit].name.as_str());
            let is_ready = service.is_some_and(|it| match config.is_promotable(*unit) {
                true => it.promoted.contains(node),
                false => it.nodes.contains(node),
            });
            let is_named = || {
                let parameters = config.parameters(&input, *unit, None);
                let is_about_address = agent.name.starts_with("IP") && complaint.contains("address");
                is_about_address
                    || parameters.values().any(|value| value.len() > 4 && complaint.contains(value.as_str()))
            };
            !is_ready && (!WITHOUT_FILES.contains(&agent.name.as_str()) || is_named())
        };
        let unit = self.predecessors(config.resource_or_instance(id)?).into_iter().find(may_provide)?;
        Some(config[unit].name.to_string())
    }

    /// The units that groups, orders and colocations put before a unit, however many lie between.
    fn predecessors(&self, unit: ResourceIdx) -> Vec<ResourceIdx> {
        let config = &self.cluster.config;
        let edges = self.edges();
        let mut found = vec![unit];
        let mut next = 0;
        while let Some(&unit) = found.get(next) {
            let lineage: Vec<&str> = config.lineage(unit).map(|rsc| config[rsc].name.as_str()).collect();
            let group = config[unit].parent.filter(|&parent| config[parent].as_group().is_some());
            let members = group.into_iter().flat_map(|group| config[group].children.iter().copied());
            let named = edges.iter().filter(|(_, then)| lineage.contains(then));
            let named = named.filter_map(|(first, _)| config.resource_or_instance(first));
            for earlier in
                members.take_while(|&member| member != unit).chain(named.flat_map(|rsc| config.units_of(rsc)))
            {
                if !found.contains(&earlier) {
                    found.push(earlier);
                }
            }
            next += 1;
        }
        found.split_off(1)
    }

    /// Pairs of ids, the earlier first. In a colocation set, each counts as earlier than all others.
    fn edges(&self) -> Vec<(&str, &str)> {
        let (cib, config) = (self.cib, &self.cluster.config);
        let expand = |id| match config.listed_under(id) {
            Some(listed) => listed.iter().map(|id| id.as_str()).collect(),
            None => vec![id],
        };
        let mut edges = Vec::new();
        for constraint in cib.constraints().into_iter().flat_map(|section| cib.children(section)) {
            let (attributes, is_order) = match cib.name(constraint) {
                "rsc_order" => (["first", "then"], true),
                "rsc_colocation" => (["with-rsc", "rsc"], false),
                _ => continue,
            };
            let in_sets = cib.descendants(constraint).filter(|e| cib.name(*e) == "resource_ref");
            let in_sets: Vec<&str> = in_sets.filter_map(|e| cib.attr(e, "id")).collect();
            let is_directed = is_order || in_sets.is_empty();
            let ids = attributes.into_iter().filter_map(|name| cib.attr(constraint, name)).chain(in_sets);
            let ids: Vec<&str> = ids.flat_map(expand).collect();
            for (at, &first) in ids.iter().enumerate() {
                edges.extend(ids[if is_directed { at + 1 } else { 0 }..].iter().map(|&then| (first, then)));
            }
        }
        edges
    }
}
