//! `cluster node rename-cib`: updates the constraints, fencing levels and rules that name a renamed node.

use crate::sections;
use crate::work::{Stop, Work};
use rhapsody_api::{Report, messages};
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub old_name: String,
    pub new_name: String,
    pub force_flags: crate::work::ForceFlags,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let (old, new) = (request.old_name.as_str(), request.new_name.as_str());
    if new.is_empty() || old.is_empty() {
        return work.stop(messages::option_cannot_be_empty("node name"));
    }
    let mut notices = Vec::new();
    for (section, element_name, attribute) in
        [("constraints", "rsc_location", "node"), ("fencing-topology", "fencing-level", "target")]
    {
        let Some(section) = sections::get(&work.cib, section) else { continue };
        let doc = &mut work.cib;
        let referring: Vec<Element> = doc
            .children_named(section, element_name)
            .filter(|e| doc.attr(*e, attribute) == Some(old))
            .collect();
        for element in referring {
            doc.set_attr(element, attribute, new);
            let id = doc.attr(element, "id").unwrap_or_default();
            notices.push(messages::cib_node_rename_element_updated(element_name, id, old, new));
        }
    }
    let Some(configuration) = work.cib.child(work.cib.root(), "configuration") else { return Err(Stop) };
    let doc = &mut work.cib;
    let expressions: Vec<Element> = doc
        .descendants(configuration)
        .filter(|e| {
            doc.name(*e) == "expression"
                && doc.attr(*e, "attribute") == Some("#uname")
                && doc.attr(*e, "value") == Some(old)
        })
        .collect();
    for expression in expressions {
        doc.set_attr(expression, "value", new);
        let rule = doc.parent(expression).and_then(|rule| doc.attr(rule, "id")).unwrap_or_default();
        notices.push(messages::cib_node_rename_element_updated("rule", rule, old, new));
    }
    if notices.is_empty() {
        notices.push(messages::cib_node_rename_no_change());
    }
    work.report_all(notices.into_iter().map(Report::info));
    Ok(())
}
