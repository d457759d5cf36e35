//! `token`: creates, lists and revokes the named tokens of the API.

use super::{Acts, Noun, Verb, no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use crate::{Done, grammar};
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::tokens::{NewToken, Revoke, Scope, Token};

pub const NOUN: Noun = Noun {
    name: "token",
    verbs: &[
        Verb::new("", Acts::Cluster, &["--output-format"], list),
        Verb::new("list", Acts::Cluster, &["--output-format"], list),
        Verb::new("create", Acts::Cluster, &["--output-format"], create),
        Verb::new("revoke", Acts::Cluster, &[], revoke).says("Revoked the token {ids}"),
    ],
};

fn create(context: &mut Context, words: &[String]) -> Done {
    let [name, options @ ..] = words else { return Err(usage()) };
    let format = context.format(&["text", "json"])?;
    let request = create_request(name, options)?;
    let token = context.run(requests::API_TOKEN_CREATE, &request)?;
    context.line(if format == "json" { json::pretty(&serde_json::json!(token)) } else { token.secret });
    Ok(())
}

/// Parses the options `scope=`, `resources=` and `expires=`.
fn create_request(name: &str, options: &[String]) -> Result<NewToken, Failure> {
    let mut request = NewToken { name: name.to_owned(), ..Default::default() };
    for (option, value) in grammar::pairs(options)? {
        match option.as_str() {
            "scope" => {
                request.scope = Some(Scope::parse(&value).ok_or_else(|| {
                    Failure::Message(format!("'{value}' is not a valid scope, use 'read', 'write' or 'full'"))
                })?);
            }
            "resources" => request.resources = Some(value.split_terminator(',').map(str::to_owned).collect()),
            "expires" => request.expires = Some(grammar::end_time(&value, false)?),
            _ => {
                let text = format!("invalid option '{option}', use 'scope', 'resources' or 'expires'");
                return Err(Failure::Message(text));
            }
        }
    }
    Ok(request)
}

fn list(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let format = context.format(&["text", "json"])?;
    let tokens = context.run(requests::API_TOKEN_LIST, &Nothing {})?;
    if format == "json" {
        context.line(json::pretty(&serde_json::json!(tokens)));
        return Ok(());
    }
    for listed in tokens {
        let (rights, Token { name, created_by, expires_at, .. }) = (listed.rights(), listed.token);
        let verb = if expires_at > rhapsody_host::unix_seconds() { "expires" } else { "expired" };
        let time = rhapsody_cib::time::format_utc(expires_at as i64);
        context.line(format!("{name}: {rights}, created by {created_by}, {verb} {time}"));
    }
    Ok(())
}

fn revoke(context: &mut Context, words: &[String]) -> Done {
    let [name] = words else { return Err(usage()) };
    context.run(requests::TOKEN_REVOKE, &Revoke { name: name.clone() })
}
