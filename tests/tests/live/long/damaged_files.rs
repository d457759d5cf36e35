//! Damages every state file of one node, and fills its disk. The files come from the table of paths, so a new path is
//! tested unless it is added to [`UNCHECKED`].

use rhapsody_tests::{Cluster, can_run_live, until};
use std::collections::BTreeSet;
use std::time::Duration;

const PATHS_SOURCE: &str = include_str!("../../../../cluster-core/host/src/paths.rs");
const VICTIM: &str = "n2";
const OTHERS: [&str; 2] = ["n1", "n3"];
const TIMEOUT: Duration = Duration::from_secs(90);

/// Beginnings of paths that are not damaged, because they hold no state of a node.
const NO_STATE: [&str; 28] = [
    // Sockets, locks and logs.
    "/run/",
    "/var/log/",
    "/var/lib/rhapsody/transitions",
    // A running node reads none of these.
    "/var/lib/rhapsody/before-reset",
    "/var/lib/rhapsody/cib/stopped",
    "/var/lib/pacemaker/cib",
    "/var/lib/rhapsody/engine-switch-replaced-",
    "/var/lib/rhapsody/pcsd/certificate.tmp",
    "/var/lib/rhapsody/pcsd/known-hosts.pcs",
    // The caches of the addresses of host names, whose damage has tests of its own.
    "/var/lib/rhapsody/addresses",
    // These exist only for a command that this cluster does not get.
    "/var/lib/rhapsody/pcsd/owed",
    "/var/lib/rhapsody/pcsd/requests",
    "/var/lib/rhapsody/pcsd/start-after-reboot",
    // Their formats belong to other programs.
    "/etc/booth",
    "/etc/corosync/qdevice/net/nssdb",
    "/etc/corosync/uidgid.d",
    "/etc/default/pacemaker",
    "/etc/default/pcsd",
    "/etc/pam.d/",
    "/etc/sysconfig/",
    // A witness is no node, and has no status that others show.
    "/var/lib/rhapsody-witness",
    // Only their existence counts.
    "/etc/rhapsody/watchdog-enabled",
    "/var/lib/rhapsody/default-stickiness",
    "/var/lib/rhapsody/enabled",
    "/var/lib/rhapsody/cib/added",
    "/var/lib/rhapsody/pcsd/join-unfinished",
    "/var/lib/rhapsody/pcsd/pcsd.crt.unused",
    "/var/lib/rhapsody/pcsd/rehearsal.lock",
];

/// Files that are damaged, but that need be neither named nor repaired: the node works without their content.
const UNCHECKED: [&str; 6] = [
    "/var/lib/rhapsody/agents.json",
    "/var/lib/rhapsody/cib/newest",
    "/var/lib/rhapsody/corosync.conf",
    "/var/lib/rhapsody/corosync.version",
    "/var/lib/rhapsody/format",
    "/var/lib/rhapsody/incarnation",
];

/// Files for which no content is a valid content.
const MAY_BE_EMPTY: [&str; 2] = ["/etc/rhapsody/pcsd.toml", "/var/lib/rhapsody/engine"];

/// Each node has its own version of these, which changes by itself. All other files of the other nodes must not change.
const CHANGING: [&str; 3] = [
    "/var/lib/rhapsody/pcsd/service-runs.json",
    "/var/lib/rhapsody/pcsd/takeovers.json",
    "/var/lib/rhapsody/pcsd/planned-work.json",
];

/// The name of each fault, and a command that applies it to `$f`.
const FAULTS: [(&str, &str); 3] = [
    ("cut", "truncate -s $(($(wc -c <$f) / 2)) $f"),
    ("emptied", "truncate -s 0 $f"),
    ("overwritten", "mkdir -p ${f%/*} && { printf '\\377{'; head -c 254 /dev/urandom; } >$f"),
];

