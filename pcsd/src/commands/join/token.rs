//! The text of a join token.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, SocketAddr};

/// It has the version of the format, and lets a scanner for secrets find a token.
const PREFIX: &str = "rhjoin1_";
const BYTES_MAX: usize = 4096;

/// The member stores the hash of the whole text, so no part can be altered.
#[derive(Serialize, Deserialize, PartialEq)]
pub struct Token {
    pub node: String,
    /// The addresses of the member's pcsd.
    pub member: Vec<SocketAddr>,
    /// The member's address on each link. It is empty if the member decides the newcomer's addresses.
    pub links: Vec<IpAddr>,
    /// The fingerprint of the member's certificate.
    pub pin: String,
    pub secret: String,
}

impl Token {
    pub fn text(&self) -> String {
        format!("{PREFIX}{}", BASE64_URL_SAFE_NO_PAD.encode(serde_json::json!(self).to_string()))
    }

    pub fn parse(text: &str) -> Option<Token> {
        let encoded = text.strip_prefix(PREFIX).filter(|_| text.len() <= BYTES_MAX)?;
        let token: Token = serde_json::from_slice(&BASE64_URL_SAFE_NO_PAD.decode(encoded).ok()?).ok()?;
        (!token.member.is_empty() && !token.node.contains(char::is_control)).then_some(token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_or_changed_text_is_never_the_same_token() {
        let token = Token {
            node: "n2".to_owned(),
            member: vec!["192.0.2.1:2224".parse().unwrap(), "[2001:db8::1]:2224".parse().unwrap()],
            links: vec!["192.0.2.1".parse().unwrap()],
            pin: "a".repeat(64),
            secret: "b".repeat(64),
        };
        let text = token.text();
        assert!(Token::parse(&text).is_some_and(|parsed| parsed == token));
        let mut rng = fastrand::Rng::with_seed(1);
        for at in 0..text.len() {
            assert!(Token::parse(&text[..at]).is_none());
            let changed = format!("{}{}{}", &text[..at], rng.char(' '..'\u{17f}'), &text[at + 1..]);
            assert!(changed == text || Token::parse(&changed).is_none_or(|parsed| parsed != token));
        }
    }
}
