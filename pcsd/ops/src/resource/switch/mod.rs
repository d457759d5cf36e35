//! `resource enable`, `disable`, `manage` and `unmanage`: set `target-role` and `is-managed` on resources, their
//! parents and their members.

mod enable;
mod manage;

pub use super::meta_attributes::set;
use super::tree;
use crate::work::{Stop, Work};
use crate::{ids, tag};
pub use enable::{Request, disable, enable};
use indexmap::IndexSet;
pub use manage::{ManageRequest, manage, unmanage};
use rhapsody_reports::messages;
use rhapsody_xml::Element;

/// The element types that a request may name.
const ACCEPTED_TYPES: &[&str] = &["bundle", "clone", "group", "master", "primitive", "tag"];

/// The resources with these ids, each once. A tag stands for its members. Ends the operation if an id is neither a
/// resource nor a tag.
pub fn find(work: &mut Work<'_>, names: &[String]) -> Result<Vec<Element>, Stop> {
    let doc = &work.cib;
    let mut resources: IndexSet<Element> = IndexSet::new();
    for name in names {
        match ids::find(doc, name) {
            Some(element) if tree::is_resource(doc, element) => {
                resources.insert(element);
            }
            Some(element) if doc.name(element) == "tag" => {
                let member_ids = tag::member_ids(doc, element);
                resources.extend(member_ids.iter().filter_map(|id| tree::find(doc, id)));
            }
            Some(other) => {
                work.reports.error(messages::id_belongs_to_unexpected_type(
                    name,
                    ACCEPTED_TYPES,
                    doc.name(other),
                ));
            }
            None => work.reports.error(messages::id_not_found(name, ACCEPTED_TYPES)),
        }
    }
    work.check()?;
    Ok(resources.into_iter().collect())
}
