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
use std::time::Duration;

/// systemd's own object, which loads, starts and stops units.
pub const MANAGER: Object = Object {
    service: "org.freedesktop.systemd1",
    path: "/org/freedesktop/systemd1",
    interface: "org.freedesktop.systemd1.Manager",
};
/// The D-Bus daemon's own object.
pub const DBUS_DAEMON: Object = Object {
    service: "org.freedesktop.DBus",
    path: "/org/freedesktop/DBus",
    interface: "org.freedesktop.DBus",
};
/// The interface with the properties of all units.
pub const UNIT_INTERFACE: &str = "org.freedesktop.systemd1.Unit";
/// The interface with the further properties of services.
pub const SERVICE_INTERFACE: &str = "org.freedesktop.systemd1.Service";

const SYSTEMD_SOCKET: &str = "/run/systemd/private";
const SYSTEM_BUS_SOCKET: &str = "/run/dbus/system_bus_socket";
/// The limit of descriptors that one read accepts.
const DESCRIPTORS_MAX: usize = 8;
/// The limit of signals between a call and its reply.
const SIGNALS_MAX: usize = 10_000;
const AUTH_LINE_BYTES_MAX: usize = 1000;
/// The timeout for a reply. It is long, because `Reload` reads all units again.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// The object whose `Get` reads the properties of the unit at this path.
pub fn unit_properties(path: &str) -> Object<'_> {
    Object { service: MANAGER.service, path, interface: "org.freedesktop.DBus.Properties" }
}

pub struct Bus {
    stream: UnixStream,
    /// The serial of the last call.
    serial: u32,
    descriptors: Vec<OwnedFd>,
}

/// An error reply to a call.
#[derive(Debug, Clone, PartialEq)]
pub struct Refused {
    /// Such as `org.freedesktop.systemd1.NoSuchUnit`.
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
    /// Connects to systemd directly.
    pub fn connect_to_systemd() -> anyhow::Result<Bus> {
        Bus::connect(SYSTEMD_SOCKET)
    }

    /// Connects to the D-Bus daemon, through which logind is reached.
    pub fn connect_to_system_bus() -> anyhow::Result<Bus> {
        let mut bus = Bus::connect(SYSTEM_BUS_SOCKET)?;
        // The daemon accepts no other call before this one.
        bus.call(DBUS_DAEMON, "Hello", &[])??;
        Ok(bus)
    }

    /// Connects and authenticates.
    fn connect(socket: &str) -> anyhow::Result<Bus> {
        let stream = UnixStream::connect(socket).with_context(|| socket.to_owned())?;
        stream.set_read_timeout(Some(REPLY_TIMEOUT))?;
        stream.set_write_timeout(Some(REPLY_TIMEOUT))?;
        let mut bus = Bus { stream, serial: 0, descriptors: Vec::new() };
        // EXTERNAL authentication takes the decimal uid, encoded in hex.
        let uid = rustix::process::geteuid().as_raw().to_string();
        let user = hex::encode(uid);
        // The lines are sent together, because systemd would ignore a first call that arrived along with a separate
        // BEGIN.
        let greeting = format!("\0AUTH EXTERNAL {user}\r\nNEGOTIATE_UNIX_FD\r\nBEGIN\r\n");
        bus.stream.write_all(greeting.as_bytes())?;
        bus.expect_line("OK ")?;
        bus.expect_line("AGREE_UNIX_FD")?;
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
            let message = self.read_message()?;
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
        // Each monitor takes a serial, so they wrap. D-Bus forbids 0.
        self.serial = self.serial % u32::MAX + 1;
        self.stream.write_all(&message::encode_call(self.serial, object, member, args)?)?;
        Ok(self.serial)
    }

    /// Reads the next message of any kind.
    pub fn read_message(&mut self) -> anyhow::Result<Message> {
        let mut bytes = vec![0; message::PREFIX_BYTES];
        self.receive_exact(&mut bytes)?;
        bytes.resize(message::length(&bytes)?, 0);
        self.receive_exact(&mut bytes[message::PREFIX_BYTES..])?;
        Message::decode(&bytes)
    }

    /// Removes the read timeout, so that [`read_message`](Self::read_message) waits indefinitely.
    pub fn remove_read_timeout(&self) -> anyhow::Result<()> {
        Ok(self.stream.set_read_timeout(None)?)
    }

    /// The descriptors that came with messages so far.
    pub fn take_descriptors(&mut self) -> Vec<OwnedFd> {
        std::mem::take(&mut self.descriptors)
    }

    fn receive_exact(&mut self, buffer: &mut [u8]) -> anyhow::Result<()> {
        let mut filled = 0;
        while filled < buffer.len() {
            match self.receive(&mut buffer[filled..])? {
                0 => bail!("the bus closed the connection"),
                count => filled += count,
            }
        }
        Ok(())
    }

    /// Reads once, and keeps the descriptors that come with the bytes.
    fn receive(&mut self, buffer: &mut [u8]) -> anyhow::Result<usize> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(DESCRIPTORS_MAX))];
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
