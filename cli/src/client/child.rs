//! Runs pcsd as a child of this process, for a cluster that runs without our pcsd, such as one that pcs has set up.

use super::LiveError;
use super::http::{self, Response};
use rhapsody_engine::{Capabilities, programs};
use rhapsody_host::Paths;
use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The idle child processes, which end when this process does. There may be two, because the progress display
/// sends requests while a command runs.
static IDLE_SERVERS: Mutex<Vec<Server>> = Mutex::new(Vec::new());

/// A running `rhapsody-pcsd --stdio`. Each request and each response is one line of JSON.
struct Server {
    child: Child,
    stream: BufReader<UnixStream>,
}

/// Returns whether a child pcsd can be used: for root, and only if the engine does not depend on the pcsd service.
pub fn is_usable() -> bool {
    super::is_root() && !Capabilities::of(rhapsody_engine::detect(&Paths::from_env())).needs_pcsd
}

/// Runs a task in a child pcsd. `command` is the task's JSON.
pub fn run(command: &[u8], timeout: Duration) -> Result<Response, LiveError> {
    run_on_idle_server(command, timeout).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => {
            LiveError::TimedOut { host: "rhapsody-pcsd".to_owned(), seconds: timeout.as_secs() }
        }
        _ => LiveError::BadResponse { text: error.to_string() },
    })
}

/// Starts a server if none is idle. A server is not used again after an error.
fn run_on_idle_server(command: &[u8], timeout: Duration) -> io::Result<Response> {
    let idle = idle_servers().pop();
    let mut server = idle.map_or_else(Server::start, Ok)?;
    let response = server.call(command, timeout)?;
    idle_servers().push(server);
    Ok(response)
}

fn idle_servers() -> MutexGuard<'static, Vec<Server>> {
    IDLE_SERVERS.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Server {
    fn start() -> io::Result<Server> {
        let (ours, theirs) = UnixStream::pair()?;
        let child = Command::new(programs::find("rhapsody-pcsd").map_err(io::Error::other)?)
            .arg("--stdio")
            .stdin(OwnedFd::from(theirs.try_clone()?))
            .stdout(OwnedFd::from(theirs))
            .stderr(Stdio::piped())
            // The child must survive Ctrl-C, so that it can roll back temporary changes.
            .process_group(0)
            .spawn()?;
        Ok(Server { child, stream: BufReader::new(ours) })
    }

    fn call(&mut self, command: &[u8], timeout: Duration) -> io::Result<Response> {
        self.stream.get_ref().set_read_timeout(Some(timeout))?;
        let mut line = String::new();
        let sent = self.stream.get_mut().write_all(&[command, b"\n"].concat());
        match sent.and_then(|()| self.stream.read_line(&mut line)) {
            Ok(length) if length > 0 => {
                Ok(Response { status: http::OK, body: line.into_bytes(), is_last: true })
            }
            // The read has timed out, and the child may still be running.
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Err(error),
            _ => Err(io::Error::other(self.wait_for_exit()?)),
        }
    }

    /// Closes the connection and waits for the child. Returns a message with its exit status and its stderr.
    fn wait_for_exit(&mut self) -> io::Result<String> {
        self.stream.get_ref().shutdown(std::net::Shutdown::Both)?;
        let stderr = self.child.stderr.take().map(io::read_to_string).transpose()?.unwrap_or_default();
        Ok(format!("it ended with {}: {}", self.child.wait()?, stderr.trim()))
    }
}
