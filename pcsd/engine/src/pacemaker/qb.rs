//! The client side of libqb's IPC, loaded at run time so that hosts without Pacemaker need no libqb.
//!
//! The module needs `unsafe` to call a C library. The signatures follow libqb's manual pages.
#![allow(unsafe_code)]

use libloading::Library;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::ffi::{CStr, c_char, c_void};
use std::io;
use std::os::fd::BorrowedFd;
use std::ptr::NonNull;
use std::sync::LazyLock;

/// A `qb_ipcc_connection_t *`.
type Handle = NonNull<c_void>;
/// Takes the connection, a buffer, its length and a timeout in milliseconds.
type Receive = unsafe extern "C" fn(Handle, *mut u8, usize, i32) -> isize;

/// The functions of libqb that a client needs.
struct Functions {
    connect: unsafe extern "C" fn(*const c_char, usize) -> Option<Handle>,
    disconnect: unsafe extern "C" fn(Handle),
    buffer_size: unsafe extern "C" fn(Handle) -> i32,
    descriptor: unsafe extern "C" fn(Handle, *mut i32) -> i32,
    send: unsafe extern "C" fn(Handle, *const u8, usize) -> isize,
    reply: Receive,
    event: Receive,
    _library: Library,
}

// SAFETY: the soname fixes the signatures, and the library is never unloaded.
static FUNCTIONS: LazyLock<Option<Functions>> = LazyLock::new(|| unsafe {
    let library = Library::new("libqb.so.100").ok()?;
    Some(Functions {
        connect: *library.get("qb_ipcc_connect").ok()?,
        disconnect: *library.get("qb_ipcc_disconnect").ok()?,
        buffer_size: *library.get("qb_ipcc_get_buffer_size").ok()?,
        descriptor: *library.get("qb_ipcc_fd_get").ok()?,
        send: *library.get("qb_ipcc_send").ok()?,
        reply: *library.get("qb_ipcc_recv").ok()?,
        event: *library.get("qb_ipcc_event_recv").ok()?,
        _library: library,
    })
});

/// Whether libqb is installed. The first call loads it.
pub fn is_available() -> bool {
    FUNCTIONS.is_some()
}

/// The two channels on which a server sends.
#[derive(Clone, Copy)]
pub enum Queue {
    Replies,
    /// Notifications that no request is waiting for.
    Events,
}

/// A connection to a daemon. All calls block, and the connection stays on the thread that opened it.
pub struct Connection {
    functions: &'static Functions,
    handle: Handle,
    buffer: Vec<u8>,
}

impl Connection {
    /// Connects to a server, and asks for a buffer of `message_bytes`.
    pub fn open(server: &CStr, message_bytes: usize) -> io::Result<Connection> {
        let functions = FUNCTIONS.as_ref().ok_or_else(|| io::Error::other("libqb is not installed"))?;
        // SAFETY: the name is NUL-terminated.
        let handle = unsafe { (functions.connect)(server.as_ptr(), message_bytes) };
        let handle = handle.ok_or_else(io::Error::last_os_error)?;
        // SAFETY: the handle is open. The server may have chosen a larger size.
        let agreed = usize::try_from(unsafe { (functions.buffer_size)(handle) }).unwrap_or(0);
        Ok(Connection { functions, handle, buffer: vec![0; agreed.max(message_bytes)] })
    }

    /// Whether the server has hung up.
    pub fn is_closed(&self) -> bool {
        let mut raw = -1;
        // SAFETY: the handle is open.
        if unsafe { (self.functions.descriptor)(self.handle, &mut raw) } != 0 || raw < 0 {
            return true;
        }
        // SAFETY: the descriptor lives as long as the handle.
        let descriptor = unsafe { BorrowedFd::borrow_raw(raw) };
        let no_wait = Timespec::default();
        poll(&mut [PollFd::new(&descriptor, PollFlags::RDHUP)], Some(&no_wait)) != Ok(0)
    }

    pub fn send(&mut self, message: &[u8]) -> io::Result<()> {
        // SAFETY: the handle is open, and the length is the slice's.
        let result = unsafe { (self.functions.send)(self.handle, message.as_ptr(), message.len()) };
        to_length(result).map(drop)
    }

    /// Returns `None` if no message arrived in time.
    pub fn receive(&mut self, queue: Queue, timeout_ms: i32) -> io::Result<Option<&[u8]>> {
        let receive = match queue {
            Queue::Replies => self.functions.reply,
            Queue::Events => self.functions.event,
        };
        // SAFETY: the handle is open, and the length is the buffer's.
        let result = unsafe { receive(self.handle, self.buffer.as_mut_ptr(), self.buffer.len(), timeout_ms) };
        match to_length(result) {
            Ok(length) => Ok(self.buffer.get(..length)),
            Err(error) if is_transient(&error) && !self.is_closed() => Ok(None),
            Err(error) if is_transient(&error) => Err(io::ErrorKind::NotConnected.into()),
            Err(error) => Err(error),
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // SAFETY: the handle is open, and not used again.
        unsafe { (self.functions.disconnect)(self.handle) }
    }
}

/// libqb returns a number of bytes, or a negated `errno`.
fn to_length(result: isize) -> io::Result<usize> {
    usize::try_from(result).map_err(|_| io::Error::from_raw_os_error(-result as i32))
}

fn is_transient(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted)
}
