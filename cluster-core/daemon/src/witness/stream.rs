//! A non-blocking TCP connection that can switch to TLS.

use super::tls::{self, Session};
use anyhow::{Result, bail, ensure};
use rustix::event::{PollFd, PollFlags};
use std::io::ErrorKind::{Interrupted, WouldBlock};
use std::io::{Read, Write};
use std::net::TcpStream;

/// The limit of unsent data beyond the socket's own buffer.
const UNSENT_BYTES_MAX: usize = 8 << 10;
const READ_BYTES_MAX: usize = 4096;

pub struct Stream {
    socket: TcpStream,
    /// `None` while the connection is plain.
    session: Option<Box<dyn Session>>,
    /// The name that the peer's certificate must have, until that is checked.
    peer_name: Option<String>,
    unsent: Vec<u8>,
}

impl Stream {
    pub fn new(socket: TcpStream) -> Result<Stream> {
        socket.set_nonblocking(true)?;
        socket.set_nodelay(true)?;
        Ok(Stream { socket, session: None, peer_name: None, unsent: Vec::new() })
    }

    /// The descriptor is ready when [`exchange`](Self::exchange) has something to do.
    pub fn poll_fd(&self) -> PollFd<'_> {
        let flags = if self.unsent.is_empty() { PollFlags::IN } else { PollFlags::IN | PollFlags::OUT };
        PollFd::new(&self.socket, flags)
    }

    /// Switches to TLS. The peer's certificate must have the common name `peer_name`. `received` was read as plain
    /// data, but belongs to the handshake.
    pub fn start_tls(
        &mut self,
        mut session: Box<dyn Session>,
        peer_name: String,
        received: &[u8],
    ) -> Result<()> {
        session.decrypt(received)?;
        self.session = Some(session);
        self.peer_name = Some(peer_name);
        self.flush()
    }

    pub fn send(&mut self, bytes: &[u8]) -> Result<()> {
        match &mut self.session {
            Some(session) => session.encrypt(bytes)?,
            None => self.unsent.extend(bytes),
        }
        self.flush()
    }

    /// Reads and writes once, and returns the data that has arrived, if any.
    pub fn exchange(&mut self) -> Result<Vec<u8>> {
        let mut buffer = [0; READ_BYTES_MAX];
        let bytes = match self.socket.read(&mut buffer) {
            Ok(0) => bail!("the connection was closed"),
            Ok(count) => &buffer[..count],
            Err(error) if matches!(error.kind(), WouldBlock | Interrupted) => &[],
            Err(error) => return Err(error.into()),
        };
        let data = self.decrypt(bytes);
        // This is done after an error too, so that the peer gets the alert with the reason.
        let flushed = self.flush();
        data.and_then(|data| flushed.map(|()| data))
    }

    /// Checks the peer's name before the first data is returned. The handshake is complete by then.
    fn decrypt(&mut self, bytes: &[u8]) -> Result<Vec<u8>> {
        let Some(session) = &mut self.session else { return Ok(bytes.to_vec()) };
        let data = session.decrypt(bytes)?;
        if let Some(expected) = self.peer_name.take_if(|_| !data.is_empty()) {
            let name = session.peer_certificate().and_then(|certificate| tls::common_name(&certificate));
            ensure!(name.as_deref() == Some(expected.as_bytes()), "its certificate is not for {expected:?}");
        }
        Ok(data)
    }

    /// Writes as much as the socket takes. Fails if too much is left.
    fn flush(&mut self) -> Result<()> {
        if let Some(session) = &mut self.session {
            session.take_output(&mut self.unsent);
        }
        if !self.unsent.is_empty() {
            match self.socket.write(&self.unsent) {
                Ok(count) => self.unsent = self.unsent.split_off(count),
                Err(error) if matches!(error.kind(), WouldBlock | Interrupted) => {}
                Err(error) => return Err(error.into()),
            }
        }
        ensure!(self.unsent.len() <= UNSENT_BYTES_MAX, "it does not read what it is sent");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::openssl;
    use super::*;
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
    use std::net::TcpListener;
    use std::path::Path;

    /// Writes the authority to `NAME`, and an identity for each subject to `NAME-SUBJECT`.
    fn write_authority(directory: &Path, name: &str) {
        let params_and_key = |name: &str| {
            let mut params = CertificateParams::default();
            params.distinguished_name.push(DnType::CommonName, name);
            (params, KeyPair::generate().unwrap())
        };
        let (mut params, key) = params_and_key("QNet CA");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        std::fs::write(directory.join(name), params.self_signed(&key).unwrap().pem()).unwrap();
        let issuer = Issuer::new(params, key);
        for subject in ["server", "site", "other"] {
            let (params, key) = params_and_key(if subject == "server" { tls::SERVER_NAME } else { subject });
            let identity = params.signed_by(&key, &issuer).unwrap().pem() + &key.serialize_pem();
            std::fs::write(directory.join(format!("{name}-{subject}")), identity).unwrap();
        }
    }

    /// Sends `ping` over TLS and back. The server expects a certificate for the cluster `site`.
    fn echo(client: Box<dyn Session>, server: Box<dyn Session>) -> Result<Vec<u8>> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let mut client_end = Stream::new(TcpStream::connect(listener.local_addr()?)?)?;
        let mut server_end = Stream::new(listener.accept()?.0)?;
        server_end.start_tls(server, "site".to_owned(), &[])?;
        client_end.start_tls(client, tls::SERVER_NAME.to_owned(), &[])?;
        client_end.send(b"ping")?;
        for _ in 0..5000 {
            let request = server_end.exchange()?;
            if !request.is_empty() {
                server_end.send(&request)?;
            }
            let response = client_end.exchange()?;
            if !response.is_empty() {
                return Ok(response);
            }
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        panic!("neither an answer nor an error");
    }

    #[test]
    fn both_ends_need_the_right_name_from_the_right_authority() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        write_authority(directory, "ours");
        write_authority(directory, "foreign");
        let ca = directory.join("ours");
        for (client, server, is_accepted) in [
            ("ours-site", "ours-server", true),
            ("ours-other", "ours-server", false),
            ("foreign-site", "ours-server", false),
            ("ours-site", "ours-other", false),
            ("ours-site", "foreign-server", false),
        ] {
            let identity = directory.join(server);
            let sessions = [
                tls::Acceptor::new(&ca, &identity).unwrap().accept(),
                openssl::Acceptor::new(&ca, &identity).unwrap().accept(),
            ];
            for session in sessions {
                let response = echo(tls::connect(&ca, &directory.join(client)).unwrap(), session.unwrap());
                assert_eq!(
                    response.as_ref().is_ok_and(|data| data == b"ping"),
                    is_accepted,
                    "{client} {server}: {response:?}"
                );
            }
        }
    }
}
