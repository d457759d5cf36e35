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

mod corosync;
mod fencing;
mod meta;
#[cfg(test)]
mod page;
mod properties;
mod sbd;

pub use corosync::COROSYNC;
pub use fencing::{FENCING, RESOURCES};
pub use meta::{CLONE_META, OPERATION, OTHER_META, PRIMITIVE_META};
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
    pub default: Option<&'static str>,
    pub meaning: &'static str,
    pub support: Support,
    /// Describes how Rhapsody treats the setting and what the user can do instead. It consists of whole sentences,
    /// because messages quote it.
    pub note: &'static str,
    /// Values of an unsupported setting that ask for nothing and are therefore accepted.
    pub neutral: &'static [&'static str],
    /// Hidden from the short descriptions.
    pub advanced: bool,
    /// Belongs to Corosync's token ring or to Corosync 1. It is logged at the start, and dropped when a file
    /// without a nodelist is converted.
    pub legacy: bool,
}

/// Node attribute with the paths of the corosync.conf options that the node ignores, separated by spaces.
pub const IGNORED_OPTIONS_ATTRIBUTE: &str = "#ignored-options";
/// Node attribute with the reason why the node cannot get the vote of the quorum device.
pub const WITNESS_ATTRIBUTE: &str = "#witness-problem";
/// Node attribute that is set while the quorum device reports that it cannot write its disk.
pub const WITNESS_DISK_ATTRIBUTE: &str = "#witness-disk-failing";
/// Node attribute that is set while the node uses another link key than the configured one, or a peer does.
pub const AUTHKEY_ATTRIBUTE: &str = "#authkey-differs";

/// The row for a dotted path such as `totem.token` or `nodelist.node.ring1_addr`.
pub fn corosync_option(path: &str) -> Option<&'static Setting> {
    let link = path.strip_prefix("nodelist.node.ring").and_then(|rest| rest.strip_suffix("_addr"));
    let path = if link.is_some() { "nodelist.node.ringX_addr" } else { path };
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

    const fn harmless(self, note: &'static str) -> Self {
        Setting { support: Support::Harmless, note, ..self }
    }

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

    #[test]
    fn names_are_unique_and_every_deviation_is_explained() {
        for table in
            [COROSYNC, PROPERTIES, FENCING, RESOURCES, SBD, PRIMITIVE_META, CLONE_META, OTHER_META, OPERATION]
        {
            let mut seen = BTreeSet::new();
            for row in table {
                assert!(row.names().all(|name| seen.insert(name)), "{} is listed twice", row.name);
                assert!(!row.meaning.is_empty(), "{}", row.name);
                assert!(row.support == Support::Honoured || !row.note.is_empty(), "{}", row.name);
                assert!(row.note.is_empty() || row.note.ends_with('.'), "{}", row.name);
            }
        }
    }

    #[test]
    fn no_wildcard_hides_a_row() {
        for row in COROSYNC {
            assert_eq!(corosync_option(row.name), Some(row));
        }
        assert_eq!(corosync_option("nodelist.node.ring3_addr").unwrap().name, "nodelist.node.ringX_addr");
        assert_eq!(corosync_option("totem.tocken"), None);
    }
}
