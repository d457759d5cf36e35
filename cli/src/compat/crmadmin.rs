//! `crmadmin`: prints the DC, the nodes, or the state of a node's controller.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use super::xml::{add, print_xml_result};
use rhapsody_api::core::{CoreError, Request};
use rhapsody_client::ClientError;
use rhapsody_engine::session::Session;
use rhapsody_status::{Node, NodeKind, Status};

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('D', "dc_lookup", Arg::No),
    ('N', "nodes", Arg::Maybe),
    ('S', "status", Arg::Maybe),
    ('P', "pacemakerd", Arg::No),
    ('B', "bash-export", Arg::No),
    ('t', "timeout", Arg::Yes),
    ('i', "ipc-name", Arg::Yes),
    ('q', "quiet", Arg::No),
    ('V', "verbose", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

const HELP: &str = "Usage: crmadmin -D | -S [NODE] | -N [cluster,guest,remote] [-B]  [-q]";

/// The kinds of nodes, in the order in which they are listed.
const KINDS: [(&str, NodeKind); 3] =
    [("cluster", NodeKind::Member), ("guest", NodeKind::Guest), ("remote", NodeKind::Remote)];

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let is_xml = args.value("output-as") == Some("xml");
    let quiet = args.has("quiet");
    let commands = ["dc_lookup", "nodes", "status", "pacemakerd"];
    let Some(command) = commands.into_iter().find(|name| args.has(name)) else {
        return Err(Problem::usage(HELP));
    };
    let cib = Store::open("crmadmin")?.cib()?;
    let status = Status::new(&cib, super::now());
    let dc = status.summary.dc.as_ref().map(|dc| dc.name.as_str());
    if command == "nodes" {
        let kinds: Vec<&str> = args
            .value("nodes")
            .filter(|list| *list != "all")
            .unwrap_or("cluster,guest,remote")
            .split(',')
            .collect();
        // List only nodes that the configuration names, which excludes the implicit guest nodes of bundles.
        let is_named = |node: &&Node| {
            let names = |e| {
                cib.name(e) == "nvpair"
                    && cib.attr(e, "name") == Some("remote-node")
                    && cib.attr(e, "value") == Some(&node.name)
            };
            node.kind != NodeKind::Guest || cib.descendants(cib.root()).any(names)
        };
        let of_kind = |(word, kind): (&'static str, NodeKind)| {
            let nodes = status.nodes.iter().filter(is_named).filter(move |node| node.kind == kind);
            nodes.map(move |node| (word, node.name.as_str(), node.id.as_str()))
        };
        let listed: Vec<_> =
            KINDS.into_iter().filter(|(word, _)| kinds.contains(word)).flat_map(of_kind).collect();
        if is_xml {
            return print_xml_result("crmadmin", words, |doc, root| {
                let nodes = add(doc, root, "nodes", &[]);
                for (kind, name, id) in &listed {
                    add(doc, nodes, "node", &[("type", kind), ("name", name), ("id", id)]);
                }
            });
        }
        if listed.is_empty() {
            say!("No nodes configured");
        }
        for (kind, name, id) in listed {
            if args.has("bash-export") {
                say!("export {name}={id}");
            } else if quiet {
                say!("{name}");
            } else {
                say!("{kind} node: {name} ({id})");
            }
        }
        return Ok(Exit::Ok);
    }
    let Some(dc) = dc else {
        return Err(Problem::new(Exit::Disconnect, "the cluster has no DC at the moment"));
    };
    if command == "dc_lookup" {
        if is_xml {
            return print_xml_result("crmadmin", words, |doc, root| {
                add(doc, root, "dc", &[("node_name", dc)]);
            });
        }
        match quiet {
            true => say!("{dc}"),
            false => say!("Designated Controller is: {dc}"),
        }
        return Ok(Exit::Ok);
    }
    // The node is not contacted. Its state comes from the CIB, and an online node counts as healthy.
    let node = args.value("status").unwrap_or(dc);
    let Some(member) = status.nodes.iter().find(|member| member.name == node) else {
        return Err(Problem::new(Exit::NoSuch, format!("there is no node '{node}' in this cluster")));
    };
    if !member.online {
        return Err(Problem::new(Exit::Timeout, format!("'{node}' does not answer")));
    }
    let state = if node == dc { dc_state() } else { "S_NOT_DC" };
    if is_xml {
        return print_xml_result("crmadmin", words, |doc, root| {
            let values = [("sys", "crmd"), ("state", state), ("node_name", node), ("result", "ok")];
            add(doc, root, "crmd", &values);
        });
    }
    match quiet {
        true => say!("{state}"),
        false => say!("Controller on {node} in state {state}: ok"),
    }
    Ok(Exit::Ok)
}

/// Returns the DC's state. Scripts wait for `S_IDLE`, which is also the result if no core is running, as with a file.
fn dc_state() -> &'static str {
    match Session::connect("crmadmin").and_then(|mut core| core.request(Request::Wait { timeout_ms: 0 })) {
        Err(ClientError::Core(CoreError::Timeout)) => "S_TRANSITION_ENGINE",
        _ => "S_IDLE",
    }
}
