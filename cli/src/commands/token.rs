//! `token`: creates, lists and revokes the named tokens of the API.

use super::{Noun, Verb, no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use crate::{Done, grammar};
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::tokens::{Create, Revoke, Scope, Token};

pub const NOUN: Noun = Noun {
    name: "token",
    verbs: &[
        Verb { words: "", options: &["--output-format"], run: list },
        Verb { words: "list", options: &["--output-format"], run: list },
        Verb { words: "create", options: &["--output-format"], run: create },
        Verb { words: "revoke", options: &[], run: revoke },
    ],
};

fn create(context: &mut Context, words: &[String]) -> Done {
    let [name, options @ ..] = words else { return Err(usage()) };
    let format = context.format(&["text", "json"])?;
    let request = create_request(name, options)?;
    let token = context.run(rest::TOKEN_CREATE, &request)?;
    context.line(if format == "json" { json::pretty(&serde_json::json!(token)) } else { token.secret });
    Ok(())
}

/// Parses the options `scope=` and `expires=`.
fn create_request(name: &str, options: &[String]) -> Result<Create, Failure> {
    let mut request = Create { name: name.to_owned(), ..Create::default() };
    for (option, value) in grammar::pairs(options)? {
        match option.as_str() {
            "scope" => {
                request.scope = Scope::parse(&value).ok_or_else(|| {
                    Failure::Message(format!("'{value}' is not a valid scope, use 'read', 'write' or 'full'"))
                })?;
            }
            "expires" => request.expires = Some(value),
            _ => {
                return Err(Failure::Message(format!("invalid option '{option}', use 'scope' or 'expires'")));
            }
        }
    }
    Ok(request)
}

fn list(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let format = context.format(&["text", "json"])?;
    let tokens = context.run(rest::TOKEN_LIST, &Nothing {})?;
    if format == "json" {
        context.line(json::pretty(&serde_json::json!(tokens)));
        return Ok(());
    }
    for Token { name, scope, created_by, expires_at, .. } in tokens {
        let verb = if expires_at > rhapsody_host::unix_seconds() { "expires" } else { "expired" };
        let time = rhapsody_cib::time::format_utc(expires_at as i64);
        context.line(format!("{name}: {}, created by {created_by}, {verb} {time}", scope.as_str()));
    }
    Ok(())
}

fn revoke(context: &mut Context, words: &[String]) -> Done {
    let [name] = words else { return Err(usage()) };
    context.run(rest::TOKEN_REVOKE, &Revoke { name: name.clone() })
}
