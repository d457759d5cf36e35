//! `attrd_updater`: sets, queries and deletes a transient node attribute.

use super::args::{Arg, Args, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::{Store, unexpected};
use rhapsody_api::core::{PRIVATE, Request, Response};
use rhapsody_cib::Score;

const OPTIONS: &[Opt] = &[
    ('\0', "output-as", Arg::Yes),
    ('\0', "output-to", Arg::Yes),
    ('n', "name", Arg::Yes),
    ('P', "pattern", Arg::Yes),
    ('U', "update", Arg::Yes),
    ('v', "attr-value", Arg::Yes),
    ('B', "update-both", Arg::Yes),
    ('Y', "update-delay", Arg::No),
    ('Q', "query", Arg::No),
    ('D', "delete", Arg::No),
    ('R', "refresh", Arg::No),
    ('d', "delay", Arg::Yes),
    ('s', "set", Arg::Yes),
    ('S', "section", Arg::Yes),
    ('N', "node", Arg::Yes),
    ('A', "all", Arg::No),
    ('l', "lifetime", Arg::Yes),
    ('p', "private", Arg::No),
    ('q', "quiet", Arg::No),
    ('V', "verbose", Arg::No),
    ('h', "help", Arg::No),
    ('$', "version", Arg::No),
];

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!(
            "Usage: attrd_updater -n NAME [-N NODE] [-d SECONDS | -p] -U VALUE | -B VALUE | -Y | -Q [-A] | -D"
        );
        return Ok(Exit::Ok);
    }
    if args.has("refresh") {
        // Attribute values are sequenced like all other changes in the cluster, so there is nothing to send again.
        return Ok(Exit::Ok);
    }
    let Some(name) = args.value("name") else {
        return Err(Problem::usage("Command requires --name argument"));
    };
    if args.has("pattern") {
        return Err(Problem::unimplemented("--pattern"));
    }
    let dampen_ms =
        match args.value("delay") {
            None => None,
            Some(text) => Some(rhapsody_cib::duration::parse_ms(text).ok_or_else(|| {
                Problem::usage(format!("'{text}' is not a valid delay, use for example 5s"))
            })?),
        };
    // The core marks a private attribute by a special delay. `--update-both` writes its value at once.
    let dampen_ms = args.has("private").then_some(PRIVATE).or(dampen_ms.filter(|_| !args.has("update-both")));
    let mut store = Store::open("attrd_updater")?;
    let local = store.local_node()?;
    let node = args.value("node").map_or(local, str::to_owned);
    if args.has("query") {
        let wanted = (!args.has("all")).then_some(node);
        return query(&mut store, name, wanted, args.value("output-as") == Some("xml"), words);
    }
    let value = ["update", "attr-value", "update-both"].iter().find_map(|option| args.value(option));
    let (value, dampen_ms) = match value {
        Some(value) => (Some(resolve_value(&mut store, name, &node, value)?), dampen_ms),
        None if args.has("delete") => (None, dampen_ms),
        None if args.has("update-delay") && !args.has("delay") => {
            return Err(Problem::usage("--update-delay needs --delay"));
        }
        // Here a delay applies to a single update. So changing the delay only has the effect that a pending value is
        // written at once.
        None if args.has("update-delay") => (current_value(&mut store, name, &node)?, None),
        None => {
            return Err(Problem::usage(
                "one of --update, --update-both, --update-delay, --query and --delete is needed",
            ));
        }
    };
    store.request(Request::SetAttribute { node: Some(node), name: name.to_owned(), value, dampen_ms })?;
    Ok(Exit::Ok)
}

/// Returns the value to set for a live node's transient attribute: `text`, or the sum if `text` is an increment.
pub fn resolve_value(store: &mut Store, name: &str, node: &str, text: &str) -> Result<String, Problem> {
    Ok(match increment(text) {
        Some(amount) => incremented(current_value(store, name, node)?.as_deref(), amount),
        None => text.to_owned(),
    })
}

/// Parses the increments `value++` and `value+=5`.
fn increment(text: &str) -> Option<Score> {
    match text.strip_prefix("value")? {
        "++" => Some(Score(1)),
        amount => amount.strip_prefix("+=").and_then(Score::parse),
    }
}

/// Adds `amount` to the old value. A missing or non-numeric value counts as 0.
fn incremented(before: Option<&str>, amount: Score) -> String {
    (before.and_then(Score::parse).unwrap_or_default() + amount).to_string()
}

fn current_value(store: &mut Store, name: &str, node: &str) -> Result<Option<String>, Problem> {
    let request = Request::GetAttribute { name: name.to_owned(), node: Some(node.to_owned()) };
    match store.request(request)? {
        Response::Attributes { values } => {
            Ok(values.into_iter().find(|value| value.node == node).and_then(|value| value.value))
        }
        other => Err(unexpected(&other)),
    }
}

fn query(store: &mut Store, name: &str, node: Option<String>, xml: bool, words: &[String]) -> Outcome {
    let request = Request::GetAttribute { name: name.to_owned(), node: node.clone() };
    let values = match store.request(request)? {
        Response::Attributes { values } => values,
        other => return Err(unexpected(&other)),
    };
    let mut values: Vec<_> =
        values.into_iter().filter(|attribute| node.as_ref().is_none_or(|n| *n == attribute.node)).collect();
    values.retain(|attribute| attribute.value.is_some());
    if values.is_empty() {
        return Err(Problem::new(
            Exit::NoSuch,
            format!("Could not query value of {name}: attribute does not exist"),
        ));
    }
    if xml {
        let mut doc = rhapsody_xml::Document::new("pacemaker-result");
        let root = doc.root();
        doc.set_attr(root, "api-version", "2.25");
        doc.set_attr(root, "request", &format!("attrd_updater {}", words.join(" ")));
        for attribute in &values {
            let e = doc.append(root, "attribute");
            doc.set_attr(e, "name", &attribute.name);
            doc.set_attr(e, "value", attribute.value.as_deref().unwrap_or_default());
            doc.set_attr(e, "host", &attribute.node);
        }
        let e = doc.append(root, "status");
        doc.set_attr(e, "code", "0");
        doc.set_attr(e, "message", "OK");
        say!("{}", doc.to_xml().trim_end());
        return Ok(Exit::Ok);
    }
    for attribute in &values {
        say!(
            "name=\"{}\" host=\"{}\" value=\"{}\"",
            attribute.name,
            attribute.node,
            attribute.value.as_deref().unwrap_or_default()
        );
    }
    Ok(Exit::Ok)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn increments_are_added_to_the_old_value() {
        let check = |text, before| increment(text).map(|amount| incremented(before, amount));
        assert_eq!(check("value++", Some("5")).as_deref(), Some("6"));
        assert_eq!(check("value+=10", None).as_deref(), Some("10"));
        assert_eq!(check("value++", Some("INFINITY")).as_deref(), Some("INFINITY"));
        assert_eq!((check("value", None), check("value+x", None), check("7", None)), (None, None, None));
    }
}
