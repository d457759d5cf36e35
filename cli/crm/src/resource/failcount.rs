//! `resource failcount`. The cluster keeps one count for each operation, in the transient node attribute
//! `fail-count-RSC#OPERATION_INTERVAL`.

use super::lookup::find_resource;
use crate::language::Kind;
use crate::shell::{CommandResult, Shell, code};
use crate::work::node_names;
use rhapsody_cib::{Cib, Score, duration};

const USAGE_ERROR: &str = "resource.failcount: Expected <rsc> set <node> <value> [<operation> [<interval>]], \
                           delete <node> or show <node>";
const ATTRIBUTE_PREFIX: &str = "fail-count-";

pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let [_, id, verb, node, rest @ ..] = words else { return Err(USAGE_ERROR.into()) };
    let action = match (verb.as_str(), rest) {
        ("set", [value, operation @ ..]) => return set(shell, id, node, value, operation),
        ("show", [] | [_] | [_, _]) => "--query",
        ("delete", [] | [_] | [_, _]) => "--delete",
        _ => return Err(USAGE_ERROR.into()),
    };
    let mut options = vec![action, "--resource", id, "--node", node];
    for (option, word) in ["--operation", "--interval"].into_iter().zip(rest) {
        options.extend([option, word]);
    }
    code(shell.host.tool("crm_failcount", &options))
}

/// The operation whose count is set. Without an interval, it stands for all operations of this name.
struct Operation<'a> {
    name: &'a str,
    interval_ms: Option<u64>,
}

impl<'a> Operation<'a> {
    /// Parses `[<operation> [<interval>]]`.
    fn parse(words: &'a [String]) -> Result<Option<Operation<'a>>, String> {
        let Some(name) = words.first() else { return Ok(None) };
        let parse_interval = |text: &String| {
            duration::parse_exact_ms(text)
                .ok_or_else(|| format!("resource.failcount: {text} is not an interval"))
        };
        Ok(Some(Operation { name, interval_ms: words.get(1).map(parse_interval).transpose()? }))
    }

    fn is_counted_by(&self, attribute: &str) -> bool {
        match self.interval_ms {
            Some(interval_ms) => attribute.ends_with(&format!("#{}_{interval_ms}", self.name)),
            None => attribute.contains(&format!("#{}_", self.name)),
        }
    }
}

/// Sets a fail count. `operation_words` are the optional operation and interval, which narrow down the resource's
/// existing counts on `node`.
///
/// The value 0 resets all counts that match. A higher value is written to one count only: the single one that matches,
/// or a new one if an operation is named and none matches. Anything else is ambiguous, and fails.
fn set(shell: &mut Shell, id: &str, node: &str, value: &str, operation_words: &[String]) -> CommandResult {
    let count = Score::parse(value).filter(|count| *count >= Score(0));
    let count = count.ok_or_else(|| format!("resource.failcount: {value} is not a number of failures"))?;
    let cib = shell.host.read()?;
    if !node_names(&cib).iter().any(|name| name == node) && cib.node_state(node).is_none() {
        return Err(format!("resource.failcount: node {node} not found").into());
    }
    let operation = Operation::parse(operation_words)?;
    let mut attributes = existing_attributes(&cib, id, node)?;
    if let Some(operation) = &operation {
        attributes.retain(|attribute| operation.is_counted_by(attribute));
    }
    if count > Score(0) && attributes.len() != 1 {
        match &operation {
            Some(operation) if attributes.is_empty() => attributes.push(new_attribute(&cib, id, operation)?),
            _ => {
                let problem = format!("{id} has {} fail counts on {node}", attributes.len());
                return Err(
                    format!("resource.failcount: {problem}: name the operation and its interval").into()
                );
            }
        }
    }
    let value = count.to_string();
    for attribute in &attributes {
        let options = ["--type", "status", "--node", node, "--name", attribute, "--update", &value];
        code(shell.host.tool("crm_attribute", &options))?;
    }
    shell.wait()
}

/// The names of the fail counts that a resource, or its members and instances, have on a node.
fn existing_attributes(cib: &Cib, id: &str, node: &str) -> Result<Vec<String>, String> {
    let primitives: Vec<&str> = cib
        .descendants(find_resource(cib, id)?.element)
        .filter(|e| cib.name(*e) == "primitive")
        .filter_map(|e| cib.attr(e, "id"))
        .collect();
    let Some(state) = cib.node_state(node) else { return Ok(Vec::new()) };
    Ok(cib
        .descendants(state)
        .filter_map(|pair| cib.attr(pair, "name"))
        .filter(|name| counted_primitive(name).is_some_and(|primitive| primitives.contains(&primitive)))
        .map(str::to_owned)
        .collect())
}

/// Returns the id in the name of a fail count, without the `:NUMBER` of a clone instance.
fn counted_primitive(attribute: &str) -> Option<&str> {
    attribute.strip_prefix(ATTRIBUTE_PREFIX)?.split(['#', ':']).next()
}

/// The name of the fail count for an operation that has none yet.
fn new_attribute(cib: &Cib, id: &str, operation: &Operation) -> Result<String, String> {
    if find_resource(cib, id)?.kind != Kind::Primitive {
        return Err(format!("resource.failcount: {id} is not a primitive"));
    }
    Ok(format!("{ATTRIBUTE_PREFIX}{id}#{}_{}", operation.name, operation.interval_ms.unwrap_or(0)))
}
