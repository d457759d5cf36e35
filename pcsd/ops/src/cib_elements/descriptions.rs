//! Reads and sets the `description` attribute of an element.

use crate::ids;
use crate::work::{Stop, Work};
use rhapsody_reports::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Elements that the schema lets carry a description.
const DESCRIBABLE: &[&str] = &[
    "acl_permission",
    "acl_role",
    "alert",
    "bundle",
    "clone",
    "group",
    "master",
    "node",
    "op",
    "primitive",
    "recipient",
];

/// The new description of an element.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DescriptionRequest {
    pub element_id: String,
    /// An empty text removes the description.
    pub description: String,
}

/// Sets or removes an element's description.
pub fn describe(work: &mut Work<'_>, request: DescriptionRequest) -> Result<(), Stop> {
    let element = find_describable(work, &request.element_id)?;
    if request.description.is_empty() {
        work.cib.remove_attr(element, "description");
    } else {
        work.cib.set_attr(element, "description", &request.description);
    }
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct GetDescriptionRequest {
    pub element_id: String,
}

/// Returns an element's description, or an empty text if it has none.
pub fn description(work: &mut Work<'_>, request: GetDescriptionRequest) -> Result<String, Stop> {
    let element = find_describable(work, &request.element_id)?;
    Ok(work.cib.attr(element, "description").unwrap_or_default().to_owned())
}

fn find_describable(work: &mut Work<'_>, id: &str) -> Result<Element, Stop> {
    match ids::find(&work.cib, id) {
        Some(element) if DESCRIBABLE.contains(&work.cib.name(element)) => Ok(element),
        Some(element) => {
            let message = messages::cib_element_description_not_supported(id, work.cib.name(element));
            work.stop(message)
        }
        None => work.stop(messages::id_not_found(id, &[])),
    }
}
