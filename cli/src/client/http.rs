//! One HTTP request with `ureq`, over a stream that is already connected: a unix socket, or TLS with a pinned
//! certificate. The stream's own timeouts apply.

use std::fmt::Debug;
use std::io::{self, Read, Write};
use std::sync::{Mutex, PoisonError};
use ureq::config::Config;
use ureq::http::{Uri, Version};
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout, Transport,
};
use ureq::{Agent, Error};

/// pcsd never sends a longer response, so a longer one comes from some other server.
const BODY_BYTES_MAX: u64 = 256 << 20;

/// The fields in which pcsd's routes put an error message, in order of preference.
const MESSAGE_FIELDS: [&str; 3] = ["error_message", "http_error", "status_msg"];

/// How much of any other body is shown as an error message.
const MESSAGE_CHARS_MAX: usize = 500;

pub const OK: u16 = 200;
pub const UNAUTHORIZED: u16 = 401;
pub const FORBIDDEN: u16 = 403;

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    pub body: Vec<u8>,
    /// The server takes no further request on this connection.
    pub is_last: bool,
}

impl Response {
    /// Returns the server's error message from a JSON body, or else the beginning of the body.
    pub fn message(&self) -> String {
        if let Ok(json) = serde_json::from_slice::<serde_json::Value>(&self.body)
            && let Some(text) = MESSAGE_FIELDS.into_iter().find_map(|field| json[field].as_str())
        {
            return text.to_owned();
        }
        let text = String::from_utf8_lossy(&self.body);
        let text = text.trim();
        if text.is_empty() { "no text".to_owned() } else { text.chars().take(MESSAGE_CHARS_MAX).collect() }
    }
}

/// A POST request.
pub struct Post<'a> {
    pub path: &'a str,
    /// `application/json`, or a form.
    pub content_type: &'a str,
    /// The token of a login, which is sent as a cookie.
    pub token: Option<&'a str>,
    pub body: &'a [u8],
    /// Asks the server to leave the connection open.
    pub keeps_alive: bool,
    /// For the audit log of the local pcsd.
    pub sudo_user: Option<&'a str>,
}

impl<'a> Post<'a> {
    pub fn json(path: &'a str, body: &'a [u8]) -> Post<'a> {
        Post {
            path,
            content_type: "application/json",
            token: None,
            body,
            keeps_alive: false,
            sudo_user: None,
        }
    }
}

/// A connected stream, with the bounds that `ureq` requires of a transport.
pub trait Stream: Read + Write + Debug + Send + Sync + 'static {}

impl<S: Read + Write + Debug + Send + Sync + 'static> Stream for S {}

/// Sends a POST request and reads the whole response.
pub fn post(stream: impl Stream, post: &Post) -> io::Result<Response> {
    exchange(Box::new(stream), post).map_err(|error| match error {
        Error::Io(error) => error,
        other => io::Error::new(io::ErrorKind::InvalidData, other.to_string()),
    })
}

fn exchange(stream: Box<dyn Stream>, post: &Post) -> Result<Response, Error> {
    let config = Config::builder().http_status_as_error(false).max_redirects(0).proxy(None).build();
    let agent = Agent::with_parts(config, Connected(Mutex::new(Some(stream))), NoLookup);
    // The host in the URL is never looked up, because the stream is already connected.
    let mut request = agent
        .post(format!("http://localhost{}", post.path))
        .content_type(post.content_type)
        .header("Connection", if post.keeps_alive { "keep-alive" } else { "close" });
    if let Some(token) = post.token {
        request = request.header("Cookie", format!("token={token}"));
    }
    if let Some(user) = post.sudo_user {
        request = request.header(rhapsody_host::home::SUDO_HEADER, user);
    }
    let mut response = request.send(post.body)?;
    let body = response.body_mut().with_config().limit(BODY_BYTES_MAX).read_to_vec()?;
    let is_last = response.version() != Version::HTTP_11
        || response
            .headers()
            .get("connection")
            .is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"close"));
    Ok(Response { status: response.status().as_u16(), body, is_last })
}

/// A resolver that returns no addresses, because [`Connected`] needs none.
#[derive(Debug)]
struct NoLookup;

impl Resolver for NoLookup {
    fn resolve(&self, _: &Uri, _: &Config, _: NextTimeout) -> Result<ResolvedSocketAddrs, Error> {
        Ok(self.empty())
    }
}

/// Hands out its stream once, so that a request is never sent twice.
#[derive(Debug)]
struct Connected(Mutex<Option<Box<dyn Stream>>>);

impl Connector for Connected {
    type Out = Connection;

    fn connect(&self, details: &ConnectionDetails, _: Option<()>) -> Result<Option<Connection>, Error> {
        let buffers =
            LazyBuffers::new(details.config.input_buffer_size(), details.config.output_buffer_size());
        let stream = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        Ok(stream.map(|stream| Connection { stream, buffers }))
    }
}

/// Adapts a [`Stream`] to `ureq`'s transport interface.
#[derive(Debug)]
struct Connection {
    stream: Box<dyn Stream>,
    buffers: LazyBuffers,
}

impl Transport for Connection {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, _: NextTimeout) -> Result<(), Error> {
        self.stream.write_all(&self.buffers.output()[..amount])?;
        Ok(self.stream.flush()?)
    }

    fn await_input(&mut self, _: NextTimeout) -> Result<bool, Error> {
        let amount = loop {
            match self.stream.read(self.buffers.input_append_buf()) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                read => break read?,
            }
        };
        self.buffers.input_appended(amount);
        Ok(amount > 0)
    }

    /// Only the caller uses the connection again.
    fn is_open(&mut self) -> bool {
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends a request to a server that responds with `text`.
    fn parse(text: &str) -> io::Result<Response> {
        let (client, mut server) = std::os::unix::net::UnixStream::pair()?;
        server.write_all(text.as_bytes())?;
        server.shutdown(std::net::Shutdown::Write)?;
        post(client, &Post::json("/", b"{}"))
    }

    #[test]
    fn a_body_is_delimited_by_length_chunks_or_end_of_stream() {
        let with_length = parse("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nokXX").unwrap();
        assert_eq!((with_length.status, with_length.body.as_slice()), (200, b"ok".as_slice()));

        let chunked = parse(
            "HTTP/1.1 404 Not Found\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n",
        )
        .unwrap();
        assert_eq!((chunked.status, chunked.body.as_slice()), (404, b"abcde".as_slice()));

        let until_closed = parse("HTTP/1.0 500 X\r\n\r\nrest").unwrap();
        assert_eq!((until_closed.status, until_closed.body.as_slice()), (500, b"rest".as_slice()));
    }

    #[test]
    fn a_truncated_or_malformed_response_is_an_error() {
        for text in [
            "",
            "SSH-2.0-OpenSSH\r\n",
            "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nok",
            "HTTP/1.1 200 OK\r\ncontent-length: x\r\n\r\nok",
            "HTTP/1.1 200 OK\r\ncontent-length: 99999999999\r\n\r\nok",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nabc",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\nabc",
        ] {
            assert!(parse(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn the_error_message_comes_from_the_json_body() {
        let response =
            parse("HTTP/1.1 400 Bad\r\n\r\n{\"http_code\":400,\"error_message\":\"Malformed JSON data.\"}")
                .unwrap();
        assert_eq!(response.message(), "Malformed JSON data.");
    }
}
