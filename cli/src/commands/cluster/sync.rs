//! `cluster sync`, `reload` and `authkey`: distribute or reload Corosync's files on all nodes.

use crate::Done;
use crate::commands::{no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::files::{Authkey, Everywhere};
use rhapsody_text::input::{self, Kind};

pub fn run(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    context.run(requests::CLUSTER_SYNC, &Everywhere { force_flags: context.force_flags() })
}

pub fn reload(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    context.run(requests::CLUSTER_RELOAD_COROSYNC_CONF, &Nothing {})
}

pub fn authkey(context: &mut Context, words: &[String]) -> Done {
    let key = match words {
        [] => None,
        [path] => {
            let bytes = input::binary_file(path, Kind::Settings.bytes_max())
                .map_err(|error| Failure::Message(format!("Unable to read the authkey '{path}': {error}")))?;
            Some(BASE64_STANDARD.encode(bytes))
        }
        _ => return Err(usage()),
    };
    let request = Authkey { key, force_flags: context.force_flags() };
    context.run(requests::CLUSTER_AUTHKEY, &request)
}
