//! `cluster destroy`: stops the cluster and removes its configuration, after a confirmation.

use crate::Done;
use crate::commands::{confirm, usage};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_rest as rest;
use rhapsody_rest::cluster::Where;
use std::io::IsTerminal;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let all = context.options.has("--all");
    let scope = match (&context.remote, all) {
        (Some(remote), true) => format!("all nodes of the cluster of {}", remote.list()),
        (Some(remote), false) => remote.list().to_owned(),
        (None, true) => "all nodes".to_owned(),
        (None, false) => "the local node".to_owned(),
    };
    let is_confirmed = context.options.force() || context.options.has("--yes");
    // Like pcs, ask only on a terminal, so that scripts need no `--yes`.
    if !is_confirmed && std::io::stdin().is_terminal() {
        let warning = format!(
            "WARNING: the cluster will be stopped on {scope} \
             and its configuration removed permanently."
        );
        if !confirm::prompt(&warning)? {
            return Err(Failure::message("destroy was not confirmed, nothing was changed"));
        }
    }
    context.run(rest::CLUSTER_DESTROY, &Where { all, ..Where::default() })
}
