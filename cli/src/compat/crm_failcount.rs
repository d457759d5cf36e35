//! `crm_failcount`: queries or deletes the fail count of a resource on a node.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::attributes::{self, Location};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use rhapsody_api::core::Request;
use rhapsody_cib::duration;

/// The number that Pacemaker treats as INFINITY.
const INFINITY: i64 = 1_000_000;

const OPTIONS: &[Opt] = &[
    ('G', "query", Arg::No),
    (NO_LETTER, "get-value", Arg::No),
    ('D', "delete", Arg::No),
    (NO_LETTER, "delete-attr", Arg::No),
    (NO_LETTER, "resource-id", Arg::Yes),
    // Accepted without effect, as by Pacemaker.
    ('i', "attr-id", Arg::Yes),
    ('l', "lifetime", Arg::Yes),
    ('v', "attr-value", Arg::Yes),
    ('r', "resource", Arg::Yes),
    ('n', "operation", Arg::Yes),
    ('I', "interval", Arg::Yes),
    ('N', "node", Arg::Yes),
    ('U', "uname", Arg::Yes),
    ('q', "quiet", Arg::No),
    ('Q', "Quiet", Arg::No),
    ('V', "verbose", Arg::No),
    ('h', "help", Arg::No),
    ('$', "version", Arg::No),
];

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("Usage: crm_failcount -r RESOURCE [-N NODE] [-n OPERATION [-I INTERVAL]] -G | -D");
        return Ok(Exit::Ok);
    }
    let Some(resource) = args.value("resource").or(args.value("resource-id")) else {
        return Err(Problem::usage("resource name required"));
    };
    let interval_ms = match args.value("interval") {
        None => None,
        Some(text) => Some(
            duration::parse_ms(text)
                .ok_or_else(|| Problem::usage(format!("'{text}' is not a valid interval")))?,
        ),
    };
    let operation = args.value("operation");
    let mut store = Store::open("crm_failcount")?;
    let node = match args.value("node").or(args.value("uname")) {
        Some(node) => node.to_owned(),
        None => store.local_node()?,
    };
    if args.has("delete") || args.has("delete-attr") || args.value("attr-value") == Some("0") {
        store.request(Request::Cleanup {
            resource: Some(resource.to_owned()),
            node: Some(node.clone()),
            operation: operation.map(str::to_owned),
            interval_ms,
            strict: true,
        })?;
        if operation.is_none() {
            // A manually set count has no operation in its name, so the cleanup does not remove it.
            let name = format!("fail-count-{resource}");
            store.request(Request::SetAttribute { node: Some(node), name, value: None, dampen_ms: None })?;
        }
        return Ok(Exit::Ok);
    }
    if args.has("attr-value") {
        return Err(Problem::usage("a fail count can only be deleted (-D)"));
    }
    let cib = store.cib()?;
    attributes::node_id(&cib, &node)?;
    let attribute = match operation {
        Some(operation) => format!("fail-count-{resource}#{operation}_{}", interval_ms.unwrap_or(0)),
        None => format!("fail-count-{resource}"),
    };
    let is_counted = |name: &str| {
        name == attribute
            || (operation.is_none()
                && name.strip_prefix(&attribute).is_some_and(|rest| rest.starts_with(['#', ':'])))
    };
    let counts = attributes::find(&cib, &Location::Transient { node }, None, &is_counted);
    let infinite = counts.iter().any(|entry| entry.value.contains("INFINITY"));
    let count: i64 = counts.iter().filter_map(|entry| entry.value.parse::<i64>().ok()).sum();
    let count = if infinite || count >= INFINITY { "INFINITY".to_owned() } else { count.to_string() };
    if args.has("quiet") || args.has("Quiet") {
        say!("{count}");
    } else {
        say!("scope=status  name={attribute} value={count}");
    }
    Ok(Exit::Ok)
}
