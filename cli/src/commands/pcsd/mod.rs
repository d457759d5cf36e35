//! `pcsd`: the table of the commands that manage rhapsody-pcsd, and `pcsd status`.

mod certificate;
mod tokens;

pub use tokens::read_token;

use super::{Acts, Need, Noun, Verb};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::hosts::PcsdStatus;

/// The exit code of `pcsd status` if any node is not online, as automation expects.
const NOT_ALL_ONLINE: u8 = 2;

pub const NOUN: Noun = Noun {
    name: "pcsd",
    verbs: &[
        Verb::new("status", Acts::Cluster, &["--json"], status).needs(Need::View),
        Verb::new("certkey", Acts::Node, &["--force"], certificate::certkey),
        Verb::new("sync-certificates", Acts::Node, &["--skip-offline"], certificate::sync),
        Verb::new("deauth", Acts::Node, &[], tokens::deauth),
        Verb::new("accept_token", Acts::Node, &[], tokens::accept_token),
    ],
};

/// Prints the state of pcsd on each node. `status pcsd` and `cluster pcsd-status` run it too.
pub fn status(context: &mut Context, words: &[String]) -> Done {
    let nodes = context.run(requests::PCSD_STATUS, &PcsdStatus { nodes: words.to_vec() })?;
    if context.wants_json() {
        context.json(&nodes)?;
    } else {
        nodes.iter().for_each(|(node, state)| context.line(format!("{node}: {state}")));
    }
    if nodes.values().all(|state| state == "Online") { Ok(()) } else { Err(Failure::Code(NOT_ALL_ONLINE)) }
}
