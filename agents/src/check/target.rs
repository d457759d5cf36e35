//! The targets that a check can examine, and how each is tested.

use crate::child::{self, CommandLine};
use crate::http::{self, Trust};
use crate::ocf::{Env, Failure};
use std::io::Read;
use std::net::TcpStream;
use std::time::Duration;
use ureq::http::Uri;

/// How much of a response body is searched for the expected text.
const BODY_BYTES_MAX: u64 = 1 << 20;

/// The parameter that selects each kind, and those that only this kind takes.
const KINDS: [(&str, &[&str]); 4] = [
    ("url", &["status", "text", "host_header", "ca_file", "insecure"]),
    ("port", &["host"]),
    ("command", &["shell", "user"]),
    ("interface", &[]),
];

#[derive(Debug, Clone)]
pub enum Target {
    Url(Box<Request>),
    Port(String, u16),
    Command(CommandLine),
    Interface(String),
}

#[derive(Debug, Clone)]
pub struct Request {
    url: Uri,
    /// The accepted statuses. If empty, 200 to 399 are accepted.
    statuses: Vec<u16>,
    text: Option<String>,
    host_header: Option<String>,
    trust: Trust,
}

impl Target {
    pub fn read(env: &Env) -> Result<Target, Failure> {
        let given: Vec<_> = KINDS.iter().filter_map(|(kind, _)| Some((*kind, env.get(kind)?))).collect();
        let [(kind, value)] = given[..] else {
            return Err(Failure::configured("a check needs exactly one of url, port, command and interface"));
        };
        for (other, names) in KINDS.iter().filter(|(other, _)| *other != kind) {
            if let Some(name) = names.iter().find(|name| env.get(name).is_some()) {
                return Err(Failure::configured(format!("{name} applies only to a check with {other}")));
            }
        }
        if let Some(line) = CommandLine::read(env, "command")? {
            return Ok(Target::Command(line));
        }
        match kind {
            "url" => Request::read(env, value).map(|request| Target::Url(Box::new(request))),
            "port" => match value.parse() {
                Ok(port @ 1..) => Ok(Target::Port(env.get("host").unwrap_or("127.0.0.1").to_owned(), port)),
                _ => Err(format!("port={value} is not a number from 1 to 65535")),
            },
            _ if value.contains('/') => Err(format!("interface={value} is not the name of an interface")),
            _ => Ok(Target::Interface(value.to_owned())),
        }
        .map_err(Failure::configured)
    }

    /// Tests the target once. The error is visible to every user, so it contains no response body or command output.
    pub fn attempt(&self, timeout: Duration) -> Result<(), String> {
        match self.clone() {
            Target::Url(request) => request.send(timeout),
            // On a thread, because resolving a name has no timeout.
            Target::Port(host, port) => {
                child::with_timeout(timeout, move || TcpStream::connect((host.as_str(), port)))
                    .ok_or_else(|| http::timeout_message(timeout))?
                    .map(drop)
                    .map_err(|error| format!("port {port}: {error}"))
            }
            Target::Command(line) => line.run(timeout),
            Target::Interface(name) => match std::fs::read(format!("/sys/class/net/{name}/carrier")) {
                Ok(state) if state.starts_with(b"1") => Ok(()),
                _ => Err(format!("{name} is down, or has no carrier")),
            },
        }
    }
}

impl Request {
    fn read(env: &Env, url: &str) -> Result<Request, String> {
        let status = |text: &str| {
            let code = text.trim().parse().ok().filter(|code| (100..600).contains(code));
            code.ok_or_else(|| format!("'{text}' is not an HTTP status; write status=200 or status=200,401"))
        };
        let statuses = env.get("status").into_iter().flat_map(|list| list.split(','));
        Ok(Request {
            url: http::parse_url(url)?,
            statuses: statuses.map(status).collect::<Result<_, _>>()?,
            text: env.get("text").map(str::to_owned),
            host_header: env.get("host_header").map(str::to_owned),
            trust: Trust::new(env.get("ca_file"), env.flag("insecure", false)),
        })
    }

