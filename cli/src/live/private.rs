//! Runs pcsd as a child of this process, for a cluster that runs without our pcsd, such as one that pcs has set up.

use super::LiveError;
use super::http::Response;
use rhapsody_engine::{Capabilities, programs};
use rhapsody_host::Paths;
use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The idle child processes, which end when this process does. The progress display needs a second one while a command
/// runs.
static IDLE: Mutex<Vec<Server>> = Mutex::new(Vec::new());

struct Server {
    child: Child,
    stream: BufReader<UnixStream>,
}

/// Returns whether a child pcsd can be used: for root, and only if the engine does not depend on the pcsd service.
pub fn is_possible() -> bool {
    super::is_root() && !Capabilities::of(rhapsody_engine::detect(&Paths::from_env())).needs_pcsd
}

/// Runs a task in a child pcsd. `command` is the task's JSON.
pub fn run(command: &[u8], timeout: Duration) -> Result<Response, LiveError> {
    let idle = || IDLE.lock().unwrap_or_else(PoisonError::into_inner);
    let exchange = || {
        let reused = idle().pop();
        let mut server = reused.map_or_else(Server::start, Ok)?;
        let result = server.call(command, timeout)?;
        idle().push(server);
        Ok(result)
    };
    exchange().map_err(|error: io::Error| match error.kind() {
        io::ErrorKind::WouldBlock => {
            LiveError::TimedOut { host: "rhapsody-pcsd".to_owned(), seconds: timeout.as_secs() }
        }
        _ => LiveError::BadResponse { text: error.to_string() },
    })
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
            Ok(1..) => Ok(Response { status: 200, body: line.into_bytes() }),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Err(error),
            _ => {
                self.stream.get_ref().shutdown(std::net::Shutdown::Both)?;
                let reason =
                    self.child.stderr.take().map(io::read_to_string).transpose()?.unwrap_or_default();
                Err(io::Error::other(format!("it ended with {}: {}", self.child.wait()?, reason.trim())))
            }
        }
    }
}
