//! Both ends of the witness's local socket, over which `rhapsody-core witness status` gets its text.
//!
//! The request is the JSON array `[verbose, cluster]`. The response is the text, up to the end of the connection.

use anyhow::{Context, Result};
use rhapsody_host::files;
use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::Duration;

const TIMEOUT: Option<Duration> = Some(Duration::from_secs(10));
const REQUEST_BYTES_MAX: u64 = 4096;

pub struct Request {
    pub verbose: bool,
    /// `None` for all clusters.
    pub cluster: Option<String>,
}

impl Request {
    /// Parses the arguments `[--full] [CLUSTER]`.
    pub fn parse(arguments: &[&str]) -> Option<Request> {
        let (verbose, clusters) = match arguments {
            ["--full", clusters @ ..] => (true, clusters),
            clusters => (false, clusters),
        };
        (clusters.len() <= 1)
            .then(|| Request { verbose, cluster: clusters.first().copied().map(str::to_owned) })
    }
}

/// Copies the response of the running witness to stdout.
pub fn print(socket: &Path, request: &Request) -> Result<()> {
    let mut stream = UnixStream::connect(socket).context("the witness is not running on this host")?;
    stream.set_read_timeout(TIMEOUT)?;
    serde_json::to_writer(&stream, &(request.verbose, &request.cluster))?;
    stream.shutdown(Shutdown::Write)?;
    std::io::copy(&mut stream, &mut std::io::stdout()).map(drop).context("the witness does not answer")
}

pub fn bind(socket: &Path) -> Result<UnixListener> {
    socket.parent().map(files::private_folder).transpose()?;
    files::remove(socket)?;
    UnixListener::bind(socket).with_context(|| format!("cannot listen on {}", socket.display()))
}

/// Responds to one client after the other, with the text that `render` returns. It never returns.
pub fn serve(listener: &UnixListener, render: impl Fn(&Request) -> String) {
    for stream in listener.incoming().flatten() {
        let _ = respond(&stream, &render);
    }
}

fn respond(mut stream: &UnixStream, render: impl Fn(&Request) -> String) -> Result<()> {
    stream.set_read_timeout(TIMEOUT)?;
    stream.set_write_timeout(TIMEOUT)?;
    let (verbose, cluster): (bool, Option<String>) = serde_json::from_reader(stream.take(REQUEST_BYTES_MAX))?;
    Ok(stream.write_all(render(&Request { verbose, cluster }).as_bytes())?)
}
