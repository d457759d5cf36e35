//! Posts an alert as JSON to the recipient's URL.

use super::chat::Request;
use super::retry::{self, Failed};
use super::{Alert, SEND_TIMEOUT, proxy, refusal};
use crate::http::{self, Trust};
use crate::ocf::is_true;
use crate::tls::Tls;
use std::io::ErrorKind;
use std::time::Duration;
use ureq::Error;

pub fn send(alert: &Alert) -> Result<(), Failed> {
    retry::deliver(alert, post)
}

/// Makes one attempt.
fn post(alert: &Alert) -> Result<(), Failed> {
    let secret_path = alert.option("secret_path").unwrap_or_default();
    let url = http::parse_url(&format!("{}{secret_path}", alert.recipient()?))?;
    let Request { url, body } = Request::new(alert, url)?;
    let trust = Trust::new(alert.option("ca_file"), alert.option("insecure").is_some_and(is_true));
    let tls = Tls::new(trust, &url, None, alert.option("server_name"))?;
    let (client, _) = http::client(&tls, proxy::select(alert, &url)?, SEND_TIMEOUT);
    let mut request = client.post(&url).content_type("application/json");
    if let Some(token) = alert.option("token") {
        request = request.header("Authorization", format!("Bearer {token}"));
    }
    let mut response = request.send(body.to_string()).map_err(unanswered)?;
    let status = response.status();
    if status.is_success() {
        return Ok(());
    }
    let is_temporary = status.is_server_error() || matches!(status.as_u16(), 408 | 429);
    let header = response.headers().get("Retry-After").and_then(|value| value.to_str().ok());
    let retry_after = header.and_then(|text| retry_after(text, jiff::Timestamp::now())).unwrap_or_default();
    let reason = refusal::describe(&mut response, &url, alert);
    Err(Failed { reason, retry_after: is_temporary.then_some(retry_after) })
}

/// The failure of a request without a response. Only trouble with the network is temporary. A refused certificate is
/// invalid data.
fn unanswered(error: Error) -> Failed {
    let is_temporary = match &error {
        Error::Io(error) => error.kind() != ErrorKind::InvalidData,
        Error::Timeout(_) | Error::HostNotFound | Error::ConnectionFailed | Error::ConnectProxyFailed(_) => {
            true
        }
        _ => false,
    };
    Failed {
        reason: http::describe_error(error, SEND_TIMEOUT),
        retry_after: is_temporary.then_some(Duration::ZERO),
    }
}

/// Parses the header `Retry-After`, which has seconds or a date.
fn retry_after(text: &str, now: jiff::Timestamp) -> Option<Duration> {
    if let Ok(seconds) = text.trim().parse::<f64>() {
        return Duration::try_from_secs_f64(seconds.ceil().min(u32::MAX.into()))
            .ok()
            .filter(|_| !seconds.is_nan());
    }
    let date = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text).ok()?;
    Some(Duration::from_secs((date.as_second() - now.as_second()).try_into().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader, Read, Write};
    use std::net::TcpListener;

    /// Sends an alert to a server that gives these responses in turn. Each is a status line, further headers, and a body.
    fn send_to(kind: &str, responses: &[(&str, &str)]) -> Result<(), Failed> {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/hooks/", server.local_addr().unwrap());
        let responses: Vec<String> = responses
            .iter()
            .map(|(head, body)| format!("HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()))
            .collect();
        std::thread::spawn(move || {
            for response in responses {
                let mut stream = BufReader::new(server.accept().unwrap().0);
                let head = stream.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty());
                let length =
                    head.filter_map(|line| line.strip_prefix("content-length: ")?.parse().ok()).max();
                stream.read_exact(&mut vec![0; length.unwrap()]).unwrap();
                stream.get_mut().write_all(response.as_bytes()).unwrap();
            }
        });
        send(&Alert::from_pairs(&[
            ("CRM_alert_kind", kind),
            ("CRM_alert_recipient", &url),
            ("secret_path", "s3cr3t"),
            (retry::CALLER_RETRIES, "true"),
        ]))
    }

    #[test]
    fn only_a_busy_or_broken_server_is_worth_another_attempt() {
        let retry_after = |head| send_to("failover", &[(head, "")]).unwrap_err().retry_after;
        assert_eq!(retry_after("429 Busy\r\nRetry-After: 7"), Some(Duration::from_secs(7)));
        assert_eq!(retry_after("503 Away"), Some(Duration::ZERO));
        assert_eq!(retry_after("404 Unknown\r\nRetry-After: 7"), None);
        assert_eq!(retry_after("302 Moved"), None);
        assert_eq!(send_to("failover", &[]).unwrap_err().retry_after, Some(Duration::ZERO), "no response");
    }

    #[test]
    fn a_refusal_has_the_servers_reason_without_the_key() {
        let failed = send_to("test", &[("404 Unknown", "<pre>Cannot POST /hooks/s3cr3t</pre>")]).unwrap_err();
        assert_eq!(failed.reason, "HTTP status 404: Cannot POST /hooks/****");
    }

    #[test]
    fn a_test_waits_only_for_a_server_that_names_a_short_time() {
        assert!(send_to("test", &[("429 Busy\r\nRetry-After: 1", ""), ("200 OK", "")]).is_ok());
        for head in ["429 Busy\r\nRetry-After: 60", "503 Away"] {
            assert_eq!(send_to("test", &[(head, ""), ("200 OK", "")]).unwrap_err().retry_after, None);
        }
    }

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let now = "1994-11-06T08:49:00Z".parse().unwrap();
        let seconds = |text| retry_after(text, now).map(|delay| delay.as_secs());
        assert_eq!(["3", "0.2", "Sun, 06 Nov 1994 08:49:37 GMT"].map(seconds), [Some(3), Some(1), Some(37)]);
        assert_eq!(seconds("1e99"), Some(u32::MAX.into()));
        assert_eq!(["-1", "NaN", "soon", "", "Sun, 06 Nov 1994 08:00:00 GMT"].map(seconds), [None; 5]);
    }
}
