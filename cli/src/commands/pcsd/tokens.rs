//! `pcsd deauth` and `pcsd accept_token`: remove or add the tokens that this host accepts.

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rhapsody_rest as rest;
use rhapsody_rest::hosts::{AcceptToken, DropTokens};
use rhapsody_text::input::{self, Kind};

pub fn deauth(context: &mut Context, words: &[String]) -> Done {
    context.run(rest::PCSD_DEAUTH, &DropTokens { tokens: words.to_vec() })
}

pub fn accept_token(context: &mut Context, words: &[String]) -> Done {
    let path = match words {
        [path] => path,
        _ => return Err(Failure::message("1 argument required")),
    };
    let token = read_token(path)?;
    context.run(rest::PCSD_ACCEPT_TOKEN, &AcceptToken { token })
}

/// The size limit of a binary token file, which is the same in pcs.
const FILE_BYTES_MAX: usize = 256;

pub fn read_token(path: &str) -> Result<String, Failure> {
    let unreadable = |error: String| Failure::Message(format!("Unable to read file '{path}': {error}"));
    let bytes = input::binary_file(path, Kind::Settings.bytes_max())
        .map_err(|error| unreadable(error.to_string()))?;
    token_of(&bytes).ok_or_else(|| unreadable(format!("a token has at most {FILE_BYTES_MAX} bytes")))
}

/// Text that is valid in a cookie is used as the token. Other bytes are encoded in base64, as pcs does.
fn token_of(bytes: &[u8]) -> Option<String> {
    match input::stream(bytes, Kind::Settings) {
        Ok(text) if text.trim().chars().all(|c| c.is_ascii_graphic() && c != ';') => {
            Some(text.trim().to_owned())
        }
        _ => (bytes.len() <= FILE_BYTES_MAX).then(|| BASE64_STANDARD.encode(bytes)),
    }
}

#[test]
fn any_bytes_make_a_token() {
    assert_eq!(token_of(b"plain-text\r\n").unwrap(), "plain-text");
    assert_eq!(token_of(b"a;b").unwrap(), "YTti");
    assert_eq!(token_of(&[0xff; 3]).unwrap(), "////");
    assert_eq!(token_of(&[0xff; 257]), None);
}
