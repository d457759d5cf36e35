//! `booth destroy`: removes the files of an instance from this host.

use super::{instance, resource};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::booth::{FOLDER, config_path};
use std::path::{Path, PathBuf};

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let name = instance::name(context)?;
    let path = config_path(&name);
    if !Path::new(&path).exists() {
        return Err(Failure::Message(format!("there is no booth configuration '{path}'")));
    }
    if resource::is_used(context, &name) {
        return Err(Failure::Message(format!(
            "booth instance '{name}' is used in a cluster resource, \
             remove it first with 'rhapsody booth remove'"
        )));
    }
    let key = match instance::read_conf(&path) {
        Ok(conf) => conf.get("authfile").map(PathBuf::from),
        // The key's path is in the unreadable file, so the key is not removed.
        Err(_) if context.options.force() => None,
        Err(failure) => return Err(failure),
    };
    // A key outside of booth's own directory is never removed.
    let key = key.filter(|key| key.parent() == Some(Path::new(FOLDER)));
    for path in key.into_iter().chain([PathBuf::from(path)]) {
        rhapsody_host::files::remove(&path)
            .map_err(|error| Failure::Message(format!("Unable to remove '{}': {error}", path.display())))?;
    }
    Ok(())
}
