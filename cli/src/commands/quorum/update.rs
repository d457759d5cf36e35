//! `quorum update`: changes the quorum options in corosync.conf.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::grammar;
use crate::target::conf_file;
use rhapsody_ops::conf;
use rhapsody_ops::quorum::update::Request;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let request = Request { quorum_options: grammar::pairs(words)? };
    conf_file::run(context, conf::QUORUM_UPDATE, &request)
}
