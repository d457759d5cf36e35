//! pcsd over HTTPS. [`rhapsody_tls`] verifies its certificate.

use super::http::{self, Post, Response};
use super::known_hosts::{Destination, Host};
use super::{LiveError, PORT};
use rustls::pki_types::ServerName;
use rustls::{ClientConnection, StreamOwned};
use std::io;
use std::net::{TcpStream, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// A host we hold a token for.
pub struct Peer {
    pub name: String,
    destinations: Vec<Destination>,
    token: String,
    pin: String,
}

impl Peer {
    pub fn new(name: &str, host: &Host) -> Result<Peer, LiveError> {
        let mut destinations = host.dest_list.clone();
        if destinations.is_empty() {
            destinations.push(Destination { addr: name.to_owned(), port: PORT });
        }
        // A token is sent only to a host whose certificate has been pinned.
        let Some(pin) = host.cert_sha256.clone() else {
            return Err(LiveError::NotAuthenticated { host: name.to_owned() });
        };
        Ok(Peer { name: name.to_owned(), destinations, token: host.token.clone(), pin })
    }

    pub fn post(&self, path: &str, body: &[u8], timeout: Duration) -> Result<Response, LiveError> {
        let (stream, _) = connect(&self.name, &self.destinations, Some(&self.pin), timeout)?;
        let request = Post { token: Some(&self.token), ..Post::json(path, body) };
        http::post(stream, &request).map_err(|e| request_error(&self.name, timeout, &e))
    }
}

/// Logs in with a password. Returns the token, and the SHA-256 fingerprint of the server's certificate. With a `pin`,
/// the password is sent only to that certificate.
pub fn login(
    name: &str,
    destinations: &[Destination],
    pin: Option<&str>,
    user: &str,
    password: &str,
) -> Result<(String, Option<String>), LiveError> {
    let timeout = Duration::from_secs(60);
    let (stream, fingerprint) = connect(name, destinations, pin, timeout)?;
    let form = login_form(user, password);
    let request = Post {
        path: "/remote/auth",
        content_type: "application/x-www-form-urlencoded",
        token: None,
        body: form.as_bytes(),
    };
    let response = http::post(stream, &request).map_err(|e| request_error(name, timeout, &e))?;
    if response.status != 200 {
        let text = response.message();
        return Err(LiveError::Refused { host: name.to_owned(), status: response.status, text });
    }
    let token = String::from_utf8_lossy(&response.body).trim().to_owned();
    if token.is_empty() {
        return Err(LiveError::WrongPassword { host: name.to_owned() });
    }
    Ok((token, fingerprint))
}

type Stream = StreamOwned<ClientConnection, TcpStream>;

/// Connects to the first of the host's addresses that completes a TLS handshake, and sends nothing else. Also returns
/// the fingerprint of the server's certificate.
fn connect(
    name: &str,
    destinations: &[Destination],
    pin: Option<&str>,
    timeout: Duration,
) -> Result<(Stream, Option<String>), LiveError> {
    let setup_error =
        |e: &dyn std::fmt::Display| LiveError::BadResponse { text: format!("TLS cannot be set up: {e}") };
    let mut last_error = LiveError::NotAuthenticated { host: name.to_owned() };
    for destination in destinations {
        let authorities = rhapsody_host::Paths::from_env().site_authorities();
        let trust = rhapsody_tls::Trust::new(pin, authorities, name, &destination.addr);
        let (config, seen) = trust.client_config().map_err(|e| setup_error(&e))?;
        // The verifier has its own list of names, so the server name does not matter here.
        let server = ServerName::try_from(destination.addr.clone())
            .or_else(|_| ServerName::try_from("localhost"))
            .map_err(|e| setup_error(&e))?;
        let tls = ClientConnection::new(Arc::new(config), server).map_err(|e| setup_error(&e))?;
        let handshake = tcp(destination, timeout).and_then(|stream| {
            let mut stream = StreamOwned::new(tls, stream);
            while stream.conn.is_handshaking() {
                stream.conn.complete_io(&mut stream.sock)?;
            }
            Ok(stream)
        });
        match handshake {
            Ok(stream) => return Ok((stream, seen.take())),
            Err(e) if rhapsody_tls::is_wrong_pin(&e) => {
                let (known, fingerprint) =
                    (pin.unwrap_or_default().to_owned(), seen.take().unwrap_or_default());
                return Err(LiveError::WrongCertificate { host: name.to_owned(), known, shown: fingerprint });
            }
            Err(e) => {
                if let Some(reason) = rhapsody_tls::untrusted(&e) {
                    return Err(LiveError::KnownHosts {
                        text: format!("nothing was sent to {name}: {reason}"),
                    });
                }
                last_error = LiveError::Unreachable {
                    host: name.to_owned(),
                    address: format!("{}:{}", destination.addr, destination.port),
                    port: destination.port,
                    text: e.to_string(),
                }
            }
        }
    }
    Err(last_error)
}

fn tcp(destination: &Destination, timeout: Duration) -> io::Result<TcpStream> {
    let host = destination.addr.trim_matches(['[', ']']);
    let mut last = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    for address in (host, destination.port).to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, CONNECT_TIMEOUT) {
            Ok(stream) => {
                stream.set_nodelay(true)?;
                stream.set_read_timeout(Some(timeout))?;
                stream.set_write_timeout(Some(timeout))?;
                return Ok(stream);
            }
            Err(e) => last = e,
        }
    }
    Err(last)
}

/// Converts an error that occurred during a request. The request may have arrived, so it is not retried.
fn request_error(name: &str, timeout: Duration, error: &io::Error) -> LiveError {
    match error.kind() {
        io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => {
            LiveError::TimedOut { host: name.to_owned(), seconds: timeout.as_secs() }
        }
        _ => LiveError::BadResponse { text: format!("{name}: {error}") },
    }
}

fn login_form(user: &str, password: &str) -> String {
    form_urlencoded::Serializer::new(String::new())
        .extend_pairs([("username", user), ("password", password)])
        .finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_in_a_password_are_encoded() {
        assert_eq!(login_form("u", "a&b=c+ ü%"), "username=u&password=a%26b%3Dc%2B+%C3%BC%25");
    }

    #[test]
    fn a_closed_port_is_unreachable_and_says_what_to_check() {
        // The listener is dropped at once, so the port is closed.
        let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let destinations = [Destination { addr: "127.0.0.1".into(), port }];
        let e = login("n1", &destinations, None, "u", "p").unwrap_err();
        assert!(matches!(e, LiveError::Unreachable { .. }), "{e}");
        assert!(e.to_string().contains("rhapsody-pcsd runs there"), "{e}");
    }
}
