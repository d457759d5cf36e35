//! `resource failcount`. The cluster keeps one count for each operation: `fail-count-RSC#OPERATION_INTERVAL`.

use super::control::resource;
use crate::shell::{CommandResult, Shell, code};
use rhapsody_cib::{Cib, Score, duration};

const USAGE_ERROR: &str = "resource.failcount: Expected <rsc> set <node> <value> [<operation> [<interval>]], \
                        delete <node> or show <node>";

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

/// Sets a fail count. A count above 0 must identify exactly one operation; 0 resets all that match. `operation` is
/// empty, a name, or a name and an interval.
fn set(shell: &mut Shell, id: &str, node: &str, value: &str, operation: &[String]) -> CommandResult {
    let count = Score::parse(value).filter(|count| count.0 >= 0);
    let count = count.ok_or_else(|| format!("resource.failcount: {value} is not a number of failures"))?;
    let cib = shell.host.read()?;
    if !crate::work::node_names(&cib).iter().any(|known| known == node) && cib.node_state(node).is_none() {
        return Err(format!("resource.failcount: node {node} not found").into());
    }
    let interval = operation.get(1).map(|text| {
        duration::parse_exact_ms(text).ok_or_else(|| format!("resource.failcount: {text} is not an interval"))
    });
    let interval_ms = interval.transpose()?;
    let mut names = fail_count_names(&cib, id, node)?;
    if let Some(name) = operation.first() {
        let suffix = |ms: u64| format!("#{name}_{ms}");
        names.retain(|known| match interval_ms {
            Some(ms) => known.ends_with(&suffix(ms)),
            None => known.contains(&format!("#{name}_")),
        });
        if names.is_empty() && count.0 > 0 {
            if resource(&cib, id)?.kind != crate::language::Kind::Primitive {
                return Err(format!("resource.failcount: {id} is not a primitive").into());
            }
            names.push(format!("fail-count-{id}{}", suffix(interval_ms.unwrap_or(0))));
        }
    }
    if count.0 > 0 && names.len() != 1 {
        let found = names.len();
        let text = format!("{id} has {found} fail counts on {node}: name the operation and its interval");
        return Err(format!("resource.failcount: {text}").into());
    }
    let value = count.to_string();
    for name in &names {
        let options = ["--type", "status", "--node", node, "--name", name, "--update", &value];
        code(shell.host.tool("crm_attribute", &options))?;
    }
    shell.wait()
}

/// The names of the fail counts that a resource, or its members and instances, have on a node.
fn fail_count_names(cib: &Cib, id: &str, node: &str) -> Result<Vec<String>, String> {
    let members = cib.descendants(resource(cib, id)?.element).filter(|e| cib.name(*e) == "primitive");
    let members: Vec<&str> = members.filter_map(|e| cib.attr(e, "id")).collect();
    let is_count = |name: &&str| {
        let owner = name.strip_prefix("fail-count-").and_then(|rest| rest.split(['#', ':']).next());
        owner.is_some_and(|owner| members.contains(&owner))
    };
    let pairs = cib.node_state(node).into_iter().flat_map(|state| cib.descendants(state));
    Ok(pairs.filter_map(|pair| cib.attr(pair, "name")).filter(is_count).map(str::to_owned).collect())
}
