//! `cluster node add`, `remove` and `clear`: change the set of cluster nodes.

use super::lifecycle::check_wait_has_start;
use crate::Done;
use crate::commands::host::forward;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::target::conf_file;
use rhapsody_ops::cluster::nodes;
use rhapsody_ops::conf;
use rhapsody_requests as requests;
use rhapsody_requests::cluster::{AddNodes, ClearNode, NewNode};

/// Adds a cluster node. A dry run shows only the change of corosync.conf.
pub fn add(context: &mut Context, words: &[String]) -> Done {
    let node = parse_node(words)?;
    check_wait_has_start(context)?;
    let force_flags = context.force_flags();
    if context.options.has("--dry-run") {
        let request = nodes::Add { nodes: vec![node.member()], force_flags };
        return conf_file::run(context, conf::CLUSTER_NODE_ADD, &request);
    }
    let name = node.name.clone();
    let request = AddNodes {
        nodes: vec![node],
        wait: context.wait()?,
        start: context.options.has("--start"),
        enable: context.options.has("--enable"),
        no_watchdog_validation: context.options.has("--no-watchdog-validation"),
        force_flags,
    };
    forward::for_addition(context, &name)?;
    context.run(requests::CLUSTER_ADD_NODES, &request)?;
    // The host that has just added the node shares its context, even if it cannot confirm the node yet.
    let adder = context.remote.as_ref().and_then(|remote| remote.chosen()).map(|host| host.name());
    let hosts: Vec<&str> = [name.as_str()].into_iter().chain(adder.as_deref()).collect();
    crate::client::contexts::accept(&hosts);
    Ok(())
}

/// Parses `NAME [addr=ADDRESS]... [device=PATH]... [watchdog=PATH]`.
pub(super) fn parse_node(words: &[String]) -> Result<NewNode, Failure> {
    let [name, options @ ..] = words else { return Err(usage()) };
    let mut node = NewNode { name: name.clone(), ..NewNode::default() };
    for option in options {
        match option.split_once('=') {
            Some(("addr", address)) => node.addrs.get_or_insert_default().push(address.to_owned()),
            Some(("device", path)) => node.devices.get_or_insert_default().push(path.to_owned()),
            Some(("watchdog", _)) if node.watchdog.is_some() => {
                return Err(Failure::message("A node has only one watchdog"));
            }
            Some(("watchdog", path)) => node.watchdog = Some(path.to_owned()),
            _ => {
                return Err(Failure::Message(format!(
                    "invalid node option '{option}', allowed options are: 'addr', 'device', 'watchdog'"
                )));
            }
        }
    }
    Ok(node)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let request = nodes::Remove { node_list: words.to_vec(), force_flags: context.force_flags() };
    if context.options.has("--dry-run") {
        return conf_file::run(context, conf::CLUSTER_NODE_REMOVE, &request);
    }
    context.run(requests::CLUSTER_REMOVE_NODES, &request)
}

pub fn clear(context: &mut Context, words: &[String]) -> Done {
    let [node] = words else { return Err(usage()) };
    let request = ClearNode {
        node_name: node.clone(),
        allow_clear_cluster_node: context.options.force(),
        ..ClearNode::default()
    };
    context.run(requests::CLUSTER_NODE_CLEAR, &request)
}
