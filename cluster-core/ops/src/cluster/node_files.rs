//! What a remote or guest node needs besides its place in the CIB, and who has to do it.

use crate::work::Work;
use rhapsody_api::{Report, messages};

const FILES: &[&str] = &["pacemaker authkey"];

/// Names in corosync.conf are only known in a live cluster.
pub(super) fn tell_conflicts_unchecked(work: &mut Work<'_>) {
    if !work.env.live {
        work.report(Report::info(messages::corosync_node_conflict_check_skipped()));
    }
}

pub(super) fn tell_added(work: &mut Work<'_>, node: &str) {
    const ACTIONS: &[&str] = &["pacemaker_remote enable", "pacemaker_remote start"];
    let live = work.env.live;
    work.report(Report::info(messages::files_distribution_skipped(FILES, &[node], live)));
    work.report(Report::info(messages::service_commands_on_nodes_skipped(ACTIONS, &[node], live)));
}

pub(super) fn tell_removed(work: &mut Work<'_>, nodes: &[String]) {
    const ACTIONS: &[&str] = &["pacemaker_remote disable", "pacemaker_remote stop"];
    let live = work.env.live;
    work.report(Report::info(messages::service_commands_on_nodes_skipped(ACTIONS, nodes, live)));
    work.report(Report::info(messages::files_remove_from_nodes_skipped(FILES, nodes, live)));
    if !live {
        work.warning(messages::node_remove_in_pacemaker_skipped_not_live(nodes));
    }
}
