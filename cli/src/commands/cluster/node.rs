//! `cluster node`: adds, removes and renames cluster nodes, remote nodes and guest nodes.

use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups};
use crate::target_conf;
use rhapsody_ops::cluster::{node_guest, node_remote, nodes, rename_cib};
use rhapsody_ops::{conf, table};
use rhapsody_rest as rest;
use rhapsody_rest::cluster::{AddNodes, ClearNode, NewNode};

pub fn add_remote(context: &mut Context, words: &[String]) -> Done {
    let [name, rest @ ..] = words else { return Err(usage()) };
    let (address, rest) = match rest {
        [first, rest @ ..] if !first.contains('=') && first != "op" && first != "meta" => (Some(first), rest),
        _ => (None, rest),
    };
    let groups = Groups::split(rest, &["op", "meta"]);
    let occurrences: Vec<&[String]> = groups.each("op").collect();
    let request = node_remote::Add {
        node_name: name.clone(),
        node_address: address.cloned(),
        operations: grammar::operations(&occurrences)?,
        meta_attributes: grammar::pairs(&groups.flat("meta"))?,
        instance_attributes: grammar::pairs(&groups.head)?,
        use_default_operations: Some(!context.options.has("--no-default-ops")),
        force_flags: context.force_flags(),
    };
    wait::check_option(context)?;
    context.change(table::CLUSTER_NODE_ADD_REMOTE, &request)
}

pub fn remove_remote(context: &mut Context, words: &[String]) -> Done {
    let [node] = words else { return Err(usage()) };
    let request = node_remote::Remove { node_identifier: node.clone(), force_flags: context.force_flags() };
    context.change(table::CLUSTER_NODE_REMOVE_REMOTE, &request)
}

pub fn add_guest(context: &mut Context, words: &[String]) -> Done {
    let [name, resource, options @ ..] = words else { return Err(usage()) };
    let request = node_guest::Add {
        node_name: name.clone(),
        resource_id: resource.clone(),
        options: grammar::pairs(options)?,
        force_flags: context.force_flags(),
    };
    wait::check_option(context)?;
    context.change(table::CLUSTER_NODE_ADD_GUEST, &request)
}

pub fn remove_guest(context: &mut Context, words: &[String]) -> Done {
    let [node] = words else { return Err(usage()) };
    let request = node_guest::Remove { node_identifier: node.clone(), force_flags: context.force_flags() };
    wait::check_option(context)?;
    context.change(table::CLUSTER_NODE_REMOVE_GUEST, &request)
}

/// Adds a cluster node. A dry run shows only the change of corosync.conf.
pub fn add(context: &mut Context, words: &[String]) -> Done {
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
                let text = format!(
                    "invalid node option '{option}', allowed options are: 'addr', 'device', 'watchdog'"
                );
                return Err(Failure::Message(text));
            }
        }
    }
    if context.options.has("--wait") && !context.options.has("--start") {
        return Err(Failure::message("Cannot specify '--wait' without specifying '--start'"));
    }
    let force_flags = context.force_flags();
    if context.options.has("--dry-run") {
        return target_conf::run(
            context,
            conf::CLUSTER_NODE_ADD,
            &nodes::Add { nodes: vec![node.member()], force_flags },
        );
    }
    let request = AddNodes {
        nodes: vec![node],
        wait: context.wait()?,
        start: context.options.has("--start"),
        enable: context.options.has("--enable"),
        no_watchdog_validation: context.options.has("--no-watchdog-validation"),
        force_flags,
    };
    context.run(rest::CLUSTER_ADD_NODES, &request)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let request = nodes::Remove { node_list: words.to_vec(), force_flags: context.force_flags() };
    if context.options.has("--dry-run") {
        return target_conf::run(context, conf::CLUSTER_NODE_REMOVE, &request);
    }
    context.run(rest::CLUSTER_REMOVE_NODES, &request)
}

pub fn clear(context: &mut Context, words: &[String]) -> Done {
    let [node] = words else { return Err(usage()) };
    let request = ClearNode {
        node_name: node.clone(),
        allow_clear_cluster_node: context.options.force(),
        ..ClearNode::default()
    };
    context.run(rest::CLUSTER_NODE_CLEAR, &request)
}

pub fn rename_cib(context: &mut Context, words: &[String]) -> Done {
    let [old, new] = words else { return Err(usage()) };
    let request = rename_cib::Request {
        old_name: old.clone(),
        new_name: new.clone(),
        force_flags: context.force_flags(),
    };
    context.change(table::CLUSTER_RENAME_NODE_CIB, &request)
}
