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

pub fn run(words: &[String]) -> Outcome {
    const USAGE: &str = "Usage: crm_node -n | -i | -l | -p | -q | -N ID | -R NODE --force";
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{USAGE}");
        return Ok(Exit::Ok);
    }
    if let Some(node) = args.value("remove") {
        if !args.has("force") {
            let text = "Removing a node cannot be undone. Add --force to do it anyway.";
            return Err(Problem::usage(text));
        }
        // `cluster node clear` refuses a node that is still in corosync.conf.
        let exit_code = crate::run(["cluster", "node", "clear", node].map(str::to_owned).to_vec());
        return if exit_code == 0 { Ok(Exit::Ok) } else { Err(Problem::new(Exit::Error, "")) };
    }
    // When an agent calls this, the name comes from its environment.
    if args.has("name") {
        say!("{}", Store::open("crm_node")?.local_node()?);
        return Ok(Exit::Ok);
    }
    let mut store = Store::open("crm_node")?;
    if args.has("quorum") {
        return match store.request(Request::Quorum)? {
            Response::Quorum(quorum) => {
                say!("{}", u8::from(quorum.quorate));
                Ok(Exit::Ok)
            }
            other => Err(unexpected(&other)),
        };
    }
    if !["cluster-id", "list", "partition", "name-for-id"].iter().any(|name| args.has(name)) {
        return Err(Problem::usage(USAGE));
    }
    let local = store.local_node()?;
    let mut members = members(&mut store)?;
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
        let local_member = members.iter().find(|member| member.name == local);
        say!("{}", local_member.ok_or_else(|| Problem::new(Exit::NoHost, format!("no node '{local}'")))?.id);
    }
    if let Some(id) = args.value("name-for-id") {
        let named = members.iter().find(|member| member.id.to_string() == id);
        say!("{}", named.ok_or_else(|| Problem::new(Exit::NoHost, format!("Node {id} is not known")))?.name);
    }
    Ok(Exit::Ok)
}

fn members(store: &mut Store) -> Result<Vec<Member>, Problem> {
    match store.request(Request::Members)? {
        Response::Members { members, .. } => Ok(members),
        other => Err(unexpected(&other)),
    }
}
