//! A blocking D-Bus connection to systemd or logind, without threads.
//!
//! Units are managed over systemd's private socket, which works without a D-Bus daemon and during a shutdown. There
//! systemd puts a well-known name in the sender field, which `zbus::Connection` does not accept.

use super::message::{self, Message, Object};
use anyhow::{Context, bail};
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, recvmsg};
use std::io::{IoSliceMut, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

/// The limit of signals between a call and its reply.
const SIGNALS_MAX: usize = 10_000;
const AUTH_LINE_BYTES_MAX: usize = 1000;
/// The timeout for a reply. It is long, because `Reload` reads all units again.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Bus {
    stream: UnixStream,
    serial: u32,
    descriptors: Vec<OwnedFd>,
}

/// An error reply to a call.
#[derive(Debug, Clone, PartialEq)]
pub struct Refused {
    pub name: String,
    pub text: String,
}

impl std::error::Error for Refused {}

impl std::fmt::Display for Refused {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({})", self.text, self.name)
    }
}

impl AsFd for Bus {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.stream.as_fd()
    }
}

impl Bus {
    /// Connects and authenticates. `has_daemon` is true for a bus with a D-Bus daemon, which requires a `Hello` call
    /// first.
    pub fn connect(socket: &Path, has_daemon: bool) -> anyhow::Result<Bus> {
        let stream = UnixStream::connect(socket).with_context(|| format!("{}", socket.display()))?;
        stream.set_read_timeout(Some(REPLY_TIMEOUT))?;
        stream.set_write_timeout(Some(REPLY_TIMEOUT))?;
        let mut bus = Bus { stream, serial: 0, descriptors: Vec::new() };
        // EXTERNAL authentication takes the decimal uid, encoded in hex.
        let user: String =
            rustix::process::geteuid().as_raw().to_string().bytes().map(|b| format!("{b:02x}")).collect();
        // The lines are sent together, because systemd would ignore a first call that arrived along with a separate
        // BEGIN.
        let greeting = format!("\0AUTH EXTERNAL {user}\r\nNEGOTIATE_UNIX_FD\r\nBEGIN\r\n");
        bus.stream.write_all(greeting.as_bytes())?;
        bus.expect_line("OK ")?;
        bus.expect_line("AGREE_UNIX_FD")?;
        if has_daemon {
            let object = Object {
                service: "org.freedesktop.DBus",
                path: "/org/freedesktop/DBus",
                interface: "org.freedesktop.DBus",
            };
            bus.call(object, "Hello", &[])??;
        }
        Ok(bus)
    }

    fn expect_line(&mut self, prefix: &str) -> anyhow::Result<()> {
        let mut line = Vec::new();
        while !line.ends_with(b"\r\n") {
            let mut byte = [0];
            if line.len() > AUTH_LINE_BYTES_MAX || self.receive(&mut byte)? == 0 {
                bail!("the bus closed the connection during authentication");
            }
            line.extend(byte);
        }
        let line = String::from_utf8_lossy(&line);
        if !line.starts_with(prefix) {
            bail!("the bus says: {}", line.trim());
        }
        Ok(())
    }

    /// Sends a call and waits for its reply. After the outer error, the connection is unusable.
    pub fn call(
        &mut self,
        object: Object,
        member: &str,
        args: &[&str],
    ) -> anyhow::Result<Result<Message, Refused>> {
        self.send(object, member, args)?;
        for _ in 0..SIGNALS_MAX {
            let message = self.next()?;
            if message.reply_serial == self.serial {
                return Ok(match message.error.clone() {
                    Some(name) => Err(Refused { name, text: message.text().unwrap_or_default() }),
                    None => Ok(message),
                });
            }
        }
        bail!("no answer among {SIGNALS_MAX} messages")
    }

    /// Sends a call, and returns the serial that its reply will have.
    pub fn send(&mut self, object: Object, member: &str, args: &[&str]) -> anyhow::Result<u32> {
        self.serial += 1;
        self.stream.write_all(&message::encode_call(self.serial, object, member, args)?)?;
        Ok(self.serial)
    }

    /// Reads the next message of any kind.
    pub fn next(&mut self) -> anyhow::Result<Message> {
        let mut bytes = vec![0; message::PREFIX_BYTES];
        self.fill(&mut bytes)?;
        bytes.resize(message::length(&bytes)?, 0);
        self.fill(&mut bytes[message::PREFIX_BYTES..])?;
        Message::decode(&bytes)
    }

    /// Removes the read timeout, so that [`next`](Self::next) waits indefinitely.
    pub fn wait_for_signals(&self) -> anyhow::Result<()> {
        Ok(self.stream.set_read_timeout(None)?)
    }

    /// The descriptors that came with messages so far.
    pub fn take_descriptors(&mut self) -> Vec<OwnedFd> {
        std::mem::take(&mut self.descriptors)
    }

    fn fill(&mut self, buffer: &mut [u8]) -> anyhow::Result<()> {
        let mut at = 0;
        while at < buffer.len() {
            match self.receive(&mut buffer[at..])? {
                0 => bail!("the bus closed the connection"),
                n => at += n,
            }
        }
        Ok(())
    }

    fn receive(&mut self, buffer: &mut [u8]) -> anyhow::Result<usize> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(8))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        let received = loop {
            let mut into = [IoSliceMut::new(buffer)];
            match recvmsg(&self.stream, &mut into, &mut control, RecvFlags::CMSG_CLOEXEC) {
                Err(rustix::io::Errno::INTR) => {}
                received => break received?,
            }
        };
        for message in control.drain() {
            if let RecvAncillaryMessage::ScmRights(descriptors) = message {
                self.descriptors.extend(descriptors);
            }
        }
        Ok(received.bytes)
    }
}
