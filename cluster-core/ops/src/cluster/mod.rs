//! `cluster`: operations on corosync.conf, on the CIB as a whole, and on remote and guest nodes.

pub mod cib_push;
pub mod cib_upgrade;
pub mod config;
pub mod config_replace;
pub mod config_update;
pub mod link;
mod link_check;
mod node_files;
pub mod node_forget;
pub mod node_guest;
pub mod node_remote;
pub mod nodes;
pub mod rename;
pub mod rename_cib;
pub mod setup;
mod setup_links;
mod setup_nodes;
pub mod uuid;

use crate::nvset;
use crate::resource::tree;
use crate::work::Work;
use rhapsody_api::{Report, messages};

/// Returns the given address. Without one, reports that the node's name is used, and returns that.
fn address_or_name(work: &mut Work<'_>, name: &str, given: Option<&str>) -> String {
    if let Some(address) = given {
        return address.to_owned();
    }
    work.report(Report::info(messages::using_default_address_for_host(name, name)));
    name.to_owned()
}

/// The names of remote and guest nodes, and in a live cluster those of the cluster nodes.
fn node_names(work: &Work<'_>) -> Vec<String> {
    let doc = &work.cib;
    let remotes = node_remote::remotes(work).into_iter().map(|remote| tree::id(doc, remote));
    let guests = node_guest::guests(work).into_iter();
    let guests = guests.filter_map(|guest| nvset::value(doc, guest, "meta_attributes", "remote-node"));
    let members = if work.env.live { work.env.nodes.as_slice() } else { &[] };
    remotes.chain(guests.map(str::to_owned)).chain(members.iter().map(|node| node.name.clone())).collect()
}

/// The addresses of the nodes in `node_names`. A remote or guest node without an address uses its name.
fn node_addresses(work: &Work<'_>) -> Vec<String> {
    let doc = &work.cib;
    let value = |element, kind, name| nvset::value(doc, element, kind, name).map(str::to_owned);
    let remotes = node_remote::remotes(work).into_iter().map(|remote| {
        value(remote, "instance_attributes", "server").unwrap_or_else(|| tree::id(doc, remote))
    });
    let guests = node_guest::guests(work).into_iter().filter_map(|guest| {
        value(guest, "meta_attributes", "remote-addr")
            .or_else(|| value(guest, "meta_attributes", "remote-node"))
    });
    let members = if work.env.live { work.env.nodes.as_slice() } else { &[] };
    remotes.chain(guests).chain(members.iter().flat_map(|node| node.addresses.clone())).collect()
}

/// Returns a report unless `identifier` matched exactly one remote or guest node. `found` has the ids of the matching
/// resources. With `force`, several matches are only a warning.
fn none_or_many(identifier: &str, kind: &str, found: &[String], force: bool) -> Option<Report> {
    match found {
        [] => Some(Report::error(messages::node_not_found_of_kind(identifier, kind))),
        [_] => None,
        many => {
            Some(Report::unless_forced(force, messages::multiple_results_found("resource", identifier, many)))
        }
    }
}
