//! Labs of plain processes on loopback addresses. These tests need no privilege and no namespaces.

use rhapsody_tests::{Cluster, has_programs, until};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(30);

/// The first three parts of the lab's addresses.
fn network(lab: &Cluster) -> String {
    let list = lab.must(&["list"]).stdout;
    let address = list.split_whitespace().find(|word| word.starts_with("127.77.")).expect(&list);
    address.rsplit_once('.').unwrap().0.to_owned()
}

fn get(server: &str) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(server)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(b"GET / HTTP/1.0\r\n\r\n")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}

fn await_page_of(node: &str, server: &str) {
    until(&format!("{node} serves {server}"), TIMEOUT, || match get(server) {
        Ok(response) if response.trim_end().ends_with(node) => Ok(()),
        other => Err(format!("{other:?}")),
    });
}

/// Starts a process that has left its parent, its session and its environment, and returns its pid.
fn start_daemon(lab: &Cluster, node: &str) -> String {
    lab.ok(node, "env -i setsid sleep 300 < /dev/null > /dev/null 2>&1 & echo $!").trim().to_owned()
}

fn is_running(pid: &str) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
}

/// The hung server keeps its address, so the spare can start only if fencing has really killed it.
#[test]
fn a_node_that_hangs_is_fenced_and_its_server_moves() {
    if !has_programs() {
        return;
    }
    let cluster = Cluster::boot_plain("plain-hang", 3, &["--cluster"]);
    let server = format!("{}.100:8080", network(&cluster));
    cluster.on_each(|node| cluster.write(node, "srv/page", node));
    cluster.ok("n1", "rhapsody stonith create power fence_rhapsody_lab pcmk_host_list=n1,n2,n3");
    cluster
        .ok("n1", &format!("rhapsody resource create web ocf:lab:WebServer listen={server} page=srv/page"));
    let active = cluster.started_elsewhere("n1", "web", "");
    await_page_of(&active, &server);
    cluster.ok("n1", "rhapsody resource defaults update resource-stickiness=100");
    cluster.ok("n1", "rhapsody cluster rehearse --yes --watch 1s");
    cluster.shows(
        "n1",
        &format!("rhapsody cluster check --fail {active}"),
        &["web starts on", "Ready for an orderly move."],
    );

    cluster.must(&["pause", &active]);
    let witness = cluster.other_than(&[&active]);
    let spare = cluster.started_elsewhere(&witness, "web", &active);
    await_page_of(&spare, &server);
    cluster.shows(&witness, "rhapsody stonith history", &["reboot", &active, "successful"]);

    // Fencing has switched the node on again, and it has kept its files.
    cluster.shows(&active, "rhapsody status nodes", &["Online: n1 n2 n3"]);
    assert!(cluster.must(&["probe", &server, "--count", "5"]).stdout.contains("5 answers"));
    cluster.ok(&witness, "rhapsody resource disable web --wait");
    assert!(get(&server).is_err());
}

#[test]
fn a_power_cut_kills_all_processes_of_its_node_and_no_others() {
    if !has_programs() {
        return;
    }
    let (lab, other_lab) =
        (Cluster::boot_plain("plain-cut", 2, &[]), Cluster::boot_plain("plain-other", 1, &[]));
    assert_ne!(network(&lab), network(&other_lab));
    let daemons = [(&lab, "n1"), (&lab, "n2"), (&lab, "client"), (&other_lab, "n1")];
    let daemons = daemons.map(|(lab, node)| start_daemon(lab, node));
    let running = || daemons.each_ref().map(|pid| is_running(pid));
    lab.ok("n1", "touch srv/kept run/lost");
    assert_eq!(running(), [true; 4]);

    lab.must(&["crash", "n1"]);
    assert_eq!(running(), [false, true, true, true]);
    assert!(TcpStream::connect(format!("{}.11:2224", network(&lab))).is_err());
    lab.refused("n1", "true", &["node n1 is off"]);
    assert!(lab.lab(&["crash", "client"]).stderr.contains("no node client"));

    lab.must(&["boot", "n1"]);
    lab.ok("n1", "test -e srv/kept && test ! -e run/lost");
    lab.must(&["down"]);
    assert_eq!(running(), [false, false, false, true]);
}

