//! TLS for corosync-qdevice, with the system's OpenSSL 3 or 1.1.1.
//!
//! That client asks for the server name `Qnetd Server`. It is no valid host name, so rustls aborts the handshake, and
//! has no setting to allow it. The library is loaded only when the first such client connects.

#![allow(unsafe_code)]

use super::tls::Session;
use anyhow::{Context, Result, anyhow, ensure};
use libloading::Library;
use std::ffi::{CStr, CString, c_char, c_int, c_long, c_ulong, c_void};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::ptr::null_mut;
use std::rc::Rc;

/// A pointer to one of OpenSSL's opaque types.
type Object = *mut c_void;

const READ_CHUNK_BYTES: usize = 1024;

// The values from OpenSSL's headers.
const SSL_FILETYPE_PEM: c_int = 1;
const SSL_VERIFY_PEER: c_int = 1;
const SSL_VERIFY_FAIL_IF_NO_PEER_CERT: c_int = 2;
const SSL_ERROR_WANT_READ: c_int = 2;
const SSL_OP_NO_TICKET: u64 = 1 << 14;
const SSL_OP_NO_RENEGOTIATION: u64 = 1 << 30;
const SSL_CTRL_MODE: c_int = 33;
const SSL_CTRL_SET_SESS_CACHE_MODE: c_int = 44;
const SSL_CTRL_SET_MIN_PROTO_VERSION: c_int = 123;
const SSL_MODE_RELEASE_BUFFERS: c_long = 0x10;
const SSL_SESS_CACHE_OFF: c_long = 0;
const TLS1_2_VERSION: c_long = 0x0303;
/// `SSL_CTX_ctrl`: release idle buffers, cache no sessions, and accept nothing below TLS 1.2.
const CONTROLS: [(c_int, c_long); 3] = [
    (SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS),
    (SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF),
    (SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_2_VERSION),
];

/// Declares `Functions`, with a pointer for each listed function, and `load`, which looks them up in the library.
/// A second name is that of OpenSSL 1.1.
macro_rules! functions {
    ($($name:ident $(| $older:ident)? ($($argument:ty),*) $(-> $result:ty)?;)*) => {
        #[allow(non_snake_case)]
        struct Functions {
            $($name: unsafe extern "C" fn($($argument),*) $(-> $result)?,)*
        }

        fn load() -> Result<Functions> {
            // SAFETY: the signatures are those of OpenSSL's manual, and the library is never unloaded. Version 1.1
            // has a `long` for the options, so it fits only where that has 64 bits.
            unsafe {
                let library = std::mem::ManuallyDrop::new(match Library::new("libssl.so.3") {
                    Err(_) if c_ulong::BITS == u64::BITS => Library::new("libssl.so.1.1")?,
                    loaded => loaded?,
                });
                Ok(Functions {
                    $($name: *library
                        .get(stringify!($name).as_bytes())
                        $(.or_else(|_| library.get(stringify!($older).as_bytes())))??,)*
                })
            }
        }
    };
}

functions! {
    TLS_server_method() -> Object;
    SSL_CTX_new(Object) -> Object;
    SSL_CTX_free(Object);
    SSL_CTX_ctrl(Object, c_int, c_long, Object) -> c_long;
    SSL_CTX_set_options(Object, u64) -> u64;
    SSL_CTX_set_num_tickets(Object, usize) -> c_int;
    SSL_CTX_set_verify(Object, c_int, Object);
    SSL_CTX_load_verify_locations(Object, *const c_char, *const c_char) -> c_int;
    SSL_CTX_use_certificate_file(Object, *const c_char, c_int) -> c_int;
    SSL_CTX_use_PrivateKey_file(Object, *const c_char, c_int) -> c_int;
    SSL_new(Object) -> Object;
    SSL_free(Object);
    SSL_set_bio(Object, Object, Object);
    SSL_set_accept_state(Object);
    SSL_read(Object, *mut u8, c_int) -> c_int;
    SSL_write(Object, *const u8, c_int) -> c_int;
    SSL_get_error(Object, c_int) -> c_int;
    SSL_get1_peer_certificate | SSL_get_peer_certificate(Object) -> Object;
    X509_free(Object);
    BIO_s_mem() -> Object;
    BIO_new(Object) -> Object;
    BIO_read(Object, *mut u8, c_int) -> c_int;
    BIO_write(Object, *const u8, c_int) -> c_int;
    i2d_X509(Object, *mut *mut u8) -> c_int;
    ERR_get_error() -> c_ulong;
    ERR_clear_error();
    ERR_reason_error_string(c_ulong) -> *const c_char;
}

impl Functions {
    /// Takes the oldest error from this thread's queue.
    fn error(&self) -> anyhow::Error {
        // SAFETY: the reason is null or a static string.
        unsafe {
            let reason = (self.ERR_reason_error_string)((self.ERR_get_error)());
            let reason = if reason.is_null() { c"the connection was closed" } else { CStr::from_ptr(reason) };
            anyhow!("TLS: {}", reason.to_string_lossy())
        }
    }
}

/// Starts the server's end of sessions, for clients with a certificate from one authority.
pub struct Acceptor {
    api: Rc<Functions>,
    /// The `SSL_CTX`.
    context: Object,
}

