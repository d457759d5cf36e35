//! The table of all settings: options of corosync.conf, cluster properties, meta attributes, options of
//! operations and `pcmk_*` parameters, each with its default, its meaning and whether it is supported.
//!
//! This crate only holds the data. `conf` and `cib` compare a configuration with it, `agents-catalog` describes
//! the settings to users, and `docs/reference/options.md` is generated from it. Start reading at [`Setting`].
//!
//! ```
//! use rhapsody_options::{Support, corosync_option};
//! assert_eq!(corosync_option("quorum.votes").unwrap().support, Support::Unsafe);
//! ```

mod attributes;
mod corosync;
mod fencing;
mod meta;
#[cfg(test)]
mod page;
mod properties;
mod sbd;

pub use attributes::{
    AUTHKEY_ATTRIBUTE, IGNORED_OPTIONS_ATTRIBUTE, WITNESS_ATTRIBUTE, WITNESS_DISK_ATTRIBUTE,
};
pub use corosync::COROSYNC;
pub use fencing::FENCING;
pub use meta::{CLONE_META, OPERATION, OTHER_META, PRIMITIVE_META, RESOURCES};
pub use properties::PROPERTIES;
pub use sbd::SBD;

/// How Rhapsody treats a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Support {
    /// The setting has its documented effect.
    Honoured,
    /// Tunes a mechanism that does not exist here, so nothing is lost by ignoring it.
    Harmless,
    /// Ignored, with a warning in `status`.
    Unsupported,
    /// Ignoring it would make the cluster less safe than its owner believes: the start or the change is refused.
    Unsafe,
}

/// One row of the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Setting {
    /// In corosync.conf the dotted path; a final `*` stands for everything in that section.
    pub name: &'static str,
    /// The name that Pacemaker 2 uses. It applies if `name` is not set.
    pub former_name: Option<&'static str>,
    /// The type in agent metadata (`select:a,b` lists the values). Empty for corosync.conf, and for settings
    /// that commands do not offer.
    pub kind: &'static str,
    /// The value that applies if the setting is absent, where that is a constant.
    pub default: Option<&'static str>,
    /// A one-line description without a final period, for help, completions and the reference.
    pub meaning: &'static str,
    pub support: Support,
    /// Describes how Rhapsody treats the setting and what the user can do instead. It consists of whole sentences,
    /// because messages quote it.
    pub note: &'static str,
    /// Values of an unsupported setting that match what Rhapsody does anyway, and are therefore accepted.
    pub neutral: &'static [&'static str],
    /// Hidden from the short descriptions.
    pub advanced: bool,
    /// Belongs to Corosync's token ring or to Corosync 1. It is logged at the start, and dropped when a file
    /// without a nodelist is converted.
    pub legacy: bool,
}

/// The row for a dotted path such as `totem.token` or `nodelist.node.ring1_addr`.
pub fn corosync_option(path: &str) -> Option<&'static Setting> {
    // The addresses of all links share one row.
    let link_number = path.strip_prefix("nodelist.node.ring").and_then(|rest| rest.strip_suffix("_addr"));
    let path = if link_number.is_some() { "nodelist.node.ringX_addr" } else { path };
    COROSYNC.iter().find(|row| match row.name.strip_suffix('*') {
        Some(section) => path.starts_with(section),
        None => row.name == path,
    })
}

/// The row of a cluster property, by either of its names.
pub fn property(name: &str) -> Option<&'static Setting> {
    PROPERTIES.iter().find(|row| row.name == name || row.former_name == Some(name))
}

/// The row of a `pcmk_*` parameter.
pub fn fencing_parameter(name: &str) -> Option<&'static Setting> {
    FENCING.iter().find(|row| row.name == name)
}

impl Setting {
    /// Its names, in order of precedence.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        std::iter::once(self.name).chain(self.former_name)
    }

    /// An honoured setting. An empty `default` means that it has none.
    const fn new(
        name: &'static str,
        kind: &'static str,
        default: &'static str,
        meaning: &'static str,
    ) -> Self {
        Setting {
            name,
            former_name: None,
            kind,
            default: if default.is_empty() { None } else { Some(default) },
            meaning,
            support: Support::Honoured,
            note: "",
            neutral: &[],
            advanced: false,
            legacy: false,
        }
    }

    /// Adds the name that Pacemaker 2 uses.
    const fn formerly(self, name: &'static str) -> Self {
        Setting { former_name: Some(name), ..self }
    }

    const fn advanced(self) -> Self {
        Setting { advanced: true, ..self }
    }

    const fn note(self, note: &'static str) -> Self {
        Setting { note, ..self }
    }

    /// Marks the setting as [`Support::Harmless`].
    const fn harmless(self, note: &'static str) -> Self {
        Setting { support: Support::Harmless, note, ..self }
    }

    /// Marks the setting as harmless and `legacy`.
    const fn legacy(self, note: &'static str) -> Self {
        Setting { legacy: true, ..self.harmless(note) }
    }

    /// Marks the setting as ignored with a warning, unless it has one of the `neutral` values.
    const fn unsupported(self, neutral: &'static [&'static str], note: &'static str) -> Self {
        Setting { support: Support::Unsupported, neutral, note, ..self }
    }

    /// Marks the setting as [`Support::Unsafe`], unless it has one of the `neutral` values.
    const fn refused(self, neutral: &'static [&'static str], note: &'static str) -> Self {
        Setting { support: Support::Unsafe, neutral, note, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    const TABLES: [&[Setting]; 9] =
        [COROSYNC, PROPERTIES, FENCING, RESOURCES, SBD, PRIMITIVE_META, CLONE_META, OTHER_META, OPERATION];

    #[test]
    fn names_are_unique_within_a_table() {
        for table in TABLES {
            let mut seen = BTreeSet::new();
            for name in table.iter().flat_map(Setting::names) {
                assert!(seen.insert(name), "{name} is listed twice");
            }
        }
    }

    #[test]
    fn every_setting_and_every_deviation_is_explained() {
        for row in TABLES.into_iter().flatten() {
            assert!(!row.meaning.is_empty(), "{}", row.name);
            assert!(row.support == Support::Honoured || !row.note.is_empty(), "{}", row.name);
            assert!(row.note.is_empty() || row.note.ends_with('.'), "{}", row.name);
        }
    }

    #[test]
    fn no_wildcard_hides_a_row() {
        for row in COROSYNC {
            assert_eq!(corosync_option(row.name), Some(row));
        }
    }

    #[test]
    fn the_addresses_of_all_links_share_a_row() {
        assert_eq!(corosync_option("nodelist.node.ring3_addr").unwrap().name, "nodelist.node.ringX_addr");
    }

    #[test]
    fn a_misspelled_option_has_no_row() {
        assert_eq!(corosync_option("totem.tocken"), None);
    }
}