/// Unlike the init of a PID namespace, a node's first process does not take the others with it.
#[test]
fn the_power_switch_reports_a_node_as_on_while_any_of_its_processes_runs() {
    if !has_programs() {
        return;
    }
    let lab = Cluster::boot_plain("plain-init", 2, &[]);
    let daemon = start_daemon(&lab, "n1");
    let state = lab.ok("n1", "cat run/rhapsody-lab/../state.json");
    let state: serde_json::Value = serde_json::from_str(&state).unwrap();
    lab.ok("n2", &format!("kill -9 {}", state["nodes"]["n1"]["init"]["pid"]));
    lab.shows("n1", "true", &["node n1 is off"]);

    let switch =
        |action: &str| lab.on("n2", &format!("rhapsody-agent fence_rhapsody_lab -o {action} -n n1")).stdout;
    assert_eq!(switch("status"), "Status: ON\n");
    assert_eq!(switch("off"), "Success: n1 off\n");
    assert!(!is_running(&daemon));
    assert_eq!(switch("status"), "Status: OFF\n");
}

#[test]
fn what_needs_namespaces_says_so_and_names_the_remedy() {
    if !has_programs() {
        return;
    }
    let lab = Cluster::boot_plain("plain-verbs", 2, &[]);
    let address = format!("{}.11", network(&lab));
    let verbs: [&[&str]; 7] = [
        &["link", "n1", "down"],
        &["partition", "n1", "/", "n2"],
        &["probe", &address, "--count", "1"],
        &["up", "--systemd"],
        &["up", "--watchdog"],
        &["up", "--bare"],
        &["up", "--private", "/var/lib/x"],
    ];
    for words in verbs {
        let output = lab.lab(words);
        assert_eq!(output.code, 1, "{words:?}");
        assert!(
            output.stderr.contains("needs namespaces") && output.stderr.contains("privileged"),
            "{output:?}"
        );
    }
    assert!(!lab.must(&["list"]).stdout.contains("link down"));
}

#[test]
fn the_usual_password_of_a_lab_opens_no_node() {
    if !has_programs() {
        return;
    }
    let lab = Cluster::boot_plain("plain-password", 1, &[]);
    let login = format!("rhapsody host auth n1 addr={}.11 -u hacluster", network(&lab));
    assert_ne!(lab.on("n1", &format!("{login} -p rhapsody")).code, 0);
    lab.ok("n1", &format!("{login} < lab-password"));
}

#[test]
fn the_first_commands_of_a_guide_work_or_name_the_way_on() {
    if !has_programs() {
        return;
    }
    let lab = Cluster::boot_plain("plain-guide", 1, &[]);
    lab.refused("n1", "rhapsody status", &["'rhapsody cluster setup'"]);
    let login = "rhapsody host auth n1 -u hacluster < lab-password";
    lab.ok("n1", "rm var/lib/rhapsody/pcsd/users.json");
    lab.refused("n1", login, &["'rhapsody-pcsd passwd hacluster'"]);
    lab.ok("n1", &format!("rhapsody-pcsd passwd hacluster < lab-password && {login}"));
    lab.ok(
        "n1",
        "rhapsody cluster setup web n1 --start --wait=60 && rhapsody property set stonith-enabled=false",
    );
    lab.ok("n1", "rhapsody resource create app ocf:pacemaker:Dummy --wait=60");
    lab.ok("n1", "rhapsody resource create db ocf:pacemaker:Stateful promotable --wait=60");
    lab.shows("n1", "rhapsody status", &["Promoted: [ n1 ]"]);
    lab.ok("n1", "rhapsody resource disable db --wait=60");

    // These actions change nothing, even if the guard is broken.
    let agent = "OCF_RESKEY_ip=127.0.0.1 rhapsody-agent IPaddr2";
    assert!(lab.on("n1", &format!("{agent} validate-all")).stderr.contains("ocf:lab:WebServer"));
    assert_eq!(lab.on("n1", &format!("{agent} monitor")).code, 7, "the machine's address is not the lab's");
    lab.ok("n1", &format!("OCF_RESKEY_nic=lo {agent} monitor"));
}
