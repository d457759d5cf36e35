//! Runs commands on malformed CIB files. Each must give a clear error and never panic, and must leave an unreadable
//! file unchanged.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

/// Commands that read or change the CIB. Each runs on a fresh copy of the file.
const COMMANDS: &[&str] = &[
    "resource config",
    "resource status",
    "resource relations a",
    "resource failcount show",
    "resource relocate dry-run",
    "constraint config --full",
    "stonith level config",
    "tag config",
    "resource create new systemd:daemon --no-default-ops",
    "resource update a op monitor interval=5s",
    "resource meta a priority=1",
    "resource disable a",
    "resource ban a n1",
    "resource group add g a",
    "constraint order a then b",
    "resource delete a",
];

fn rhapsody(file: &Path, line: &str) -> Output {
    let agents = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/agents");
    Command::new(env!("CARGO_BIN_EXE_rhapsody"))
        .arg("-f")
        .arg(file)
        .args(line.split_whitespace())
        .env("RHAPSODY_AGENTS_DIR", agents)
        .output()
        .unwrap()
}

/// Runs every command on a file with these bytes, and passes each result to `check`.
fn each(name: &str, bytes: &[u8], check: impl Fn(&str, &Output, bool)) {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    let file = directory.join("cib.xml");
    for line in COMMANDS {
        fs::write(&file, bytes).unwrap();
        let output = rhapsody(&file, line);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(!stderr.contains("panicked"), "{name}: {line}\n{stderr}");
        assert!(matches!(output.status.code(), Some(0 | 1)), "{name}: {line}: {:?}", output.status);
        let unchanged = fs::read(&file).unwrap() == bytes;
        if output.status.code() == Some(1) {
            assert!(unchanged, "{name}: {line} failed and changed the file\n{stderr}");
            assert!(stderr.contains("Error: ") || stderr.contains("Usage: "), "{name}: {line}\n{stderr}");
        }
        check(line, &output, unchanged);
    }
}

/// Asserts that every command refuses the file.
fn assert_refused(name: &str, bytes: &[u8]) {
    each(name, bytes, |line, output, unchanged| {
        assert_eq!(output.status.code(), Some(1), "{name}: {line}");
        assert!(unchanged && output.stdout.is_empty(), "{name}: {line}");
    });
}

#[test]
fn files_that_are_not_cibs_are_refused() {
    assert_refused("empty", b"");
    assert_refused("text", b"hello");
    assert_refused("html", b"<html><body/></html>");
    assert_refused("cut", b"<cib epoch='1'><configuration><resources>");
    assert_refused("twice", b"<cib/><cib/>");
    assert_refused("not-utf8", b"<cib><configuration>\xff\xfe</configuration></cib>");
    assert_refused("nul", b"<cib><configuration>\0</configuration></cib>");
    assert_refused("attribute-twice", b"<cib epoch='1' epoch='2'/>");
}

#[test]
fn entities_are_not_expanded() {
    assert_refused(
        "outside",
        b"<!DOCTYPE cib [<!ENTITY x SYSTEM 'file:///etc/passwd'>]><cib epoch='1'><configuration>&x;</configuration></cib>",
    );
    let mut bomb = String::from("<!DOCTYPE cib [<!ENTITY a0 'laugh'>");
    for n in 1..12 {
        bomb.push_str(&format!("<!ENTITY a{n} '{}'>", format!("&a{};", n - 1).repeat(10)));
    }
    bomb.push_str("]><cib epoch='1'><configuration>&a11;</configuration></cib>");
    assert_refused("laughs", bomb.as_bytes());
}

fn with(resources: &str, constraints: &str) -> String {
    format!(
        "<cib crm_feature_set=\"3.16.1\" validate-with=\"pacemaker-3.9\" epoch=\"1\" num_updates=\"0\" admin_epoch=\"0\">\n\
         <configuration><crm_config/><nodes><node id=\"1\" uname=\"n1\"/></nodes><resources>{resources}</resources>\
         <constraints>{constraints}</constraints></configuration><status/></cib>"
    )
}

const A: &str = "<primitive id=\"a\" class=\"systemd\" type=\"daemon\"/>";
const B: &str = "<primitive id=\"b\" class=\"systemd\" type=\"daemon\"/>";

