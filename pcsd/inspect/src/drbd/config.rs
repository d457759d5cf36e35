//! What the output of `drbdadm dump all` says about each resource, in DRBD 8.4 and 9. No secret is kept.

use super::syntax::{self, Statement, Token};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The options for a split brain, each with the values that drop no write. `consensus` follows the first option.
const AFTER_SPLIT: [(&str, &[&str]); 3] = [
    ("after-sb-0pri", &["disconnect", "discard-zero-changes"]),
    ("after-sb-1pri", &["disconnect", "consensus"]),
    ("after-sb-2pri", &["disconnect"]),
];

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Config {
    pub resources: BTreeMap<String, Resource>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Resource {
    pub hosts: Vec<Host>,
    pub ports: BTreeSet<u16>,
    /// What is missing for a stale copy to be barred, if DRBD has neither fencing nor a quorum.
    pub lack_of_fencing: Option<String>,
    /// Whether a quorum protects it, and no fence handler runs.
    pub has_only_quorum: bool,
    /// The settings that can drop an acknowledged write, as they are written.
    pub discarding: BTreeSet<String>,
    /// The value of `quorum`, if it needs every host.
    pub quorum_of_all: Option<String>,
    /// The shell commands of the handlers, if a policy has DRBD run them. They stay on their node.
    #[serde(skip)]
    pub fence_command: Option<String>,
    #[serde(skip)]
    pub unfence_commands: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Host {
    /// A floating host has none.
    pub names: Vec<String>,
    pub volumes: Vec<Volume>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Volume {
    pub minor: Option<u32>,
    /// A client has none.
    pub disk: Option<String>,
    /// It is `None` if the metadata are internal.
    pub metadata_disk: Option<String>,
}

impl Config {
    /// An error completes a sentence about the text.
    pub fn parse(text: &str) -> Result<Config, &'static str> {
        let (all, none) = (syntax::parse(text)?, Statement::default());
        if all.children().iter().any(|it| !matches!(it.keyword(), "global" | "common" | "resource")) {
            return Err("has an unknown section");
        }
        let common = all.sections("common").next().unwrap_or(&none);
        let mut resources = BTreeMap::new();
        for section in all.sections("resource") {
            let [name] = section.arguments() else { return Err("has a resource without a name") };
            if resources.insert(name.clone(), Resource::read(section, common)).is_some() {
                return Err("has a resource twice");
            }
        }
        Ok(Config { resources })
    }
}

impl Resource {
    fn read(resource: &Statement, common: &Statement) -> Resource {
        let is_host = |it: &&Statement| matches!(it.keyword(), "on" | "floating" | "stacked-on-top-of");
        let hosts: Vec<Host> =
            resource.children().iter().filter(is_host).map(|it| Host::read(it, resource)).collect();
        let addresses = resource
            .descendants()
            .into_iter()
            .filter(|it| matches!(it.keyword(), "address" | "floating" | "host"));
        let ports = addresses.filter_map(|it| it.arguments().last()?.rsplit(':').next()?.parse().ok());
        let options = Options { resource, common };
        let quorum = options.inherited("options", "quorum").unwrap_or_default();
        let votes = match &*quorum {
            "majority" => hosts.len() / 2 + 1,
            "all" => hosts.len(),
            number => number.parse().unwrap_or(0),
        };
        let has_quorum = votes > hosts.len() / 2;

        // Version 8.4 has the policy in `disk`, and version 9 in `net`.
        let mut policies = options.all("net", "fencing");
        if policies.iter().all(Option::is_none) {
            policies = options.all("disk", "fencing");
        }
        let has_policy =
            policies.iter().all(|it| matches!(it.as_deref(), Some("resource-only" | "resource-and-stonith")));
        let handler = |event: &str| options.inherited("handlers", event).filter(|it| !it.trim().is_empty());
        let has_handler = handler("fence-peer").is_some();
        let lack = match (has_policy, has_handler) {
            (true, true) => None,
            (true, false) => Some("a fence-peer handler"),
            (false, true) => Some("a fencing policy"),
            (false, false) => Some("a fencing policy and a fence-peer handler"),
        };

        let mut discarding = BTreeSet::new();
        if !has_quorum && policies.iter().flatten().any(|policy| policy == "resource-only") {
            discarding.insert("fencing resource-only".to_owned());
        }
        for (option, harmless) in AFTER_SPLIT.into_iter().chain([("protocol", &["C", "c"][..])]) {
            let values = options.all("net", option).into_iter().flatten();
            discarding.extend(
                values.filter(|value| !harmless.contains(&&**value)).map(|value| format!("{option} {value}")),
            );
        }
        Resource {
            ports: ports.collect(),
            quorum_of_all: (hosts.len() > 1 && votes >= hosts.len()).then_some(quorum),
            fence_command: handler("fence-peer").filter(|_| has_policy),
            unfence_commands: ["unfence-peer", "after-resync-target"]
                .into_iter()
                .filter_map(handler)
                .collect(),
            hosts,
            has_only_quorum: has_quorum && !has_handler,
            lack_of_fencing: lack.filter(|_| !has_quorum).map(str::to_owned),
            discarding,
        }
    }

    pub fn host(&self, name: &str) -> Option<&Host> {
        self.hosts.iter().find(|host| host.names.iter().any(|known| known == name))
    }
}

/// The places in which an option of a resource can be set.
struct Options<'a> {
    resource: &'a Statement,
    common: &'a Statement,
}

impl Options<'_> {
    fn inherited(&self, section: &str, name: &str) -> Option<String> {
        self.resource.option(section, name).or_else(|| self.common.option(section, name))
    }

    /// The value for each connection, or for each volume of each host.
    fn all(&self, section: &str, name: &str) -> Vec<Option<String>> {
        let kinds: &[&[&str]] =
            if section == "net" { &[&["connection", "connection-mesh"]] } else { &[&["volume"], &["on"]] };
        let (inner, inherited) = (self.resource.descendants(), self.inherited(section, name));
        let values = |keywords: &&[&str]| -> Vec<Option<String>> {
            let scopes = inner.iter().filter(|scope| keywords.contains(&scope.keyword()));
            scopes.map(|scope| scope.option(section, name).or(inherited.clone())).collect()
        };
        kinds.iter().map(values).find(|found| !found.is_empty()).unwrap_or(vec![inherited.clone()])
    }
}

