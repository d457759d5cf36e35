//! Compares configurations by what administrators have set.

use crate::{Cib, Element};

/// The properties that the cluster sets by itself.
pub(crate) const GENERATED: [&str; 5] =
    ["cluster-infrastructure", "cluster-name", "dc-version", "have-watchdog", "last-lrm-refresh"];

/// What administrators have configured, without versions, layout, and all that a cluster adds by itself.
#[derive(Debug, PartialEq)]
pub struct Settings(Vec<String>);

impl Settings {
    pub fn of(xml: &str) -> Option<Settings> {
        Settings::of_cib(&Cib::parse(xml).ok()?)
    }

    pub fn of_cib(cib: &Cib) -> Option<Settings> {
        let sections = cib.children(cib.configuration()?).map(|section| describe(cib, section));
        let mut sections: Vec<String> = sections.filter(|text| !text.is_empty()).collect();
        sections.sort();
        Some(Settings(sections))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

fn describe(cib: &Cib, element: Element) -> String {
    let (name, parent) = (cib.name(element), cib.parent(element).map_or("", |parent| cib.name(parent)));
    let content: String = cib.children(element).map(|child| describe(cib, child)).collect();
    let is_container = matches!(parent, "configuration" | "crm_config" | "nodes");
    let is_generated = parent == "cluster_property_set"
        && cib.attr(element, "name").is_some_and(|name| GENERATED.contains(&name));
    if is_generated || (is_container && content.is_empty()) {
        return String::new();
    }
    let mut attributes: Vec<_> = cib.attrs(element).collect();
    attributes.sort_unstable();
    format!("{name}{attributes:?}({content})")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_administrators_configure_makes_a_difference() {
        let settings = |inner: &str| {
            Settings::of(&format!("<cib><configuration>{inner}</configuration></cib>")).unwrap()
        };
        let property = |pair: &str| {
            settings(&format!(
                "<crm_config><cluster_property_set id='o'><nvpair {pair}/></cluster_property_set></crm_config>"
            ))
        };
        assert_eq!(property("name='dc-version' value='2'"), settings("<nodes><node id='1'/></nodes><tags/>"));
        assert_eq!(property("name='a' value='1'"), property("value='1' name='a'"));
        assert_ne!(property("name='a' value='1'"), property("name='a' value='2'"));
        assert_ne!(settings("<nodes><node id='1'><utilization/></node></nodes>"), settings(""));
    }
}
