//! Tests the client against a scripted server.

use super::*;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::thread;

/// The id of no request in these tests.
const UNRELATED_ID: u64 = 999;

/// Serves one client with the given responses. Returns the socket's path, and a thread that yields the requests.
///
/// Each response is preceded by one to another request, which the client must skip.
fn serve(protocol: u32, responses: Vec<Response>) -> (PathBuf, thread::JoinHandle<Vec<Request>>) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("socket");
    let listener = UnixListener::bind(&path).unwrap();
    let server = thread::spawn(move || {
        // The socket lives as long as the server.
        let _directory = directory;
        let (mut stream, _) = listener.accept().unwrap();
        frame::write(&mut stream, &Hello { protocol, build: "0".into(), name: "n1".into() }).unwrap();
        // A client that rejects the protocol disconnects here.
        let Ok(client_hello) = frame::read::<Hello>(&mut stream) else { return Vec::new() };
        assert_eq!(client_hello.name, "test");
        respond(&mut stream, responses)
    });
    (path, server)
}

/// Sends each response after reading its request, and returns the requests. All events share one request.
fn respond(stream: &mut UnixStream, responses: Vec<Response>) -> Vec<Request> {
    let mut requests = Vec::new();
    for response in responses {
        let continues_stream = matches!(response, Response::Event(_)) && !requests.is_empty();
        if !continues_stream {
            requests.push(frame::read::<RequestFrame>(stream).unwrap().request);
        }
        // The client numbers its requests from 1.
        let id = requests.len() as u64;
        frame::write(stream, &ResponseFrame { id: UNRELATED_ID, response: Response::Done }).unwrap();
        frame::write(stream, &ResponseFrame { id, response }).unwrap();
    }
    requests
}

/// Reads a frame that announces `length` bytes, and ends after the first.
fn read_truncated_frame(length: u32) -> Result<Hello, frame::FrameError> {
    let mut bytes = length.to_be_bytes().to_vec();
    bytes.push(b'{');
    frame::read(&mut bytes.as_slice())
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
fn an_extended_timeout_is_reported_as_it_applied() {
    let (stream, _silent_core) = UnixStream::pair().unwrap();
    let hello = Hello { protocol: PROTOCOL, build: "0".into(), name: "n1".into() };
    let mut client = Client { stream, hello, last_id: 0, timeout: Duration::from_millis(10) };
    let error = client.request(Request::Wait { timeout_ms: 0 }).unwrap_err();
    assert!(matches!(error, ClientError::Timeout(timeout) if timeout == WAIT_MARGIN), "{error}");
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
fn a_frame_beyond_the_limit_is_refused_by_its_length() {
    assert!(matches!(read_truncated_frame(u32::MAX), Err(frame::FrameError::TooLong(_))));
}

#[test]
fn a_truncated_frame_within_the_limit_is_an_io_error() {
    let length = u32::try_from(rhapsody_protocol::FRAME_BYTES_MAX - 1).unwrap();
    assert!(matches!(read_truncated_frame(length), Err(frame::FrameError::Io(_))));
}

#[test]
fn paths_are_below_the_given_root() {
    let paths = Paths::below("/tmp/x");
    assert_eq!(paths.core_socket(), PathBuf::from("/tmp/x/run/rhapsody/core.sock"));
    assert_eq!(Paths::default().corosync_conf(), PathBuf::from("/etc/corosync/corosync.conf"));
}
