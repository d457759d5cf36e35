//! The commands that distribute or reload files on all nodes (`sync`, `reload`, `authkey`), or rename the cluster or a
//! node on all of them (`rename`). `kill`, which kills this node's daemons, is also here.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::target_conf;
use base64::Engine as _;
use rhapsody_ops::cluster::rename;
use rhapsody_ops::conf;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::files::{Authkey, Everywhere};
use rhapsody_text::input::{self, Kind};

pub fn sync(context: &mut Context, words: &[String]) -> Done {
    no_words(words)?;
    context.run(rest::CLUSTER_SYNC, &Everywhere { force_flags: context.force_flags() })
}

pub fn reload(context: &mut Context, words: &[String]) -> Done {
    no_words(words)?;
    context.run(rest::CLUSTER_RELOAD_COROSYNC_CONF, &Nothing {})
}

pub fn kill(context: &mut Context, words: &[String]) -> Done {
    no_words(words)?;
    context.run(rest::CLUSTER_KILL, &Nothing {})
}

pub fn authkey(context: &mut Context, words: &[String]) -> Done {
    let key = match words {
        [] => None,
        [path] => {
            let bytes = input::binary_file(path, Kind::Settings.bytes_max())
                .map_err(|error| Failure::Message(format!("Unable to read the authkey '{path}': {error}")))?;
            Some(base64::engine::general_purpose::STANDARD.encode(bytes))
        }
        _ => return Err(usage()),
    };
    let request = Authkey { key, force_flags: context.force_flags() };
    context.run(rest::CLUSTER_AUTHKEY, &request)
}

pub fn rename(context: &mut Context, words: &[String]) -> Done {
    let [name] = words else { return Err(usage()) };
    let request = rename::Cluster { new_name: name.clone(), force_flags: context.force_flags() };
    target_conf::run(context, conf::CLUSTER_RENAME, &request)
}

pub fn rename_node(context: &mut Context, words: &[String]) -> Done {
    let [old, new] = words else { return Err(usage()) };
    let request =
        rename::Node { old_name: old.clone(), new_name: new.clone(), force_flags: context.force_flags() };
    target_conf::run(context, conf::CLUSTER_RENAME_NODE_COROSYNC, &request)
}

fn no_words(words: &[String]) -> Done {
    if words.is_empty() { Ok(()) } else { Err(usage()) }
}
