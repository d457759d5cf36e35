//! Passes the sockets of the links from a node process to its stand-in, and on to the next node process.
//!
//! Each side confirms with one byte: the stand-in that its heartbeats run, and the next node process that it takes
//! over.

use super::Settings;
use crate::links::LINKS_MAX;
use anyhow::Context;
use rhapsody_host::Paths;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage,
    SendFlags, recvmsg, sendmsg,
};
use std::io::{self, IoSlice, IoSliceMut, Read, Write};
use std::mem::MaybeUninit;
use std::net::{Shutdown, UdpSocket};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

const IO_TIMEOUT: Option<Duration> = Some(Duration::from_secs(2));

pub type Sockets = Vec<Arc<UdpSocket>>;

/// Starts the stand-in, and returns once its heartbeats reach the peers.
pub fn start(settings: &Settings, sockets: &Sockets) -> anyhow::Result<()> {
    // Runs the installed program, so that a version that could not take the sockets back fails here as an unknown
    // command. The kernel appends " (deleted)" to the path of a program that was replaced.
    let program = std::env::current_exe()?.to_string_lossy().trim_end_matches(" (deleted)").to_owned();
    let (mut stream, child_end) = UnixStream::pair()?;
    Command::new(program)
        .arg("stand-in")
        .process_group(0)
        .stdin(OwnedFd::from(child_end))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    stream.set_read_timeout(IO_TIMEOUT)?;
    stream.set_write_timeout(IO_TIMEOUT)?;
    send(&stream, sockets)?;
    stream.write_all(&serde_json::to_vec(settings)?)?;
    stream.shutdown(Shutdown::Write)?;
    stream.read_exact(&mut [0]).context("it does not answer")
}

/// A starting node process's connection to the stand-in. The stand-in keeps running if this is dropped.
pub struct StandIn {
    stream: UnixStream,
    sockets: Sockets,
}

impl StandIn {
    /// Gets the sockets from the stand-in, which keeps using them. `None` if none runs.
    pub fn find(paths: &Paths) -> Option<StandIn> {
        let stream = UnixStream::connect(super::socket_path(paths)).ok()?;
        stream.set_read_timeout(IO_TIMEOUT).ok()?;
        Some(StandIn { sockets: receive(&stream).ok()?, stream })
    }

    /// Ends the stand-in, and waits until it has stopped reading from the sockets.
    pub fn take_over(mut self) -> Sockets {
        let _ = self.stream.write_all(&[0]).and_then(|()| self.stream.read_to_end(&mut Vec::new()));
        self.sockets
    }
}

/// Sends the sockets with `SCM_RIGHTS`, along with one byte of data.
pub(super) fn send(stream: &UnixStream, sockets: &Sockets) -> io::Result<()> {
    let descriptors: Vec<_> = sockets.iter().map(AsFd::as_fd).collect();
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(LINKS_MAX))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&descriptors));
    sendmsg(stream, &[IoSlice::new(&[0])], &mut control, SendFlags::NOSIGNAL)?;
    Ok(())
}

/// Receives the sockets that [`send`] has sent.
pub(super) fn receive(stream: &UnixStream) -> io::Result<Sockets> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(LINKS_MAX))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    recvmsg(stream, &mut [IoSliceMut::new(&mut [0])], &mut control, RecvFlags::CMSG_CLOEXEC)?;
    let mut sockets = Sockets::new();
    for message in control.drain() {
        if let RecvAncillaryMessage::ScmRights(descriptors) = message {
            sockets.extend(descriptors.map(|descriptor| Arc::new(descriptor.into())));
        }
    }
    Ok(sockets)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_port_stays_bound_while_its_socket_is_in_transit() {
        let sockets = vec![Arc::new(UdpSocket::bind("127.0.0.1:0").unwrap())];
        let address = sockets[0].local_addr().unwrap();
        let (sender, receiver) = UnixStream::pair().unwrap();
        send(&sender, &sockets).unwrap();
        drop(sockets);
        assert!(UdpSocket::bind(address).is_err());
        assert_eq!(receive(&receiver).unwrap()[0].local_addr().unwrap(), address);
    }
}
