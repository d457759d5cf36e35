//! Normalizes parsed objects: plain numbers in intervals become seconds, and deprecated roles get their current names.

use super::Fragment;
use crate::say;
use rhapsody_xml::{Document, Element};

/// Each deprecated role name, with its current one.
const ROLES: [(&str, &str); 2] = [("Master", "Promoted"), ("Slave", "Unpromoted")];
/// The XML attributes whose value is a role.
const ROLE_ATTRIBUTES: [&str; 3] = ["role", "rsc-role", "with-rsc-role"];

/// How [`apply`] treats deprecated role names.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RoleNames {
    /// For a schema that has only the deprecated names.
    Keep,
    Modernize,
}

/// Normalizes `fragment`, and prints a note about each obsolete name in it. Fails if an interval is invalid.
pub fn apply(fragment: &mut Fragment, role_names: RoleNames) -> Result<(), String> {
    let doc = &mut fragment.doc;
    for element in doc.descendants(doc.root()).collect::<Vec<_>>() {
        if doc.name(element) == "op" {
            let interval = interval_with_unit(doc.attr(element, "interval").unwrap_or("0"))?;
            doc.set_attr(element, "interval", &interval);
        }
        if doc.attr(element, "class") == Some("stonith") && doc.attr(element, "type") == Some("external/ipmi")
        {
            say::info(
                "external/ipmi works by fence_ipmilan, which has to be installed on the nodes (fence-agents)",
            );
        }
        if role_names == RoleNames::Modernize {
            modernize_roles(doc, element);
        }
    }
    Ok(())
}

fn modernize_roles(doc: &mut Document, element: Element) {
    for attribute in ROLE_ATTRIBUTES {
        if let Some((old, new)) =
            ROLES.into_iter().find(|(old, _)| doc.attr(element, attribute) == Some(*old))
        {
            say::info(format!("Convert deprecated \"{old}\" to \"{new}\""));
            doc.set_attr(element, attribute, new);
        }
    }
}

/// Validates an interval, and appends `s` to a plain number.
pub fn interval_with_unit(text: &str) -> Result<String, String> {
    if rhapsody_cib::duration::parse_exact_ms(text).is_none() {
        return Err(format!("'{text}' is not a valid interval: type a number with s, m or h"));
    }
    let is_number = text.bytes().all(|b| b.is_ascii_digit());
    Ok(if is_number { format!("{text}s") } else { text.to_owned() })
}
