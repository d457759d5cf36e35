//! An upgrade takes no fence device out of use.

use super::core;
use crate::support::Cluster;
use rhapsody_client::frame;
use rhapsody_protocol::{Hello, PROTOCOL, Request, RequestFrame, Response, ResponseFrame};
use std::process::Output;

/// Runs a subcommand beside a core that has this version, and a board that counts for no node.
fn beside_core(version: &str, subcommand: &str) -> Output {
    let cluster = Cluster::new(69, 1, 300);
    let run = cluster.root(1).join("run/rhapsody");
    std::fs::create_dir_all(&run).unwrap();
    let listener = std::os::unix::net::UnixListener::bind(run.join("core.sock")).unwrap();
    let hello = Hello { protocol: PROTOCOL, build: format!("rhapsody-core {version}"), name: "n1".into() };
    let cib = "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>\
         <primitive id='board' class='stonith' type='fence_ipmilan'><instance_attributes id='i'>\
         <nvpair id='a' name='ip' value='192.0.2.1'/></instance_attributes></primitive>\
         </resources></configuration></cib>";
    let running_core = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        frame::write(&mut stream, &hello).unwrap();
        let _: Hello = frame::read(&mut stream).unwrap();
        while let Ok(RequestFrame { id, request, .. }) = frame::read(&mut stream) {
            let response = match request {
                Request::FenceHistory => Response::FenceHistory { events: Vec::new() },
                Request::Snapshot => Response::Snapshot { cib: cib.to_owned() },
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
fn a_device_that_the_running_core_does_not_use_either_prevents_no_upgrade() {
    for subcommand in ["check-upgrade", "check-formats"] {
        let output = beside_core("0.9.0", subcommand);
        assert!(output.status.success(), "{output:?}");
    }
}