    fn send(&self, timeout: Duration) -> Result<(), String> {
        // Ignore any proxy in the environment, which would test the service from another host, and the proxy with it.
        let mut request = http::client(&self.url, &self.trust, None, timeout)?.get(&self.url);
        if let Some(host) = &self.host_header {
            request = request.header("Host", host);
        }
        let mut response = request.call().map_err(|error| http::describe(error, timeout))?;
        let status = response.status().as_u16();
        if !(self.statuses.contains(&status) || self.statuses.is_empty() && (200..400).contains(&status)) {
            return Err(format!("HTTP status {status}"));
        }
        let Some(text) = &self.text else { return Ok(()) };
        let mut body = Vec::new();
        let read = response.body_mut().as_reader().take(BODY_BYTES_MAX).read_to_end(&mut body);
        match read {
            _ if String::from_utf8_lossy(&body).contains(text) => Ok(()),
            Ok(_) => Err("the answer lacks the expected text".to_owned()),
            Err(error) => Err(http::describe(error.into(), timeout)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::net::TcpListener;

    fn attempt(response: &'static str, extra_parameters: &[(&str, &str)]) -> Result<(), String> {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/health", server.local_addr().unwrap());
        std::thread::spawn(move || {
            let (mut client, _) = server.accept().unwrap();
            assert!(client.read(&mut [0; 4096]).unwrap() > 0);
            client.write_all(response.as_bytes()).unwrap();
        });
        Target::read(&Env::of(&[&[("url", url.as_str())], extra_parameters].concat()))
            .unwrap()
            .attempt(Duration::from_secs(20))
    }

    #[test]
    fn status_and_text_decide() {
        let (ok, busy) =
            ("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nready", "HTTP/1.0 503 Busy\r\n\r\nready");
        assert_eq!(attempt(ok, &[("text", "ready")]), Ok(()));
        assert_eq!(attempt(ok, &[("text", "fine")]).unwrap_err(), "the answer lacks the expected text");
        assert_eq!(attempt(ok, &[("status", "204")]).unwrap_err(), "HTTP status 200");
        assert_eq!(attempt(busy, &[("text", "ready")]).unwrap_err(), "HTTP status 503");
        assert_eq!(attempt(busy, &[("status", "200, 503")]), Ok(()));
        assert_eq!(
            attempt("HTTP/1.1 302 Found\r\nLocation: /login\r\nContent-Length: 0\r\n\r\n", &[]),
            Ok(())
        );
        assert!(attempt("SSH-2.0\r\n", &[]).is_err());
    }

    #[test]
    fn a_server_that_hangs_has_an_open_port_but_fails_its_url() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = server.local_addr().unwrap().port().to_string();
        let attempt = |name, value: &str, ms| {
            Target::read(&Env::of(&[(name, value)])).unwrap().attempt(Duration::from_millis(ms))
        };
        assert_eq!(attempt("port", &port, 20_000), Ok(()));
        assert_eq!(
            attempt("url", &format!("http://127.0.0.1:{port}/"), 50).unwrap_err(),
            "no answer within 50ms"
        );
    }

    #[test]
    fn wrong_parameters_are_named() {
        for (given, word) in [
            (&[][..], "exactly one"),
            (&[("url", "http://a/"), ("port", "80")], "exactly one"),
            (&[("url", "localhost:80")], "http://HOST"),
            (&[("url", "http://a/"), ("status", "ok")], "'ok' is not an HTTP status"),
            (&[("port", "0")], "1 to 65535"),
            (&[("port", "80"), ("text", "x")], "text applies only"),
            (&[("interface", "../x")], "name of an interface"),
        ] {
            let reason = Target::read(&Env::of(given)).unwrap_err().reason;
            assert!(reason.contains(word), "{reason}");
        }
    }
}
