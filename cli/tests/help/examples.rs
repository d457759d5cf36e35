//! Runs the examples of `cli/help` that need no cluster, with the installed agents.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

/// The configuration that the examples refer to.
const SITE: &str = include_str!("site.txt");

const NODES: &str = r#"<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
<configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
<resources/><constraints/></configuration><status/></cib>"#;

const SET_UP: &str = "
rhapsody -f cib.xml batch < site.txt
rhapsody simulate -x cib.xml --in-place -q true -u n1 -u n2 -u n3
rhapsody cluster setup web n1 addr=192.0.2.11 addr=198.51.100.11 n2 addr=192.0.2.12 addr=198.51.100.12 \
    n3 addr=192.0.2.13 addr=198.51.100.13 --corosync_conf corosync.conf
";

/// Runs a shell line in which every `rhapsody` gets `target` as its first options.
fn shell(directory: &Path, target: &str, line: &str) -> Output {
    Command::new("bash")
        .args(["-ec", &format!("rhapsody() {{ \"$PROGRAM\" {target} \"$@\"; }}\n{line}")])
        .current_dir(directory)
        .env_clear()
        .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
        .env("PROGRAM", env!("CARGO_BIN_EXE_rhapsody"))
        .env("RHAPSODY_ROOT", directory)
        .output()
        .unwrap()
}

#[test]
#[ignore = "needs Debian's agents: make test-system"]
fn examples_that_work_on_a_file_succeed() {
    for agent in [
        "/usr/lib/ocf/resource.d/heartbeat/apache",
        "/usr/lib/ocf/resource.d/pacemaker/ping",
        "/usr/sbin/fence_ipmilan",
    ] {
        if !Path::new(agent).exists() {
            return rhapsody_test_support::missing(agent);
        }
    }
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path();
    fs::write(directory.join("cib.xml"), NODES).unwrap();
    fs::write(directory.join("site.txt"), SITE).unwrap();
    let out = shell(directory, "", SET_UP);
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    let files = ["cib.xml", "corosync.conf"]
        .map(|name| (directory.join(name), fs::read(directory.join(name)).unwrap()));

    let (mut ran, mut wrong) = (0, Vec::new());
    for file in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("help")).unwrap() {
        for line in fs::read_to_string(file.unwrap().path()).unwrap().lines() {
            let (target, example) = match line.split_once(' ') {
                Some(("$", example)) => ("-f cib.xml", example),
                Some(("&", example)) => ("--corosync_conf corosync.conf", example),
                Some((">", example)) => ("", example),
                _ => continue,
            };
            files.iter().for_each(|(path, content)| fs::write(path, content).unwrap());
            let out = shell(directory, target, example);
            ran += 1;
            if !out.status.success() {
                wrong.push(format!("{example}\n{}", String::from_utf8_lossy(&out.stderr)));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(ran > 150, "only {ran} examples ran");
}
