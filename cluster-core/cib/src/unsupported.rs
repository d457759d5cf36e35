//! Finds the settings of a CIB that the table in `rhapsody-options` marks as not supported.

use crate::{Cib, ClusterOptions, boolean, duration, nvpair};
use rhapsody_options::{PROPERTIES, Setting, Support};
use rhapsody_xml::Element;
use std::fmt;

/// A configured setting that the embedded engine does not implement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unsupported {
    /// Names the setting and where it is.
    pub subject: String,
    /// The explanation from the table of options.
    pub note: &'static str,
    /// Ignoring the setting is unsafe, so a change that adds it is refused.
    pub affects_safety: bool,
}

impl fmt::Display for Unsupported {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is not supported. {}", self.subject, self.note.trim_end_matches('.'))
    }
}

/// All unsupported settings, including those that a rule applies only at times.
pub fn all(cib: &Cib) -> Vec<Unsupported> {
    let mut found = unsupported_properties(cib);
    let resources = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    for block in resources.filter(|e| cib.name(*e) == "instance_attributes") {
        collect_fencing_parameters(cib, block, &mut found);
    }
    found
}

/// A setting that affects safety and that `next` adds or alters. One that `before` has too is left for its owner
/// to remove, and does not block other changes.
pub fn unsafe_since(next: &Cib, before: &Cib) -> Option<Unsupported> {
    let mut found = unsupported_properties(next).into_iter().filter(|found| found.affects_safety);
    found.find(|found| !unsupported_properties(before).contains(found))
}

/// Whether this value of a cluster property asks for something that is not supported.
pub fn is_ignored_property(name: &str, value: &str) -> bool {
    rhapsody_options::property(name).is_some_and(|setting| is_ignored(setting, value))
}

/// Whether the setting is unsupported, and the value is not one of the neutral ones that ask for nothing.
fn is_ignored(setting: &Setting, value: &str) -> bool {
    let equals = |neutral: &&str| match boolean::parse(neutral) {
        Some(flag) if matches!(setting.kind, "boolean" | "") => boolean::is_true(value) == flag,
        _ if matches!(setting.kind, "duration" | "timeout") => {
            duration::parse_ms(value) == duration::parse_ms(neutral)
        }
        _ => value.eq_ignore_ascii_case(neutral),
    };
    matches!(setting.support, Support::Unsupported | Support::Unsafe)
        && !value.is_empty()
        && !setting.neutral.iter().any(equals)
}

fn unsupported_properties(cib: &Cib) -> Vec<Unsupported> {
    let mut found = Vec::new();
    for setting in
        PROPERTIES.iter().filter(|row| matches!(row.support, Support::Unsupported | Support::Unsafe))
    {
        for name in setting.names() {
            let values = ClusterOptions::possible_values(cib, name).into_iter();
            found.extend(values.filter(|value| is_ignored(setting, value)).map(|value| Unsupported {
                subject: format!("The cluster property {name}={}", value.escape_debug()),
                note: setting.note,
                affects_safety: setting.support == Support::Unsafe,
            }));
        }
    }
    found
}

fn collect_fencing_parameters(cib: &Cib, block: Element, found: &mut Vec<Unsupported>) {
    let Some(owner) = cib.parent(block) else { return };
    nvpair::values_of(cib, block, &mut |name, value| {
        if !name.starts_with("pcmk_")
            || cib.attr(crate::sbd::agent_of(cib, owner), "class") != Some("stonith")
        {
            return;
        }
        let note = match rhapsody_options::fencing_parameter(name) {
            Some(setting) => is_ignored(setting, value).then_some(setting.note),
            None => Some("No parameter has this name; check its spelling."),
        };
        found.extend(note.map(|note| {
            let id = cib.attr(owner, "id").unwrap_or_default();
            let subject = format!("The parameter {} of '{}'", name.escape_debug(), id.escape_debug());
            Unsupported { subject, note, affects_safety: false }
        }));
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_property(name: &str, value: &str) -> Cib {
        let mut cib = Cib::empty();
        let config = cib.crm_config_mut();
        let set = cib.append(config, "cluster_property_set");
        nvpair::set(&mut cib, set, name, value);
        cib
    }

    fn with_parameter(class: &str, name: &str, value: &str) -> Cib {
        Cib::parse(&format!(
            "<cib><configuration><resources><primitive id='d' class='{class}' type='t'><instance_attributes id='i'>\
             <nvpair id='p' name='{name}' value='{value}'/></instance_attributes></primitive></resources>\
             </configuration></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn every_property_is_accepted_reported_or_refused_as_the_table_says() {
        for setting in PROPERTIES {
            for name in setting.names() {
                let cib = with_property(name, "1");
                let is_reported = matches!(setting.support, Support::Unsupported | Support::Unsafe);
                let found = all(&cib);
                assert_eq!(found.len(), usize::from(is_reported), "{name}");
                assert!(found.iter().all(|found| found.to_string().contains(name)));
                assert_eq!(
                    unsafe_since(&cib, &Cib::empty()).is_some(),
                    setting.support == Support::Unsafe,
                    "{name}"
                );
                assert_eq!(unsafe_since(&cib, &cib), None, "{name} was stored already");
                for value in setting.neutral.iter().chain(&setting.default) {
                    assert_eq!(all(&with_property(name, value)), [], "{name}={value}");
                }
            }
        }
    }

    #[test]
    fn unknown_fencing_parameters_are_reported() {
        for setting in rhapsody_options::FENCING {
            assert_ne!(setting.support, Support::Unsafe, "unsafe_since only looks at properties");
            let found = all(&with_parameter("stonith", setting.name, "1"));
            assert_eq!(found.len(), usize::from(setting.support == Support::Unsupported), "{}", setting.name);
        }
        assert_eq!(
            all(&with_parameter("stonith", "pcmk_hostlist", "n1"))[0].subject,
            "The parameter pcmk_hostlist of 'd'"
        );
        assert_eq!(all(&with_parameter("ocf", "pcmk_hostlist", "n1")), []);
    }
}
