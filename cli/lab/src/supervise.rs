//! The supervisor, which acts as the power switch of the lab's nodes.
//!
//! It listens on a socket that every node can reach, and serves `fence_rhapsody_lab` with one line for each request and
//! response. It also serves the nodes' watchdogs. Without its supervisor, a lab still works and can be removed, but its
//! nodes cannot be fenced.

use std::io::{BufRead, BufReader, IoSlice, IoSliceMut, Read, Write};
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use rhapsody_host::Process;
use rustix::net::{
    self, RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage,
    SendFlags,
};

use crate::paths::Dir;
use crate::power;
use crate::state::State;
use crate::watchdog;

const CONNECTIONS_MAX: usize = 64;
const REQUEST_BYTES_MAX: u64 = 256;
const IO_TIMEOUT: Duration = Duration::from_secs(5);

pub fn run(dir: Dir) -> Result<()> {
    let _ = rustix::process::setsid();
    let path = dir.socket();
    let _ = std::fs::remove_file(&path);
    let listener =
        UnixListener::bind(&path).with_context(|| format!("cannot listen on {}", path.display()))?;
    println!("ready");
    std::io::stdout().flush()?;
    let dir = Arc::new(dir);
    let connections = Arc::new(AtomicUsize::new(0));
    for stream in listener.incoming() {
        let Ok(stream) = stream else { continue };
        if connections.fetch_add(1, Ordering::SeqCst) >= CONNECTIONS_MAX {
            connections.fetch_sub(1, Ordering::SeqCst);
            continue; // dropping the stream closes the connection
        }
        let (dir, connections) = (dir.clone(), connections.clone());
        std::thread::spawn(move || {
            if let Err(e) = serve(&dir, &stream) {
                eprintln!("{e:#}");
            }
            connections.fetch_sub(1, Ordering::SeqCst);
        });
    }
    Ok(())
}

/// Serves one connection: either a request of the fence agent, or the handover of a node's watchdog.
fn serve(dir: &Dir, stream: &UnixStream) -> Result<()> {
    stream.set_read_timeout(Some(IO_TIMEOUT))?;
    stream.set_write_timeout(Some(IO_TIMEOUT))?;
    let fuse = peek_descriptor(stream)?;
    let mut line = String::new();
    BufReader::new(stream.take(REQUEST_BYTES_MAX)).read_line(&mut line)?;
    let line = line.trim();
    if let Some((node, fuse)) = line.strip_prefix("watchdog ").zip(fuse) {
        let pid = net::sockopt::socket_peercred(stream)?.pid.as_raw_nonzero().get();
        let init =
            Process::of(pid.try_into()?).with_context(|| format!("{node} went off while it booted"))?;
        let (dir, node) = (dir.clone(), node.to_owned());
        std::thread::spawn(move || watchdog::serve(&dir, &node, init, fuse.into()));
        return Ok(());
    }
    let response = match handle_request(dir, line) {
        Ok(text) => format!("ok {text}\n"),
        Err(e) => format!("error {}\n", format!("{e:#}").replace('\n', " ")),
    };
    eprint!("{} us {line}: {response}", crate::monotonic_us());
    let mut stream = stream;
    stream.write_all(response.as_bytes())?;
    Ok(())
}

/// Passes the FUSE connection of a watchdog from a node's init to the supervisor.
pub fn pass_watchdog(dir: &Dir, node: &str, fuse: BorrowedFd) -> Result<()> {
    let stream = UnixStream::connect(dir.socket())?;
    let (line, descriptors) = (format!("watchdog {node}\n"), [fuse]);
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&descriptors));
    net::sendmsg(&stream, &[IoSlice::new(line.as_bytes())], &mut control, SendFlags::empty())?;
    Ok(())
}

/// Returns the file descriptor attached to a request, if any, without consuming the request's text.
fn peek_descriptor(stream: &UnixStream) -> Result<Option<OwnedFd>> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let flags = RecvFlags::PEEK | RecvFlags::CMSG_CLOEXEC;
    net::recvmsg(stream, &mut [IoSliceMut::new(&mut [0])], &mut control, flags)?;
    Ok(control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
        _ => None,
    }))
}

fn handle_request(dir: &Dir, line: &str) -> Result<String> {
    let words: Vec<&str> = line.split(' ').collect();
    match words[..] {
        ["list"] => {
            let state = State::load(dir)?;
            let names: Vec<&str> = state.nodes.keys().map(String::as_str).collect();
            Ok(names.join(" "))
        }
        ["status", node] => status(dir, node),
        ["off", node] => {
            power::crash(dir, node)?;
            status(dir, node)
        }
        ["on", node] => {
            let state = State::load(dir)?;
            if !state.node(node)?.is_on() {
                power::boot(dir, node)?;
                if !state.bare {
                    // Start the daemons in the background: the fence agent only needs the power to be on.
                    let (dir, node) = (dir.clone(), node.to_owned());
                    std::thread::spawn(move || {
                        if let Err(e) = power::start_daemons(&dir, &node) {
                            eprintln!("{e:#}");
                        }
                    });
                }
            }
            status(dir, node)
        }
        _ => anyhow::bail!("{line:?} is none of: list, status NODE, on NODE, off NODE"),
    }
}

fn status(dir: &Dir, node: &str) -> Result<String> {
    let on = State::load(dir)?.node(node)?.is_on();
    Ok(if on { "on" } else { "off" }.to_owned())
}
