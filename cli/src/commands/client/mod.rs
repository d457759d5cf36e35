//! `client local-auth`: authenticates a user other than root to the local rhapsody-pcsd.

use super::host::auth::{Hosts, log_in_as_user, prompt_password, prompt_username};
use super::{Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use crate::live::PORT;
use crate::live::known_hosts::Destination;

pub const NOUN: Noun = Noun {
    name: "client",
    verbs: &[Verb { words: "local-auth", options: &["-u", "-p", "--force"], run: local_auth }],
};

fn local_auth(context: &mut Context, words: &[String]) -> Done {
    let port = match words {
        [] => PORT,
        [port] => port.parse().ok().filter(|port| *port > 0).ok_or_else(|| {
            Failure::Message(format!("'{port}' is not a port number, use one from 1 to 65535"))
        })?,
        _ => return Err(usage()),
    };
    if crate::live::is_root() {
        return Err(Failure::message(
            "root speaks to the local rhapsody-pcsd as it is; run this command as the user who is to be authenticated",
        ));
    }
    let username = context.options.value("-u").map(str::to_owned).map_or_else(prompt_username, Ok)?;
    let password = context.options.value("-p").map(str::to_owned).map_or_else(prompt_password, Ok)?;
    let here = Destination { addr: "localhost".to_owned(), port };
    log_in_as_user(
        &Hosts::from([("localhost".to_owned(), vec![here])]),
        &username,
        &password,
        context.options.force(),
    )
}
