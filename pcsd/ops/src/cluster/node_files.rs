//! Reports the steps that users must take manually for a remote or guest node: its key file and its service.

use crate::work::Work;
use rhapsody_reports::{Report, messages};

const FILES: &[&str] = &["pacemaker authkey"];

/// Reports that conflicts with corosync.conf cannot be checked without a live cluster.
pub(super) fn report_conflicts_unchecked(work: &mut Work<'_>) {
    if !work.env.live {
        work.report(Report::info(messages::corosync_node_conflict_check_skipped()));
    }
}

/// Tells the user to copy the key to the node, and to enable and start `pacemaker_remote` there.
pub(super) fn report_setup_steps(work: &mut Work<'_>, node: &str) {
    const ACTIONS: &[&str] = &["pacemaker_remote enable", "pacemaker_remote start"];
    let live = work.env.live;
    work.report(Report::info(messages::files_distribution_skipped(FILES, &[node], live)));
    work.report(Report::info(messages::service_commands_on_nodes_skipped(ACTIONS, &[node], live)));
}

/// Tells the user to stop and disable `pacemaker_remote` on the nodes, and to delete the key there.
pub(super) fn report_removal_steps(work: &mut Work<'_>, nodes: &[String]) {
    const ACTIONS: &[&str] = &["pacemaker_remote disable", "pacemaker_remote stop"];
    let live = work.env.live;
    work.report(Report::info(messages::service_commands_on_nodes_skipped(ACTIONS, nodes, live)));
    work.report(Report::info(messages::files_remove_from_nodes_skipped(FILES, nodes, live)));
    if !live {
        work.warning(messages::node_remove_in_pacemaker_skipped_not_live(nodes));
    }
}
