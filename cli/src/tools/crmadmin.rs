//! `crmadmin`: prints the DC, the nodes, or the state of a node's controller.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use super::xml::{add, print_xml_result};
use rhapsody_cib::Cib;
use rhapsody_client::ClientError;
use rhapsody_engine::session::Session;
use rhapsody_reports::core::{CoreError, Request};
use rhapsody_status::{Node, NodeKind, Status};

const TOOL: &str = "crmadmin";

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
    if !args.has_any(&["dc_lookup", "nodes", "status", "pacemakerd"]) {
        return Err(Problem::usage(HELP));
    }
    let _timer = super::timeout::start(TOOL, &args);
    let cib = Store::open(TOOL)?.cib()?;
    let status = Status::new(&cib, super::now());
    if args.has("dc_lookup") {
        print_dc(&status, &args, words)
    } else if args.has("nodes") {
        print_nodes(&cib, &status, &args, words)
    } else {
        print_controller_state(&status, &args, words)
    }
}

fn is_xml(args: &Args) -> bool {
    args.value("output-as") == Some("xml")
}

fn dc_name(status: &Status) -> Result<&str, Problem> {
    let dc = status.summary.dc.as_ref().map(|dc| dc.name.as_str());
    dc.ok_or_else(|| Problem::new(Exit::Disconnect, "the cluster has no DC at the moment"))
}

fn print_dc(status: &Status, args: &Args, words: &[String]) -> Outcome {
    let dc = dc_name(status)?;
    if is_xml(args) {
        return print_xml_result(TOOL, words, |doc, root| {
            add(doc, root, "dc", &[("node_name", dc)]);
        });
    }
    if args.has("quiet") {
        say!("{dc}");
    } else {
        say!("Designated Controller is: {dc}");
    }
    Ok(Exit::Ok)
}

fn print_nodes(cib: &Cib, status: &Status, args: &Args, words: &[String]) -> Outcome {
    let nodes = selected_nodes(cib, status, args.value("nodes").unwrap_or("all"));
    if is_xml(args) {
        return print_xml_result(TOOL, words, |doc, root| {
            let list = add(doc, root, "nodes", &[]);
            for (kind, node) in &nodes {
                add(doc, list, "node", &[("type", kind), ("name", &node.name), ("id", &node.id)]);
            }
        });
    }
    if nodes.is_empty() {
        say!("No nodes configured");
    }
    for (kind, Node { name, id, .. }) in nodes {
        if args.has("bash-export") {
            say!("export {name}={id}");
        } else if args.has("quiet") {
            say!("{name}");
        } else {
            say!("{kind} node: {name} ({id})");
        }
    }
    Ok(Exit::Ok)
}

/// Returns the nodes of the comma-separated `kinds`, or of `all` kinds, each with the name of its kind.
fn selected_nodes<'a>(cib: &Cib, status: &'a Status, kinds: &str) -> Vec<(&'static str, &'a Node)> {
    let mut selected = Vec::new();
    for (kind_name, kind) in KINDS {
        if kinds == "all" || kinds.split(',').any(|name| name == kind_name) {
            let nodes = status.nodes.iter().filter(|node| node.kind == kind && !is_bundle_node(cib, node));
            selected.extend(nodes.map(|node| (kind_name, node)));
        }
    }
    selected
}

/// Returns whether `node` is the implicit guest node of a bundle, which no `remote-node` attribute names.
fn is_bundle_node(cib: &Cib, node: &Node) -> bool {
    let names_node = |e| {
        cib.name(e) == "nvpair"
            && cib.attr(e, "name") == Some("remote-node")
            && cib.attr(e, "value") == Some(node.name.as_str())
    };
    node.kind == NodeKind::Guest && !cib.descendants(cib.root()).any(names_node)
}

/// Runs `--status` and `--pacemakerd`: prints the state of the node of `--status`, or else of the DC. The node is not
/// contacted: its state comes from the CIB, and an online node counts as healthy.
fn print_controller_state(status: &Status, args: &Args, words: &[String]) -> Outcome {
    let dc = dc_name(status)?;
    let name = args.value("status").unwrap_or(dc);
    let Some(node) = status.nodes.iter().find(|node| node.name.eq_ignore_ascii_case(name)) else {
        return Err(Problem::new(Exit::NoSuch, format!("there is no node '{name}' in this cluster")));
    };
    if !node.online {
        return Err(Problem::new(Exit::Timeout, format!("'{name}' does not respond")));
    }
    let state = if name == dc { dc_state() } else { "S_NOT_DC" };
    if is_xml(args) {
        return print_xml_result(TOOL, words, |doc, root| {
            let attributes = [("sys", "crmd"), ("state", state), ("node_name", name), ("result", "ok")];
            add(doc, root, "crmd", &attributes);
        });
    }
    if args.has("quiet") {
        say!("{state}");
    } else {
        say!("Controller on {name} in state {state}: ok");
    }
    Ok(Exit::Ok)
}

/// Returns the DC's state: `S_TRANSITION_ENGINE` if the local core has a transition in progress, and `S_IDLE`
/// otherwise. Every error of the request also gives `S_IDLE`, because the CIB may have come from a file, for which no
/// core is running.
fn dc_state() -> &'static str {
    // A wait with a timeout of 0 expires if a transition is in progress.
    match Session::connect(TOOL).and_then(|mut core| core.request(Request::Wait { timeout_ms: 0 })) {
        Err(ClientError::Core(CoreError::Timeout)) => "S_TRANSITION_ENGINE",
        _ => "S_IDLE",
    }
}
