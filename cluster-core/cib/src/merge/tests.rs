//! Tests of the three-way merge.

use super::*;

/// The resources of the common ancestor.
const BASE: &str = "\
    <primitive id='a' class='ocf' provider='x' type='T'>\
      <instance_attributes id='a-i'>\
        <nvpair id='a-i-ip' name='ip' value='1'/><nvpair id='a-i-nic' name='nic' value='e'/>\
      </instance_attributes>\
      <operations><op id='a-m' name='monitor' interval='10' timeout='20'/></operations>\
    </primitive>\
    <primitive id='b' class='ocf' provider='x' type='T'/>\
    <primitive id='c' class='ocf' provider='x' type='T'/>";

fn primitive(id: char) -> String {
    format!("<primitive id='{id}' class='ocf' provider='x' type='T'/>")
}

fn cib(resources: &str, constraints: &str) -> Cib {
    Cib::parse(&format!(
        "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration>\
         <crm_config/><nodes/><resources>{resources}</resources><constraints>{constraints}</constraints>\
         </configuration><status/></cib>"
    ))
    .unwrap()
}

/// `BASE` with a text replaced.
fn edited(from: &str, to: &str) -> String {
    assert!(BASE.contains(from), "{from}");
    BASE.replace(from, to)
}

/// Merges two versions of the resources in `BASE`.
fn merge_resources(mine: &str, theirs: &str) -> Result<Cib, Vec<String>> {
    merge(&cib(BASE, ""), &cib(mine, ""), &cib(theirs, ""))
}

#[track_caller]
fn assert_merges(mine: &str, theirs: &str, expected: &str) {
    let merged = merge_resources(mine, theirs).unwrap();
    let resources = merged.compact(merged.resources().unwrap()).replace('"', "'");
    assert_eq!(resources, format!("<resources>{expected}</resources>"));
}

#[track_caller]
fn assert_conflict(mine: &str, theirs: &str, expected: &str) {
    assert_eq!(merge_resources(mine, theirs).unwrap_err(), [expected]);
}

/// Merges two orders of the group `abc`. Each letter is the id of a member.
fn merge_members(mine: &str, theirs: &str) -> Result<String, Vec<String>> {
    let group = |ids: &str| {
        let members: String = ids.chars().map(primitive).collect();
        cib(&format!("<group id='g'>{members}</group>"), "")
    };
    let merged = merge(&group("abc"), &group(mine), &group(theirs))?;
    let members = merged.descendants(merged.resources().unwrap()).filter(|e| merged.name(*e) == "primitive");
    Ok(members.filter_map(|e| merged.attr(e, "id")).collect())
}

#[test]
fn changes_of_different_pairs_are_merged() {
    let (new_ip, new_nic) = (edited("value='1'", "value='2'"), edited("value='e'", "value='f'"));
    assert_merges(&new_ip, &new_nic, &new_ip.replace("value='e'", "value='f'"));
}

#[test]
fn changes_of_different_attributes_of_one_element_are_merged() {
    let new_interval = edited("interval='10'", "interval='5'");
    let new_timeout = edited("timeout='20'", "timeout='9'");
    assert_merges(&new_interval, &new_timeout, &new_interval.replace("timeout='20'", "timeout='9'"));
}

#[test]
fn the_same_change_on_both_sides_is_no_conflict() {
    let new_ip = edited("value='1'", "value='2'");
    assert_merges(&new_ip, &new_ip, &new_ip);
}

#[test]
fn a_deletion_is_merged_with_an_unrelated_change() {
    let (without_b, new_ip) = (edited(&primitive('b'), ""), edited("value='1'", "value='2'"));
    let both = new_ip.replace(&primitive('b'), "");
    assert_merges(&without_b, &new_ip, &both);
    assert_merges(&new_ip, &without_b, &both);
}

#[test]
fn both_sides_may_create_different_elements() {
    let (d, e) = (primitive('d'), primitive('e'));
    assert_merges(&format!("{BASE}{d}"), &format!("{BASE}{e}"), &format!("{BASE}{d}{e}"));
}

#[test]
fn different_values_of_one_attribute_conflict() {
    let ip = |value: u32| edited("value='1'", &format!("value='{value}'"));
    assert_conflict(&ip(2), &ip(3), "ip of a was changed, too: now 3");
    let timeout = |value: u32| edited("timeout='20'", &format!("timeout='{value}'"));
    assert_conflict(&timeout(2), &timeout(3), "op a-m (timeout) was changed, too: now 3");
}

#[test]
fn different_new_elements_with_one_id_conflict() {
    let with_type =
        |agent: &str| format!("{BASE}<primitive id='n' class='ocf' provider='x' type='{agent}'/>");
    assert_conflict(&with_type("T"), &with_type("U"), "primitive n was created, too, but differently");
}

#[test]
fn a_deletion_conflicts_with_a_change() {
    let b = primitive('b');
    let (changed, deleted) = (edited(&b, &b.replace("'T'", "'U'")), edited(&b, ""));
    assert_conflict(&changed, &deleted, "primitive b was deleted");
    assert_conflict(&deleted, &changed, "primitive b was changed, and would be lost");
}

#[test]
fn a_deletion_conflicts_with_a_move() {
    let b = primitive('b');
    let (moved, deleted) = (edited(&b, &format!("<group id='g'>{b}</group>")), edited(&b, ""));
    assert_conflict(&moved, &deleted, "b was deleted");
    assert_conflict(&deleted, &moved, "b was moved");
}

#[test]
fn a_deletion_conflicts_with_a_new_reference() {
    let constrained = cib(BASE, "<rsc_location id='l' rsc='b' node='n' score='1'/>");
    let deleted = cib(&edited(&primitive('b'), ""), "");
    for (mine, theirs) in [(&constrained, &deleted), (&deleted, &constrained)] {
        let conflicts = merge(&cib(BASE, ""), mine, theirs).unwrap_err();
        assert_eq!(conflicts, ["rsc_location `l`: there is no resource `b`"]);
    }
}

#[test]
fn only_one_side_may_reorder_children() {
    assert_eq!(merge_members("cab", "abc").unwrap(), "cab");
    assert_eq!(merge_members("cab", "abcd").unwrap(), "cabd");
    assert_eq!(merge_members("xabc", "abcd").unwrap(), "xabcd");
    assert_eq!(merge_members("axbc", "ab").unwrap(), "axb");
    assert_eq!(merge_members("cab", "bac").unwrap_err(), ["the order in group g was changed, too"]);
}