/// Asserts that every command on this well-formed CIB succeeds or prints an error.
fn assert_no_crash(name: &str, resources: &str, constraints: &str) {
    each(name, with(resources, constraints).as_bytes(), |_, _, _| {});
}

#[test]
fn invalid_content_causes_no_crash() {
    assert_no_crash("twice", &format!("{A}{A}{B}"), "");
    assert_no_crash("no-id", "<primitive class=\"ocf\"/><group/><clone/><bundle/>", "");
    assert_no_crash(
        "empty-group",
        &format!("<group id=\"g\"/><clone id=\"c\"/><bundle id=\"u\"/>{A}{B}"),
        "",
    );
    assert_no_crash(
        "dangling",
        A,
        "<rsc_location id=\"l\" rsc=\"ghost\" node=\"nowhere\" score=\"x\"/><rsc_order/><rsc_colocation/>",
    );
    assert_no_crash(
        "ring",
        &format!("{A}{B}"),
        "<rsc_order id=\"1\" first=\"a\" then=\"b\"/><rsc_order id=\"2\" first=\"b\" then=\"a\"/>\
         <rsc_colocation id=\"3\" rsc=\"a\" with-rsc=\"b\"/><rsc_colocation id=\"4\" rsc=\"b\" with-rsc=\"a\"/>",
    );
    assert_no_crash(
        "itself",
        A,
        "<rsc_order id=\"1\" first=\"a\" then=\"a\"/><rsc_colocation id=\"2\" rsc=\"a\" with-rsc=\"a\"/>",
    );
    assert_no_crash(
        "no-value",
        "<primitive id=\"a\" class=\"systemd\" type=\"daemon\"><meta_attributes><nvpair name=\"priority\"/><nvpair/></meta_attributes>\
         <operations><op/><op name=\"monitor\" interval=\"often\"/></operations></primitive>",
        "",
    );
    assert_no_crash(
        "rules",
        A,
        "<rsc_location id=\"l\" rsc=\"a\"><rule/><rule id=\"r\" boolean-op=\"perhaps\"><rule><rule><expression/></rule></rule>\
         <date_expression operation=\"in_range\"/><date_expression operation=\"date_spec\"/></rule></rsc_location>",
    );
    assert_no_crash(
        "roles",
        A,
        "<rsc_location id=\"l\" rsc=\"a\" role=\"Emperor\" node=\"n1\" score=\"99999999999999999999\"/>",
    );
    assert_no_crash(
        "odd-xml",
        "<!-- a comment --><?target data?><x:y xmlns:x=\"urn:x\"/><primitive id=\"a\" class=\"systemd\" type=\"daemon\"><![CDATA[ <not> ]]></primitive>",
        "",
    );
    assert_no_crash(
        "inside-out",
        &format!("<group id=\"g\"><clone id=\"c\"><group id=\"h\">{A}</group></clone></group>{B}"),
        "",
    );
}

#[test]
fn huge_content_causes_no_crash() {
    let long = "x".repeat(200_000);
    assert_no_crash(
        "long",
        &format!("<primitive id=\"a\" class=\"systemd\" type=\"daemon\" description=\"{long}\"/>{B}"),
        "",
    );
    let many: String =
        (0..3000).map(|n| format!("<primitive id=\"r{n}\" class=\"systemd\" type=\"daemon\"/>")).collect();
    assert_no_crash("many", &format!("{A}{B}{many}"), "");
    // This depth would overflow the stack of a recursive parser.
    let deep = format!("{}{}", "<x>".repeat(100_000), "</x>".repeat(100_000));
    assert_no_crash("deep", &deep, "");
}

#[test]
fn a_missing_file_is_created_if_its_directory_exists() {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    let file = directory.join("new.xml");
    let output = rhapsody(&file, "resource config");
    assert_eq!((output.status.code(), output.stdout.len(), file.exists()), (Some(0), 0, false));
    assert!(String::from_utf8_lossy(&output.stderr).contains("does not exist"));
    assert_eq!(rhapsody(&file, "resource create a systemd:daemon").status.code(), Some(0));
    assert!(fs::read_to_string(&file).unwrap().contains("<primitive id=\"a\""));
    let nowhere = directory.join("no/such/folder.xml");
    assert_eq!(rhapsody(&nowhere, "resource config").status.code(), Some(1));
    assert_eq!(rhapsody(directory, "resource config").status.code(), Some(1));
}
