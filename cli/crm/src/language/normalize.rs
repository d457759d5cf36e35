//! Normalizes parsed objects: plain numbers in intervals become seconds, and deprecated roles get their current names.

use super::Fragment;
use crate::say;

/// Each deprecated role name, with its current one.
const ROLES: [(&str, &str); 2] = [("Master", "Promoted"), ("Slave", "Unpromoted")];

/// Normalizes `fragment`. Roles are renamed only if `new_roles` is set, which means that the schema has the new names.
pub fn apply(fragment: &mut Fragment, new_roles: bool) -> Result<(), String> {
    let doc = &mut fragment.doc;
    for e in doc.descendants(doc.root()).collect::<Vec<_>>() {
        if doc.name(e) == "op" {
            let interval = doc.attr(e, "interval").unwrap_or("0").to_owned();
            doc.set_attr(e, "interval", &seconds(&interval)?);
        }
        if doc.attr(e, "class") == Some("stonith") && doc.attr(e, "type") == Some("external/ipmi") {
            say::info(
                "external/ipmi works by fence_ipmilan, which has to be installed on the nodes (fence-agents)",
            );
        }
        for name in ["role", "rsc-role", "with-rsc-role"] {
            let new = ROLES.iter().find(|(old, _)| new_roles && doc.attr(e, name) == Some(*old));
            if let Some((old, new)) = new {
                say::info(format!("Convert deprecated \"{old}\" to \"{new}\""));
                doc.set_attr(e, name, new);
            }
        }
    }
    Ok(())
}

/// Validates a duration, and appends `s` to a plain number.
pub fn seconds(text: &str) -> Result<String, String> {
    if rhapsody_cib::duration::parse_exact_ms(text).is_none() {
        return Err(format!("'{text}' is not a valid interval: type a number with s, m or h"));
    }
    let is_number = text.bytes().all(|b| b.is_ascii_digit());
    Ok(if is_number { format!("{text}s") } else { text.to_owned() })
}
