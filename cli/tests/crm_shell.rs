//! Tests crm's interactive shell on a terminal, which `script` provides.

use std::io::Write;
use std::process::{Command, Stdio};

const CIB: &str = r#"<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration>
<crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>"#;

/// Sends all keys at once and closes the input. Returns the screen output and the resulting CIB.
fn run_on_terminal(command: &str, keys: &str) -> (String, String) {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    let cib = directory.join("cib.xml");
    std::fs::write(&cib, CIB).unwrap();
    let line = format!("{} -f '{}' crm {command}", env!("CARGO_BIN_EXE_rhapsody"), cib.display());
    let mut child = Command::new("script")
        .args(["-qec", &line, "/dev/null"])
        .env("HOME", directory)
        .env("TERM", "xterm")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(keys.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    let found = std::fs::read_to_string(&cib).unwrap();
    (String::from_utf8_lossy(&output.stdout).into_owned(), found)
}

#[test]
fn lines_are_typed_ahead_and_changes_are_asked_about() {
    let (screen, cib) = run_on_terminal(
        "",
        "configure\nproperty stonith-enabled=false\ncommit\nproperty no-quorum-policy=freeze\nshow\nquit\n",
    );
    assert!(screen.contains("crm(cib.xml)configure#"), "{screen}");
    assert!(screen.contains("no-quorum-policy=freeze"), "{screen}");
    assert!(screen.contains("Do you want to commit them?"), "{screen}");
    // The commit was not confirmed, so the second property is not set.
    assert!(cib.contains("stonith-enabled") && !cib.contains("no-quorum-policy"), "{cib}");
}

#[test]
fn one_command_at_a_terminal_is_committed_without_a_question() {
    let (screen, cib) = run_on_terminal("configure property stonith-enabled=false", "");
    assert!(!screen.contains("pending") && cib.contains("stonith-enabled"), "{screen}");
}

#[test]
fn a_completed_word_is_followed_by_a_blank_and_a_mistake_enters_no_level() {
    let (screen, cib) = run_on_terminal(
        "",
        "resource nonsense\nconf\t\nprop\tmaintenance-m\ttrue stonith-enabled=false\ncommit\nquit\n",
    );
    assert!(cib.contains("maintenance-mode") && !screen.contains("resource#"), "{screen}");
}
