//! Builds corosync.conf for a new cluster, in the layout that pcs writes.

use crate::settings::{SECURE_CIPHER, SECURE_HASH};
use crate::{Conf, Section, Transport, defaults};

/// Options by name, as the user gave them.
pub type Options = Vec<(String, String)>;

/// A node of the new cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetupNode {
    pub name: String,
    /// The addresses of links 0, 1 and so on.
    pub addresses: Vec<String>,
}

/// The validated arguments of `cluster setup`. Options have pcs's names, such as `link_priority` and `cipher`.
#[derive(Debug, Clone, Default)]
pub struct Setup {
    pub cluster_name: String,
    pub cluster_uuid: Option<String>,
    pub transport: Transport,
    pub nodes: Vec<SetupNode>,
    pub totem: Options,
    /// Written to the section `totem` under the same names.
    pub transport_options: Options,
    /// Written to the section `totem` with the prefix `knet_compression_`.
    pub compression: Options,
    /// Written to the section `totem` with the prefix `crypto_`.
    pub crypto: Options,
    pub quorum: Options,
    /// The options of each link that the user specified. Links without `linknumber` are numbered by position, from 0.
    pub links: Vec<Options>,
    /// Write our own [defaults] of `token` and `token_coefficient`, unless the user gave others.
    pub short_token: bool,
}

/// The link options whose keys in corosync.conf have the prefix `knet_`.
const KNET_LINK_OPTIONS: [&str; 6] =
    ["link_priority", "ping_interval", "ping_precision", "ping_timeout", "pong_count", "transport"];

/// The key in corosync.conf for a link option with pcs's name.
pub fn link_key(transport: Transport, option: &str) -> String {
    let has_prefix = transport == Transport::Knet && KNET_LINK_OPTIONS.contains(&option);
    if has_prefix { format!("knet_{option}") } else { option.to_owned() }
}

impl Setup {
    /// Builds the file. Node ids are assigned in the order of `nodes`, from 1.
    pub fn build(&self) -> Conf {
        let mut conf = Conf::new();
        self.fill_totem(conf.root_mut().add_section("totem"));
        self.fill_nodelist(conf.root_mut().add_section("nodelist"));
        self.fill_quorum(conf.root_mut().add_section("quorum"));
        fill_logging(conf.root_mut().add_section("logging"));
        conf
    }

    fn fill_totem(&self, totem: &mut Section) {
        totem.set("version", "2");
        totem.set("cluster_name", &self.cluster_name);
        if let Some(uuid) = &self.cluster_uuid {
            totem.set("cluster_uuid", uuid);
        }
        totem.set("transport", self.transport.as_str());
        set_sorted(totem, "", &self.totem_with_defaults());
        set_sorted(totem, "", &self.transport_options);
        set_sorted(totem, "knet_compression_", &self.compression);
        set_sorted(totem, "crypto_", &self.crypto_with_defaults());
        for (number, options) in self.numbered_links() {
            self.fill_interface(totem.add_section("interface"), number, options);
        }
    }

    fn totem_with_defaults(&self) -> Options {
        let mut options = self.totem.clone();
        if self.short_token && value_of(&options, "token").is_none() {
            add_default(&mut options, "token", &defaults::SETUP_TOKEN_MS.to_string());
            add_default(&mut options, "token_coefficient", &defaults::SETUP_TOKEN_COEFFICIENT_MS.to_string());
        }
        options
    }

    /// With knet, setting only the cipher or only the hash does not turn the other one off. The exception is
    /// `hash=none`, because a cipher needs a hash.
    fn crypto_with_defaults(&self) -> Options {
        let mut options = self.crypto.clone();
        if self.transport == Transport::Knet {
            let cipher = if is_set_to(&options, "hash", "none") { "none" } else { SECURE_CIPHER };
            add_default(&mut options, "cipher", cipher);
            add_default(&mut options, "hash", SECURE_HASH);
        }
        options
    }

    /// The options of each link with its number, sorted by that.
    fn numbered_links(&self) -> Vec<(usize, &Options)> {
        let mut links: Vec<(usize, &Options)> = Vec::new();
        for (position, options) in self.links.iter().enumerate() {
            let number = value_of(options, "linknumber").and_then(|number| number.parse().ok());
            links.push((number.unwrap_or(position), options));
        }
        links.sort_by_key(|(number, _)| *number);
        links
    }

    fn fill_interface(&self, interface: &mut Section, number: usize, options: &Options) {
        let mut renamed: Options = Vec::new();
        for (key, value) in options.iter().filter(|(key, _)| key != "linknumber") {
            // pcs takes 0 or 1 for `broadcast`, while corosync.conf has `yes` or no such line.
            let value = match (key.as_str(), value.as_str()) {
                ("broadcast", "1") => "yes",
                ("broadcast", "0") => continue,
                (_, value) => value,
            };
            renamed.push((link_key(self.transport, key), value.to_owned()));
        }
        renamed.push(("linknumber".into(), number.to_string()));
        set_sorted(interface, "", &renamed);
    }

    fn fill_nodelist(&self, nodelist: &mut Section) {
        for (index, node) in self.nodes.iter().enumerate() {
            let entry = nodelist.add_section("node");
            for (link, address) in node.addresses.iter().enumerate() {
                entry.set(&format!("ring{link}_addr"), address);
            }
            entry.set("name", &node.name);
            entry.set("nodeid", &(index + 1).to_string());
        }
    }

    fn fill_quorum(&self, quorum: &mut Section) {
        quorum.set("provider", "corosync_votequorum");
        if self.nodes.len() == 2 && !is_set_to(&self.quorum, "auto_tie_breaker", "1") {
            quorum.set("two_node", "1");
        }
        set_sorted(quorum, "", &self.quorum);
    }
}

fn fill_logging(logging: &mut Section) {
    logging.set("to_logfile", "yes");
    logging.set("logfile", "/var/log/corosync/corosync.log");
    logging.set("to_syslog", "yes");
    logging.set("timestamp", "on");
}

fn value_of<'a>(options: &'a Options, name: &str) -> Option<&'a str> {
    options.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
}

fn is_set_to(options: &Options, name: &str, expected: &str) -> bool {
    options.iter().any(|(key, value)| key == name && value == expected)
}

/// Adds an option, unless the user gave it.
fn add_default(options: &mut Options, name: &str, value: &str) {
    if value_of(options, name).is_none() {
        options.push((name.to_owned(), value.to_owned()));
    }
}

/// Sets the options in alphabetical order, with `prefix` before each key. Options with an empty value are skipped.
fn set_sorted(section: &mut Section, prefix: &str, options: &Options) {
    let mut options: Vec<&(String, String)> = options.iter().filter(|(_, value)| !value.is_empty()).collect();
    options.sort();
    for (key, value) in options {
        section.set(&format!("{prefix}{key}"), value);
    }
}
