//! `config backup`: writes a tarball of the cluster's configuration.

use super::tarball::{self, EXTENSION};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::files::Backup;
use std::io::{self, IsTerminal, Write};
use std::path::Path;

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
    // A nightly job has `--force` to replace its archive, and must not replace it with an outdated one.
    let replaces = path.as_ref().is_some_and(|path| Path::new(path).exists());
    let skips_nodes = context.options.has("--skip-offline") || (force && !replaces);
    let bytes = tarball::decode(&fetch(context, skips_nodes)?)?;
    if path.is_none() {
        rhapsody_host::text_file::protect_new_stdout();
    }
    match path {
        Some(path) => tarball::write(&path, &bytes, force),
        None => io::stdout()
            .write_all(&bytes)
            .map_err(|error| Failure::Message(format!("unable to write the tarball: {error}"))),
    }
}

fn fetch(context: &mut Context, skips_nodes: bool) -> Result<String, Failure> {
    let flags = if skips_nodes { vec!["SKIP_OFFLINE_NODES"] } else { Vec::new() };
    context.run(requests::CONFIG_BACKUP, &Backup { force_flags: flags.into(), ..Backup::default() })
}
