//! Tests the bash completion script together with the real program.

use std::fs;
use std::path::Path;
use std::process::Command;

const CIB: &str = r#"<cib epoch="1" num_updates="0" admin_epoch="0" validate-with="pacemaker-3.9"><configuration><crm_config/>
<nodes><node id="1" uname="n1"/><node id="2" uname="$(touch${IFS}ran)"/><node id="3" uname="n3&#10;forged"/></nodes>
<resources><primitive id="vip" class="ocf" provider="test" type="Service"/></resources><constraints/></configuration><status/></cib>"#;

/// Returns the candidates that bash offers at the end of `line`. `words` is the line as bash splits it.
fn offered(directory: &Path, line: &str, words: &[&str]) -> Vec<String> {
    let script = r#"rhapsody() { "$PROGRAM" "$@"; }; source <(rhapsody completion bash)
        COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _rhapsody; printf '%s\n' "${COMPREPLY[@]}""#;
    let out = Command::new("bash")
        .args(["--norc", "-c", script, "bash"])
        .args(words)
        .current_dir(directory)
        .env("COMP_LINE", line)
        .env("PROGRAM", env!("CARGO_BIN_EXE_rhapsody"))
        .env("RHAPSODY_AGENTS_DIR", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/agents"))
        .output()
        .unwrap();
    String::from_utf8_lossy(&out.stdout).lines().map(str::to_owned).collect()
}

#[test]
fn bash_completes_commands_names_agents_parameters_and_properties() {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    fs::write(directory.join("cib.xml"), CIB).unwrap();
    let after = |line: &str| {
        let split = line.replace(':', " : ").replace('=', " = ");
        let split = if line.ends_with(' ') { &split } else { split.trim_end() };
        offered(directory, line, &split.split(' ').collect::<Vec<_>>())
    };
    assert_eq!(after("rhapsody quor"), ["quorum"]);
    assert_eq!(after("rhapsody host "), ["auth", "deauth", "list"]);
    assert_eq!(after("rhapsody cluster setup --no-c"), ["--no-cluster-uuid"]);
    assert_eq!(after("rhapsody -f ci"), ["cib.xml"]);
    assert_eq!(after("rhapsody -f cib.xml resource cleanup v"), ["vip"]);
    assert_eq!(after("rhapsody resource create a ocf:test:S"), ["Service"]);
    assert_eq!(after("rhapsody stonith create a fen"), ["fence_test"]);
    assert_eq!(after("rhapsody stonith create a fence_test pcmk_host_l"), ["pcmk_host_list="]);
    assert_eq!(
        after("rhapsody resource create a ocf:test:Service meta resource-st"),
        ["resource-stickiness="]
    );
    assert_eq!(after("rhapsody property set no-quorum-p"), ["no-quorum-policy="]);
    assert_eq!(after("rhapsody property set no-quorum-policy=fr"), ["freeze"]);
    assert_eq!(after("rhapsody property set maintenance-mode="), ["false", "true"]);
    assert_eq!(
        after("rhapsody resource create a ocf:test:Service "),
        ["bundle", "clone", "config=", "group", "meta", "op", "port=", "promotable"]
    );
    assert_eq!(after("rhapsody -f cib.xml resource update vip "), ["config=", "meta", "op", "port="]);

    // The candidates depend on the position in the synopsis.
    let on_file = |line: &str| after(&format!("rhapsody -f cib.xml {line}"));
    assert_eq!(on_file("resource create a ocf:test:Service op mo"), ["monitor"]);
    assert_eq!(on_file("resource op add vip monitor on-fail=b"), ["block"]);
    assert_eq!(on_file("constraint location vip "), ["avoids", "prefers", "rule"]);
    assert_eq!(on_file("constraint colocation add vip "), ["with"]);
    assert_eq!(on_file("constraint order vip then vip kind=O"), ["Optional"]);
    assert!(!on_file("resource move vip ").contains(&"vip".to_owned()));
    assert_eq!(on_file("resource cleanup node=n"), ["n1"]);
    assert_eq!(on_file("log --resource "), ["vip"]);
    assert_eq!(on_file("status --output-format "), ["json", "text"]);

    // Names from a CIB are quoted, so that none is executed and none can forge a second candidate.
    assert_eq!(after("rhapsody -f cib.xml node standby "), [r"\$\(touch\$\{IFS\}ran\)", "n1"]);
    assert!(!directory.join("ran").exists());
}
