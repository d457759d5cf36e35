//! Tests of what each operation does to real processes, and that `down` removes everything.

use std::io::Write;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::common::{lab, new_name, nothing_left, processes_of, program, run, until};
use rhapsody_lab::{Lab, Options, ProbeOptions};

fn reaches(lab: &Lab, from: &str, to: &str) -> bool {
    let to = match to {
        "client" => "10.77.0.250".to_owned(),
        node => lab.address(node).unwrap(),
    };
    // Frames are dropped silently, so a negative result takes the whole second.
    let out = lab.exec(from, &["ping", "-c1", "-W1", &to]).unwrap();
    out.status.success()
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn each_node_has_its_own_name_address_processes_and_files() {
    let Some(lab) = lab("each_node_has_its_own_name_address_processes_and_files", 2) else {
        return;
    };
    assert_eq!(run(&lab, "n1", "hostname; cat /etc/hostname"), "n1\nn1");
    assert!(run(&lab, "n2", "ip -o -4 addr show eth0").contains("10.77.0.12/24"));
    // PID 1 is the lab's own init.
    let processes = run(&lab, "n1", "cat /proc/1/cmdline | tr '\\0' ' '; ls /proc | grep -c '^[0-9]'");
    assert!(processes.contains("__init"), "{processes}");
    // A node's writes are visible neither to the other node nor to the host.
    let had = Path::new("/etc/corosync/corosync.conf").exists();
    run(&lab, "n1", "echo 1 > /etc/corosync/corosync.conf; echo 1 > /var/lib/rhapsody/x; echo 1 > /run/x");
    run(
        &lab,
        "n2",
        "! test -e /etc/corosync/corosync.conf && ! test -e /var/lib/rhapsody/x && ! test -e /run/x",
    );
    assert_eq!(Path::new("/etc/corosync/corosync.conf").exists(), had);
    assert!(!Path::new("/run/x").exists() && !Path::new("/var/lib/rhapsody/x").exists());
    // Node names resolve, and the other node and the client are reachable.
    run(&lab, "n1", "getent hosts n2 && ping -c1 -W2 n2 && ping -c1 -W2 10.77.0.250");
    // Daemons belong to init, so they die with the node.
    lab.spawn("n1", &["sleep", "1000"], "sleep.out").unwrap();
    until("the daemon", || run(&lab, "n1", "pgrep -P 1 sleep | wc -l") == "1");
    let exit = lab.exec("n1", &["sh", "-c", "exit 42"]).unwrap();
    assert_eq!(exit.status.code(), Some(42));
    let error = lab.exec("n9", &["true"]).unwrap_err();
    assert!(format!("{error:#}").contains("no node n9; it has n1, n2"));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn writes_to_etc_are_private_and_persistent() {
    let Some(lab) = lab("writes_to_etc_are_private_and_persistent", 2) else {
        return;
    };
    let service = format!("/etc/pam.d/{}", new_name());
    run(&lab, "n1", &format!("test -s /etc/passwd && echo 1 > {service} && echo more >> /etc/passwd"));
    assert!(!Path::new(&service).exists(), "{service} is on the machine");
    assert!(!std::fs::read_to_string("/etc/passwd").unwrap().contains("more"));
    run(&lab, "n2", &format!("! test -e {service} && ! grep -q more /etc/passwd"));
    lab.crash("n1").unwrap();
    lab.boot("n1").unwrap();
    run(&lab, "n1", &format!("test -e {service} && grep -q more /etc/passwd"));
}

/// With the package installed, the host has a PAM service for pcsd, which would override the nodes' own accounts.
#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn the_hosts_pam_service_is_hidden_from_nodes() {
    let Some(other) = lab("the_hosts_pam_service_is_hidden_from_nodes", 1) else {
        return;
    };
    let (name, program) = (new_name(), program());
    // Simulate the installed package in a mount namespace, so that only this script sees the file.
    let script = format!(
        "set -e; mount --make-rprivate /; L={program}; D=$(mktemp -d /var/tmp/{name}.XXXX); \
         trap 'rm -r $D; $L down --name {name} 2> /dev/null || true' EXIT; \
         mkdir -p $D/pam.d; echo x > $D/pam.d/rhapsody; \
         mount -t overlay -o lowerdir=$D:/etc overlay /etc; test -s /etc/pam.d/rhapsody; \
         $L up --nodes 1 --name {name}; \
         $L exec --name {name} n1 -- test ! -e /etc/pam.d/rhapsody",
        program = program.display()
    );
    let out = Command::new("unshare").args(["-m", "sh", "-c", &script]).output().unwrap();
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    drop(other);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn up_succeeds_with_a_closed_stdout() {
    if lab("up_succeeds_with_a_closed_stdout", 1).is_none() {
        return;
    }
    let name = new_name();
    let mut up = Command::new(program())
        .args(["up", "--bare", "--nodes", "1", "--name", &name])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    drop(up.stdout.take()); // close the pipe before the first line is written
    let out = up.wait_with_output().unwrap();
    let output = String::from_utf8_lossy(&out.stderr).into_owned();
    assert!(Lab::list().contains(&name), "{output}");
    Lab::down(&name).unwrap();
    assert!(out.status.success() && output.is_empty(), "{output}");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_power_cut_does_not_depend_on_the_init_of_the_host() {
    // It adopts the orphans of its command (PR_SET_CHILD_SUBREAPER), and never reaps them.
    const IDLE_INIT: &str = "import ctypes, subprocess, sys, time\n\
                             ctypes.CDLL(None).prctl(36, 1, 0, 0, 0)\n\
                             subprocess.Popen(sys.argv[1:])\n\
                             time.sleep(60)";
    let Some(lab) = lab("a_power_cut_does_not_depend_on_the_init_of_the_host", 1) else {
        return;
    };
    let enter = lab.command("n1").unwrap();
    let mut init = std::process::Command::new("python3");
    init.args(["-c", IDLE_INIT]).arg(enter.get_program()).args(enter.get_args());
    let mut init = init.args(["sh", "-c", "touch /run/entered; sleep 60"]).spawn().unwrap();
    run(&lab, "n1", "timeout 30 sh -c 'until [ -e /run/entered ]; do sleep 0.1; done'");
    let result = lab.crash("n1");
    init.kill().unwrap();
    init.wait().unwrap();
    result.unwrap();
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_power_cut_keeps_the_disk_and_nothing_else() {
    let Some(lab) = lab("a_power_cut_keeps_the_disk_and_nothing_else", 2) else {
        return;
    };
    run(
        &lab,
        "n2",
        "echo kept > /var/lib/rhapsody/kept; echo lost > /run/lost; ip addr add 10.77.0.200/24 dev eth0",
    );
    lab.spawn("n2", &["sleep", "4242"], "sleep.out").unwrap();
    let probe = lab.probe("10.77.0.200", &ProbeOptions::default()).unwrap();
    probe.wait_answer(0, Duration::from_secs(5)).unwrap();

    let cut = lab.crash("n2").unwrap();
    assert_eq!(processes_of("sleep 4242"), [""; 0]);
    assert!(!lab.state().unwrap().node("n2").unwrap().is_on());
    let error = lab.exec("n2", &["true"]).unwrap_err();
    assert!(format!("{error:#}").contains("rhapsody lab boot n2"), "{error:#}");
    lab.crash("n2").unwrap(); // crashing a node that is off succeeds

    // Another node takes the address over and the client notices.
    run(&lab, "n1", "ip addr add 10.77.0.200/24 dev eth0");
    run(&lab, "client", "ip neigh flush all");
    let back = probe.wait_answer(cut, Duration::from_secs(10)).unwrap();
    let report = probe.stop().unwrap();
    let outage = *report.after(cut).expect("an outage");
    assert_eq!(outage.to_us, Some(back));
    assert!(outage.from_us < cut + 100_000, "the crashed node kept replying: {report}");

    lab.boot("n2").unwrap();
    assert_eq!(
        run(&lab, "n2", "cat /var/lib/rhapsody/kept; ls /run/lost 2>/dev/null || echo gone"),
        "kept\ngone"
    );
    assert!(!run(&lab, "n2", "ip -o addr show eth0").contains("10.77.0.200"));
    assert!(reaches(&lab, "client", "n2"), "same hardware address as before");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn cables_partitions_and_pauses() {
    let Some(lab) = lab("cables_partitions_and_pauses", 3) else {
        return;
    };
    lab.link("n1", false).unwrap();
    assert!(run(&lab, "n1", "ip -br link show eth0").contains("NO-CARRIER"));
    assert!(!reaches(&lab, "n2", "n1"));
    lab.link("n1", true).unwrap();
    until("the carrier", || reaches(&lab, "n2", "n1"));

    lab.partition("n1,n2 / n3").unwrap();
    assert!(reaches(&lab, "n1", "n2") && reaches(&lab, "client", "n3"));
    assert!(!reaches(&lab, "n1", "n3") && !reaches(&lab, "n3", "n2"));
    assert!(!run(&lab, "n3", "ip -br link show eth0").contains("NO-CARRIER"));
    lab.heal().unwrap();
    until("the healed segment", || reaches(&lab, "n1", "n3") && reaches(&lab, "n3", "n2"));

    lab.spawn("n2", &["sh", "-c", "while :; do date +%s%N > /run/tick; sleep 0.01; done"], "tick.out")
        .unwrap();
    let tick = || std::fs::read_to_string(lab.path("n2", "/run/tick").unwrap()).unwrap_or_default();
    let moves = || {
        let before = tick();
        std::thread::sleep(Duration::from_millis(300));
        tick() != before
    };
    until("the first tick", || !tick().is_empty());
    until("the next tick", moves);
    lab.pause("n2").unwrap();
    assert!(!moves(), "a process of a paused node runs");
    assert!(!reaches(&lab, "n1", "n2"), "a paused node answers");
    lab.resume("n2").unwrap();
    until("the node goes on", || moves() && reaches(&lab, "n1", "n2"));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_command_in_a_paused_node_ends_with_the_pause_or_the_lab() {
    let Some(lab) = lab("a_command_in_a_paused_node_ends_with_the_pause_or_the_lab", 2) else {
        return;
    };
    let [mut resumed, mut paused] = ["n1", "n2"].map(|node| {
        let mut command = lab.command(node).unwrap();
        // A shell that waits in vfork for a paused child would never stop.
        command.args(["sh", "-c", ": > /run/here; exec cat"]).stdin(std::process::Stdio::piped());
        let nsenter = command.spawn().unwrap();
        until("the command", || lab.path(node, "/run/here").unwrap().exists());
        lab.pause(node).unwrap();
        let stat = format!("/proc/{}/stat", nsenter.id());
        until("its stop", || std::fs::read_to_string(&stat).unwrap().contains(") T "));
        nsenter
    });
    resumed.stdin = None;
    lab.resume("n1").unwrap();
    until("the end of the command", || resumed.try_wait().unwrap().is_some());
    Lab::down(lab.name()).unwrap();
    until("the end with the lab", || paused.try_wait().unwrap().is_some());
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn the_fence_device_switches_nodes() {
    let Some(lab) = lab("the_fence_device_switches_nodes", 2) else {
        return;
    };
    let ask = |line: &str| -> String {
        // Connect through the node's /run. The socket works even if the node's link is down.
        let path = lab.path("n1", "/run/rhapsody-lab/supervisor.sock").unwrap();
        let mut stream = UnixStream::connect(path).unwrap();
        writeln!(stream, "{line}").unwrap();
        std::io::read_to_string(stream).unwrap().trim().to_owned()
    };
    lab.link("n1", false).unwrap();
    assert_eq!(ask("list"), "ok n1 n2");
    assert_eq!(ask("status n2"), "ok on");
    assert_eq!(ask("off n2"), "ok off");
    assert!(!lab.state().unwrap().node("n2").unwrap().is_on());
    assert_eq!(ask("off n2"), "ok off");
    assert_eq!(ask("on n2"), "ok on");
    assert_eq!(run(&lab, "n2", "hostname"), "n2");
    assert!(ask("off n7").starts_with("error") && ask("shoot n2").starts_with("error"));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn nothing_is_left_behind_even_after_a_kill() {
    for kill in [false, true] {
        let Some(mut lab) = lab("nothing_is_left_behind_even_after_a_kill", 2) else {
            return;
        };
        lab.keep();
        let (name, directory) = (lab.name().to_owned(), lab.folder().to_owned());
        let state = lab.state().unwrap();
        lab.spawn("n1", &["sleep", "1000"], "sleep.out").unwrap();
        // Leave a probe of another process and a shell running in the client.
        let program = program();
        let mut probe = Command::new(&program)
            .args(["probe", "--name", &name, "10.77.0.11"])
            .stdout(std::process::Stdio::null())
            .spawn()
            .unwrap();
        let mut shell = lab.command("client").unwrap().args(["sleep", "1001"]).spawn().unwrap();
        until("the probe", || processes_of("__probe").iter().any(|p| p.contains(&name)));
        if kill {
            // Damage the state as well, so that `down` has to find the processes by their arguments.
            let supervisor = state.supervisor.unwrap();
            supervisor.signal(rustix::process::Signal::KILL);
            assert!(supervisor.wait_dead(Duration::from_secs(5)));
            std::fs::write(directory.join("state.json"), "{").unwrap();
        }
        drop(lab);
        let out = Command::new(&program).args(["down", "--name", &name]).output().unwrap();
        assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
        probe.wait().unwrap();
        shell.wait().unwrap();
        nothing_left(&name, &directory, &state.disks);
    }
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn two_labs_are_isolated() {
    let (Some(a), Some(b)) = (lab("two_labs_are_isolated", 1), lab("two_labs_are_isolated", 2)) else {
        return;
    };
    assert!(reaches(&b, "client", "n2"));
    let out = a.exec("client", &["ping", "-c1", "-W1", "10.77.0.12"]).unwrap();
    assert!(!out.status.success(), "lab a reaches a node of lab b");
    let again = Lab::up(&Options::bare(a.name(), 1)).unwrap_err();
    assert!(again.to_string().contains("down --name"), "{again}");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn the_command_line_probes_lists_and_reports_errors() {
    let Some(mut lab) = lab("the_command_line_probes_lists_and_reports_errors", 2) else {
        return;
    };
    lab.keep();
    let name = lab.name().to_owned();
    let run_lab = |words: &[&str]| {
        let out = Command::new(program()).args(words).args(["--name", &name]).output().unwrap();
        let output =
            String::from_utf8_lossy(&out.stdout).into_owned() + &String::from_utf8_lossy(&out.stderr);
        (out.status.code(), output)
    };
    run(&lab, "n2", "ip addr add 10.77.0.200/24 dev eth0");
    // n1 takes the address over shortly after n2 loses power.
    let takes_over = std::thread::spawn({
        let mut command = lab.command("n1").unwrap();
        command.args(["sh", "-c"]).arg(
            "while ping -c1 -W1 10.77.0.12; do sleep 0.05; done; ip addr add 10.77.0.200/24 dev eth0; \
             ip neigh flush all; arping -U -c3 -I eth0 10.77.0.200 || true",
        );
        move || command.output().unwrap()
    });
    let flush = lab.command("client").unwrap().args(["sh", "-c", "sleep 4; ip neigh flush all"]).spawn();
    let (code, output) = run_lab(&["probe", "10.77.0.200", "--duration", "6", "--crash", "n2"]);
    takes_over.join().unwrap();
    flush.unwrap().wait().unwrap();
    assert_eq!(code, Some(0), "{output}");
    let last = output.lines().last().unwrap();
    let longest: f64 = last.split(' ').nth(2).unwrap().parse().unwrap();
    assert!(last.starts_with("longest outage ") && longest > 50.0, "{output}");
    assert!(output.contains("power of n2 cut\noutage ") && output.contains("(no answer from "), "{output}");
    // Recomputing from the raw log gives the same figure.
    let log = output.lines().next().unwrap().strip_prefix("raw log: ").unwrap();
    let (_, again) = run_lab(&["probe", "--from", log]);
    assert!(again.ends_with(&format!("{last}\n")), "{again}");

    let (_, list) = run_lab(&["list"]);
    assert!(list.contains("n2  10.77.0.12  off"), "{list}");
    let (code, output) = run_lab(&["probe", "10.77.0.11", "--count", "20"]);
    assert!(code == Some(0) && output.contains("\n20 answers in "), "{output}");
    // A busy machine delays answers, and the probe rightly reports that.
    let outages = output.lines().filter(|line| line.starts_with("outage ")).count();
    assert!(output.contains(&format!(" s, {outages} outage")), "{output}");
    assert_eq!(output.ends_with("longest outage 0 ms\n"), outages == 0, "{output}");
    for (words, wrong) in [
        (&["crash", "n7"][..], "Error: lab"),
        (&["exec", "n2", "--", "true"], "Error: node n2 is off"),
        (&["fly"], "Error: unrecognized subcommand 'fly'"),
        (&["partition", "n1"], "one group"),
        (&["probe", "n1"], "not an IPv4 or IPv6 address"),
    ] {
        // For `exec`, `--name` must come before the command to run.
        let out = match words[0] {
            "exec" => {
                let out = Command::new(program()).args(["--name", &name]).args(words).output().unwrap();
                (out.status.code(), String::from_utf8_lossy(&out.stderr).into_owned())
            }
            _ => run_lab(words),
        };
        assert!(out.0 == Some(1) && out.1.contains(wrong), "{words:?}: {out:?}");
        assert!(!out.1.contains("__"), "{out:?}");
    }
    let (code, output) = run_lab(&["down"]);
    assert_eq!((code, output), (Some(0), format!("lab {name} is gone\n")));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn private_directories_are_isolated_and_persistent() {
    if lab("private_directories_are_isolated_and_persistent", 1).is_none() {
        return;
    }
    let options = Options {
        program: Some(program()),
        private: vec!["/etc/skel".into(), "/var/cache/apt".into(), "/var/lib/dpkg".into()],
        ..Options::bare(&format!("p-{}", std::process::id()), 1)
    };
    let lab = Lab::up(&options).unwrap();
    // A private directory keeps the host's files under /etc, and only its subdirectories elsewhere. Writes stay in the
    // node.
    run(
        &lab,
        "n1",
        "test -e /etc/skel/.bashrc && test -d /var/lib/dpkg/info && ! test -e /var/lib/dpkg/status",
    );
    run(&lab, "n1", "echo 1 > /etc/skel/x; echo 1 > /var/cache/apt/x; echo 1 > /var/lib/dpkg/x");
    for host in ["/etc/skel/x", "/var/cache/apt/x", "/var/lib/dpkg/x"] {
        assert!(!Path::new(host).exists(), "{host}");
    }
    lab.crash("n1").unwrap();
    lab.boot("n1").unwrap();
    run(&lab, "n1", "test -e /etc/skel/x && test -e /var/cache/apt/x && test -e /var/lib/dpkg/x");
    let nowhere = Options { private: vec!["/nowhere/at/all".into()], ..Options::bare("p-x", 1) };
    assert!(Lab::up(&nowhere).unwrap_err().to_string().contains("/nowhere/at/all"));
}

/// Runs a lab as an ordinary user, if the kernel allows unprivileged user namespaces. Debian's default `PATH` lacks
/// `nft`.
#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn without_root() {
    let program = rhapsody_test_support::PublicCopy::of(&program());
    let name = format!("u-{}", std::process::id());
    let temp = tempfile::tempdir().unwrap();
    let runtime = temp.path();
    let mut user = Command::new("unshare");
    if rustix::process::geteuid().is_root() {
        std::os::unix::fs::chown(runtime, Some(65534), Some(65534)).unwrap();
        user = Command::new("setpriv");
        user.args(["--reuid", "65534", "--regid", "65534", "--clear-groups", "unshare"]);
    }
    let has_user_namespaces = user.args(["-rn", "true"]).output().is_ok_and(|o| o.status.success());
    if !has_user_namespaces {
        rhapsody_test_support::skipped("an ordinary user may have no namespaces here");
        return;
    }
    let script = format!(
        "set -e; export XDG_RUNTIME_DIR={runtime}; L={program}; \
         PATH=/usr/local/bin:/usr/bin:/bin; \
         $L up --bare --nodes 2 --name {name}; \
         $L pause --name {name} n2; $L resume --name {name} n2; \
         $L exec --name {name} n1 -- ping -c1 -W2 10.77.0.12; \
         $L exec --name {name} n1 -- sh -c 'echo 1 > /etc/corosync/x; echo 1 > /etc/pam.d/x'; \
         $L crash --name {name} n1; $L boot --name {name} n1; \
         $L exec --name {name} n1 -- cat /etc/corosync/x; \
         $L probe --name {name} 10.77.0.12 --count 10; \
         $L down --name {name}; test ! -e {runtime}/rhapsody-lab",
        runtime = runtime.display(),
        program = program.path().display(),
    );
    let mut command = Command::new("sh");
    if rustix::process::geteuid().is_root() {
        command = Command::new("setpriv");
        command.args(["--reuid", "65534", "--regid", "65534", "--clear-groups", "sh"]);
    }
    let out = command.args(["-c", &script]).current_dir("/").output().unwrap();
    let output = String::from_utf8_lossy(&out.stdout).into_owned() + &String::from_utf8_lossy(&out.stderr);
    assert!(out.status.success(), "{output}");
    assert!(output.contains("without root only our own agents"), "{output}");
    assert!(output.contains("10 answers"), "{output}");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_link_drops_packets_until_it_is_repaired() {
    let Some(lab) = lab("a_link_drops_packets_until_it_is_repaired", 2) else {
        return;
    };
    let link = |words: &str| {
        let mut command = std::process::Command::new(program());
        command.args(["link", "--name", lab.name()]).args(words.split(' ')).output().unwrap().status.success()
    };
    // The headers add 28 bytes.
    let carries =
        |bytes: &str| lab.exec("n1", &["ping", "-c1", "-W1", "-s", bytes, "n2"]).unwrap().status.success();
    assert!(link("n2 --mtu 1280") && carries("1252") && !carries("1253"));
    assert!(link("n2 --loss 100 --mtu 1280 --port 5405") && carries("1253"));
    assert!(link("n2 --loss 100") && !carries("8"));
    assert!(link("n2 up"));
    for words in ["n2", "n2 --loss 101", "n2 --mtu 5", "n2 --port 1", "n2 down --loss 1", "n9 --loss 1"] {
        assert!(!link(words), "{words}");
    }
    assert!(carries("1253"));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_power_cut_keeps_etc_without_syncing_the_host() {
    let Some(lab) = lab("a_power_cut_keeps_etc_without_syncing_the_host", 1) else {
        return;
    };
    run(&lab, "n1", "echo kept > /etc/kept");
    lab.crash("n1").unwrap();
    lab.boot("n1").unwrap();
    run(
        &lab,
        "n1",
        "grep kept /etc/kept && ! grep '^overlay /etc .*etc-layer' /proc/mounts | grep -v volatile",
    );
}
