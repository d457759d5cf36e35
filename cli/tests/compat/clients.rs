//! Tests the behaviour that pcs, crmsh and Ansible rely on, apart from the tools' output. The suite `clients` runs those
//! programs themselves.

use super::CIBS;
use std::fs;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

/// Runs the program as `name` on `root/cib.xml`, with `root` as its root directory.
fn call(root: &Path, name: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
    command.arg0(name).args(arguments).env("CIB_file", root.join("cib.xml")).env("RHAPSODY_ROOT", root);
    command.env("HOME", root).env_remove("CIB_shadow_dir");
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_change_is_seen_through_a_descriptor_that_was_open_before() {
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path();
    let path = root.join("cib.xml");
    fs::write(&path, CIBS[0].1).unwrap();
    for (change, is_there) in [("--update=1", true), ("--delete", false)] {
        let open = fs::File::open(&path).unwrap();
        call(root, "crm_attribute", &["--name=marker", change]);
        let text = std::io::read_to_string(open).unwrap();
        assert_eq!(text.contains("marker"), is_there);
        rhapsody_cib::Cib::parse(&text).unwrap();
    }
}

#[test]
fn an_upgrade_raises_the_schema_even_if_nothing_else_changes() {
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path();
    let old = call(root, "cibadmin", &["--empty"]).replace(rhapsody_cib::VALIDATE_WITH, "pacemaker-3.1");
    fs::write(root.join("cib.xml"), old).unwrap();
    call(root, "cibadmin", &["--upgrade", "--force"]);
    assert!(call(root, "cibadmin", &["--query"]).contains(rhapsody_cib::VALIDATE_WITH));
}

#[test]
fn the_first_shadow_copy_creates_its_directory() {
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path();
    call(root, "crm_shadow", &["--batch", "--create-empty", "draft"]);
    let (new, of_0_4_0) = (root.join("var/lib/pacemaker/cib/shadow.draft"), root.join(".cib/shadow.draft"));
    assert!(new.is_file());

    std::fs::create_dir(root.join(".cib")).unwrap();
    std::fs::rename(&new, &of_0_4_0).unwrap();
    assert_eq!(call(root, "crm", &["cib", "list"]), "draft\n");
    call(root, "crm", &["-c", "draft", "configure", "show"]);
    call(root, "crm", &["cib", "new", "draft", "empty", "--force"]);
    assert!(new.is_file() && !of_0_4_0.exists());
}

#[test]
fn versions_alone_are_no_difference_with_no_version() {
    let [old, new] = [3, 8].map(|epoch| format!("<cib epoch='{epoch}'><configuration/></cib>"));
    assert_eq!(call(Path::new("/nonexistent"), "crm_diff", &["--no-version", "-O", &old, "-N", &new]), "");
}

#[test]
fn help_names_the_options_that_pcs_looks_for() {
    let help = call(Path::new("/nonexistent"), "stonith_admin", &["--help-all"]);
    assert!(["--history", "--broadcast", "--cleanup"].iter().all(|option| help.contains(option)), "{help}");
}

#[test]
#[ignore = "needs Pacemaker: make test-system"]
fn status_is_valid_by_the_installed_schema() {
    let schemas = Path::new("/usr/share/pacemaker");
    if !schemas.join("api").exists() || !Path::new("/usr/bin/xmllint").exists() {
        return rhapsody_test_support::missing("Pacemaker's schemas or xmllint are not installed");
    }
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path();
    for (link, target) in
        [("usr/share/pacemaker", schemas), ("usr/sbin/crm_mon", Path::new("../bin/rhapsody"))]
    {
        fs::create_dir_all(root.join(link).parent().unwrap()).unwrap();
        symlink(target, root.join(link)).unwrap();
    }
    for (name, cib) in CIBS {
        fs::write(root.join("cib.xml"), cib.replace("<primitive ", "<primitive description='text' "))
            .unwrap();
        let status = call(root, "crm_mon", &["--output-as=xml", "--inactive", "--show-detail"]);
        fs::write(root.join("status.xml"), status).unwrap();
        let files = [schemas.join("api/api-result.rng"), root.join("status.xml")];
        let output = Command::new("xmllint").args(["--noout", "--relaxng"]).args(files).output().unwrap();
        assert!(output.status.success(), "{name}: {output:?}");
    }
}

#[test]
fn the_version_is_that_of_pcs_only_under_its_name() {
    let root = Path::new("/nonexistent");
    assert_eq!(call(root, "rhapsody", &["--version"]).trim(), env!("CARGO_PKG_VERSION"));
    let full = call(root, "/usr/sbin/pcs", &["--version", "--full"]);
    let (version, capabilities) = full.trim().split_once('\n').unwrap();
    assert!(version.starts_with("0.12."));
    let has = |wanted: &str| capabilities.split(' ').any(|id| id == wanted);
    assert!(has("cluster.config.uuid") && has("pcmk.tag.output-formats"));
    assert!(!has("pcmk.stonith.update.scsi-devices"), "that command only refuses");
}

#[test]
fn remote_access_and_the_output_options_of_cibsecret_are_refused_by_name() {
    let root = tempfile::tempdir().unwrap();
    for (name, arguments, refused) in [
        ("cibadmin", "--erase --force", "CIB_port"),
        ("crm", "configure show", "CIB_port"),
        ("crm_simulate", "--live-check", "CIB_port"),
        ("cibsecret", "set db password --output-as=xml", "--output-as=xml is not implemented"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
        command.arg0(name).args(arguments.split(' ')).env_clear().env("RHAPSODY_ROOT", root.path());
        let output = command.env("CIB_port", "1234").output().unwrap();
        // With `--output-as=xml`, an error is on standard output.
        let text = String::from_utf8([&output.stdout[..], &output.stderr[..]].concat()).unwrap();
        assert!(!output.status.success() && text.contains(refused), "{output:?}");
    }
}
