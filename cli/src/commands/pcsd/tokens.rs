//! `pcsd deauth` and `pcsd accept_token`.

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_rest as rest;
use rhapsody_rest::hosts::{AcceptToken, DropTokens};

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

/// What a file holds, without the end of its line.
pub fn read_token(path: &str) -> Result<String, Failure> {
    let text = rhapsody_host::text_file::read_settings(path)
        .map_err(|error| Failure::Message(format!("Unable to read file '{path}': {error}")))?;
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}
