//! Finds the resources that start before a resource, and what they may provide on a node.

use rhapsody_cib::{Cib, Values};
use rhapsody_scheduler::config::{Agent, Config, ResourceIdx};
use std::collections::BTreeMap;

/// Agents that provide no files, devices or interfaces to later resources.
const PROVIDE_NOTHING: [&str; 15] = [
    "Dummy",
    "Stateful",
    "ping",
    "MailTo",
    "Delay",
    "attribute",
    "apache",
    "nginx",
    "galera",
    "mariadb",
    "mysql",
    "pgsql",
    "pgsqlms",
    "redis",
    "ethmonitor",
];

pub fn is_address(agent: &Agent) -> bool {
    ["IPaddr", "IPaddr2", "IPv6addr"].contains(&agent.name.as_str())
}

pub fn is_mount(agent: &Agent) -> bool {
    agent.name == "Filesystem" || agent.name.ends_with(".mount")
}

/// The mount point or symbolic link that a resource creates.
pub fn moving_path(agent: &Agent, parameters: &Values) -> Option<String> {
    let parameter = |name: &str| parameters.get(name).map(|value| value.to_string());
    match agent.name.as_str() {
        "Filesystem" => parameter("directory"),
        "symlink" => parameter("link"),
        name => {
            // The name of a systemd mount unit is its escaped path.
            name.strip_suffix(".mount")
                .map(|escaped| format!("/{}", escaped.replace('-', "/").replace("\\x2d", "-")))
        }
    }
}

/// Whether later resources may depend on files, devices or interfaces that this agent creates.
pub fn may_provide_files(agent: &Agent) -> bool {
    !is_address(agent) && !PROVIDE_NOTHING.contains(&agent.name.as_str())
}

/// The start order that the constraints imply.
pub struct Relations<'a> {
    config: &'a Config,
    /// For each id, the ids that orders and colocations put directly before it.
    earlier: BTreeMap<&'a str, Vec<&'a str>>,
}

impl<'a> Relations<'a> {
    /// Each member of a colocation set counts as earlier than all other members.
    pub fn new(cib: &'a Cib, config: &'a Config) -> Relations<'a> {
        let expand = |id| match config.listed_under(id) {
            Some(listed) => listed.iter().map(|id| id.as_str()).collect(),
            None => vec![id],
        };
        let mut earlier: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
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
            for (at, &then) in ids.iter().enumerate() {
                earlier.entry(then).or_default().extend(&ids[..if is_directed { at } else { ids.len() }]);
            }
        }
        Relations { config, earlier }
    }

    /// The primitives that groups, orders and colocations put before `primitive`, directly or indirectly.
    pub fn predecessors(&self, primitive: ResourceIdx) -> Vec<ResourceIdx> {
        let config = self.config;
        let mut reached = vec![primitive];
        let mut next = 0;
        while let Some(&primitive) = reached.get(next) {
            let group = config[primitive].parent.filter(|&parent| config[parent].as_group().is_some());
            let members = group.into_iter().flat_map(|group| config[group].children.iter().copied());
            let named =
                config.lineage(primitive).filter_map(|rsc| self.earlier.get(config[rsc].name.as_str()));
            let named = named.flatten().filter_map(|first| config.resource_or_instance(first));
            for earlier in members
                .take_while(|&member| member != primitive)
                .chain(named.flat_map(|rsc| config.units_of(rsc)))
            {
                if !reached.contains(&earlier) {
                    reached.push(earlier);
                }
            }
            next += 1;
        }
        reached.split_off(1)
    }
}
