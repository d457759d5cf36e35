//! Upgrades an old CIB to the newest schema in memory, so that the scheduler only handles one schema.
//!
//! Options that were only renamed, such as `stonith-enabled`, stay valid in both spellings and are left alone.

mod to_3;
mod to_4;

use crate::Cib;
use rhapsody_xml::{Document, Element, xpath::Xpath};
use std::borrow::Cow;

/// The schema that an upgraded CIB conforms to.
pub const NEWEST_SCHEMA: &str = "pacemaker-4.0";

impl Cib {
    /// Returns this CIB upgraded to the newest schema. It is borrowed if only the schema's name would change.
    pub fn upgraded(&self) -> Cow<'_, Cib> {
        if !is_needed(self) {
            return Cow::Borrowed(self);
        }
        let mut cib = self.clone();
        cib.upgrade();
        Cow::Owned(cib)
    }

    /// An upgraded copy of a document, or `None` if [`Cib::upgraded`] would borrow it, or it is no CIB.
    ///
    /// The handles of nodes, resources, operations and the status are the same in both.
    pub fn upgraded_copy(doc: &Document) -> Option<Document> {
        let mut cib = is_needed(doc).then(|| Cib::try_from(doc.clone()))?.ok()?;
        cib.upgrade();
        Some(cib.into_document())
    }

    /// Upgrades this CIB in place.
    pub fn upgrade(&mut self) {
        if predates_schema_3(self) {
            to_3::upgrade(self);
        }
        to_4::upgrade(self);
        let root = self.root();
        self.set_attr(root, "validate-with", NEWEST_SCHEMA);
    }

    /// Returns a sentence for each constraint whose `lifetime` [`Cib::upgrade`] would drop. Obsolete options and meta
    /// attributes are dropped without a warning.
    pub fn upgrade_warnings(&self) -> Vec<String> {
        let warning = |constraint: Element| {
            format!(
                "Dropping lifetime element from constraint {} because lifetime elements are no longer \
                 supported. Any rules contained there will no longer apply to the constraint",
                self.attr(constraint, "id").unwrap_or_default()
            )
        };
        to_4::constraints_losing_lifetime(self).into_iter().map(warning).collect()
    }

    /// The major and minor number of the schema, such as (3, 9) for `pacemaker-3.9`. `None` for any other kind of name.
    pub fn schema_number(&self) -> Option<(u32, u32)> {
        schema_number(self)
    }
}

fn is_needed(doc: &Document) -> bool {
    predates_schema_3(doc) || to_4::is_needed(doc)
}

fn schema_number(doc: &Document) -> Option<(u32, u32)> {
    let (major, minor) =
        doc.attr(doc.root(), "validate-with")?.strip_prefix("pacemaker-")?.split_once('.')?;
    Some((major.parse().ok()?, minor.parse().ok()?))
}

fn predates_schema_3(doc: &Document) -> bool {
    schema_number(doc).is_some_and(|(major, _)| major < 3)
}

fn select(doc: &Document, path: &str) -> Vec<Element> {
    // All paths are literals, so the tests would reveal one that does not parse.
    Xpath::parse(path).map(|path| path.select(doc)).unwrap_or_default()
}

#[cfg(test)]
mod tests;
