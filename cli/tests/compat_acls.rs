//! The low-level tools on a file with ACLs, as the user that `CIB_user` names.

use std::os::unix::process::CommandExt;
use std::process::Command;

/// Joe may change the status, and does not see the resources.
const CIB: &str = r#"<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="options"><nvpair id="acl" name="enable-acl" value="true"/></cluster_property_set>
</crm_config><nodes><node id="1" uname="n1"/></nodes>
<resources><primitive id="hidden" class="ocf" provider="heartbeat" type="Dummy"/></resources><constraints/>
<acls><acl_role id="reader"><acl_permission id="nodes" kind="read" xpath="//nodes"/>
<acl_permission id="read" kind="read" xpath="//status"/></acl_role>
<acl_role id="writer"><acl_permission id="write" kind="write" xpath="//status"/></acl_role>
<acl_target id="joe"><role id="reader"/><role id="writer"/></acl_target></acls>
</configuration><status><node_state id="1" uname="n1"/></status></cib>"#;

#[test]
fn a_change_of_the_status_keeps_what_the_user_cannot_see() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, CIB).unwrap();
    let mut tool = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
    tool.arg0("crm_attribute").args(["-N", "n1", "-l", "reboot", "-n", "colour", "-v", "green"]);
    let output = tool.env("CIB_file", file.path()).env("CIB_user", "joe").output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let written = std::fs::read_to_string(&file).unwrap();
    assert!(written.contains("green") && written.contains("hidden"), "{written}");
}

#[test]
fn a_reader_cannot_change_the_status() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let cib = CIB.replace(r#"<role id="writer"/>"#, "");
    std::fs::write(&file, &cib).unwrap();
    for line in ["crm_attribute -N n1 -l reboot -n colour -v green", "crm_ticket -t green --grant --force"] {
        let mut tool = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
        tool.arg("tools").args(line.split(' ')).env("CIB_file", file.path()).env("CIB_user", "joe");
        assert!(!tool.output().unwrap().status.success(), "{line}");
        assert_eq!(std::fs::read_to_string(&file).unwrap(), cib, "{line}");
    }
}

#[test]
fn a_refused_ban_or_move_announces_nothing() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, CIB.replace("//nodes", "/cib")).unwrap();
    for verb in ["--ban", "--move"] {
        let mut tool = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
        tool.arg0("crm_resource").args([verb, "-r", "hidden", "-N", "n1", "--lifetime", "PT1H"]);
        let output = tool.env("CIB_file", file.path()).env("CIB_user", "joe").output().unwrap();
        assert_eq!((output.status.code(), output.stdout.len()), (Some(4), 0), "{output:?}");
    }
}
