//! `pcsd deauth` and `pcsd accept_token`: remove or add the tokens that this host accepts.

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rhapsody_requests as requests;
use rhapsody_requests::hosts::{AcceptToken, DropTokens};
use rhapsody_text::input::{self, Kind};

/// The size limit of a binary token file, which is the same in pcs.
const FILE_BYTES_MAX: usize = 256;

pub fn deauth(context: &mut Context, words: &[String]) -> Done {
    context.run(requests::PCSD_DEAUTH, &DropTokens { tokens: words.to_vec() })
}

pub fn accept_token(context: &mut Context, words: &[String]) -> Done {
    let [path] = words else { return Err(Failure::message("1 argument required")) };
    let token = read_token(path)?;
    context.run(requests::PCSD_ACCEPT_TOKEN, &AcceptToken { token })
}

/// Reads a token from a file of text or of arbitrary bytes.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_the_token_without_its_line_end() {
        assert_eq!(token_of(b"plain-text\r\n").unwrap(), "plain-text");
    }

    #[test]
    fn bytes_that_are_invalid_in_a_cookie_are_encoded() {
        assert_eq!(token_of(b"a;b").unwrap(), "YTti");
        assert_eq!(token_of(&[0xff; 3]).unwrap(), "////");
    }

    #[test]
    fn a_binary_file_over_the_limit_is_refused() {
        assert_eq!(token_of(&[0xff; 257]), None);
    }
}
