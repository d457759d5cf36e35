//! As much of D-Bus as it takes to ask systemd and logind: calls whose arguments are texts, answers,
//! signals, and descriptors that come with them. One connection, one thread.

use anyhow::{Context, bail};
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, recvmsg};
use std::io::{IoSliceMut, Write};
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

/// Longer messages are not for us; systemd's answers have some hundred bytes.
const MESSAGE_BYTES_MAX: usize = 1 << 20;
/// Signals that may come between a call and its answer.
const SIGNALS_MAX: usize = 10_000;
/// How long an answer may take. `Reload` reads all units again.
const ANSWER: Duration = Duration::from_secs(60);

const CALL: u8 = 1;
const RETURN: u8 = 2;
const ERROR: u8 = 3;

pub struct Bus {
    stream: UnixStream,
    serial: u32,
    descriptors: Vec<OwnedFd>,
}

/// Whom a call is for.
#[derive(Clone, Copy)]
pub struct Object<'a> {
    pub service: &'a str,
    pub path: &'a str,
    pub interface: &'a str,
}

#[derive(Debug, Default)]
pub struct Message {
    kind: u8,
    answers: u32,
    pub member: String,
    /// The name of an error.
    pub error: String,
    signature: String,
    big_endian: bool,
    body: Vec<u8>,
}

/// An answer that says no.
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

impl Bus {
    /// A bus with a daemon gives each peer a name first; a socket of a service itself does not.
    pub fn connect(socket: &Path, daemon: bool) -> anyhow::Result<Bus> {
        let stream = UnixStream::connect(socket).with_context(|| format!("{}", socket.display()))?;
        stream.set_read_timeout(Some(ANSWER))?;
        stream.set_write_timeout(Some(ANSWER))?;
        let mut bus = Bus { stream, serial: 0, descriptors: Vec::new() };
        let user: String =
            rustix::process::geteuid().as_raw().to_string().bytes().map(|b| format!("{b:02x}")).collect();
        // At once: systemd would not look at a first call that comes together with the BEGIN alone.
        let greeting = format!("\0AUTH EXTERNAL {user}\r\nNEGOTIATE_UNIX_FD\r\nBEGIN\r\n");
        bus.stream.write_all(greeting.as_bytes())?;
        bus.agreed("OK ")?;
        bus.agreed("AGREE_UNIX_FD")?;
        if daemon {
            let object = Object {
                service: "org.freedesktop.DBus",
                path: "/org/freedesktop/DBus",
                interface: "org.freedesktop.DBus",
            };
            bus.call(object, "Hello", &[])??;
        }
        Ok(bus)
    }

    fn agreed(&mut self, wanted: &str) -> anyhow::Result<()> {
        let mut line = Vec::new();
        while !line.ends_with(b"\r\n") {
            let mut byte = [0];
            if line.len() > 1000 || self.receive(&mut byte)? == 0 {
                bail!("the bus closed the connection during authentication");
            }
            line.extend(byte);
        }
        let line = String::from_utf8_lossy(&line);
        if !line.starts_with(wanted) {
            bail!("the bus says: {}", line.trim());
        }
        Ok(())
    }

    /// Asks and waits. The outer error is one of the connection, after which it is of no use.
    pub fn call(
        &mut self,
        object: Object,
        member: &str,
        args: &[&str],
    ) -> anyhow::Result<Result<Message, Refused>> {
        self.serial += 1;
        self.stream.write_all(&encode(self.serial, object, member, args))?;
        for _ in 0..SIGNALS_MAX {
            let message = self.next()?;
            if message.answers == self.serial && message.kind == RETURN {
                return Ok(Ok(message));
            }
            if message.answers == self.serial && message.kind == ERROR {
                let text = message.text().unwrap_or_default();
                return Ok(Err(Refused { name: message.error, text }));
            }
        }
        bail!("no answer among {SIGNALS_MAX} messages")
    }

    /// The next message, whatever it is.
    pub fn next(&mut self) -> anyhow::Result<Message> {
        let mut head = [0; 16];
        self.fill(&mut head)?;
        // Each message names its own byte order, which need not be that of the call.
        let big_endian = head[0] == b'B';
        let number = |at: usize| number([head[at], head[at + 1], head[at + 2], head[at + 3]], big_endian);
        let (body, fields) = (number(4) as usize, number(12) as usize);
        if !matches!(head[0], b'l' | b'B') || body > MESSAGE_BYTES_MAX || fields > MESSAGE_BYTES_MAX {
            bail!("a message that is none");
        }
        let mut rest = vec![0; fields.next_multiple_of(8) + body];
        self.fill(&mut rest)?;
        let body = rest.split_off(fields.next_multiple_of(8));
        rest.truncate(fields);
        decode(head[1], big_endian, &rest, body).context("a message that is not understood")
    }

