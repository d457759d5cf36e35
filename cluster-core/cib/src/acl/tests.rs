//! Tests of ACLs. The expected results are those of cibadmin 2.1.5 for the same CIB and users (`CIB_file`,
//! `CIB_user`).

use super::*;

/// Each user `u-ROLE` has the role `ROLE`.
const CIB: &str = r#"
<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-acl" name="enable-acl" value="true"/>
        <nvpair id="options-stonith" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources>
      <primitive id="a" class="ocf" provider="heartbeat" type="Dummy">
        <instance_attributes id="a-params">
          <nvpair id="a-passwd" name="passwd" value="x"/>
        </instance_attributes>
        <meta_attributes id="a-meta">
          <nvpair id="a-target-role" name="target-role" value="Started"/>
        </meta_attributes>
      </primitive>
      <primitive id="b" class="ocf" provider="heartbeat" type="Dummy"/>
    </resources>
    <constraints><rsc_location id="l" rsc="a" node="n1" score="1"/></constraints>
    <acls>
      <acl_role id="read"><acl_permission id="p1" kind="read" xpath="/cib"/></acl_role>
      <acl_role id="write"><acl_permission id="p2" kind="write" xpath="/cib"/></acl_role>
      <acl_role id="deny"><acl_permission id="p3" kind="deny" xpath="/cib"/></acl_role>
      <acl_role id="a-only"><acl_permission id="p4" kind="read" reference="a"/></acl_role>
      <acl_role id="leaf"><acl_permission id="p5" kind="read" reference="a-target-role"/></acl_role>
      <acl_role id="nested">
        <acl_permission id="p6" kind="deny" reference="a"/>
        <acl_permission id="p7" kind="read" xpath="/cib"/>
        <acl_permission id="p8" kind="write" reference="a-meta"/>
      </acl_role>
      <acl_role id="resources">
        <acl_permission id="p9" kind="read" xpath="/cib"/>
        <acl_permission id="p10" kind="write" xpath="//resources"/>
      </acl_role>
      <acl_role id="not-b">
        <acl_permission id="p11" kind="write" xpath="/cib"/>
        <acl_permission id="p12" kind="deny" reference="b"/>
      </acl_role>
      <acl_role id="pairs">
        <acl_permission id="p13" kind="read" xpath="/cib"/>
        <acl_permission id="p14" kind="write" object-type="nvpair" attribute="value"/>
      </acl_role>
      <acl_role id="bad-xpath">
        <acl_permission id="p15" kind="write" xpath="/cib"/>
        <acl_permission id="p16" kind="deny" xpath="id('b')"/>
      </acl_role>
      <acl_target id="write-and-deny"><role id="write"/><role id="deny"/></acl_target>
      <acl_target id="u-read"><role id="read"/></acl_target>
      <acl_target id="u-write"><role id="read"/><role id="write"/></acl_target>
      <acl_target id="u-deny"><role id="deny"/></acl_target>
      <acl_target id="u-a-only"><role id="a-only"/></acl_target>
      <acl_target id="u-leaf"><role id="leaf"/></acl_target>
      <acl_target id="u-nested"><role id="nested"/></acl_target>
      <acl_target id="u-resources"><role id="resources"/></acl_target>
      <acl_target id="u-not-b"><role id="not-b"/></acl_target>
      <acl_target id="u-pairs"><role id="pairs"/></acl_target>
      <acl_target id="u-bad-xpath"><role id="bad-xpath"/></acl_target>
      <acl_group id="staff"><role id="read"/></acl_group>
    </acls>
  </configuration>
  <status/>
</cib>"#;

const RESOURCE_B: &str = r#"<primitive id="b" class="ocf" provider="heartbeat" type="Dummy"/>"#;
const TARGET_ROLE: &str = r#"<nvpair id="a-target-role" name="target-role" value="Started"/>"#;

