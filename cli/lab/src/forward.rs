//! Forwards a port on the machine's loopback address to a node's pcsd.
//!
//! A socket stays in the network namespace in which it was made. So the listener is bound outside, and inherited by a
//! process in the client's namespace, which reaches the nodes and ends with the lab.

use std::io::{self, Read};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::os::fd::{AsFd, OwnedFd};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result};
use rhapsody_host::known_hosts;

use crate::enter;
use crate::lab::Lab;
use crate::startup::{self, READY};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Starts a forwarder to `node`, and returns the address that it listens on. Without `port`, it uses a free one.
pub fn start(lab: &Lab, node: &str, port: Option<u16>) -> Result<SocketAddr> {
    let port = port.unwrap_or(0);
    let (state, target) = (lab.state()?, lab.address(node)?);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
        .with_context(|| format!("cannot listen on 127.0.0.1:{port}"))?;
    let address = listener.local_addr()?;
    let mut child = enter::client(&state)?
        .arg(&state.program)
        .args(["lab", "__forward", &target])
        .current_dir("/")
        .stdin(OwnedFd::from(listener))
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .context("cannot start the forwarder")?;
    let mut stdout = child.stdout.take().context("the forwarder has no output")?;
    let mut ready_line = [0; READY.len() + "\n".len()];
    stdout.read_exact(&mut ready_line).context("the forwarder ended at once")?;
    Ok(address)
}

/// `__forward`: relays connections to pcsd at `address`. Standard input is the listening socket.
pub fn run(address: &str) -> Result<()> {
    let target = SocketAddr::new(address.parse()?, known_hosts::DEFAULT_PORT);
    let listener = TcpListener::from(io::stdin().as_fd().try_clone_to_owned()?);
    let _ = rustix::process::setsid();
    startup::report_ready();
    for browser in listener.incoming() {
        let browser = browser?;
        std::thread::spawn(move || relay(&browser, target));
    }
    Ok(())
}

/// Copies data in both directions between `browser` and a new connection to `target`, until either side closes.
fn relay(browser: &TcpStream, target: SocketAddr) -> io::Result<()> {
    let node = TcpStream::connect_timeout(&target, CONNECT_TIMEOUT)?;
    std::thread::scope(|scope| {
        scope.spawn(|| copy_and_close(browser, &node));
        copy_and_close(&node, browser);
    });
    Ok(())
}

/// Copies until `from` ends. Then closes both directions of `to`, because a node without power never closes its own.
fn copy_and_close(mut from: &TcpStream, mut to: &TcpStream) {
    let _ = to.set_nodelay(true);
    let _ = io::copy(&mut from, &mut to);
    let _ = to.shutdown(Shutdown::Both);
}
