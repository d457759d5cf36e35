//! The text of a join token.
//!
//! After its prefix it has base64. That holds JSON in a token of 0.4.0, and otherwise the byte [`PACKED`] and the fields,
//! each after its length.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use serde::Deserialize;
use std::net::{IpAddr, SocketAddr};

/// It lets a scanner for secrets find a token.
const PREFIX: &str = "rhjoin1_";
const PACKED: u8 = 2;
const BYTES_MAX: usize = 4096;
/// The most text in which a token is looked for.
pub const INPUT_BYTES_MAX: usize = 64 << 10;

/// The member stores the hash of the whole text, so no part can be altered.
#[derive(Default, Deserialize, PartialEq)]
pub struct Token {
    pub node: String,
    /// The addresses of the member's pcsd.
    pub member: Vec<SocketAddr>,
    /// The member's address on each link. It is empty if the member decides the newcomer's addresses.
    pub links: Vec<IpAddr>,
    /// The fingerprint of the member's certificate, in hexadecimal. So is the secret.
    pub pin: String,
    pub secret: String,
}

fn octets(address: IpAddr) -> Vec<u8> {
    match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    }
}

fn address(octets: &[u8]) -> Option<IpAddr> {
    let ipv4 = <[u8; 4]>::try_from(octets).map(IpAddr::from);
    ipv4.or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from)).ok()
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}

impl Token {
    /// It is `None` if a field is too long.
    pub fn text(&self) -> Option<String> {
        let socket =
            |socket: &SocketAddr| [socket.port().to_be_bytes().to_vec(), octets(socket.ip())].concat();
        let mut fields = vec![self.node.clone().into_bytes(), from_hex(&self.pin)?];
        fields.extend(self.member.iter().map(socket));
        fields.extend(self.links.iter().copied().map(octets));
        // An empty field ends the addresses.
        fields.extend([Vec::new(), from_hex(&self.secret)?]);
        let mut bytes = vec![PACKED];
        for field in fields {
            bytes.push(field.len().try_into().ok()?);
            bytes.extend(field);
        }
        Some(format!("{PREFIX}{}", BASE64_URL_SAFE_NO_PAD.encode(bytes)))
    }

    fn unpack(mut bytes: &[u8]) -> Option<Token> {
        let mut next = || {
            let (length, rest) = bytes.split_first()?;
            let field;
            (field, bytes) = rest.split_at_checked(usize::from(*length))?;
            Some(field)
        };
        let (node, pin) = (str::from_utf8(next()?).ok()?.to_owned(), hex::encode(next()?));
        let (mut member, mut links) = (Vec::new(), Vec::new());
        while let field @ [high, low, rest @ ..] = next()? {
            match address(field) {
                Some(link) => links.push(link),
                None => member.push(SocketAddr::new(address(rest)?, u16::from_be_bytes([*high, *low]))),
            }
        }
        let secret = hex::encode(next()?);
        bytes.is_empty().then_some(Token { node, member, links, pin, secret })
    }

    fn parse(text: &str) -> Option<Token> {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(text.strip_prefix(PREFIX)?).ok()?;
        let token = match bytes.split_first()? {
            (&PACKED, fields) => Token::unpack(fields)?,
            _ => serde_json::from_slice(&bytes).ok()?,
        };
        (!token.member.is_empty() && !token.node.contains(char::is_control)).then_some(token)
    }

    /// Finds the first token in a text that mail may have wrapped, quoted or indented. Also returns it as it was issued.
    pub fn find(input: &str) -> Option<(Token, String)> {
        let is_foreign = |c: char| !c.is_ascii_alphanumeric() && c != '-' && c != '_';
        let (mut joined, mut word_ends) = (String::new(), Vec::new());
        for word in (input.len() <= INPUT_BYTES_MAX).then_some(input)?.split(is_foreign) {
            joined.push_str(word);
            word_ends.extend((!word.is_empty()).then_some(joined.len()));
        }
        let start = joined.find(PREFIX)?;
        let mut texts = word_ends.into_iter().filter_map(|end| joined.get(start..end));
        texts.find_map(|text| {
            Some((Token::parse((text.len() <= BYTES_MAX).then_some(text)?)?, text.to_owned()))
        })
    }

    /// Whether the input has the beginning of a token, but not its end.
    pub fn is_cut(input: &str) -> bool {
        input.contains(PREFIX) && Token::find(input).is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token() -> Token {
        Token {
            node: "n2".to_owned(),
            member: vec!["192.0.2.1:2224".parse().unwrap(), "[2001:db8::1]:2224".parse().unwrap()],
            links: vec!["192.0.2.1".parse().unwrap(), "2001:db8::1".parse().unwrap()],
            pin: "a".repeat(64),
            secret: "b".repeat(32),
        }
    }

    fn text_of_0_4_0() -> String {
        let Token { node, member, links, pin, secret } = token();
        let json =
            serde_json::json!({"node": node, "member": member, "links": links, "pin": pin, "secret": secret});
        format!("{PREFIX}{}", BASE64_URL_SAFE_NO_PAD.encode(json.to_string()))
    }

    #[test]
    fn a_cut_or_changed_text_is_never_the_same_token() {
        let mut rng = fastrand::Rng::with_seed(1);
        for text in [token().text().unwrap(), text_of_0_4_0()] {
            for at in 0..text.len() {
                assert!(Token::find(&text[..at]).is_none());
                let changed = format!("{}{}{}", &text[..at], rng.char(' '..'\u{17f}'), &text[at + 1..]);
                assert!(changed == text || Token::find(&changed).is_none_or(|(_, found)| found != text));
            }
        }
    }

    #[test]
    fn a_token_is_found_in_a_mail() {
        let mut rng = fastrand::Rng::with_seed(2);
        for text in [token().text().unwrap(), text_of_0_4_0()] {
            for line_end in ["\n", "\r\n", "\n> ", "\n>> ", "\n\t  ", "=\r\n", " \\\n", "\n\n| \u{a0}"] {
                let lines =
                    text.as_bytes().chunks(rng.usize(1..80)).map(|line| str::from_utf8(line).unwrap());
                let mail = format!("Hi Jo,\n> \"{}\"\n-- \nAnn", Vec::from_iter(lines).join(line_end));
                assert!(Token::find(&mail) == Some((token(), text.clone())), "{mail}");
            }
        }
    }
}