impl Acceptor {
    /// `identity` is the PEM file with the witness's certificate and key.
    pub fn new(ca: &Path, identity: &Path) -> Result<Acceptor> {
        let api = Rc::new(
            load().context("corosync-qdevice can be served only where OpenSSL 3 or 1.1.1 is installed")?,
        );
        let (ca, identity) =
            (CString::new(ca.as_os_str().as_bytes())?, CString::new(identity.as_os_str().as_bytes())?);
        // SAFETY: the context is checked before its use, and the strings outlive the calls.
        unsafe {
            let context = (api.SSL_CTX_new)((api.TLS_server_method)());
            ensure!(!context.is_null(), api.error());
            // From here on, an early return frees the context.
            let acceptor = Acceptor { api: api.clone(), context };
            for (control, value) in CONTROLS {
                (api.SSL_CTX_ctrl)(context, control, value, null_mut());
            }
            (api.SSL_CTX_set_options)(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
            (api.SSL_CTX_set_verify)(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, null_mut());
            let is_ready = (api.SSL_CTX_set_num_tickets)(context, 0) == 1
                && (api.SSL_CTX_load_verify_locations)(context, ca.as_ptr(), std::ptr::null()) == 1
                && (api.SSL_CTX_use_certificate_file)(context, identity.as_ptr(), SSL_FILETYPE_PEM) == 1
                && (api.SSL_CTX_use_PrivateKey_file)(context, identity.as_ptr(), SSL_FILETYPE_PEM) == 1;
            ensure!(is_ready, api.error());
            Ok(acceptor)
        }
    }

    pub fn accept(&self) -> Result<Box<dyn Session>> {
        let api = &self.api;
        // SAFETY: `ssl` holds its own reference to the context. It owns both buffers, and accepts null for them.
        unsafe {
            let ssl = (api.SSL_new)(self.context);
            ensure!(!ssl.is_null(), api.error());
            let input = (api.BIO_new)((api.BIO_s_mem)());
            let output = (api.BIO_new)((api.BIO_s_mem)());
            (api.SSL_set_bio)(ssl, input, output);
            (api.SSL_set_accept_state)(ssl);
            // It is built before the check, so that a failure frees `ssl`.
            let connection = Connection { api: api.clone(), ssl, input, output };
            ensure!(!input.is_null() && !output.is_null(), api.error());
            Ok(Box::new(connection))
        }
    }
}

impl Drop for Acceptor {
    fn drop(&mut self) {
        // SAFETY: this releases the one reference that `new` took.
        unsafe { (self.api.SSL_CTX_free)(self.context) }
    }
}

/// An `SSL` that reads and writes memory buffers instead of a socket. The pointers are valid until it is dropped.
struct Connection {
    api: Rc<Functions>,
    ssl: Object,
    /// The `BIO` with the bytes from the peer.
    input: Object,
    /// The `BIO` with the bytes for the peer.
    output: Object,
}

/// Appends what `read` gives until it returns no positive count, and returns that result.
fn drain(out: &mut Vec<u8>, read: impl Fn(*mut u8, c_int) -> c_int) -> c_int {
    let mut buffer = [0; READ_CHUNK_BYTES];
    loop {
        match read(buffer.as_mut_ptr(), buffer.len() as c_int) {
            count @ 1.. => out.extend(&buffer[..count as usize]),
            result => return result,
        }
    }
}

impl Session for Connection {
    fn decrypt(&mut self, bytes: &[u8]) -> Result<Vec<u8>> {
        let api = &self.api;
        let length = c_int::try_from(bytes.len())?;
        let mut data = Vec::new();
        // SAFETY: each buffer is passed with its length.
        unsafe {
            (api.ERR_clear_error)();
            ensure!(
                length == 0 || (api.BIO_write)(self.input, bytes.as_ptr(), length) == length,
                api.error()
            );
            let result = drain(&mut data, |buffer, length| (api.SSL_read)(self.ssl, buffer, length));
            ensure!((api.SSL_get_error)(self.ssl, result) == SSL_ERROR_WANT_READ, api.error());
        }
        Ok(data)
    }

    fn encrypt(&mut self, data: &[u8]) -> Result<()> {
        let length = c_int::try_from(data.len())?;
        // SAFETY: the buffer is passed with its length.
        let written = unsafe { (self.api.SSL_write)(self.ssl, data.as_ptr(), length) };
        ensure!(written == length, self.api.error());
        Ok(())
    }

    fn take_output(&mut self, out: &mut Vec<u8>) {
        // SAFETY: the buffer is passed with its length.
        drain(out, |buffer, length| unsafe { (self.api.BIO_read)(self.output, buffer, length) });
    }

    fn peer_certificate(&self) -> Option<Vec<u8>> {
        // SAFETY: `ssl` keeps the certificate alive, and the first call gives the length that the second one writes.
        unsafe {
            let certificate = (self.api.SSL_get1_peer_certificate)(self.ssl);
            if certificate.is_null() {
                return None;
            }
            // This releases only the reference that the call has added.
            (self.api.X509_free)(certificate);
            let length = (self.api.i2d_X509)(certificate, null_mut());
            let length = usize::try_from(length).ok().filter(|length| *length > 0)?;
            let mut der = vec![0; length];
            (self.api.i2d_X509)(certificate, &mut der.as_mut_ptr());
            Some(der)
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // SAFETY: nothing else owns `ssl`; the buffers are freed with it.
        unsafe { (self.api.SSL_free)(self.ssl) }
    }
}
