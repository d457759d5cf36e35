//! Converts a file that uses node discovery into one that lists the discovered nodes.

use crate::discovery::FOUND;
use crate::settings::{default_port, parse_bool};
use crate::support::is_legacy;
use crate::{Callers, Conf, Found, Search, Section, Transport};

/// Totem options that are not copied to the generated file, because the nodelist replaces them or they are set again.
const REPLACED_TOTEM_OPTIONS: [&str; 8] = [
    "version",
    "cluster_name",
    "transport",
    "crypto_cipher",
    "crypto_hash",
    "secauth",
    "nodeid",
    "clear_node_high_bit",
];
/// The top-level sections that are copied as they are.
const COPIED_SECTIONS: [&str; 6] = ["quorum", "logging", "system", "resources", "uidgid", "qb"];

/// Returns the effective corosync.conf: `text`, with the discovered nodes added if it uses discovery. The result does not
/// mark its nodelist as generated, so the caller may write it to disk as an ordinary file.
///
/// `stored_list` is the text that [`Found::to_text`] wrote. If it is absent or malformed, no node counts as discovered
/// and `text` is returned unchanged. So is a `text` with a syntax error, which the caller sees when it parses the result.
pub fn in_force(text: String, stored_list: Option<&str>) -> String {
    let Some(discovered) = stored_list.and_then(parse_stored_list) else { return text };
    let Ok(conf) = Conf::parse(&text) else { return text };
    if conf.name_search().is_some() {
        // Unlike `with_found`, this keeps the entries that have no name yet, so that an edit cannot lose them.
        return conf.with_names(&discovered).canonical();
    }
    if conf.searches().is_empty() {
        return text;
    }
    let mut converted = conf.with_found(&discovered);
    converted.remove("nodelist", FOUND);
    converted.canonical()
}

fn parse_stored_list(text: &str) -> Option<Found> {
    Found::of(&Conf::parse(text).ok()?)
}

impl Conf {
    /// The file with which a node runs once it knows the `discovered` nodes. Its nodelist has exactly those nodes, and
    /// is marked as generated.
    ///
    /// A file that lists addresses without names keeps its form, and only loses the entries that are not discovered
    /// yet. A file without a nodelist is rewritten in the format of Corosync 3.
    pub fn with_found(&self, discovered: &Found) -> Conf {
        if self.name_search().is_some() {
            return self.with_named_only(discovered);
        }
        let searches = self.searches();
        let mut converted = Conf::new();
        let root = converted.root_mut();
        root.push_section(self.converted_totem(discovered, &searches));
        root.push_section(discovered.to_section());
        for section in self.root().all_sections().filter(|section| COPIED_SECTIONS.contains(&section.name()))
        {
            root.push_section(section.clone());
        }
        let expected_votes = self.expected_votes(discovered, &searches);
        converted.set("quorum", "provider", "corosync_votequorum");
        // The nodelist implies the expected votes, so the option is needed only while some nodes are still missing.
        converted.remove("quorum", "expected_votes");
        if expected_votes > discovered.nodes.len() {
            converted.set("quorum", "expected_votes", &expected_votes.to_string());
        }
        // `two_node` gives a single node quorum, which is wrong in a larger cluster whose list is still incomplete.
        if expected_votes != 2 {
            converted.remove("quorum", "two_node");
        }
        converted
    }

    /// The `config_version` of a file that is generated from this one. Members adopt the file with the higher version,
    /// so the sum is used: it rises both when this file is edited and when the list of nodes changes.
    pub(crate) fn generated_version(&self, discovered: &Found) -> u64 {
        self.config_version() + discovered.version
    }

    /// The section `totem` for the transport knet. Options of the token ring and of Corosync 1 are dropped. Of an
    /// `interface` section only a port other than the default is kept, because the nodelist now has the addresses.
    fn converted_totem(&self, discovered: &Found, searches: &[Search]) -> Section {
        let settings = self.settings();
        let mut totem = Section::new("totem");
        totem.set("version", "2");
        if let Some(name) = &settings.cluster_name {
            totem.set("cluster_name", name);
        }
        totem.set("transport", Transport::Knet.as_str());
        totem.set("crypto_cipher", &settings.crypto.cipher);
        totem.set("crypto_hash", &settings.crypto.hash);
        for (key, value) in self.root().sections("totem").flat_map(Section::pairs) {
            if !REPLACED_TOTEM_OPTIONS.contains(&key) && !is_legacy(&format!("totem.{key}")) {
                totem.set(key, value);
            }
        }
        totem.set("config_version", &self.generated_version(discovered).to_string());
        for search in searches.iter().filter(|search| search.port != default_port(search.link)) {
            let interface = totem.add_section("interface");
            interface.set("linknumber", &search.link.to_string());
            interface.set("mcastport", &search.port.to_string());
        }
        totem
    }

    /// The largest number of nodes that this file or the discovery indicates, so that the two halves of a split cannot
    /// both have quorum. An invalid `expected_votes` counts as absent; [`Conf::check`] reports it.
    fn expected_votes(&self, discovered: &Found, searches: &[Search]) -> usize {
        let configured: usize =
            self.get("quorum", "expected_votes").and_then(|votes| votes.parse().ok()).unwrap_or(0);
        let mut votes = configured.max(discovered.nodes.len());
        for search in searches {
            if let Callers::Members(members) = &search.callers {
                votes = votes.max(members.len());
            }
        }
        let is_two_node = self.get("quorum", "two_node").and_then(parse_bool) == Some(true);
        if is_two_node { votes.max(2) } else { votes }
    }
}
