//! `cluster destroy`: stops the cluster and removes its configuration, after a confirmation.

use crate::Done;
use crate::client::contexts;
use crate::commands::{confirm, usage};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::cluster::Where;
use std::io::IsTerminal;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let all = context.options.has("--all");
    // The variable may be left over from work on another cluster, and neither the line nor `--yes` shows that.
    if let Some(remote) = context.remote.as_ref().filter(|remote| remote.is_from_variable()) {
        let (variable, hosts) = (remote.source(), remote.list().escape_debug());
        return Err(Failure::Message(format!(
            "{variable} is set to '{hosts}', so this could destroy another cluster than you mean, and nothing was \
             changed. To destroy the cluster of those hosts, name them with --host. To destroy that of this machine, \
             unset {variable}"
        )));
    }
    let chosen = match &context.remote {
        Some(remote) => remote.allow_change().and_then(|()| remote.stored_choice())?,
        None => None,
    };
    let scope = match (&chosen, &context.remote, all) {
        (Some(chosen), ..) => format!(
            "all nodes ({}) of the cluster of {}",
            Vec::from_iter(chosen.cluster.nodes.iter().map(|node| node.escape_debug().to_string()))
                .join(", "),
            chosen.hosts.join(",")
        ),
        (None, Some(remote), true) => format!("all nodes of the cluster of {}", remote.list()),
        (None, Some(remote), false) => remote.list().to_owned(),
        (None, None, true) => "all nodes".to_owned(),
        (None, None, false) => "the local node".to_owned(),
    };
    let has_terminal = std::io::stdin().is_terminal();
    if let Some(chosen) = chosen.as_ref().filter(|_| !has_terminal) {
        return Err(Failure::Message(format!(
            "the stored choice destroys no cluster without a question, and there is no terminal, so nothing was \
             changed. To destroy the cluster '{}' ({}), type:\n  {}",
            chosen.name.escape_debug(),
            chosen.hosts.join(","),
            contexts::typed_line_with(chosen),
        )));
    }
    // Like pcs, ask only on a terminal, so that scripts need no `--yes`. An option cannot confirm the stored choice,
    // because the line does not say which cluster that is.
    if has_terminal && (chosen.is_some() || !confirm::is_forced(context)) {
        let warning = format!(
            "WARNING: the cluster will be stopped on {scope} \
             and its configuration removed permanently."
        );
        if !confirm::prompt(&warning)? {
            return Err(Failure::message("destroy was not confirmed, nothing was changed"));
        }
    }
    context.run(requests::CLUSTER_DESTROY, &Where { all, ..Where::default() })
}
