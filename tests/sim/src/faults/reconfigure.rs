//! The basic fault in which an administrator changes corosync.conf, but not on every machine.

use crate::machine::node_id;
use crate::tally::Fault;
use crate::world::{World, corosync_conf};

/// The token alternates between these two values.
const SHORT_TOKEN_MS: u64 = 300;
const LONG_TOKEN_MS: u64 = 1000;
/// The probability that the change is of the token rather than of votes. With `two_node` it always is.
const CHANGES_TOKEN_PERCENT: u64 = 40;
/// The probability that a running machine receives the new file.
const RECEIVES_FILE_PERCENT: u64 = 80;

/// Changes the token, or the votes of machine `voter`, and asks machine `requester` to reload the file. Machines that
/// are off, and some others at random, keep their old file.
pub(super) fn change_corosync_conf(world: &mut World, requester: usize, voter: usize) {
    world.tally.count(Fault::Reconfigured);
    let mut corosync = world.newest_corosync_conf().clone();
    corosync_conf::raise_version(&mut corosync);
    if corosync.quorum.two_node || world.draws_now().percent(CHANGES_TOKEN_PERCENT) {
        corosync.token_ms = if corosync.token_ms == SHORT_TOKEN_MS { LONG_TOKEN_MS } else { SHORT_TOKEN_MS };
    } else {
        // Change only one vote, so that the old and the new majority always share a node.
        let Some(peer) = corosync.nodes.iter_mut().find(|peer| peer.id == node_id(voter)) else { return };
        peer.votes = if peer.votes == 1 { 2 } else { 1 };
    }
    world.plan.token_ms = corosync.token_ms;
    world.checks.reconfigured(world.now, corosync.token_ms);
    for m in 0..world.machines.len() {
        let receives_file = world.machines[m].powered && world.draws_now().percent(RECEIVES_FILE_PERCENT);
        if receives_file && corosync_conf::lists(&corosync, node_id(m)) {
            world.machines[m].corosync = corosync.clone();
        }
    }
    world.log_line(requester, || format!("{}: {:?} {:?}", corosync.text, corosync.token_ms, corosync.nodes));
    world.reload(requester, corosync);
}
