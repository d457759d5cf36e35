//! Older forms of `resource` and `stonith` commands.

use super::Change;
use super::line::Line;

const DEFAULTS: &[&str] =
    &["resource defaults", "resource op defaults", "stonith defaults", "stonith op defaults"];

/// Rewrites `show`, which in older versions of pcs prints the status, the configuration or the groups, depending on its
/// arguments.
pub fn show(line: &mut Line) -> Option<Change> {
    let (noun, rest) = line.after_any(&["resource", "stonith"])?;
    let ids = match rest.split_first() {
        Some((verb, ids)) if verb == "show" => ids.to_vec(),
        None if line.has("--full") || line.has("--groups") => Vec::new(),
        _ => return None,
    };
    let change = if noun == "resource" && line.take_flag("--groups").is_some() {
        ("resource show --groups", "resource group list")
    } else {
        match (noun, line.take_flag("--full").is_some() || !ids.is_empty()) {
            ("resource", true) => ("resource show", "resource config"),
            ("resource", false) => ("resource show", "resource status"),
            (_, true) => ("stonith show", "stonith config"),
            (_, false) => ("stonith show", "stonith status"),
        }
    };
    line.set(change.1, ids);
    Some(change)
}

pub fn defaults(line: &mut Line) -> Option<Change> {
    let (command, pairs) = line.after_any(DEFAULTS)?;
    pairs.first().filter(|first| first.contains('='))?;
    line.set(&format!("{command} update"), pairs);
    Some(("defaults <name>=<value>", "defaults update <name>=<value>"))
}

/// Rewrites `--no-check-expired`, which is this option's name in the manual of pcs 0.11.
pub fn no_check_expired(line: &mut Line) -> Option<Change> {
    line.after_any(DEFAULTS)?;
    line.take_flag("--no-check-expired")?;
    line.add("--no-expire-check", None);
    Some(("--no-check-expired", "--no-expire-check"))
}

/// Index of the first word after `resource create ID AGENT`.
const CREATE_OPTIONS: usize = 4;

/// Rewrites `create ... master [OPTIONS]` and `--master`. The clone gets the id `ID-master`, which the later commands
/// of old guides use.
pub fn create_master(line: &mut Line) -> Option<Change> {
    let [id, _agent, rest @ ..] = line.after("resource create")? else { return None };
    let clone_id = format!("{id}-master");
    // After these keywords, `master` is an id instead of a keyword.
    let is_keyword = |at: &usize| {
        rest[*at] == "master"
            && !rest[..*at]
                .iter()
                .any(|word| ["clone", "promotable", "group", "bundle"].contains(&word.as_str()))
    };
    let at = match (0..rest.len()).find(is_keyword) {
        Some(at) => {
            line.words.remove(CREATE_OPTIONS + at);
            CREATE_OPTIONS + at
        }
        None => line.take_flag("--master")?.max(CREATE_OPTIONS),
    };
    // Meta attributes after `master` are meant for the clone; its child inherits them.
    let mut clone_meta = Vec::new();
    let mut in_operations = false;
    for word in line.words.split_off(at) {
        in_operations = word == "op" || (in_operations && word != "meta");
        if in_operations {
            line.words.push(word);
        } else if word != "meta" {
            clone_meta.push(word);
        }
    }
    line.words.extend(["promotable".to_owned(), clone_id]);
    if !clone_meta.is_empty() {
        line.words.push("meta".to_owned());
        line.words.extend(clone_meta);
        line.add("--future", None);
    }
    Some(("resource create ... master", "resource create ... promotable"))
}

pub fn create_clone(line: &mut Line) -> Option<Change> {
    line.after("resource create").filter(|rest| rest.len() >= 2)?;
    let at = line.take_flag("--clone")?.max(CREATE_OPTIONS);
    let options = line.take_values("--cloneopt");
    line.words.splice(at..at, ["clone".to_owned()].into_iter().chain(options));
    Some(("resource create ... --clone", "resource create ... clone"))
}

