//! A core starts on the files that earlier releases wrote (`tests/fixtures`), and refuses those of later ones.

mod fencing;

use crate::support::{Cluster, until};
use rhapsody_protocol::{FenceState, Request, Response};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// Gives node 1 the files of a fixture. It has no quorum alone, so it starts no resource.
fn with_files(number: u8, fixture: &str) -> Cluster {
    let cluster = Cluster::new(number, 3, 300);
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../tests/fixtures/{fixture}/var"));
    assert!(Command::new("cp").arg("-r").args([files, cluster.root(1)]).status().unwrap().success());
    cluster
}

fn fenced(cluster: &Cluster) -> Vec<String> {
    let Response::FenceHistory { events } = cluster.request_ok(1, Request::FenceHistory) else {
        panic!("no history")
    };
    assert!(events.iter().all(|event| event.state == FenceState::Success), "{events:?}");
    events.into_iter().map(|event| event.target).collect()
}

fn start(cluster: &mut Cluster) {
    cluster.start(1);
    until(|| {
        matches!(cluster.try_request(1, Request::Members), Ok(Response::Members { dc: Some(_), .. }))
            .then_some(())
    });
}

fn newest_configuration(cluster: &Cluster) -> PathBuf {
    let directory = cluster.root(1).join("var/lib/rhapsody/cib");
    let names =
        fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let newest = names.filter_map(|name| name.strip_suffix(".xml")?.parse::<u64>().ok()).max().unwrap();
    directory.join(format!("{newest}.xml"))
}

fn core(cluster: &Cluster, args: &[&str]) -> Output {
    let mut command = Command::new("timeout");
    command.args(["20", env!("CARGO_BIN_EXE_rhapsody-core"), "--node-name", "n1"]).args(args);
    command.env("RHAPSODY_ROOT", cluster.root(1)).output().unwrap()
}

#[test]
fn configuration_and_journal_of_every_release_are_opened() {
    for fixture in
        ["format-0", "format-1", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"]
    {
        let mut cluster = with_files(60, fixture);
        let journal = cluster.root(1).join("var/log/rhapsody/journal.jsonl");
        let old_events = fs::read_to_string(&journal).unwrap().lines().count() as u64;
        let stored =
            rhapsody_cib::Cib::parse(&fs::read_to_string(newest_configuration(&cluster)).unwrap()).unwrap();
        start(&mut cluster);
        let resources = |cib: &rhapsody_cib::Cib| cib.compact(cib.resources().unwrap());
        assert!(resources(&stored).contains("Zürich"));
        assert_eq!(resources(&cluster.cib(1)), resources(&stored), "{fixture}");
        let mut events = cluster.client(1).events(1).unwrap();
        for number in 2..=old_events + 1 {
            let event = events.next(std::time::Duration::from_secs(30)).unwrap();
            assert_eq!(event.map(|event| event.number), Some(number), "{fixture}");
        }
        assert_eq!(fs::read_to_string(cluster.root(1).join("var/lib/rhapsody/format")).unwrap(), "1\n");
        assert!(core(&cluster, &["check-upgrade"]).status.success());
    }
}

#[test]
fn fencing_history_of_format_0_lasts_until_it_is_cleaned_up() {
    let mut cluster = with_files(61, "format-0");
    let imported = cluster.root(1).join("var/lib/rhapsody/cib/fence-history.json");
    for _ in 0..2 {
        start(&mut cluster);
        assert_eq!(fenced(&cluster), ["n3"], "n2 was cleaned up before the upgrade");
        cluster.crash(1);
    }
    start(&mut cluster);
    cluster.request_ok(1, Request::CleanFenceHistory { node: Some("n3".into()) });
    until(|| (!fs::read_to_string(&imported).unwrap().contains("n3")).then_some(()));
    cluster.crash(1);
    start(&mut cluster);
    assert_eq!(fenced(&cluster), [""; 0]);
}

#[test]
fn newer_formats_are_refused_and_left_untouched() {
    let cluster = with_files(62, "format-1");
    let (newest, state) = (newest_configuration(&cluster), cluster.root(1).join("var/lib/rhapsody"));
    let original = fs::read_to_string(&newest).unwrap();
    for (path, text) in [
        (state.join("format"), "2\n".to_owned()),
        (state.join("cib/fence-history.json"), r#"{"format_version":2}"#.to_owned()),
        (newest, original.replacen('{', r#"{"format_version":2,"#, 1)),
    ] {
        fs::write(&path, &text).unwrap();
        for args in [&[][..], &["check-upgrade"], &["detach"]] {
            let output = core(&cluster, args);
            let error = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.code() == Some(1) && error.contains("has format 2"), "{args:?}: {error}");
        }
        assert_eq!(fs::read_to_string(&path).unwrap(), text);
        fs::remove_file(path).unwrap();
    }
}

/// Runs `subcommand` beside a core of version `own`, whose peer n2 has `other`. Returns that core's requests too.
fn beside_core(cluster: &Cluster, subcommand: &str, own: &str, other: &str) -> (Output, Vec<Request>) {
    use rhapsody_client::frame;
    use rhapsody_protocol::{Hello, PROTOCOL, RequestFrame, ResponseFrame};
    let socket = cluster.root(1).join("run/rhapsody/core.sock");
    fs::create_dir_all(socket.parent().unwrap()).unwrap();
    let listener = std::os::unix::net::UnixListener::bind(&socket).unwrap();
    let hello = Hello { protocol: PROTOCOL, build: format!("rhapsody-core {own}"), name: "n1".into() };
    let cib = format!(
        "<cib><configuration><crm_config/><nodes/><resources/><constraints/></configuration><status>\
         <node_state id='2' uname='n2' crmd='online'><transient_attributes id='2'><instance_attributes id='s'>\
         <nvpair id='p' name='#program' value='{other}-rhapsody'/></instance_attributes></transient_attributes>\
         </node_state></status></cib>"
    );
    let running = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        frame::write(&mut stream, &hello).unwrap();
        let _: Hello = frame::read(&mut stream).unwrap();
        let mut requests = Vec::new();
        while let Ok(RequestFrame { id, request, .. }) = frame::read(&mut stream) {
            requests.push(request);
            let response = Response::Snapshot { cib: cib.clone() };
            frame::write(&mut stream, &ResponseFrame { id, response }).unwrap();
        }
        requests
    });
    let output = core(cluster, &[subcommand]);
    fs::remove_file(socket).unwrap();
    (output, running.join().unwrap())
}

#[test]
fn a_core_is_not_replaced_while_it_or_a_member_is_too_old() {
    let cluster = Cluster::new(63, 1, 300);
    for subcommand in ["detach", "check-upgrade", "check-formats"] {
        for (own, other, reason) in [
            ("0.8.0", "0.9.0", "the running core has version 0.8.0"),
            ("0.9.0", "0.8.0", "n2 has version 0.8.0"),
        ] {
            let (output, requests) = beside_core(&cluster, subcommand, own, other);
            let error = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.code() == Some(1) && error.contains(reason), "{error}");
            assert!(error.contains("Upgrade all nodes to 0.9.0 first, or stop the cluster."), "{error}");
            assert!(requests.iter().all(|request| *request == Request::Snapshot), "{requests:?}");
        }
    }
    let (output, _) = beside_core(&cluster, "check-upgrade", "0.9.0", "0.9.0");
    assert!(output.status.success(), "{output:?}");
}
