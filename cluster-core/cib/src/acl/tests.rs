//! Tests of ACLs. The expected results are those of cibadmin 2.1.5 for the same CIB and users (`CIB_file`,
//! `CIB_user`).

use super::*;

const CIB: &str = r#"<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-acl" name="enable-acl" value="true"/><nvpair id="o-s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes/><resources>
<primitive id="a" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="a-i"><nvpair id="a-i-p" name="passwd" value="x"/></instance_attributes><meta_attributes id="a-m"><nvpair id="a-m-t" name="target-role" value="Started"/></meta_attributes></primitive>
<primitive id="b" class="ocf" provider="heartbeat" type="Dummy"/>
</resources><constraints><rsc_location id="l" rsc="a" node="n1" score="1"/></constraints><acls>
<acl_role id="read"><acl_permission id="p1" kind="read" xpath="/cib"/></acl_role>
<acl_role id="write"><acl_permission id="p2" kind="write" xpath="/cib"/></acl_role>
<acl_role id="deny"><acl_permission id="p3" kind="deny" xpath="/cib"/></acl_role>
<acl_role id="a-only"><acl_permission id="p4" kind="read" reference="a"/></acl_role>
<acl_role id="leaf"><acl_permission id="p5" kind="read" reference="a-m-t"/></acl_role>
<acl_role id="nested"><acl_permission id="p6" kind="deny" reference="a"/><acl_permission id="p7" kind="read" xpath="/cib"/><acl_permission id="p8" kind="write" reference="a-m"/></acl_role>
<acl_role id="resources"><acl_permission id="p9" kind="read" xpath="/cib"/><acl_permission id="p10" kind="write" xpath="//resources"/></acl_role>
<acl_role id="not-b"><acl_permission id="p11" kind="write" xpath="/cib"/><acl_permission id="p12" kind="deny" reference="b"/></acl_role>
<acl_role id="pairs"><acl_permission id="p13" kind="read" xpath="/cib"/><acl_permission id="p14" kind="write" object-type="nvpair" attribute="value"/></acl_role>
<acl_role id="odd"><acl_permission id="p15" kind="write" xpath="/cib"/><acl_permission id="p16" kind="deny" xpath="id('b')"/></acl_role>
<acl_target id="both"><role id="write"/><role id="deny"/></acl_target>
<acl_target id="u-read"><role id="read"/></acl_target>
<acl_target id="u-write"><role id="read"/><role id="write"/></acl_target>
<acl_target id="u-deny"><role id="deny"/></acl_target>
<acl_target id="u-a-only"><role id="a-only"/></acl_target>
<acl_target id="u-leaf"><role id="leaf"/></acl_target>
<acl_target id="u-nested"><role id="nested"/></acl_target>
<acl_target id="u-resources"><role id="resources"/></acl_target>
<acl_target id="u-not-b"><role id="not-b"/></acl_target>
<acl_target id="u-pairs"><role id="pairs"/></acl_target>
<acl_target id="u-odd"><role id="odd"/></acl_target>
<acl_group id="staff"><role id="read"/></acl_group>
</acls></configuration><status/></cib>"#;

fn cib() -> Cib {
    Cib::parse(CIB).unwrap()
}

fn seen(user: &str, groups: &[&str]) -> Option<String> {
    let groups: Vec<String> = groups.iter().map(|group| (*group).to_owned()).collect();
    let doc = visible(&cib(), Who { user, groups: &groups })?;
    let text = doc.to_xml();
    // Line breaks and indentation do not matter here.
    Some(text.lines().map(str::trim).collect::<String>())
}

