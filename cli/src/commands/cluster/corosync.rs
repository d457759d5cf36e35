//! `cluster corosync`: prints the corosync.conf of this node or of another one.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::files::ConfOf;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let text = match words {
        [] => context.run(rest::CLUSTER_GET_COROSYNC_CONF, &Nothing {})?,
        [node] => context.run(rest::CLUSTER_COROSYNC, &ConfOf { node: Some(node.clone()) })?,
        _ => return Err(usage()),
    };
    context.line(text.trim_end());
    Ok(())
}