/// The paths in the table, outside its tests and comments.
fn table_of_paths() -> Vec<&'static str> {
    let code = PATHS_SOURCE
        .lines()
        .take_while(|line| *line != "#[cfg(test)]")
        .filter(|line| !line.trim_start().starts_with("//"));
    let literals = code.flat_map(|line| line.split('"').skip(1).step_by(2));
    literals
        .filter(|text| text.starts_with('/') && !NO_STATE.iter().any(|start| text.starts_with(start)))
        // This directory does not exist without a copy, and its name begins that of `copies.json`.
        .filter(|text| *text != "/var/lib/rhapsody/copies")
        .collect()
}

/// The files at and below the paths of the table. A path that does not exist counts as a file.
fn state_files(c: &Cluster, node: &str) -> BTreeSet<String> {
    let paths = table_of_paths().join(" ");
    let listed = c.ok(node, &format!("for p in {paths}; do [ -e $p ] && find $p -type f || echo $p; done"));
    let checkpoint =
        |path: &str| path.strip_prefix("/var/lib/rhapsody/cib/")?.strip_suffix(".xml")?.parse::<u64>().ok();
    // The earlier checkpoints have a test of their own.
    let newest = listed.lines().filter_map(checkpoint).max();
    let is_state = |path: &&str| {
        !NO_STATE.iter().any(|start| path.starts_with(start))
            && !path.contains(".replaced")
            && checkpoint(path).is_none_or(|number| Some(number) == newest)
    };
    listed.lines().filter(is_state).map(str::to_owned).collect()
}

/// A cluster that has one of everything.
fn furnished(name: &str) -> Cluster {
    let c = Cluster::boot_with(name, 3, &["--token", "15000"]);
    c.on_each(|node| {
        c.ok(node, "mkdir -p /var/lib/pcsd /etc/rhapsody && echo 'port = 2224' >/etc/rhapsody/pcsd.toml");
        c.ok(node, "printf 'SBD_WATCHDOG_TIMEOUT=15\\nSBD_WATCHDOG_DEV=/dev/watchdog\\n' >/etc/default/sbd");
    });
    c.authenticate();
    c.set_up("site", &[]);
    for command in [
        "cluster start --all --wait=60",
        "property set stonith-enabled=false",
        "resource create app ocf:rhapsody:Dummy --disabled",
        "tools cibsecret set app fake tiger-4711",
        "permission set user nobody read",
        "token create valid",
        "token create revoked",
        "token revoke revoked",
    ] {
        c.ok("n1", &format!("rhapsody {command}"));
    }
    c.authenticate();
    c.ok("n1", "rhapsody cluster check || true");
    c
}

/// The checksums of the other nodes' files.
fn copies_of_others(c: &Cluster, files: &[BTreeSet<String>; 2]) -> Vec<String> {
    let checksums = |(node, files): (&str, &BTreeSet<String>)| {
        let stable = files.iter().filter(|path| !CHANGING.contains(&path.as_str()));
        c.on(node, &format!("cksum {}", Vec::from_iter(stable.cloned()).join(" "))).stdout
    };
    OTHERS.into_iter().zip(files).map(checksums).collect()
}

/// The warnings about files in the status of the other nodes. The check makes all nodes look at their files.
fn warnings(c: &Cluster) -> [String; 2] {
    OTHERS.map(|node| {
        let status = c.ok(node, "rhapsody cluster check >/dev/null 2>&1; rhapsody status");
        let is_about_file = |line: &&str| {
            ["is damaged", "differs between", "has not stored"].iter().any(|text| line.contains(text))
        };
        status.lines().filter(is_about_file).collect::<Vec<_>>().join("\n")
    })
}

/// Changes the victim's files. If it is stopped, its pcsd is stopped for that too.
fn change_files(c: &Cluster, is_stopped: bool, command: &str) {
    if is_stopped {
        c.on(VICTIM, "kill $(pgrep -x rhapsody-pcsd)");
        c.shows(VICTIM, "pgrep -x rhapsody-pcsd || echo ended", &["ended"]);
    }
    c.ok(VICTIM, command);
    if is_stopped {
        c.ok(VICTIM, "setsid -f rhapsody-pcsd </dev/null >/var/log/rhapsody/pcsd.out 2>&1");
    }
}

fn await_pcsd(c: &Cluster) {
    c.shows("n1", "rhapsody pcsd status", &["n2: Online"]);
}

