//! Keeps resources stopped with a `target-role` that expires by a rule, so that a command which is killed
//! leaves nothing stopped for long.

use rhapsody_cib::{Cib, Element, time};

const PREFIX: &str = "rhapsody-hold-";
/// Holds last this much longer than requested, because each renewal is a change of the configuration.
const MARGIN_S: i64 = 60;

/// Holds `resources` until `now + lease_s` at least, or releases them if `lease_s` is 0. Also removes expired holds.
pub fn update(cib: &mut Cib, resources: &[String], lease_s: i64, holder: u64, now: i64) {
    let Some(section) = cib.resources() else { return };
    let elements: Vec<Element> = cib.descendants(section).collect();
    // A hold is removed if it has expired, or if it is this holder's and is released or due for renewal.
    let is_obsolete = |(owner, expiry): (u64, i64)| {
        expiry < now || (owner == holder && (lease_s == 0 || expiry < now + lease_s + MARGIN_S / 2))
    };
    let obsolete: Vec<Element> =
        elements.iter().copied().filter(|set| parse_hold(cib, *set).is_some_and(is_obsolete)).collect();
    let to_hold: Vec<(Element, &String)> = elements
        .into_iter()
        .filter(|element| {
            lease_s > 0 && matches!(cib.name(*element), "primitive" | "group" | "clone" | "master" | "bundle")
        })
        .filter_map(|element| {
            Some((element, resources.iter().find(|id| cib.attr(element, "id") == Some(id))?))
        })
        .collect();
    obsolete.into_iter().for_each(|set| cib.remove(set));
    for (resource, id) in to_hold {
        if !cib.children(resource).any(|set| parse_hold(cib, set).is_some_and(|(owner, _)| owner == holder)) {
            add_hold(cib, resource, id, holder, now + lease_s + MARGIN_S);
        }
    }
}

/// Removes the holds from a CIB. They are not the user's configuration, so no command should edit, export or conflict
/// with one.
pub fn hidden(mut cib: Cib) -> Cib {
    let elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    let holds: Vec<Element> = elements.filter(|set| parse_hold(&cib, *set).is_some()).collect();
    holds.into_iter().for_each(|set| cib.remove(set));
    cib
}

/// Parses the holder and the expiry time from the id of a hold; `None` if `set` is not a hold.
fn parse_hold(cib: &Cib, set: Element) -> Option<(u64, i64)> {
    let id = cib.attr(set, "id").filter(|_| cib.name(set) == "meta_attributes")?;
    let mut parts = id.strip_prefix(PREFIX)?.split('-');
    Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
}

fn add_hold(cib: &mut Cib, resource: Element, resource_id: &str, holder: u64, expiry: i64) {
    let mut append = |parent, tag: &str, attributes: &[(&str, &str)]| {
        let element = cib.append(parent, tag);
        cib.set_attr(element, "id", &format!("{PREFIX}{holder}-{expiry}-{resource_id}-{tag}"));
        attributes.iter().for_each(|(name, value)| cib.set_attr(element, name, value));
        element
    };
    let set = append(resource, "meta_attributes", &[("score", "INFINITY")]);
    let rule = append(set, "rule", &[("score", "INFINITY")]);
    append(rule, "date_expression", &[("operation", "lt"), ("end", &time::format_utc(expiry))]);
    append(set, "nvpair", &[("name", "target-role"), ("value", "Stopped")]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holds_are_renewed_rarely_and_end_separately() {
        let mut cib = Cib::parse(
            "<cib><configuration><resources><primitive id='a'/></resources></configuration></cib>",
        )
        .unwrap();
        let mut after = |lease_s, holder, now| -> Vec<(u64, i64)> {
            update(&mut cib, &["a".to_owned()], lease_s, holder, now);
            assert!(!hidden(cib.clone()).to_xml().contains("meta_attributes"));
            cib.descendants(cib.root()).filter_map(|set| parse_hold(&cib, set)).collect()
        };
        assert_eq!(after(5, 1, 0), [(1, 65)]);
        assert_eq!(after(5, 1, 20), [(1, 65)]);
        assert_eq!(after(5, 1, 40), [(1, 105)]);
        assert_eq!(after(5, 2, 41), [(1, 105), (2, 106)]);
        assert_eq!(after(0, 1, 42), [(2, 106)]);
        assert_eq!(after(0, 3, 200), []);
    }
}
