//! `crm_failcount`: queries or deletes the fail count of a resource on a node.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::attributes::{self, Location};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use rhapsody_cib::{Cib, Score, duration};
use rhapsody_reports::core::Request;

const OPTIONS: &[Opt] = &[
    ('G', "query", Arg::No),
    (NO_LETTER, "get-value", Arg::No),
    ('D', "delete", Arg::No),
    (NO_LETTER, "delete-attr", Arg::No),
    (NO_LETTER, "resource-id", Arg::Yes),
    // Only the value 0 is accepted, which means `--delete`.
    ('v', "attr-value", Arg::Yes),
    // These two are accepted without effect, as by Pacemaker.
    ('i', "attr-id", Arg::Yes),
    ('l', "lifetime", Arg::Yes),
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

/// The failures that a command applies to.
struct Selection<'a> {
    resource: &'a str,
    node: String,
    /// `None` selects all operations.
    operation: Option<&'a str>,
    /// The interval of `operation`. A query takes `None` as 0.
    interval_ms: Option<u64>,
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?.last_of_each(&[
        &["query", "get-value", "delete", "delete-attr", "attr-value"],
        &["resource", "resource-id"],
        &["node", "uname"],
    ]);
    if args.has("help") {
        say!("Usage: crm_failcount -r RESOURCE [-N NODE] [-n OPERATION [-I INTERVAL]] -G | -D");
        return Ok(Exit::Ok);
    }
    let Some(resource) = args.value("resource").or(args.value("resource-id")) else {
        return Err(Problem::usage("resource name required"));
    };
    let interval_ms = args.value("interval").map(parse_interval).transpose()?;
    let mut store = Store::open("crm_failcount")?;
    let node = match args.value("node").or(args.value("uname")) {
        Some(node) => node.to_owned(),
        None => store.local_node()?,
    };
    let selection = Selection { resource, node, operation: args.value("operation"), interval_ms };
    if args.has_any(&["delete", "delete-attr"]) || args.value("attr-value") == Some("0") {
        return selection.delete(&mut store);
    }
    if args.has("attr-value") {
        return Err(Problem::usage("a fail count can only be deleted (-D)"));
    }
    let count = selection.total(&store.cib()?)?;
    if args.has_any(&["quiet", "Quiet"]) {
        say!("{count}");
    } else {
        say!("scope=status  name={} value={count}", selection.attribute_name());
    }
    Ok(Exit::Ok)
}

fn parse_interval(text: &str) -> Result<u64, Problem> {
    duration::parse_ms(text).ok_or_else(|| Problem::usage(format!("'{text}' is not a valid interval")))
}

impl Selection<'_> {
    /// Returns the name of the node attribute. Without an operation, it is the prefix of all the resource's counts.
    fn attribute_name(&self) -> String {
        let resource = self.resource;
        match self.operation {
            Some(operation) => format!("fail-count-{resource}#{operation}_{}", self.interval_ms.unwrap_or(0)),
            None => format!("fail-count-{resource}"),
        }
    }

    fn delete(&self, store: &mut Store) -> Outcome {
        store.request(Request::Cleanup {
            resource: Some(self.resource.to_owned()),
            node: Some(self.node.clone()),
            operation: self.operation.map(str::to_owned),
            interval_ms: self.interval_ms,
            strict: true,
        })?;
        if self.operation.is_none() {
            // A manually set count has no operation in its name, so the cleanup does not remove it.
            store.request(Request::SetAttribute {
                node: Some(self.node.clone()),
                name: self.attribute_name(),
                value: None,
                dampen_ms: None,
            })?;
        }
        Ok(Exit::Ok)
    }

    /// Returns the sum of the selected counts, as a number or `INFINITY`. Fails for an unknown node.
    fn total(&self, cib: &Cib) -> Result<String, Problem> {
        attributes::node_id(cib, &self.node)?;
        let attribute_name = self.attribute_name();
        let is_selected = |name: &str| match name.strip_prefix(&attribute_name) {
            Some("") => true,
            // `#` introduces an operation, and `:` the number of a clone instance.
            Some(suffix) => self.operation.is_none() && suffix.starts_with(['#', ':']),
            None => false,
        };
        let counts =
            attributes::find(cib, &Location::Transient { node: self.node.clone() }, None, &is_selected);
        let sum: i64 =
            counts.iter().filter_map(|count| count.value.parse::<i64>().ok()).fold(0, i64::saturating_add);
        let is_infinite = sum >= i64::from(Score::INFINITY.0)
            || counts.iter().any(|count| count.value.contains("INFINITY"));
        Ok(if is_infinite { "INFINITY".to_owned() } else { sum.to_string() })
    }
}
