//! The checks of names and addresses that remote and guest nodes share.

use super::node_guest::guests;
use super::node_remote::remotes;
use crate::node::guest_name;
use crate::nvset;
use crate::resource::tree;
use crate::work::{NodeNames, Work};
use rhapsody_reports::{Report, messages};
use rhapsody_xml::Element;

/// Returns the given address. Without one, reports that the node's name is used, and returns that.
pub(super) fn address_or_name(work: &mut Work<'_>, name: &str, given: Option<&str>) -> String {
    if let Some(address) = given {
        return address.to_owned();
    }
    work.report(Report::info(messages::using_default_address_for_host(name, name)));
    name.to_owned()
}

/// Whether a remote, guest or cluster node has this name.
pub(super) fn is_name_taken(work: &Work<'_>, name: &str) -> bool {
    let doc = &work.cib;
    remotes(doc).into_iter().any(|remote| tree::id(doc, remote) == name)
        || guests(doc).into_iter().any(|guest| guest_name(doc, guest) == Some(name))
        || cluster_nodes(work).iter().any(|node| node.name == name)
}

/// Whether a remote, guest or cluster node has this address. A remote or guest node without one uses its name.
pub(super) fn is_address_taken(work: &Work<'_>, address: &str) -> bool {
    let doc = &work.cib;
    let remote_address = |remote: Element| {
        nvset::value(doc, remote, "instance_attributes", "server")
            .unwrap_or_else(|| doc.attr(remote, "id").unwrap_or_default())
    };
    let guest_address = |guest: Element| {
        nvset::value(doc, guest, "meta_attributes", "remote-addr").or_else(|| guest_name(doc, guest))
    };
    remotes(doc).into_iter().any(|remote| remote_address(remote) == address)
        || guests(doc).into_iter().any(|guest| guest_address(guest) == Some(address))
        || cluster_nodes(work).iter().flat_map(|node| &node.addresses).any(|used| used == address)
}

/// The nodes of corosync.conf. They do not apply to a CIB in a file.
fn cluster_nodes<'a>(work: &'a Work<'_>) -> &'a [NodeNames] {
    if work.env.live { work.env.nodes.as_slice() } else { &[] }
}

/// Returns a report unless `identifier` matched exactly one node of this `kind`, "remote" or "guest". `resource_ids`
/// are the resources of the matching nodes. With `force`, several matches are only a warning.
pub(super) fn match_count_problem(
    identifier: &str,
    kind: &str,
    resource_ids: &[String],
    force: bool,
) -> Option<Report> {
    match resource_ids.len() {
        0 => Some(Report::error(messages::node_not_found_of_kind(identifier, kind))),
        1 => None,
        _ => {
            let message = messages::multiple_results_found("resource", identifier, resource_ids);
            Some(Report::unless_forced(force, message))
        }
    }
}
