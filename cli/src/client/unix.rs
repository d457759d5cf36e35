//! Requests to the local pcsd over its unix socket.

use super::http::{self, Post, Response};
use super::{LiveError, child};
use std::io;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// Posts a task to the local pcsd. If that is not running, a child process runs the task where this is possible.
pub fn post(socket: &Path, path: &str, body: &[u8], timeout: Duration) -> Result<Response, LiveError> {
    match post_to_daemon(socket, path, body, timeout) {
        Err(LiveError::NotRunning { .. }) if child::is_usable() => child::run(body, timeout),
        response => response,
    }
}

fn post_to_daemon(socket: &Path, path: &str, body: &[u8], timeout: Duration) -> Result<Response, LiveError> {
    let stream = UnixStream::connect(socket).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused => {
            LiveError::NotRunning { socket: socket.to_owned() }
        }
        _ => LiveError::Socket { socket: socket.to_owned(), text: error.to_string() },
    })?;
    let request_error = |error: io::Error| match error.kind() {
        io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => {
            LiveError::TimedOut { host: "rhapsody-pcsd".to_owned(), seconds: timeout.as_secs() }
        }
        io::ErrorKind::InvalidData => LiveError::BadResponse { text: error.to_string() },
        _ => LiveError::Lost { host: "rhapsody-pcsd".to_owned(), text: error.to_string() },
    };
    stream.set_read_timeout(Some(timeout)).map_err(request_error)?;
    stream.set_write_timeout(Some(WRITE_TIMEOUT)).map_err(request_error)?;
    let sudo_user = rhapsody_host::home::sudo_user();
    http::post(stream, &Post { sudo_user: sudo_user.as_deref(), ..Post::json(path, body) })
        .map_err(request_error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_socket_says_what_to_type() {
        let error = post_to_daemon(Path::new("/nonexistent/pcsd.sock"), "/", b"{}", Duration::from_secs(1))
            .unwrap_err();
        let text = error.to_string();
        assert!(text.contains("systemctl start rhapsody-pcsd"), "{text}");
        assert!(text.contains("-f FILE"), "{text}");
    }

    #[test]
    fn a_change_that_gets_no_answer_may_have_been_made() {
        let directory = tempfile::tempdir().unwrap();
        let socket = directory.path().join("pcsd.sock");
        let listener = std::os::unix::net::UnixListener::bind(&socket).unwrap();
        std::thread::spawn(move || listener.incoming().take(2).for_each(drop));
        let pcsd = crate::client::Live::Socket(socket);
        let error_of = |command| {
            pcsd.run_named(command, serde_json::json!({}), Default::default(), WRITE_TIMEOUT).unwrap_err()
        };
        assert!(matches!(error_of("resource.disable"), LiveError::OutcomeUnknown { .. }));
        assert!(matches!(error_of("status.full_cluster_status_plaintext"), LiveError::Lost { .. }));
    }
}
