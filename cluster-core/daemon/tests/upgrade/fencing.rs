//! An upgrade takes no fence device out of use.

use super::core;
use crate::support::Cluster;
use rhapsody_client::frame;
use rhapsody_protocol::{Hello, PROTOCOL, Request, RequestFrame, Response, ResponseFrame};
use std::process::Output;

/// Runs a subcommand beside a core that has this version, and a board with these further parameters.
fn beside_core(version: &str, parameters: &str, subcommand: &str) -> Output {
    let cluster = Cluster::new(69, 1, 300);
    let run = cluster.root(1).join("run/rhapsody");
    std::fs::create_dir_all(&run).unwrap();
    let listener = std::os::unix::net::UnixListener::bind(run.join("core.sock")).unwrap();
    let hello = Hello { protocol: PROTOCOL, build: format!("rhapsody-core {version}"), name: "n1".into() };
    let cib = format!(
        "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>\
         <primitive id='board' class='stonith' type='fence_ipmilan'><instance_attributes id='i'>\
         <nvpair id='a' name='ip' value='192.0.2.1'/>{parameters}</instance_attributes></primitive>\
         </resources></configuration></cib>"
    );
    let running_core = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        frame::write(&mut stream, &hello).unwrap();
        let _: Hello = frame::read(&mut stream).unwrap();
        while let Ok(RequestFrame { id, request, .. }) = frame::read(&mut stream) {
            let response = match request {
                Request::FenceHistory => Response::FenceHistory { events: Vec::new() },
                Request::Snapshot => Response::Snapshot { cib: cib.clone() },
                other => panic!("the core must be left alone: {other:?}"),
            };
            frame::write(&mut stream, &ResponseFrame { id, response }).unwrap();
        }
    });
    let output = core(&cluster, &[subcommand]);
    running_core.join().unwrap();
    output
}

#[test]
fn an_older_core_stays_while_a_fence_device_would_count_for_nobody() {
    for subcommand in ["check-upgrade", "detach"] {
        let output = beside_core("0.8.0", "", subcommand);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(1) && error.contains("update board pcmk_host_list="), "{error}");
    }
    let listed = "<nvpair id='l' name='pcmk_host_list' value='n1'/>";
    assert!(beside_core("0.8.0", listed, "check-upgrade").status.success());
    assert!(beside_core("0.8.0", "", "check-formats").status.success());
    assert!(beside_core("0.9.0", "", "check-upgrade").status.success());
}
