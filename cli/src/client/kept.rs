//! The connection that stays open between a command's requests to one host.

use rustix::net::{RecvFlags, recv};
use rustls::{ClientConnection, StreamOwned};
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// pcsd closes an idle connection after 15 s by default. A change that met that moment would have an unknown result.
const IDLE_MAX: Duration = Duration::from_secs(5);

pub type TlsStream = StreamOwned<ClientConnection, TcpStream>;

/// A stream that outlives the HTTP client to which it is lent.
#[derive(Debug, Clone)]
pub struct Shared(Arc<Mutex<TlsStream>>);

impl Shared {
    pub fn new(stream: TlsStream) -> Shared {
        Shared(Arc::new(Mutex::new(stream)))
    }

    fn lock(&self) -> MutexGuard<'_, TlsStream> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the timeouts of the next request. Returns false if the server has sent anything, which can only be its end.
    fn prepare(&self, timeout: Duration) -> bool {
        let stream = &mut *self.lock();
        stream.conn.process_new_packets().is_ok_and(|state| !state.peer_has_closed())
            && recv(&stream.sock, &mut [0_u8; 1], RecvFlags::PEEK | RecvFlags::DONTWAIT).err()
                == Some(rustix::io::Errno::AGAIN)
            && stream.sock.set_read_timeout(Some(timeout)).is_ok()
            && stream.sock.set_write_timeout(Some(timeout)).is_ok()
    }
}

impl Read for Shared {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.lock().read(buffer)
    }
}

impl Write for Shared {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.lock().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.lock().flush()
    }
}

/// The idle connection, which clones share. A request takes it out, so one that runs beside it opens its own.
#[derive(Clone, Default)]
pub struct Kept(Arc<Mutex<Option<(Shared, Instant)>>>);

impl Kept {
    pub fn take(&self, timeout: Duration) -> Option<Shared> {
        let (stream, since) = self.0.lock().unwrap_or_else(PoisonError::into_inner).take()?;
        (since.elapsed() < IDLE_MAX && stream.prepare(timeout)).then_some(stream)
    }

    pub fn put(&self, stream: Shared) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some((stream, Instant::now()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_is_lent_to_one_request_and_not_after_its_end() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let config = Arc::new(rhapsody_tls::tls_config(None).unwrap().0);
        let client = ClientConnection::new(config, "n1".try_into().unwrap()).unwrap();
        let (stream, kept, timeout) =
            (Shared::new(StreamOwned::new(client, socket)), Kept::default(), Duration::from_secs(600));
        assert!(stream.prepare(timeout));
        kept.put(stream.clone());
        kept.take(timeout);
        assert!(kept.take(timeout).is_none());

        drop(listener.accept().unwrap());
        assert_eq!(stream.lock().sock.peek(&mut [0]).unwrap(), 0);
        kept.put(stream);
        assert!(kept.take(timeout).is_none());
    }
}
