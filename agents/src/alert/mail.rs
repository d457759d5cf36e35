//! Sends an alert through the machine's `sendmail`, which has the relay and its credentials configured.

use super::{Alert, Failed, SEND_TIMEOUT};
use crate::child;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use std::process::{Command, Stdio};

/// Keeps the subject well below the limit of 998 bytes for a header line, even as base64-encoded UTF-8.
const SUBJECT_CHARS_MAX: usize = 120;

pub fn send(alert: &Alert) -> Result<(), Failed> {
    let mut command = Command::new(alert.option("sendmail").unwrap_or("/usr/sbin/sendmail"));
    // With `-i` a line of only a dot does not end the message, and `-t` takes the recipients from its headers.
    command.args(["-i", "-t"]).stdout(Stdio::null());
    if let Some(from) = alert.option("from") {
        command.args(["-f", envelope_sender(from)]);
    }
    child::run(&mut command, &message(alert)?, SEND_TIMEOUT)?;
    Ok(())
}

/// The address in `Name <address>`. A mail server refuses a sender with a name, and msmtp does not remove it.
fn envelope_sender(from: &str) -> &str {
    let bracketed = from.rsplit_once('<').and_then(|(_, rest)| rest.split_once('>'));
    bracketed.map_or(from, |(address, _)| address).trim()
}

/// The mail with its headers. The body has one sentence on each line.
fn message(alert: &Alert) -> Result<String, String> {
    let text = alert.text();
    let from_header =
        alert.option("from").map(|from| format!("From: {}\n", one_line(from))).unwrap_or_default();
    let recipient = one_line(alert.recipient()?);
    let subject = subject(&text);
    let body = text.replace(". ", ".\n");
    Ok(format!(
        "{from_header}\
         To: {recipient}\n\
         Subject: {subject}\n\
         Auto-Submitted: auto-generated\n\
         MIME-Version: 1.0\n\
         Content-Type: text/plain; charset=UTF-8\n\
         Content-Transfer-Encoding: 8bit\n\
         \n\
         {body}\n"
    ))
}

/// The first sentence of `text`, as an encoded word (RFC 2047) unless it is ASCII.
fn subject(text: &str) -> String {
    let first_sentence = text.split_once(". ").map_or(text, |(first_sentence, _)| first_sentence);
    let subject: String = one_line(first_sentence).chars().take(SUBJECT_CHARS_MAX).collect();
    if subject.is_ascii() { subject } else { format!("=?UTF-8?B?{}?=", STANDARD.encode(subject)) }
}

/// Replaces control characters, so that the value of a header cannot add another header.
fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_value_can_add_a_header() {
        let alert = Alert::from_pairs(&[
            ("CRM_alert_recipient", "a@b\nBcc: c@d"),
            ("CRM_alert_desc", "One\nX: y. Two."),
        ]);
        let message = message(&alert).unwrap();
        assert!(message.starts_with("To: a@b Bcc: c@d\nSubject: One X: y\n"), "{message}");
        assert!(message.ends_with("\n\nOne\nX: y.\nTwo.\n"), "{message}");
    }

    #[test]
    fn the_envelope_has_only_the_address() {
        for from in ["ha@example.com", "Cluster <ha@example.com>", "\"A <b>\" <ha@example.com> "] {
            assert_eq!(envelope_sender(from), "ha@example.com");
        }
    }
}
