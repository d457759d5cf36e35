//! `crm_node`: prints node names, ids, membership and quorum, or removes a node.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::{Store, unexpected};
use rhapsody_api::core::{Member, Request, Response};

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
        return remove(node, &args);
    }
    let mut store = Store::open("crm_node")?;
    if args.has("name") {
        say!("{}", store.local_node()?);
        Ok(Exit::Ok)
    } else if args.has("quorum") {
        print_quorum(&mut store)
    } else if args.has_any(&["cluster-id", "list", "partition", "name-for-id"]) {
        print_membership(&mut store, &args)
    } else {
        Err(Problem::usage(USAGE))
    }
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
fn print_quorum(store: &mut Store) -> Outcome {
    match store.request(Request::Quorum)? {
        Response::Quorum(quorum) => {
            say!("{}", u8::from(quorum.quorate));
            Ok(Exit::Ok)
        }
        other => Err(unexpected(&other)),
    }
}

fn print_membership(store: &mut Store, args: &Args) -> Outcome {
    let local = store.local_node()?;
    let mut members = members(store)?;
    members.sort_by_key(|member| member.id);
    // The options can be combined, because RabbitMQ's agent passes `-l -p`.
    if args.has("list") {
        for member in &members {
            say!("{} {} {}", member.id, member.name, if member.online { "member" } else { "lost" });
        }
    }
    if args.has("partition") {
        let names: Vec<&str> =
            members.iter().filter(|member| member.online).map(|member| member.name.as_str()).collect();
        say!("{} ", names.join(" "));
    }
    if args.has("cluster-id") {
        let Some(member) = members.iter().find(|member| member.name == local) else {
            return Err(Problem::new(Exit::NoHost, format!("no node '{local}'")));
        };
        say!("{}", member.id);
    }
    if let Some(id) = args.value("name-for-id") {
        let Some(member) = members.iter().find(|member| member.id.to_string() == id) else {
            return Err(Problem::new(Exit::NoHost, format!("Node {id} is not known")));
        };
        say!("{}", member.name);
    }
    Ok(Exit::Ok)
}

fn members(store: &mut Store) -> Result<Vec<Member>, Problem> {
    match store.request(Request::Members)? {
        Response::Members { members, .. } => Ok(members),
        other => Err(unexpected(&other)),
    }
}