#[test]
fn users_see_only_readable_elements() {
    for user_without_access in ["stranger", "u-deny", "both"] {
        assert_eq!(seen(user_without_access, &[]), None, "{user_without_access}");
    }
    let all = seen("u-read", &[]).unwrap();
    assert_eq!(all, CIB.lines().collect::<String>());
    assert_eq!(seen("stranger", &["other", "staff"]).unwrap(), all);
    let leaf = r#"<cib><configuration><resources><primitive id="a"><meta_attributes id="a-m"><nvpair id="a-m-t" name="target-role" value="Started"/></meta_attributes></primitive></resources></configuration></cib>"#;
    assert_eq!(seen("u-leaf", &[]).unwrap(), leaf);
    let whole_a = seen("u-a-only", &[]).unwrap();
    assert!(whole_a.contains(r#"<primitive id="a" class="ocf""#) && !whole_a.contains("\"b\""), "{whole_a}");
    let nested = seen("u-nested", &[]).unwrap();
    assert!(nested.contains(r#"<primitive id="a"><meta_attributes id="a-m">"#), "{nested}");
    assert!(nested.contains(r#"<cib crm_feature_set"#) && !nested.contains("passwd"), "{nested}");
    assert_eq!(seen("u-odd", &[]), None, "a denial that is not understood denies all");
}

#[test]
fn acls_apply_to_ordinary_users_while_enabled() {
    let mut cib = cib();
    assert!(concern(&cib, "joe"));
    assert!(["", "root", "hacluster"].iter().all(|user| !concern(&cib, user)));
    let option = cib.by_id("o-acl").unwrap();
    cib.set_attr(option, "value", "no");
    assert!(!concern(&cib, "joe"));
}

/// Each case lists the users that may make the change. All others must be refused.
#[test]
fn users_change_only_writable_elements() {
    let replace = |from: &str, to: &str| {
        let text = CIB.replace(from, to).replace("epoch=\"5\"", "epoch=\"6\"");
        Cib::parse(&text).unwrap()
    };
    let b = r#"<primitive id="b" class="ocf" provider="heartbeat" type="Dummy"/>"#;
    let pair = r#"<nvpair id="a-m-t" name="target-role" value="Started"/>"#;
    let location = r#"<rsc_location id="l" rsc="a" node="n1" score="1"/>"#;
    let all_users = [
        "stranger",
        "both",
        "u-read",
        "u-write",
        "u-deny",
        "u-a-only",
        "u-leaf",
        "u-nested",
        "u-resources",
        "u-not-b",
        "u-pairs",
        "u-odd",
    ];
    let cases: &[(&str, Cib, &[&str])] = &[
        ("a value", replace("\"Started\"", "\"Stopped\""), &["u-write", "u-nested", "u-resources", "u-not-b", "u-pairs"]),
        (
            "a new pair",
            replace(pair, &format!("{pair}<nvpair id='n' name='x' value='y'/>")),
            &["u-write", "u-nested", "u-resources", "u-not-b", "u-pairs"],
        ),
        (
            "a new block with a pair",
            replace(b, &b.replace("/>", "><meta_attributes id='m'><nvpair id='n' name='x' value='y'/></meta_attributes></primitive>")),
            &["u-write", "u-resources", "u-pairs"],
        ),
        ("an empty block", replace(b, &b.replace("/>", "><meta_attributes id='m'/></primitive>")), &["u-write", "u-resources"]),
        ("a new resource", replace(b, &format!("{b}<primitive id='c' type='Dummy'/>")), &["u-write", "u-resources", "u-not-b"]),
        ("b is gone", replace(b, ""), &["u-write", "u-resources"]),
        ("a password is gone", replace(r#"<nvpair id="a-i-p" name="passwd" value="x"/>"#, ""), &["u-write", "u-resources", "u-not-b", "u-pairs"]),
        ("a constraint is gone", replace(location, ""), &["u-write", "u-not-b"]),
        ("a property", replace("value=\"false\"", "value=\"true\""), &["u-write", "u-not-b", "u-pairs"]),
        ("ACLs off", replace("value=\"true\"", "value=\"false\""), &["u-write", "u-not-b", "u-pairs"]),
        ("a role for oneself", replace(r#"<acl_target id="u-read">"#, r#"<acl_target id="u-read"><role id="write"/>"#), &["u-write", "u-not-b"]),
        ("more in one's role", replace("kind=\"read\"", "kind=\"write\""), &["u-write", "u-not-b"]),
        ("a new epoch", replace("", ""), &["u-write", "u-not-b"]),
        ("another schema", replace("pacemaker-3.9", "pacemaker-3.8"), &["u-write", "u-not-b"]),
        ("admin_epoch", replace("admin_epoch=\"0\"", "admin_epoch=\"1\""), &["u-write", "u-not-b"]),
    ];
    let old = cib();
    for (what, new, may) in cases {
        let can = |user: &&str| check(&old, new, Who { user, groups: &[] }).is_ok();
        let found: Vec<&str> = all_users.into_iter().filter(can).collect();
        assert_eq!(found, *may, "{what}");
    }
    // Reordering resources is a change of their section.
    let swapped = replace(b, "").to_xml().replace("<resources>", &format!("<resources>{b}"));
    let swapped = Cib::parse(&swapped).unwrap();
    let may = |user| check(&old, &swapped, Who { user, groups: &[] });
    assert!(may("u-resources").is_ok());
    let refused = may("u-read").unwrap_err().to_string();
    assert!(
        refused.starts_with("Permission denied") && refused.contains("/cib/configuration/resources"),
        "{refused}"
    );
}

#[test]
fn a_section_is_writable_as_a_whole() {
    let may = |user| may_write(&cib(), Who { user, groups: &[] }, "/cib/status").is_ok();
    assert!(may("u-write") && !may("u-resources") && !may("u-read"));
}
