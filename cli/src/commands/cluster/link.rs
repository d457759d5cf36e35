//! `cluster link`: adds, removes and updates the links between the nodes.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use crate::target::conf_file;
use rhapsody_ops::cluster::link;
use rhapsody_ops::conf;

pub fn add(context: &mut Context, words: &[String]) -> Done {
    let Link { addresses, options } = parse_link(words)?;
    if addresses.is_empty() {
        return Err(usage());
    }
    let request =
        link::Add { node_addr_map: addresses, link_options: options, force_flags: context.force_flags() };
    conf_file::run(context, conf::CLUSTER_LINK_ADD, &request)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let request = link::Remove { linknumber_list: words.to_vec() };
    conf_file::run(context, conf::CLUSTER_LINK_REMOVE, &request)
}

pub fn update(context: &mut Context, words: &[String]) -> Done {
    let [number, words @ ..] = words else { return Err(usage()) };
    let Link { addresses, options } = parse_link(words)?;
    if addresses.is_empty() && options.is_empty() {
        return Err(usage());
    }
    let request = link::Update {
        linknumber: number.clone(),
        node_addr_map: addresses,
        link_options: options,
        force_flags: context.force_flags(),
    };
    conf_file::run(context, conf::CLUSTER_LINK_UPDATE, &request)
}

struct Link {
    /// The address of each node on the link, by the node's name.
    addresses: Pairs,
    options: Pairs,
}

/// Parses `<node>=<address>... [options <name>=<value>...]`.
fn parse_link(words: &[String]) -> Result<Link, Failure> {
    let groups = Groups::split(words, &["options"]);
    Ok(Link { addresses: grammar::pairs(&groups.head)?, options: grammar::pairs(&groups.flat("options"))? })
}
