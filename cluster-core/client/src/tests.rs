//! Tests the client against a scripted server.

use super::*;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::thread;

fn serve(protocol: u32, responses: Vec<Response>) -> (PathBuf, thread::JoinHandle<Vec<Request>>) {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("socket");
    let listener = UnixListener::bind(&path).unwrap();
    let server = thread::spawn(move || {
        // The socket lives as long as the server.
        let _temp = temp;
        let (stream, _) = listener.accept().unwrap();
        let hello = Hello { protocol, build: "0".into(), name: "n1".into() };
        frame::write(&mut &stream, &hello).unwrap();
        let Ok(theirs) = frame::read::<Hello>(&mut &stream) else { return Vec::new() };
        assert_eq!(theirs.name, "test");
        let mut requests = Vec::new();
        for response in responses {
            if !matches!(response, Response::Event(_)) || requests.is_empty() {
                let request: RequestFrame = frame::read(&mut &stream).unwrap();
                requests.push(request.request);
            }
            let id = requests.len() as u64;
            // The client must skip a late response to another request.
            frame::write(&mut &stream, &ResponseFrame { id: 999, response: Response::Done }).unwrap();
            frame::write(&mut &stream, &ResponseFrame { id, response }).unwrap();
        }
        requests
    });
    (path, server)
}

#[test]
fn responses_are_matched_to_their_requests() {
    let now = rhapsody_protocol::ConfigVersion { admin_epoch: 1, epoch: 9 };
    let (path, server) = serve(PROTOCOL, vec![Response::Done, Response::Error(CoreError::Stale { now })]);
    let mut client = Client::connect_to(&path, "test").unwrap();
    assert_eq!(client.hello().name, "n1");
    assert_eq!(client.request(Request::Wait { timeout_ms: 5 }).unwrap(), Response::Done);
    let refused = client.request(Request::Stop).unwrap_err();
    assert!(refused.to_string().contains("1.9"), "{refused}");
    assert_eq!(server.join().unwrap(), [Request::Wait { timeout_ms: 5 }, Request::Stop]);
}

#[test]
fn events_are_streamed() {
    let event = |number| {
        Response::Event(Event {
            number,
            wall_ms: 0,
            mono_ms: 0,
            code: "dc".into(),
            text: String::new(),
            fields: serde_json::Value::Null,
        })
    };
    let (path, server) = serve(PROTOCOL, vec![event(4), event(5)]);
    let mut events = Client::connect_to(&path, "test").unwrap().events(3).unwrap();
    let wait = Duration::from_secs(5);
    assert_eq!(events.next(wait).unwrap().unwrap().number, 4);
    assert_eq!(events.next(wait).unwrap().unwrap().number, 5);
    assert_eq!(server.join().unwrap(), [Request::Events { since: 3 }]);
}

#[test]
fn a_missing_socket_means_not_running() {
    let temp = tempfile::tempdir().unwrap();
    let error = Client::connect_to(&temp.path().join("socket"), "test").unwrap_err();
    assert!(matches!(error, ClientError::NotRunning { .. }), "{error}");
}

#[test]
fn an_incompatible_protocol_is_refused_with_its_version() {
    let (path, server) = serve(PROTOCOL + 2, vec![]);
    let error = Client::connect_to(&path, "test").unwrap_err();
    assert!(matches!(error, ClientError::Version { theirs } if theirs == PROTOCOL + 2), "{error}");
    server.join().unwrap();
}

#[test]
fn a_long_frame_costs_no_memory() {
    let mut bytes: &[u8] = &[0xff, 0xff, 0xff, 0xff, b'{'];
    assert!(matches!(frame::read::<Hello>(&mut bytes), Err(frame::FrameError::TooLong(_))));
    let mut bytes: &[u8] = &[0x0f, 0xff, 0xff, 0xff, b'{'];
    assert!(matches!(frame::read::<Hello>(&mut bytes), Err(frame::FrameError::Io(_))));
}

#[test]
fn the_root_moves_everything() {
    let paths = Paths::below("/tmp/x");
    assert_eq!(paths.core_socket(), PathBuf::from("/tmp/x/run/rhapsody/core.sock"));
    assert_eq!(Paths::default().corosync_conf(), PathBuf::from("/etc/corosync/corosync.conf"));
}