impl Host {
    /// Version 9 prints what the hosts have in common only once, in the resource.
    fn read(host: &Statement, resource: &Statement) -> Host {
        let numbers: BTreeSet<&[String]> =
            host.sections("volume").chain(resource.sections("volume")).map(Statement::arguments).collect();
        let volume = |number: &[String]| {
            let scopes = host.sections("volume").chain(resource.sections("volume"));
            Volume::read(&scopes.filter(|scope| scope.arguments() == number).collect::<Vec<_>>())
        };
        let volumes = if numbers.is_empty() {
            vec![Volume::read(&[host, resource])]
        } else {
            numbers.into_iter().map(volume).collect()
        };
        Host { names: if host.keyword() == "on" { host.arguments().to_vec() } else { Vec::new() }, volumes }
    }
}

impl Volume {
    /// The first scope that has a setting decides.
    fn read(scopes: &[&Statement]) -> Volume {
        let setting = |keyword: &str| scopes.iter().find_map(|scope| scope.setting(keyword));
        let path = |keyword: &str| setting(keyword)?.first().filter(|word| word.starts_with('/')).cloned();
        let device = setting("device").and_then(<[String]>::last);
        Volume {
            minor: device.and_then(|word| word.trim_start_matches("/dev/drbd").parse().ok()),
            disk: path("disk"),
            metadata_disk: path("meta-disk").or_else(|| path("flexible-meta-disk")),
        }
    }
}

/// The shared secrets in a dump or a file, also in one that is not valid.
pub fn secrets(text: &str) -> Vec<String> {
    let secret = |pair: &[Token]| match pair {
        [Token::Word(keyword), Token::Word(secret)] if keyword == "shared-secret" => Some(secret.clone()),
        _ => None,
    };
    syntax::tokens(text).windows(2).filter_map(secret).collect()
}

/// Whether a file, valid or not, seems to define a resource.
pub fn has_resource(text: &str) -> bool {
    syntax::tokens(text).contains(&Token::Word("resource".to_owned()))
}