const USERS: [&str; 12] = [
    "stranger",
    "write-and-deny",
    "u-read",
    "u-write",
    "u-deny",
    "u-a-only",
    "u-leaf",
    "u-nested",
    "u-resources",
    "u-not-b",
    "u-pairs",
    "u-bad-xpath",
];

fn on_one_line(xml: &str) -> String {
    xml.lines().map(str::trim).collect()
}

fn cib() -> Cib {
    Cib::parse(&on_one_line(CIB)).unwrap()
}

/// The next epoch of the CIB, with a text replaced.
fn edited(from: &str, to: &str) -> Cib {
    Cib::parse(&on_one_line(CIB).replace(from, to).replace(r#"epoch="5""#, r#"epoch="6""#)).unwrap()
}

fn with_child_of_b(child: &str) -> Cib {
    edited(RESOURCE_B, &RESOURCE_B.replace("/>", &format!(">{child}</primitive>")))
}

fn visible_xml(user: &str, groups: &[&str]) -> Option<String> {
    let groups: Vec<String> = groups.iter().map(|group| (*group).to_owned()).collect();
    let doc = visible(&cib(), Who { user, groups: &groups })?;
    Some(on_one_line(&doc.to_xml()))
}

/// The users that may change the CIB into `new`.
fn allowed_users(new: &Cib) -> Vec<&'static str> {
    let old = cib();
    USERS.into_iter().filter(|&user| check(&old, new, Who { user, groups: &[] }).is_ok()).collect()
}

#[test]
fn acls_apply_to_ordinary_users_while_enabled() {
    let mut cib = cib();
    assert!(concern(&cib, "joe"));
    assert!(["", "root", "hacluster"].iter().all(|user| !concern(&cib, user)));
    let option = cib.by_id("options-acl").unwrap();
    cib.set_attr(option, "value", "no");
    assert!(!concern(&cib, "joe"));
}

#[test]
fn a_user_without_a_role_or_with_a_denial_sees_nothing() {
    for user in ["stranger", "u-deny", "write-and-deny"] {
        assert_eq!(visible_xml(user, &[]), None, "{user}");
    }
}

#[test]
fn a_denial_with_an_unsupported_xpath_denies_everything() {
    assert_eq!(visible_xml("u-bad-xpath", &[]), None);
}

#[test]
fn read_access_comes_from_the_role_of_a_user_or_of_a_group() {
    assert_eq!(visible_xml("u-read", &[]).unwrap(), on_one_line(CIB));
    assert_eq!(visible_xml("stranger", &["other", "staff"]).unwrap(), on_one_line(CIB));
}

#[test]
fn unreadable_ancestors_keep_only_their_ids() {
    let expected = r#"
        <cib><configuration><resources><primitive id="a"><meta_attributes id="a-meta">
          <nvpair id="a-target-role" name="target-role" value="Started"/>
        </meta_attributes></primitive></resources></configuration></cib>"#;
    assert_eq!(visible_xml("u-leaf", &[]).unwrap(), on_one_line(expected));
}

#[test]
fn the_nearest_mark_decides_what_is_visible() {
    let only_a = visible_xml("u-a-only", &[]).unwrap();
    assert!(only_a.contains(r#"<primitive id="a" class="ocf""#) && !only_a.contains(r#""b""#), "{only_a}");
    let nested = visible_xml("u-nested", &[]).unwrap();
    assert!(nested.contains(r#"<primitive id="a"><meta_attributes id="a-meta">"#), "{nested}");
    assert!(nested.contains("<cib crm_feature_set") && !nested.contains("passwd"), "{nested}");
}

#[test]
fn changing_a_value_needs_write_access_to_its_pair() {
    let target_role = edited(r#""Started""#, r#""Stopped""#);
    assert_eq!(allowed_users(&target_role), ["u-write", "u-nested", "u-resources", "u-not-b", "u-pairs"]);
    let fencing_on = edited(r#"value="false""#, r#"value="true""#);
    assert_eq!(allowed_users(&fencing_on), ["u-write", "u-not-b", "u-pairs"]);
}

#[test]
fn creating_an_element_needs_write_access_to_it() {
    let new_pair = edited(TARGET_ROLE, &format!("{TARGET_ROLE}<nvpair id='n' name='x' value='y'/>"));
    assert_eq!(allowed_users(&new_pair), ["u-write", "u-nested", "u-resources", "u-not-b", "u-pairs"]);
    let new_resource = edited(RESOURCE_B, &format!("{RESOURCE_B}<primitive id='c' type='Dummy'/>"));
    assert_eq!(allowed_users(&new_resource), ["u-write", "u-resources", "u-not-b"]);
}

#[test]
fn a_container_may_be_created_along_with_writable_children() {
    let with_pair =
        with_child_of_b("<meta_attributes id='m'><nvpair id='n' name='x' value='y'/></meta_attributes>");
    assert_eq!(allowed_users(&with_pair), ["u-write", "u-resources", "u-pairs"]);
    let empty = with_child_of_b("<meta_attributes id='m'/>");
    assert_eq!(allowed_users(&empty), ["u-write", "u-resources"]);
}

#[test]
fn deleting_an_element_needs_write_access_to_it() {
    assert_eq!(allowed_users(&edited(RESOURCE_B, "")), ["u-write", "u-resources"]);
    let password = r#"<nvpair id="a-passwd" name="passwd" value="x"/>"#;
    assert_eq!(allowed_users(&edited(password, "")), ["u-write", "u-resources", "u-not-b", "u-pairs"]);
    let location = r#"<rsc_location id="l" rsc="a" node="n1" score="1"/>"#;
    assert_eq!(allowed_users(&edited(location, "")), ["u-write", "u-not-b"]);
}

#[test]
fn a_change_of_the_acls_is_checked_against_the_old_acls() {
    let acls_off = edited(r#"value="true""#, r#"value="false""#);
    assert_eq!(allowed_users(&acls_off), ["u-write", "u-not-b", "u-pairs"]);
    let new_role = edited(r#"<acl_target id="u-read">"#, r#"<acl_target id="u-read"><role id="write"/>"#);
    assert_eq!(allowed_users(&new_role), ["u-write", "u-not-b"]);
    let wider_roles = edited(r#"kind="read""#, r#"kind="write""#);
    assert_eq!(allowed_users(&wider_roles), ["u-write", "u-not-b"]);
}

#[test]
fn a_new_version_or_schema_needs_write_access_to_the_root() {
    for (from, to) in [
        (r#"epoch="5""#, r#"epoch="6""#),
        (r#"admin_epoch="0""#, r#"admin_epoch="1""#),
        ("pacemaker-3.9", "pacemaker-3.8"),
    ] {
        assert_eq!(allowed_users(&edited(from, to)), ["u-write", "u-not-b"], "{to}");
    }
}

#[test]
fn reordering_resources_is_a_change_of_their_section() {
    let b_first = edited(RESOURCE_B, "").to_xml().replace("<resources>", &format!("<resources>{RESOURCE_B}"));
    let b_first = Cib::parse(&b_first).unwrap();
    let reorder_as = |user| check(&cib(), &b_first, Who { user, groups: &[] });
    assert!(reorder_as("u-resources").is_ok());
    let error = reorder_as("u-read").unwrap_err().to_string();
    assert!(error.starts_with("Permission denied"), "{error}");
    assert!(error.contains("/cib/configuration/resources"), "{error}");
}

#[test]
fn a_section_is_writable_as_a_whole() {
    let may_write_status = |user| may_write(&cib(), Who { user, groups: &[] }, "/cib/status").is_ok();
    assert!(may_write_status("u-write"));
    assert!(!may_write_status("u-resources"));
    assert!(!may_write_status("u-read"));
}
