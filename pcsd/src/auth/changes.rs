//! Decides whether a change of the CIB needs `grant`. That depends on what changes, not on the command or tool.

use super::User;
use crate::permissions::{Access, Permission};
use rhapsody_api::{Message, messages};
use rhapsody_cib::{Cib, Element, acl};
use rhapsody_host::Paths;
use std::collections::{BTreeMap, HashSet};

/// Refuses a change of the ACLs, or of whether they apply, unless the user has `grant`.
pub fn authorize(paths: &Paths, user: &User, old: &Cib, new: &Cib) -> Result<(), Message> {
    if Access::Needs(Permission::Grant).allows(user, paths) || !changes_acls(old, new) {
        return Ok(());
    }
    let reason = format!("Permission denied: this changes the ACLs, and user '{}' lacks 'grant'", user.name);
    Err(messages::not_authorized_by_acls(reason))
}

fn changes_acls(old: &Cib, new: &Cib) -> bool {
    acl::enabled(old) != acl::enabled(new)
        || enable_acl_values(old) != enable_acl_values(new)
        || rules(old, new) != rules(new, new)
}

fn section(cib: &Cib, name: &str) -> impl Iterator<Item = Element> + use<> {
    let element =
        cib.child(cib.root(), "configuration").and_then(|configuration| cib.child(configuration, name));
    let below = element.map(|section| cib.descendants(section).filter(|e| *e != section).collect::<Vec<_>>());
    below.into_iter().flatten()
}

/// The values of `enable-acl`. They are compared too, because the ACLs may hide the one in force from the user.
fn enable_acl_values(cib: &Cib) -> Vec<Option<&str>> {
    let pairs = section(cib, "crm_config").filter(|pair| cib.attr(*pair, "name") == Some("enable-acl"));
    pairs.map(|pair| cib.attr(pair, "value")).collect()
}

/// Lists each element of the ACLs with its parent's id. A rule that gives access to an element may be removed with that
/// element, so it is left out if `after` lacks the element. A deny rule always counts, because the element could be
/// created again.
fn rules<'a>(cib: &'a Cib, after: &Cib) -> Vec<(Option<&'a str>, &'a str, BTreeMap<&'a str, &'a str>)> {
    let ids = std::cell::LazyCell::new(|| {
        after.descendants(after.root()).filter_map(|e| after.attr(e, "id")).collect::<HashSet<_>>()
    });
    let is_void = |rule: &Element| {
        cib.attr(*rule, "kind") != Some("deny")
            && cib.attr(*rule, "reference").is_some_and(|id| !ids.contains(id))
    };
    let describe =
        |e| (cib.parent(e).and_then(|parent| cib.attr(parent, "id")), cib.name(e), cib.attrs(e).collect());
    section(cib, "acls").filter(|rule| !is_void(rule)).map(describe).collect()
}

#[test]
fn only_changes_of_rules_and_of_their_switch_need_grant() {
    const SWITCH: &str = "<nvpair id='o-a' name='enable-acl' value='true'/>";
    const READ: &str = "<acl_permission id='read' kind='read' reference='a'/>";
    const DENY: &str = "<acl_permission id='deny' kind='deny' reference='b'/>";
    let text = format!(
        "<cib><configuration><crm_config><cluster_property_set id='o'>{SWITCH}</cluster_property_set></crm_config>\
         <resources><primitive id='a'/><primitive id='b'/></resources>\
         <acls><acl_role id='r'>{READ}{DENY}</acl_role><acl_target id='ann'><role id='r'/></acl_target></acls>\
         </configuration></cib>"
    );
    let changes = |edits: &[(&str, &str)]| {
        let new = edits.iter().fold(text.clone(), |text, (from, to)| text.replace(from, to));
        assert_ne!(new, text);
        changes_acls(&Cib::parse(&text).unwrap(), &Cib::parse(&new).unwrap())
    };
    assert!(!changes(&[("</resources>", "<primitive id='c'/></resources>")]));
    assert!(!changes(&[("<primitive id='a'/>", ""), (READ, "")]));
    assert!(changes(&[("<primitive id='b'/>", ""), (DENY, "")]));
    for edit in
        [(READ, ""), (SWITCH, ""), ("'true'", "'false'"), ("'deny' ref", "'read' ref"), ("'ann'", "'joe'")]
    {
        assert!(changes(&[edit]), "{edit:?}");
    }
}
