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

/// Returns the effective corosync.conf. `found` is the text of the stored list of discovered nodes; they are added if
/// the file uses discovery. The result is an ordinary file without the `found` marker, so the caller may write it to
/// disk.
pub fn in_force(text: String, found: Option<&str>) -> String {
    let Some(found) = found.and_then(|found| Found::of(&Conf::parse(found).ok()?)) else { return text };
    match Conf::parse(&text) {
        Ok(conf) if conf.name_search().is_some() => conf.with_names(&found).canonical(),
        Ok(conf) if !conf.searches().is_empty() => {
            let mut conf = conf.with_found(&found);
            conf.remove("nodelist", FOUND);
            conf.canonical()
        }
        _ => text,
    }
}

impl Conf {
    /// Converts this file to the current format, with a nodelist of the discovered nodes.
    pub fn with_found(&self, found: &Found) -> Conf {
        if self.name_search().is_some() {
            return self.with_named_only(found);
        }
        let searches = self.searches();
        let mut converted = Conf::new();
        let root = converted.root_mut();
        root.push_section(self.converted_totem(found, &searches));
        root.push_section(found.to_section());
        for section in self.root().all_sections().filter(|section| COPIED_SECTIONS.contains(&section.name()))
        {
            root.push_section(section.clone());
        }
        let expected_votes = self.expected_votes(found, &searches);
        converted.set("quorum", "provider", "corosync_votequorum");
        converted.remove("quorum", "expected_votes");
        if expected_votes > found.nodes.len() {
            converted.set("quorum", "expected_votes", &expected_votes.to_string());
        }
        if expected_votes != 2 {
            converted.remove("quorum", "two_node");
        }
        converted
    }

    fn converted_totem(&self, found: &Found, searches: &[Search]) -> Section {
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
        // A newer list of nodes makes a newer file.
        totem.set("config_version", &(settings.config_version + found.version).to_string());
        for search in searches.iter().filter(|search| search.port != default_port(search.link)) {
            let interface = totem.add_section("interface");
            interface.set("linknumber", &search.link.to_string());
            interface.set("mcastport", &search.port.to_string());
        }
        totem
    }

    /// The largest number of nodes that this file or the discovery indicates, so that the two halves of a split cannot
    /// both have quorum.
    fn expected_votes(&self, found: &Found, searches: &[Search]) -> usize {
        let configured: usize =
            self.get("quorum", "expected_votes").and_then(|votes| votes.parse().ok()).unwrap_or(0);
        let mut votes = configured.max(found.nodes.len());
        for search in searches {
            if let Callers::Members(members) = &search.callers {
                votes = votes.max(members.len());
            }
        }
        let is_two_node = self.get("quorum", "two_node").and_then(parse_bool) == Some(true);
        if is_two_node { votes.max(2) } else { votes }
    }
}