fn damage_every_file(name: &str, is_stopped: bool) {
    let c = furnished(name);
    if is_stopped {
        c.ok("n1", "rhapsody cluster stop n2");
        // The lab would restart pcsd before the files are changed.
        c.ok(VICTIM, "kill -KILL $(pgrep -f '[l]ab __keep')");
    }
    let files_of_others = OTHERS.map(|node| state_files(&c, node));
    let copies = copies_of_others(&c, &files_of_others);
    let files = state_files(&c, VICTIM);
    assert!(files.len() > 20, "the table of paths was not found: {files:?}");
    for path in files {
        let exists = c.on(VICTIM, &format!("cp -p {path} /run/original")).code == 0;
        for (fault, command) in &FAULTS[if exists { 0 } else { 2 }..] {
            let what = format!("{path} is {fault}");
            // The damage is prepared elsewhere, so that a quick repair is not taken for it.
            c.ok(VICTIM, &format!("f=/run/damaged; cp /run/original $f; {command}"));
            change_files(&c, is_stopped, &format!("f={path}; mkdir -p ${{f%/*}}; cat /run/damaged >$f"));
            let is_harmless = UNCHECKED.contains(&path.as_str())
                || (*fault == "emptied" && MAY_BE_EMPTY.contains(&path.as_str()));
            let outcome = until(&what, TIMEOUT, || {
                // A pcsd that does not start cannot tell the other nodes.
                if is_stopped
                    && c.on(VICTIM, &format!("grep -q '^Error.*{path}' /var/log/rhapsody/pcsd.out")).code == 0
                {
                    return Ok("named by pcsd");
                }
                let warnings = warnings(&c);
                if warnings.iter().all(|text| text.contains(&format!("{path} ")) && text.contains(VICTIM)) {
                    Ok("named by the status")
                } else if c.on(VICTIM, &format!("[ -s {path} ] && ! cmp -s {path} /run/damaged")).code == 0 {
                    Ok("repaired")
                } else if is_harmless && c.ok("n1", "rhapsody pcsd status || true").contains("n2: Online") {
                    Ok("harmless")
                } else {
                    Err(warnings.join("\n"))
                }
            });
            println!("{what}: {outcome}");
            assert_eq!(copies_of_others(&c, &files_of_others), copies, "{what}");
            if outcome != "repaired" {
                let restore =
                    if exists { format!("cp -p /run/original {path}") } else { format!("rm {path}") };
                change_files(&c, is_stopped, &format!("{restore}; rm -f {path}.bad-*"));
            }
            await_pcsd(&c);
            until(&format!("no warning is left after {what}"), TIMEOUT, || {
                let left = warnings(&c).concat();
                if left.is_empty() { Ok(()) } else { Err(left) }
            });
        }
    }
    c.ok("n1", "rhapsody cluster start n2 --wait=60");
    c.shows(VICTIM, "rhapsody tools cibsecret get app fake", &["tiger-4711"]);
    c.shows(VICTIM, "rhapsody permission", &["haclient", "nobody"]);
    c.shows(VICTIM, "rhapsody pcsd status", &["n1: Online", "n2: Online", "n3: Online"]);
    let tokens = c.ok(VICTIM, "rhapsody token list");
    assert!(tokens.contains("valid") && !tokens.contains("revoked"), "{tokens}");
}

#[test]
#[ignore = "takes long: make test-long"]
fn each_damaged_file_of_a_running_node_is_named_or_repaired() {
    if can_run_live() {
        damage_every_file("damaged-running", false);
    }
}

#[test]
#[ignore = "takes long: make test-long"]
fn each_damaged_file_of_a_stopped_node_is_named_or_repaired() {
    if can_run_live() {
        damage_every_file("damaged-stopped", true);
    }
}

