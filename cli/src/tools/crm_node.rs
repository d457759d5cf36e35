//! `crm_node`: prints node names, ids, membership and quorum, or removes a node.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::printer::Printer;
use super::store::{Store, unexpected};
use super::xml::{self, add};
use rhapsody_reports::core::{Member, Request, Response};

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('i', "cluster-id", Arg::No),
    ('l', "list", Arg::No),
    ('n', "name", Arg::No),
    ('p', "partition", Arg::No),
    ('q', "quorum", Arg::No),
    ('N', "name-for-id", Arg::Yes),
    ('R', "remove", Arg::Yes),
    ('f', "force", Arg::No),
    ('V', "verbose", Arg::No),
    ('Q', "quiet", Arg::No),
    ('h', "help", Arg::No),
    ('$', "version", Arg::No),
];

const USAGE: &str = "Usage: crm_node -n | -i | -l | -p | -q | -N ID | -R NODE --force";

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{USAGE}");
        return Ok(Exit::Ok);
    }
    if let Some(node) = args.value("remove") {
        return remove(node, &args).and_then(|_| xml::print_success("crm_node", words));
    }
    let mut store = Store::open("crm_node")?;
    // XML also has the id, which only the membership knows.
    if args.has("name") && !xml::is_requested(words) {
        say!("{}", store.local_node()?);
        return Ok(Exit::Ok);
    }
    let mut printer = Printer::new("crm_node", words, &args);
    let outcome = if args.has("quorum") {
        print_quorum(&mut store, &mut printer)
    } else if args.has_any(&["name", "cluster-id", "list", "partition", "name-for-id"]) {
        print_membership(&mut store, &args, &mut printer)
    } else {
        Err(Problem::usage(USAGE))
    };
    printer.finish(outcome)
}

fn remove(node: &str, args: &Args) -> Outcome {
    if !args.has("force") {
        return Err(Problem::usage("Removing a node cannot be undone. Add --force to do it anyway."));
    }
    // `cluster node clear` refuses a node that is still in corosync.conf, and prints its own errors.
    let exit_code = crate::run(["cluster", "node", "clear", node].map(str::to_owned).to_vec());
    if exit_code == 0 { Ok(Exit::Ok) } else { Err(Problem::new(Exit::Error, "")) }
}

/// Prints 1 if this partition has quorum, and 0 otherwise.
fn print_quorum(store: &mut Store, printer: &mut Printer) -> Outcome {
    match store.request(Request::Quorum)? {
        Response::Quorum(quorum) => {
            printer.element("cluster-info", &u8::from(quorum.quorate).to_string(), |doc, info| {
                doc.set_attr(info, "quorum", &quorum.quorate.to_string());
            });
            Ok(Exit::Ok)
        }
        other => Err(unexpected(&other)),
    }
}

fn print_membership(store: &mut Store, args: &Args, printer: &mut Printer) -> Outcome {
    let local = store.local_node()?;
    let mut members = members(store)?;
    members.sort_by_key(|member| member.id);
    // The options can be combined, because RabbitMQ's agent passes `-l -p`.
    if args.has("list") {
        let lines = members.iter().map(|member| format!("{} {} {}", member.id, member.name, state(member)));
        print_nodes(printer, &Vec::from_iter(lines).join("\n"), members.iter());
    }
    if args.has("partition") {
        let online = members.iter().filter(|member| member.online);
        let names: Vec<&str> = online.clone().map(|member| member.name.as_str()).collect();
        print_nodes(printer, &format!("{} ", names.join(" ")), online);
    }
    if args.has_any(&["cluster-id", "name"]) {
        let Some(member) = members.iter().find(|member| member.name == local) else {
            return Err(Problem::new(Exit::NoHost, format!("no node '{local}'")));
        };
        print_node(printer, &member.id.to_string(), member);
    }
    if let Some(id) = args.value("name-for-id") {
        let Some(member) = members.iter().find(|member| member.id.to_string() == id) else {
            return Err(Problem::new(Exit::NoHost, format!("Node {id} is not known")));
        };
        print_node(printer, &member.name, member);
    }
    Ok(Exit::Ok)
}

fn state(member: &Member) -> &'static str {
    if member.online { "member" } else { "lost" }
}

fn print_node(printer: &mut Printer, text: &str, member: &Member) {
    printer.element("node-info", text, |doc, info| {
        doc.set_attr(info, "nodeid", &member.id.to_string());
        doc.set_attr(info, "uname", &member.name);
    });
}

fn print_nodes<'a>(printer: &mut Printer, text: &str, members: impl Iterator<Item = &'a Member>) {
    printer.element("nodes", text, |doc, list| {
        for member in members {
            add(
                doc,
                list,
                "node",
                &[("id", &member.id.to_string()), ("name", &member.name), ("state", state(member))],
            );
        }
    });
}

fn members(store: &mut Store) -> Result<Vec<Member>, Problem> {
    match store.request(Request::Members)? {
        Response::Members { members, .. } => Ok(members),
        other => Err(unexpected(&other)),
    }
}