/// Rewrites `ocf::heartbeat:IPaddr2`, the form that the status of Pacemaker 1 and 2.0 prints.
pub fn double_colon(line: &mut Line) -> Option<Change> {
    let agent = line.after("resource create")?.get(1)?.strip_prefix("ocf::")?;
    agent.split_once(':').filter(|(provider, kind)| !provider.is_empty() && !kind.is_empty())?;
    line.words[CREATE_OPTIONS - 1] = format!("ocf:{agent}");
    Some(("ocf::<provider>:<type>", "ocf:<provider>:<type>"))
}

/// Rewrites `resource master [CLONE] RESOURCE [OPTIONS]`.
pub fn master(line: &mut Line) -> Option<Change> {
    let rest = line.after("resource master")?.iter().filter(|word| *word != "meta").cloned();
    let (options, ids): (Vec<String>, Vec<String>) = rest.partition(|word| word.contains('='));
    let mut arguments = match ids.as_slice() {
        [resource] => vec![resource.clone(), format!("{resource}-master")],
        [clone, resource] => vec![resource.clone(), clone.clone()],
        _ => return None,
    };
    if !options.is_empty() {
        arguments.push("meta".to_owned());
        arguments.extend(options);
    }
    line.set("resource promotable", arguments);
    Some(("resource master", "resource promotable"))
}

/// Rewrites `masters=N`. The line is unchanged for an empty value, which removes the old attribute, and with `--force`,
/// which writes it.
pub fn bundle_masters(line: &mut Line) -> Option<Change> {
    line.after("resource bundle").filter(|_| !line.has("--force"))?;
    let is_next_part = |word: &str| ["network", "port-map", "storage-map", "meta"].contains(&word);
    let container = line.words.iter_mut().skip_while(|word| *word != "container");
    let word = container
        .take_while(|word| !is_next_part(word))
        .find(|word| word.strip_prefix("masters=").is_some_and(|value| !value.is_empty()))?;
    *word = word.replacen("masters", "promoted-max", 1);
    Some(("masters=", "promoted-max="))
}

pub fn bundle_reset_type(line: &mut Line) -> Option<Change> {
    let [_, keyword, kind, ..] = line.after("resource bundle reset")? else { return None };
    if keyword != "container" || !["docker", "podman", "rkt"].contains(&kind.as_str()) {
        return None;
    }
    // The type follows the three words of the command, the bundle's id and `container`.
    line.words.remove(5);
    Some(("bundle reset ... container <type>", "bundle reset ... container"))
}

/// Rewrites `move` with a lifetime, which only the form that leaves a constraint behind accepts.
pub fn move_with_lifetime(line: &mut Line) -> Option<Change> {
    line.after("resource move")?.iter().find(|word| word.starts_with("lifetime="))?;
    line.rename("resource move", "resource move-with-constraint");
    Some(("resource move ... lifetime=", "resource move-with-constraint ... lifetime="))
}

/// Rewrites `failcount show|reset RESOURCE [NODE [OPERATION [INTERVAL]]]`.
pub fn failcount(line: &mut Line) -> Option<Change> {
    let (command, rest) = line.after_any(&["resource failcount reset", "resource failcount show"])?;
    let positional = rest.iter().skip(1).take_while(|word| !word.contains('=')).count();
    let is_reset = command.ends_with("reset");
    if positional > 3 || (positional == 0 && !is_reset) {
        return None;
    }
    let mut arguments = rest;
    for (word, name) in arguments.iter_mut().skip(1).take(positional).zip(["node", "operation", "interval"]) {
        *word = format!("{name}={word}");
    }
    if is_reset {
        line.set("resource cleanup", arguments);
        return Some((command, "resource cleanup"));
    }
    line.set(command, arguments);
    Some(("failcount show <resource> <node>", "failcount show <resource> node=<node>"))
}

pub fn cleanup_node(line: &mut Line) -> Option<Change> {
    line.after_any(&["resource cleanup", "resource refresh", "stonith cleanup", "stonith refresh"])?;
    let node = line.take_value("--node")?;
    line.words.push(format!("node={node}"));
    Some(("--node <node>", "node=<node>"))
}

pub fn refresh_full(line: &mut Line) -> Option<Change> {
    line.after_any(&["resource refresh", "stonith refresh"])?;
    line.take_flag("--full")?;
    line.add("--strict", None);
    Some(("refresh --full", "refresh --strict"))
}