/// Moves a directory of the node to a small file system without free space. Removing its `filler` makes room.
fn fill(c: &Cluster, node: &str, directory: &str) {
    let copy = format!(
        "d=$(mktemp -d /run/disk.XXXX) && mount -t tmpfs -o size=2m disk $d && cp -a {directory}/. $d"
    );
    c.ok(
        node,
        &format!("{copy} && mount --bind $d {directory} && ! head -c 3M /dev/zero >{directory}/filler"),
    );
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_node_with_a_full_disk_is_named_until_it_has_caught_up() {
    if !can_run_live() {
        return;
    }
    let c = furnished("damaged-full");
    let directories = ["/var/lib/rhapsody", "/var/lib/pacemaker/lrm/secrets"];
    directories.iter().for_each(|directory| fill(&c, VICTIM, directory));
    for (command, kind) in [
        ("permission remove user nobody", "permissions"),
        ("token create later", "API tokens"),
        ("host auth n3 addr=10.77.0.13 -u hacluster -p rhapsody", "known hosts"),
    ] {
        let said = c.on("n1", &format!("rhapsody {command}")).all();
        assert!(said.contains("n2: ") && said.contains("No space left"), "{command}: {said}");
        for node in c.nodes() {
            c.shows(node, "rhapsody status", &[&format!("n2 has not stored the last change of the {kind}")]);
        }
    }
    c.refused("n1", "rhapsody tools cibsecret set app fake lion-0815", &["n2", "No space left"]);
    c.shows("n3", "rhapsody status", &["n2 has not stored the last change of the secrets"]);
    c.shows(VICTIM, "rhapsody tools cibsecret get app fake", &["tiger-4711"]);

    // A file that cannot be repaired must not pass for a missing one, which would give the default permissions.
    let permissions = "/var/lib/rhapsody/pcsd/pcs_settings.conf";
    c.ok(VICTIM, &format!("printf x | dd of={permissions} conv=notrunc"));
    c.shows("n1", "rhapsody status", &[&format!("{permissions} on n2 is damaged")]);
    c.refused(VICTIM, "rhapsody permission", &[permissions]);

    c.ok(VICTIM, &format!("rm {}/filler {}/filler", directories[0], directories[1]));
    until("n2 catches up", TIMEOUT, || {
        let left = warnings(&c).concat();
        if left.is_empty() { Ok(()) } else { Err(left) }
    });
    c.shows(VICTIM, "rhapsody tools cibsecret get app fake", &["lion-0815"]);
    c.shows(VICTIM, "rhapsody token list", &["later"]);
    assert_eq!(c.ok(VICTIM, "rhapsody permission"), c.ok("n1", "rhapsody permission"));
    assert!(!c.ok("n1", "rhapsody permission").contains("nobody"));
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_backup_survives_a_full_disk_and_takes_no_damaged_file() {
    if !can_run_live() {
        return;
    }
    let c = furnished("damaged-backup");
    let backup = "rhapsody config backup /etc/backups/site --force";
    c.ok("n1", &format!("mkdir /etc/backups && {backup} && cp /etc/backups/site.tar.bz2 /run/first"));
    for path in ["/etc/corosync/corosync.conf", "/etc/corosync/authkey"] {
        c.ok("n1", &format!("cp -p {path} /run/original && truncate -s 9 {path}"));
        c.refused("n1", backup, &[path]);
        c.ok("n1", &format!("cp -p /run/original {path}"));
    }
    fill(&c, "n1", "/etc/backups");
    c.refused("n1", backup, &["No space left"]);
    c.refused("n1", "rhapsody config backup /etc/backups/second", &["No space left"]);
    assert_eq!(
        c.ok("n1", "cmp /run/first /etc/backups/site.tar.bz2 && ls -A /etc/backups"),
        "filler\nsite.tar.bz2\n"
    );

    let first = c.ok("n1", "cd /var/lib/rhapsody/cib && f=$(ls [0-9]*.xml | sort -n | head -n 1) && truncate -s 99 $f && echo ${f%.xml}");
    let listed = c.ok("n1", "rhapsody config checkpoint list");
    let marked: Vec<&str> = listed.lines().filter(|line| line.contains("(damaged)")).collect();
    assert!(marked.len() == 1 && marked[0].starts_with(&format!("checkpoint {}:", first.trim())), "{listed}");
}
