//! Tests `crm cluster run`, `copy` and `diff` with a fake ssh that simulates one reachable and one unreachable node.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use tempfile::TempDir;

const CONF: &str = "totem {\n version: 2\n}\nnodelist {\n\
    node {\n name: here.invalid\n nodeid: 1\n ring0_addr: 127.0.0.1\n }\n\
    node {\n name: there.invalid\n nodeid: 2\n ring0_addr: 198.51.100.2\n }\n\
    node {\n name: gone.invalid\n nodeid: 3\n ring0_addr: 198.51.100.3\n }\n}\n";

/// The fake ssh. It keeps the reachable node's files in the directory `there`.
const SSH: &str = r#"#!/bin/sh
while [ "$1" != -- ]; do shift; done
case $2 in
198.51.100.2) exec sh -c "$(echo "$3" | sed "s:$FOLDER/:$FOLDER/there/:")" ;;
*) echo "ssh: connect to host $2 port 22: No route to host" >&2; exit 255 ;;
esac
"#;

const SCP: &str = r#"#!/bin/sh
while [ "$1" != -- ]; do shift; done
case $3 in
root@198.51.100.2:*) cp -p "$2" "$FOLDER/there/$(basename "$2")" ;;
*) exit 255 ;;
esac
"#;

struct Nodes(TempDir);

impl Nodes {
    fn new() -> Nodes {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        fs::create_dir_all(directory.join("there")).unwrap();
        fs::write(directory.join("corosync.conf"), CONF).unwrap();
        for (name, text) in [("ssh", SSH), ("scp", SCP)] {
            fs::write(directory.join(name), text).unwrap();
            fs::set_permissions(directory.join(name), fs::Permissions::from_mode(0o755)).unwrap();
        }
        Nodes(temp)
    }

    /// Runs `crm cluster`, and returns its exit code, stdout and stderr.
    fn crm(&self, path: &str, words: &[&str]) -> (i32, String, String) {
        let output = Command::new(env!("CARGO_BIN_EXE_rhapsody"))
            .args(["crm", "cluster"])
            .args(words)
            .current_dir(self.0.path())
            .env("PATH", path)
            .env("FOLDER", self.0.path())
            .env("RHAPSODY_SETTING_corosync_conf_file", self.0.path().join("corosync.conf"))
            .output()
            .unwrap();
        let text = |bytes: Vec<u8>| {
            String::from_utf8(bytes).unwrap().replace(&*self.0.path().to_string_lossy(), "FOLDER")
        };
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    }
}

#[test]
fn other_nodes_are_reached_by_ssh() {
    let nodes = Nodes::new();
    let path = format!("{}:/usr/bin:/bin", nodes.0.path().display());
    let crm = |words: &[&str]| nodes.crm(&path, words);

    let (code, out, err) = crm(&["run", "echo 'it  is'; echo so >&2"]);
    assert_eq!(
        (code, out.as_str()),
        (1, "[here.invalid]\nit  is\n[there.invalid]\nit  is\n[gone.invalid]\n")
    );
    assert!(err.contains("there.invalid: so\n") && err.contains("No route to host"), "{err}");
    assert!(err.contains("ERROR: gone.invalid: not reached; 'ssh root@198.51.100.3' must work"), "{err}");
    let (code, _, err) = crm(&["run", "exit 3", "there.invalid"]);
    assert_eq!((code, err.as_str()), (1, "ERROR: there.invalid: ended with exit code 3\n"));
    let (code, _, err) = crm(&["run", "true", "-oProxyCommand=evil"]);
    assert_eq!((code, err.as_str()), (1, "ERROR: -oProxyCommand=evil is not a node of this cluster\n"));

    fs::write(nodes.0.path().join("it's"), "one\ntwo\n").unwrap();
    let (code, _, err) = crm(&["diff", "it's", "there.invalid"]);
    assert!(code == 1 && err.contains("ERROR: there.invalid: ended with exit code"), "{err}");
    assert_eq!(crm(&["copy", "it's", "there.invalid"]).0, 0);
    let (code, out, err) = crm(&["diff", "it's", "there.invalid"]);
    assert_eq!((code, out.as_str()), (0, ""), "{err}");
    fs::write(nodes.0.path().join("there/it's"), "one\n2\n").unwrap();
    let (code, out, _) = crm(&["diff", "it's", "there.invalid"]);
    assert_eq!(code, 0);
    assert!(out.contains("--- here.invalid\n+++ there.invalid\n") && out.contains("-two\n+2\n"), "{out}");
    let (code, out, _) = crm(&["diff", "it's", "--checksum", "here.invalid", "there.invalid"]);
    assert!(code == 0 && out.lines().count() == 2, "{out}");
    let (code, _, err) = crm(&["copy", "it's"]);
    assert!(code == 1 && err.contains("INFO: there.invalid: has FOLDER/it's"), "{err}");

    let (code, _, err) = nodes.crm("/nowhere", &["run", "true", "there.invalid"]);
    assert!(code == 1 && err.contains("it is in the package openssh-client"), "{err}");
}
