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
    let mut unsupported = unsupported_properties(cib);
    let resources = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    for block in resources.filter(|e| cib.name(*e) == "instance_attributes") {
        collect_fencing_parameters(cib, block, &mut unsupported);
    }
    unsupported
}

/// The first unsupported cluster property that is unsafe to ignore and that `next` adds or alters. One that `before`
/// has too does not block other changes. Fencing parameters are not searched, because the table marks none as unsafe.
pub fn unsafe_since(next: &Cib, before: &Cib) -> Option<Unsupported> {
    unsupported_properties(next)
        .into_iter()
        .find(|property| property.affects_safety && !unsupported_properties(before).contains(property))
}

/// Whether this value of a cluster property asks for something that is not supported.
pub fn is_ignored_property(name: &str, value: &str) -> bool {
    rhapsody_options::property(name).is_some_and(|setting| is_ignored(setting, value))
}

/// Whether the setting is unsupported, and the value is not one of the neutral ones that ask for nothing.
fn is_ignored(setting: &Setting, value: &str) -> bool {
    is_unsupported(setting)
        && !value.is_empty()
        && !setting.neutral.iter().any(|neutral| means_the_same(setting, value, neutral))
}

fn is_unsupported(setting: &Setting) -> bool {
    matches!(setting.support, Support::Unsupported | Support::Unsafe)
}

/// Compares a value with a neutral one by the setting's type. A setting without a type counts as a boolean if the
/// neutral value is one.
fn means_the_same(setting: &Setting, value: &str, neutral: &str) -> bool {
    match (setting.kind, boolean::parse(neutral)) {
        ("boolean" | "", Some(flag)) => boolean::is_true(value) == flag,
        ("duration" | "timeout", _) => duration::parse_ms(value) == duration::parse_ms(neutral),
        _ => value.eq_ignore_ascii_case(neutral),
    }
}

fn unsupported_properties(cib: &Cib) -> Vec<Unsupported> {
    let mut unsupported = Vec::new();
    for setting in PROPERTIES.iter().filter(|setting| is_unsupported(setting)) {
        for name in setting.names() {
            let values = ClusterOptions::possible_values(cib, name).into_iter();
            unsupported.extend(values.filter(|value| is_ignored(setting, value)).map(|value| Unsupported {
                subject: format!("The cluster property {name}={}", value.escape_debug()),
                note: setting.note,
                affects_safety: setting.support == Support::Unsafe,
            }));
        }
    }
    unsupported
}

/// If the block belongs to a fence device, adds its `pcmk_*` parameters that are unsupported or unknown.
fn collect_fencing_parameters(cib: &Cib, block: Element, unsupported: &mut Vec<Unsupported>) {
    let Some(owner) = cib.parent(block) else { return };
    nvpair::values_of(cib, block, &mut |name, value| {
        if !name.starts_with("pcmk_") || !is_fence_device(cib, owner) {
            return;
        }
        let note = match rhapsody_options::fencing_parameter(name) {
            Some(setting) if is_ignored(setting, value) => setting.note,
            Some(_) => return,
            None => "No parameter has this name; check its spelling.",
        };
        let id = cib.attr(owner, "id").unwrap_or_default();
        let subject = format!("The parameter {} of '{}'", name.escape_debug(), id.escape_debug());
        unsupported.push(Unsupported { subject, note, affects_safety: false });
    });
}

fn is_fence_device(cib: &Cib, resource: Element) -> bool {
    cib.attr(cib.template_of(resource).unwrap_or(resource), "class") == Some("stonith")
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
            "<cib><configuration><resources><primitive id='d' class='{class}' type='t'>
               <instance_attributes id='i'>
                 <nvpair id='p' name='{name}' value='{value}'/>
               </instance_attributes>
             </primitive></resources></configuration></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn every_property_is_accepted_reported_or_refused_as_the_table_says() {
        for setting in PROPERTIES {
            for name in setting.names() {
                let cib = with_property(name, "1");
                let is_reported = matches!(setting.support, Support::Unsupported | Support::Unsafe);
                let reports = all(&cib);
                assert_eq!(reports.len(), usize::from(is_reported), "{name}");
                assert!(reports.iter().all(|report| report.to_string().contains(name)));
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
    fn fencing_parameters_are_reported_as_the_table_says() {
        for setting in rhapsody_options::FENCING {
            assert_ne!(setting.support, Support::Unsafe, "unsafe_since only looks at properties");
            let reports = all(&with_parameter("stonith", setting.name, "1"));
            assert_eq!(
                reports.len(),
                usize::from(setting.support == Support::Unsupported),
                "{}",
                setting.name
            );
        }
    }

    #[test]
    fn an_unknown_pcmk_parameter_is_reported_only_for_a_fence_device() {
        assert_eq!(
            all(&with_parameter("stonith", "pcmk_hostlist", "n1"))[0].subject,
            "The parameter pcmk_hostlist of 'd'"
        );
        assert_eq!(all(&with_parameter("ocf", "pcmk_hostlist", "n1")), []);
    }
}
