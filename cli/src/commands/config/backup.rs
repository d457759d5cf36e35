//! `config backup`: writes a tarball of this node's cluster configuration.

use super::tarball::{self, EXTENSION};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use std::io::{self, IsTerminal, Write};

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let path = match words {
        [] => None,
        [path] if path.ends_with(EXTENSION) => Some(path.clone()),
        [path] => Some(format!("{path}{EXTENSION}")),
        _ => return Err(usage()),
    };
    let force = context.options.force();
    match &path {
        Some(path) => tarball::refuse_overwrite(path, force)?,
        None if io::stdout().is_terminal() => {
            return Err(Failure::message("refusing to write a tarball to a terminal, name a file"));
        }
        None => {}
    }
    let response = context.run(rest::CONFIG_BACKUP, &Nothing {})?;
    let bytes = tarball::decode(&response)?;
    match path {
        Some(path) => tarball::write(&path, &bytes, force),
        None => io::stdout()
            .write_all(&bytes)
            .map_err(|error| Failure::Message(format!("unable to write the tarball: {error}"))),
    }
}
