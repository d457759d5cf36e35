//! `ocf:lab:WebServer`: the service of a lab without namespaces, where no IP address can be moved.
//!
//! It serves one file on a loopback address, which any user may bind. Only one node can listen there at a time, so a
//! client sees the service move as it would see an address move. The lab links the agent into its nodes.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;

use rhapsody_host::{Paths, Process, files};
use rustix::process::Signal;

use crate::ocf::{Env, Exit, Failure, Outcome, refuse_unknown};

/// The first argument of the server's process.
pub const SUBCOMMAND: &str = "__serve";
const PARAMETERS: &[&str] = &["listen", "page"];
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// The server takes one request at a time, so a silent client may hold it up for only this long.
const IO_TIMEOUT: Duration = Duration::from_secs(1);
const REQUEST_BYTES_MAX: u64 = 8192;

pub fn run(action: &str, env: &Env) -> Outcome {
    match action {
        "meta-data" => print!("{METADATA}"),
        "validate-all" => {
            refuse_unknown(env, "WebServer", PARAMETERS)?;
            address(env)?;
            page(env)?;
        }
        "start" if server(env).is_none() => start(env)?,
        "stop" => stop(env)?,
        "monitor" if server(env).is_none() => return Ok(Exit::NotRunning),
        "start" | "monitor" => {}
        _ => {
            let supported = "start, stop, monitor, validate-all and meta-data";
            return Err(Failure::unimplemented("WebServer", action, supported));
        }
    }
    Ok(Exit::Success)
}

fn address(env: &Env) -> Result<SocketAddr, Failure> {
    let text = env.get("listen").unwrap_or_default();
    let address =
        text.parse().ok().filter(|address: &SocketAddr| address.ip().is_loopback() && address.port() != 0);
    address.ok_or_else(|| {
        Failure::configured(format!(
            "listen={text} is not a loopback address with a port, such as 127.77.0.100:8080"
        ))
    })
}

/// The path of the page, which must exist on this node.
fn page(env: &Env) -> Result<PathBuf, Failure> {
    let name = env.get("page").ok_or_else(|| Failure::configured("the parameter page is missing"))?;
    let path = Paths::from_env().at(&format!("/{name}"));
    if !path.is_file() {
        return Err(Failure::new(Exit::Installed, format!("the page {name} does not exist")));
    }
    Ok(path)
}

fn pid_file(env: &Env) -> PathBuf {
    env.state_file("web-server", env.instance())
}

/// The server's process, if it runs on this node.
fn server(env: &Env) -> Option<Process> {
    let process: Process = fs::read_to_string(pid_file(env)).ok()?.parse().ok()?;
    process.is_alive().then_some(process)
}

/// Binds the address here, so that a failure is that of the start, and passes the socket to the server.
fn start(env: &Env) -> Result<(), Failure> {
    let (address, page) = (address(env)?, page(env)?);
    let listener = TcpListener::bind(address)
        .map_err(|error| Failure::generic(format!("cannot listen on {address}: {error}")))?;
    spawn_server(listener, &page, &pid_file(env))
        .map_err(|error| Failure::generic(format!("cannot start the server: {error}")))
}

fn spawn_server(listener: TcpListener, page: &Path, pid_file: &Path) -> io::Result<()> {
    let mut child = Command::new(std::env::current_exe()?)
        .arg(SUBCOMMAND)
        .arg(page)
        .current_dir("/")
        .stdin(OwnedFd::from(listener))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        // The agent's caller may kill or wait for the agent's whole process group.
        .process_group(0)
        .spawn()?;
    let process = Process::of(child.id()).ok_or_else(|| io::Error::other("it ended at once"));
    let recorded =
        process.and_then(|process| files::write_volatile(pid_file, process.to_string().as_bytes(), 0o600));
    if recorded.is_err() {
        // No stop would find it.
        let _ = child.kill();
    }
    recorded
}

fn stop(env: &Env) -> Result<(), Failure> {
    if let Some(process) = server(env) {
        process.signal(Signal::KILL);
        if !process.wait_dead(STOP_TIMEOUT) {
            return Err(Failure::generic(format!("the server, process {}, does not exit", process.pid)));
        }
    }
    let _ = fs::remove_file(pid_file(env));
    Ok(())
}

/// The entry point of the server's process. Its argument is the page, and its standard input is the listening socket.
pub fn serve(args: &[String]) -> ExitCode {
    let ([page], Ok(socket)) = (args, io::stdin().as_fd().try_clone_to_owned()) else {
        return ExitCode::FAILURE;
    };
    for client in TcpListener::from(socket).incoming() {
        match client {
            // A client's failure does not concern the next one.
            Ok(client) => _ = respond(&client, Path::new(page)),
            Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
            Err(_) => break,
        }
    }
    ExitCode::FAILURE
}

/// Answers any request with the page.
fn respond(mut client: &TcpStream, page: &Path) -> io::Result<()> {
    client.set_read_timeout(Some(IO_TIMEOUT))?;
    client.set_write_timeout(Some(IO_TIMEOUT))?;
    for line in BufReader::new(client.take(REQUEST_BYTES_MAX)).lines() {
        if line?.is_empty() {
            break;
        }
    }
    let Ok(mut file) = File::open(page) else {
        return client.write_all(b"HTTP/1.0 404 Not Found\r\n\r\n");
    };
    client.write_all(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n")?;
    io::copy(&mut file, &mut client).map(drop)
}

const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="WebServer" version="1.0">
<version>1.1</version>
<longdesc lang="en">
Serves one page on a loopback address. It needs no privilege, and is meant for a lab without namespaces.
</longdesc>
<shortdesc lang="en">Web server for a lab</shortdesc>
<parameters>
<parameter name="listen" required="1" unique-group="listen">
<longdesc lang="en">A loopback address with a port, such as 127.77.0.100:8080.</longdesc>
<shortdesc lang="en">Address and port</shortdesc>
<content type="string"/>
</parameter>
<parameter name="page" required="1">
<longdesc lang="en">The file to serve, relative to the node's directory.</longdesc>
<shortdesc lang="en">File to serve</shortdesc>
<content type="string"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/>
<action name="monitor" timeout="20s" interval="10s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
"#;

#[cfg(test)]
mod tests {
    use super::*;

    fn validate(listen: &str, page: &str) -> Result<Exit, Exit> {
        let env = Env::from_parameters(&[("listen", listen), ("page", page)]);
        run("validate-all", &env).map_err(|failure| failure.exit)
    }

    #[test]
    fn it_needs_a_loopback_address_with_a_port_and_an_existing_page() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let page = file.path().to_str().unwrap();
        assert_eq!(validate("127.77.0.100:8080", page), Ok(Exit::Success));
        for listen in ["", "127.77.0.100", "127.77.0.100:0", "0.0.0.0:8080", "192.0.2.1:8080"] {
            assert_eq!(validate(listen, page), Err(Exit::Configured), "{listen}");
        }
        assert_eq!(validate("127.77.0.100:8080", ""), Err(Exit::Configured));
        assert_eq!(validate("127.77.0.100:8080", "no/such/page"), Err(Exit::Installed));
    }
}
