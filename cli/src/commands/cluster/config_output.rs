//! Formats corosync.conf for `cluster config`: as text, or as the `cluster setup` command that would create it.

use crate::context::Context;
use crate::output::cmd;
use rhapsody_ops::cluster::config::{CorosyncConf, Node};
use rhapsody_ops::options::Options;

pub fn print_text(context: &mut Context, conf: &CorosyncConf) {
    context.line(format!("Cluster Name: {}", conf.cluster_name));
    if let Some(uuid) = &conf.cluster_uuid {
        context.line(format!("Cluster UUID: {uuid}"));
    }
    context.line(format!("Transport: {}", conf.transport.to_lowercase()));
    context.line("Nodes:");
    for node in sorted_nodes(conf) {
        context.line(format!("  {}:", node.name));
        for address in &node.addrs {
            context.line(format!("    Link {} address: {}", address.link, address.addr));
        }
        context.line(format!("    nodeid: {}", node.nodeid));
    }
    if !conf.links_options.is_empty() {
        context.line("Links:");
        for (number, options) in sorted_links(conf) {
            context.line(format!("  Link {number}:"));
            print_options(context, 4, options);
        }
    }
    for (title, options) in [
        ("Transport Options:", &conf.transport_options),
        ("Compression Options:", &conf.compression_options),
        ("Crypto Options:", &conf.crypto_options),
        ("Totem Options:", &conf.totem_options),
        ("Quorum Options:", &conf.quorum_options),
    ] {
        print_section(context, 0, title, options);
    }
    if let Some(device) = &conf.quorum_device {
        context.line(format!("Quorum Device: {}", device.model));
        print_section(context, 2, "Options:", &device.generic_options);
        print_section(context, 2, "Model Options:", &device.model_options);
        print_section(context, 2, "Heuristics:", &device.heuristics_options);
    }
}

/// Prints the title, indented by `indent` columns, with the options below it. Prints nothing without options.
fn print_section(context: &mut Context, indent: usize, title: &str, options: &Options) {
    if !options.is_empty() {
        context.line(format!("{:indent$}{title}", ""));
        print_options(context, indent + 2, options);
    }
}

/// Prints one option on each line, sorted by name.
fn print_options(context: &mut Context, indent: usize, options: &Options) {
    for (name, value) in sorted_options(options) {
        context.line(format!("{:indent$}{name}: {value}", ""));
    }
}

fn sorted_options(options: &Options) -> Vec<(&String, &String)> {
    let mut options: Vec<_> = options.iter().collect();
    options.sort();
    options
}

fn sorted_nodes(conf: &CorosyncConf) -> Vec<&Node> {
    let mut nodes: Vec<_> = conf.nodes.iter().collect();
    nodes.sort_by_key(|node| &node.name);
    nodes
}

fn sorted_links(conf: &CorosyncConf) -> Vec<(&String, &Options)> {
    let mut links: Vec<_> = conf.links_options.iter().collect();
    links.sort_by_key(|(number, _)| *number);
    links
}

/// Returns the `cluster setup` command that would create this configuration.
pub fn setup_command(conf: &CorosyncConf) -> String {
    let mut out = vec![format!("pcs cluster setup {}", cmd::quote(&conf.cluster_name))];
    for node in sorted_nodes(conf) {
        let addresses: String =
            node.addrs.iter().map(|address| format!(" {}", cmd::pair("addr", &address.addr))).collect();
        out.push(format!("  {}{addresses}", cmd::quote(&node.name)));
    }
    out.push("  transport".to_owned());
    out.push(format!("  {}", conf.transport.to_lowercase()));
    push_pairs(&mut out, 6, &conf.transport_options);
    for (_, options) in sorted_links(conf) {
        push_group(&mut out, 4, "link", options);
    }
    push_group(&mut out, 4, "compression", &conf.compression_options);
    push_group(&mut out, 4, "crypto", &conf.crypto_options);
    push_group(&mut out, 2, "totem", &conf.totem_options);
    push_group(&mut out, 2, "quorum", &conf.quorum_options);
    if conf.cluster_uuid.is_none() {
        out.push("  --no-cluster-uuid".to_owned());
    }
    cmd::join_lines(&out)
}

/// Adds the keyword, indented by `indent` columns, with the options below it. Adds nothing without options.
fn push_group(out: &mut Vec<String>, indent: usize, keyword: &str, options: &Options) {
    if !options.is_empty() {
        out.push(format!("{:indent$}{keyword}", ""));
        push_pairs(out, indent + 2, options);
    }
}

fn push_pairs(out: &mut Vec<String>, indent: usize, options: &Options) {
    for (name, value) in sorted_options(options) {
        out.push(format!("{:indent$}{}", "", cmd::pair(name, value)));
    }
}
