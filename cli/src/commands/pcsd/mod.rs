//! `pcsd`: the table of the commands that manage rhapsody-pcsd, and `pcsd status`.

mod certificate;
mod tokens;

pub use tokens::read_token;

use super::{Acts, Noun, Verb};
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
        Verb { words: "status", acts: Acts::Cluster, options: &["--json"], run: status },
        Verb { words: "certkey", acts: Acts::Node, options: &["--force"], run: certificate::certkey },
        Verb {
            words: "sync-certificates",
            acts: Acts::Node,
            options: &["--skip-offline"],
            run: certificate::sync,
        },
        Verb { words: "deauth", acts: Acts::Node, options: &[], run: tokens::deauth },
        Verb { words: "accept_token", acts: Acts::Node, options: &[], run: tokens::accept_token },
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
