//! What a person sees and types in a terminal, which `script` provides.

use crate::json::Site;
use std::io::{Read, Write};
use std::process::Stdio;

/// Runs a command in a terminal, types `keys` at the prompt `ready>`, and returns what the terminal has shown.
fn in_terminal(site: &Site, command: &str, keys: &str) -> String {
    let mut script = site.shell("timeout 120 script -qc \"$COMMAND\" /dev/null");
    script.envs([("COMMAND", command), ("TERM", "dumb")]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = script.spawn().unwrap();
    let (mut keyboard, mut screen) = (child.stdin.take().unwrap(), child.stdout.take().unwrap());
    let (mut shown, mut byte) = (Vec::new(), [0]);
    while !shown.ends_with(b"ready>") && screen.read(&mut byte).unwrap() == 1 {
        shown.extend(byte);
    }
    keyboard.write_all(keys.as_bytes()).unwrap();
    screen.read_to_end(&mut shown).unwrap();
    child.wait().unwrap();
    String::from_utf8_lossy(&shown).replace('\r', "")
}

/// What is typed after `rhapsody`, and what Tab adds.
const LINES: &[(&str, &str)] = &[
    ("quor", "um"),
    ("-f cib.xml resource disable prox", "y"),
    ("-f ~/cib.xml resource disable prox", "y"),
    ("-f at.xml node standby web@n", "2"),
    ("-f at.xml node standby web@", "n2"),
    ("-f at.xml resource cleanup node=web@n", "2"),
    ("-f cib.xml constraint colocation add vip ", "with"),
    ("-f cib.xml token create a resources=web,prox", "y"),
    ("resource create-service a unit=dae", "mon"),
    ("resource check add web port=80 fail_", "open="),
    ("resource check add web insecure=t", "rue"),
    ("explain NODE_DOW", "N"),
    ("status nodes --output-format=j", "son"),
    ("cluster cib-push cib.x", "ml"),
    ("cluster cib > cib.x", "ml"),
    ("status >cib.x", "ml"),
    ("status > cor", "osync.conf"),
    ("cluster cib-push a diff-against=cib.x", "ml"),
    ("status --corosync_conf=cor", "osync.conf"),
    ("resource create a ocf:test:Service config=cib.x", "ml"),
];

#[test]
#[ignore = "needs zsh and fish: make test-system"]
fn tab_completes_in_each_shell() {
    for (shell, options, file, settings) in [
        ("bash", "", ".bashrc", "source <(rhapsody completion bash); PS1='ready>'"),
        (
            "zsh",
            "-d",
            ".zshrc",
            "autoload compinit; compinit -uD; source <(rhapsody completion zsh); PS1='ready>'",
        ),
        (
            "fish",
            "-C 'source rc'",
            "rc",
            "rhapsody completion fish | source; function fish_prompt; echo 'ready>'; end",
        ),
    ] {
        let site = Site::new();
        if !site.run(&format!("command -v {shell}")).status.success() {
            rhapsody_test_support::missing(&format!("{shell} is not installed"));
            continue;
        }
        std::fs::write(site.0.path().join(file), settings).unwrap();
        assert!(site.run("sed s/n2/web@n2/ cib.xml > at.xml").status.success());
        // Without this directory, fish reads all manual pages in the background.
        std::fs::create_dir_all(site.0.path().join(".local/share/fish/generated_completions")).unwrap();
        // Ctrl-A and Ctrl-E turn the completed line into the argument of `echo`.
        let keys = Vec::from_iter(
            LINES.iter().map(|(typed, _)| format!("rhapsody {typed}\t\x01echo '\x05' >> lines\n")),
        );
        let shown = in_terminal(&site, &format!("{shell} {options}"), &(keys.concat() + "exit\n"));
        let lines = std::fs::read_to_string(site.0.path().join("lines")).expect(&shown);
        let expected = Vec::from_iter(LINES.iter().map(|(typed, added)| format!("rhapsody {typed}{added}")));
        assert_eq!(Vec::from_iter(lines.lines().map(str::trim_end)), expected, "{shell}");
    }
}

#[test]
#[ignore = "needs script: make test-system"]
fn only_a_person_gets_the_table_and_the_line_about_a_change() {
    let site = Site::new();
    let status = "-f cib.xml --corosync_conf corosync.conf status";
    for (command, has_table) in [
        (format!("rhapsody {status}"), true),
        (format!("rhapsody {status} --full"), false),
        (format!("rhapsody {status} | cat"), false),
        (format!("RHAPSODY_STATUS_LAYOUT=classic rhapsody {status}"), false),
        (format!("pcs {status}"), false),
    ] {
        let shown = in_terminal(&site, &command, "");
        assert_eq!(
            (shown.contains("\nSERVICE "), shown.contains("Node List:")),
            (has_table, !has_table),
            "{shown}"
        );
    }
    for (command, has_line) in [
        ("rhapsody -f cib.xml resource disable proxy --dry-run", false),
        ("rhapsody -f cib.xml resource disable none", false),
        ("rhapsody -f cib.xml node attribute n1", false),
        ("rhapsody -f cib.xml resource disable proxy 2>&1 | cat", false),
        ("pcs -f cib.xml resource enable proxy", false),
        ("rhapsody -f cib.xml resource disable proxy", true),
        ("echo resource enable proxy | rhapsody -f cib.xml batch", true),
    ] {
        let shown = in_terminal(&site, command, "");
        assert_eq!(shown.ends_with(" in the file cib.xml\n"), has_line, "{command}: {shown}");
    }
}

#[test]
#[ignore = "needs script: make test-system"]
fn only_a_person_gets_the_other_layout() {
    let site = Site::new();
    for (words, for_scripts, for_all) in [
        ("status resources", "\t", "proxy"),
        ("property set no-quorum-polcy=stop", "'batch-limit'", "'no-quorum-policy'"),
    ] {
        for (name, pipe) in [("rhapsody", ""), ("rhapsody", "2>&1 | cat"), ("pcs", "")] {
            let shown = in_terminal(&site, &format!("{name} -f cib.xml {words} {pipe}"), "");
            assert_eq!(shown.contains(for_scripts), (name, pipe) != ("rhapsody", ""), "{shown}");
            assert!(shown.contains(for_all), "{shown}");
        }
    }
}