    /// Waits for the next message for as long as it takes.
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
        let got = loop {
            let mut into = [IoSliceMut::new(buffer)];
            match recvmsg(&self.stream, &mut into, &mut control, RecvFlags::CMSG_CLOEXEC) {
                Err(rustix::io::Errno::INTR) => {}
                got => break got?,
            }
        };
        for message in control.drain() {
            if let RecvAncillaryMessage::ScmRights(descriptors) = message {
                self.descriptors.extend(descriptors);
            }
        }
        Ok(got.bytes)
    }
}

impl Message {
    /// The first value where it is a text or a path, also as a variant.
    pub fn text(&self) -> Option<String> {
        let (mut reader, signature) = self.reader()?;
        matches!(signature.as_str(), "s" | "o").then(|| reader.text()).flatten()
    }

    /// The texts of a variant that is a list of them.
    pub fn texts(&self) -> Option<Vec<String>> {
        let (mut reader, _) = self.reader().filter(|(_, signature)| signature == "as")?;
        let end = reader.number()? as usize + reader.at;
        std::iter::from_fn(|| (reader.at < end).then(|| reader.text())).collect()
    }

    /// The first value where it is a number or a truth, also as a variant or first in a structure.
    pub fn number(&self) -> Option<u32> {
        let (mut reader, signature) = self.reader()?;
        if signature.starts_with('(') {
            reader.align(8);
        }
        matches!(signature.trim_start_matches('(').chars().next(), Some('u' | 'b'))
            .then(|| reader.number())
            .flatten()
    }

    fn reader(&self) -> Option<(Reader<'_>, String)> {
        let mut reader = Reader { bytes: &self.body, at: 0, big_endian: self.big_endian };
        let signature = match self.signature.as_str() {
            "v" => reader.signature()?,
            // An error may say more than its text.
            other => other.get(..1).filter(|first| matches!(*first, "s" | "o" | "u" | "b"))?.to_owned(),
        };
        Some((reader, signature))
    }
}

struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
    big_endian: bool,
}

fn number(bytes: [u8; 4], big_endian: bool) -> u32 {
    if big_endian { u32::from_be_bytes(bytes) } else { u32::from_le_bytes(bytes) }
}

impl Reader<'_> {
    fn align(&mut self, to: usize) {
        self.at = self.at.next_multiple_of(to);
    }

    fn byte(&mut self) -> Option<u8> {
        self.at += 1;
        self.bytes.get(self.at - 1).copied()
    }

    fn number(&mut self) -> Option<u32> {
        self.align(4);
        let bytes = self.bytes.get(self.at..)?.first_chunk::<4>()?;
        self.at += 4;
        Some(number(*bytes, self.big_endian))
    }

    fn characters(&mut self, length: usize) -> Option<String> {
        let bytes = self.bytes.get(self.at..self.at.checked_add(length)?)?;
        self.at += length + 1; // and its NUL
        Some(String::from_utf8_lossy(bytes).into_owned())
    }

    fn text(&mut self) -> Option<String> {
        let length = self.number()? as usize;
        self.characters(length)
    }

    fn signature(&mut self) -> Option<String> {
        let length = self.byte()? as usize;
        self.characters(length)
    }
}

fn decode(kind: u8, big_endian: bool, fields: &[u8], body: Vec<u8>) -> Option<Message> {
    let mut message = Message { kind, big_endian, body, ..Message::default() };
    let mut reader = Reader { bytes: fields, at: 0, big_endian };
    while reader.at < fields.len() {
        reader.align(8);
        let code = reader.byte()?;
        match (code, reader.signature()?.as_str()) {
            (5, "u") => message.answers = reader.number()?,
            (8, "g") => message.signature = reader.signature()?,
            (3, "s") => message.member = reader.text()?,
            (4, "s") => message.error = reader.text()?,
            (_, "s" | "o") => drop(reader.text()?),
            (_, "u") => drop(reader.number()?),
            (_, "g") => drop(reader.signature()?),
            _ => return None,
        }
    }
    Some(message)
}

