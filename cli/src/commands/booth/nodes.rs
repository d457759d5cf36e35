//! `booth config NODE`, `booth pull`, `booth sync`: booth's files on the nodes of the cluster.

use super::instance;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::files::{BoothOf, BoothSync};

/// Returns the configuration of a node, by default of the one that answers.
pub fn config_text(context: &mut Context, node: Option<String>) -> Result<String, Failure> {
    let node = node.map_or_else(|| crate::commands::node::local_name(context), Ok)?;
    let request = BoothOf { node, instance_name: instance::name(context)? };
    let text = context.run(requests::BOOTH_CONFIG_OF, &request)?;
    text.ok_or_else(|| Failure::message("the response is not a booth configuration"))
}

pub fn pull(context: &mut Context, words: &[String]) -> Done {
    let [node] = words else { return Err(usage()) };
    let request = BoothOf { node: node.clone(), instance_name: instance::name(context)? };
    eprintln!("Fetching booth config from node '{node}'...");
    context.run(requests::BOOTH_PULL, &request)
}

pub fn sync(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let request = BoothSync { instance_name: instance::name(context)?, force_flags: context.force_flags() };
    eprintln!("Sending booth configuration to cluster nodes...");
    context.run(requests::BOOTH_SYNC, &request)
}