fn encode(serial: u32, object: Object, member: &str, args: &[&str]) -> Vec<u8> {
    let align = |bytes: &mut Vec<u8>, to: usize| bytes.resize(bytes.len().next_multiple_of(to), 0);
    let text = |bytes: &mut Vec<u8>, text: &str| {
        align(bytes, 4);
        bytes.extend((text.len() as u32).to_le_bytes());
        bytes.extend(text.as_bytes());
        bytes.push(0);
    };
    let mut fields = Vec::new();
    for (code, kind, value) in
        [(1, b'o', object.path), (2, b's', object.interface), (3, b's', member), (6, b's', object.service)]
    {
        align(&mut fields, 8);
        fields.extend([code, 1, kind, 0]);
        text(&mut fields, value);
    }
    if !args.is_empty() {
        align(&mut fields, 8);
        fields.extend([8, 1, b'g', 0, args.len() as u8]);
        fields.extend(args.iter().map(|_| b's'));
        fields.push(0);
    }
    let mut body = Vec::new();
    for arg in args {
        text(&mut body, arg);
    }
    let mut bytes = vec![b'l', CALL, 0, 1];
    bytes.extend((body.len() as u32).to_le_bytes());
    bytes.extend(serial.to_le_bytes());
    bytes.extend((fields.len() as u32).to_le_bytes());
    bytes.extend(fields);
    align(&mut bytes, 8);
    bytes.extend(body);
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    const OBJECT: Object = Object { service: "a.b", path: "/a", interface: "a.b.C" };

    /// Our own calls, read back; what a real systemd makes of them the live tests tell.
    #[test]
    fn what_is_written_can_be_read() {
        let bytes = encode(7, OBJECT, "Start", &["x.service", "replace"]);
        let number = |at: usize| u32::from_le_bytes(*bytes[at..].first_chunk().unwrap()) as usize;
        let (body, fields) = (number(4), number(12));
        assert_eq!(bytes.len(), 16 + fields.next_multiple_of(8) + body);
        let message = decode(bytes[1], false, &bytes[16..16 + fields], bytes[bytes.len() - body..].to_vec());
        let message = message.unwrap();
        assert_eq!((message.member.as_str(), message.signature.as_str()), ("Start", "ss"));
        assert_eq!(message.text().as_deref(), Some("x.service"));
        assert_eq!(message.number(), None);
    }

    #[test]
    fn values_in_variants() {
        let variant = |signature: &str, value: &[u8]| {
            let mut body = vec![signature.len() as u8];
            body.extend(signature.as_bytes());
            body.push(0);
            body.resize(body.len().next_multiple_of(if signature.starts_with('(') { 8 } else { 4 }), 0);
            body.extend(value);
            Message { signature: "v".into(), body, ..Message::default() }
        };
        assert_eq!(variant("s", b"\x02\0\0\0ab\0").text().as_deref(), Some("ab"));
        assert_eq!(variant("(uo)", b"\x05\0\0\0\x01\0\0\0/\0").number(), Some(5));
        assert_eq!(variant("b", b"\x01\0\0\0").number(), Some(1));
        let list = b"\x0e\0\0\0\x02\0\0\0ab\0\0\x01\0\0\0c\0";
        assert_eq!(variant("as", list).texts().unwrap(), ["ab", "c"]);
        // Cut short: no value, no panic.
        assert_eq!(variant("as", &list[..14]).texts(), None);
        assert_eq!(variant("s", b"\xff\xff\xff\xffab\0").text(), None);
        assert_eq!(variant("u", b"\x01").number(), None);
    }

    #[test]
    fn a_big_endian_reply_is_read() {
        let (stream, mut peer) = UnixStream::pair().unwrap();
        let head = b"B\x02\0\x01\0\0\0\x07\0\0\0\x09\0\0\0\x0f";
        // The serial of the call, and the signature.
        let fields = b"\x05\x01u\0\0\0\0\x01\x08\x01g\0\x01s\0\0";
        peer.write_all(&[&head[..], fields, b"\0\0\0\x02ok\0"].concat()).unwrap();
        stream.set_read_timeout(Some(ANSWER)).unwrap();
        let mut bus = Bus { stream, serial: 0, descriptors: Vec::new() };
        assert_eq!(bus.call(OBJECT, "Get", &[]).unwrap().unwrap().text().as_deref(), Some("ok"));
    }
}
