//! Older forms of `resource` and `stonith` commands.

use super::Change;
use super::line::Line;

const DEFAULTS_COMMANDS: &[&str] =
    &["resource defaults", "resource op defaults", "stonith defaults", "stonith op defaults"];

/// The number of words in `resource create ID AGENT`.
const CREATE_WORDS: usize = 4;

/// The number of words in `resource bundle reset ID container`.
const BUNDLE_RESET_WORDS: usize = 5;

/// Rewrites `show`, which in older versions of pcs prints the status, the configuration or the groups, depending on its
/// arguments.
pub fn show(line: &mut Line) -> Option<Change> {
    let (noun, rest) = line.after_any(&["resource", "stonith"])?;
    let ids = match rest.split_first() {
        Some((verb, ids)) if verb == "show" => ids.to_vec(),
        // `show` was the default verb.
        None if line.has("--full") || line.has("--groups") => Vec::new(),
        _ => return None,
    };
    let change = if noun == "resource" && line.take_flag("--groups").is_some() {
        Change { old: "resource show --groups", new: "resource group list" }
    } else {
        let shows_config = line.take_flag("--full").is_some() || !ids.is_empty();
        match (noun, shows_config) {
            ("resource", true) => Change { old: "resource show", new: "resource config" },
            ("resource", false) => Change { old: "resource show", new: "resource status" },
            (_, true) => Change { old: "stonith show", new: "stonith config" },
            (_, false) => Change { old: "stonith show", new: "stonith status" },
        }
    };
    line.set(change.new, ids);
    Some(change)
}

/// Inserts `update` into `defaults NAME=VALUE...`.
pub fn defaults(line: &mut Line) -> Option<Change> {
    let (command, pairs) = line.after_any(DEFAULTS_COMMANDS)?;
    if !pairs.first()?.contains('=') {
        return None;
    }
    line.set(&format!("{command} update"), pairs);
    Some(Change { old: "defaults <name>=<value>", new: "defaults update <name>=<value>" })
}

/// Rewrites `--no-check-expired`, which is the name of `--no-expire-check` in the manual of pcs 0.11.
pub fn no_check_expired(line: &mut Line) -> Option<Change> {
    line.after_any(DEFAULTS_COMMANDS)?;
    line.take_flag("--no-check-expired")?;
    line.add_flag("--no-expire-check");
    Some(Change { old: "--no-check-expired", new: "--no-expire-check" })
}

/// Rewrites `create ... master [OPTIONS]` and `--master`. The clone gets the id `ID-master`, which the later commands
/// of old guides use.
pub fn create_master(line: &mut Line) -> Option<Change> {
    let [id, _agent, rest @ ..] = line.after("resource create")? else { return None };
    let clone_id = format!("{id}-master");
    let master_index = match find_master_keyword(rest) {
        Some(index) => {
            line.words.remove(CREATE_WORDS + index);
            CREATE_WORDS + index
        }
        None => line.take_flag("--master")?.max(CREATE_WORDS),
    };
    // Meta attributes after `master` are meant for the clone; its child inherits them.
    let (operations, clone_meta) = split_operations_from_meta(line.words.split_off(master_index));
    line.words.extend(operations);
    line.words.extend(["promotable".to_owned(), clone_id]);
    if !clone_meta.is_empty() {
        line.words.push("meta".to_owned());
        line.words.extend(clone_meta);
        line.add_flag("--future");
    }
    Some(Change { old: "resource create ... master", new: "resource create ... promotable" })
}

/// Returns the index of the keyword `master`. After a keyword that names a parent resource, `master` is an id instead.
fn find_master_keyword(words: &[String]) -> Option<usize> {
    words
        .iter()
        .take_while(|word| !matches!(word.as_str(), "clone" | "promotable" | "group" | "bundle"))
        .position(|word| word == "master")
}

/// Returns the words of operations, with their keyword `op`, and all other words, without the keyword `meta`.
fn split_operations_from_meta(words: Vec<String>) -> (Vec<String>, Vec<String>) {
    let (mut operations, mut meta) = (Vec::new(), Vec::new());
    let mut in_operations = false;
    for word in words {
        in_operations = word == "op" || (in_operations && word != "meta");
        if in_operations {
            operations.push(word);
        } else if word != "meta" {
            meta.push(word);
        }
    }
    (operations, meta)
}

/// Rewrites `create ... --clone [--cloneopt OPTION]...`. The keyword `clone` takes the place of the flag.
pub fn create_clone(line: &mut Line) -> Option<Change> {
    let [_id, _agent, ..] = line.after("resource create")? else { return None };
    let index = line.take_flag("--clone")?.max(CREATE_WORDS);
    let options = line.take_values("--cloneopt");
    line.words.splice(index..index, ["clone".to_owned()].into_iter().chain(options));
    Some(Change { old: "resource create ... --clone", new: "resource create ... clone" })
}

/// Rewrites `ocf::heartbeat:IPaddr2`, the form that the status of Pacemaker 1 and 2.0 prints.
pub fn double_colon(line: &mut Line) -> Option<Change> {
    let [_id, agent, ..] = line.after_mut("resource create")? else { return None };
    let (provider, kind) = agent.strip_prefix("ocf::")?.split_once(':')?;
    if provider.is_empty() || kind.is_empty() {
        return None;
    }
    *agent = format!("ocf:{provider}:{kind}");
    Some(Change { old: "ocf::<provider>:<type>", new: "ocf:<provider>:<type>" })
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
    Some(Change { old: "resource master", new: "resource promotable" })
}

/// Rewrites the container option `masters=N`. The line is unchanged for an empty value, which removes the old
/// attribute, and with `--force`, which writes it.
pub fn bundle_masters(line: &mut Line) -> Option<Change> {
    if line.after("resource bundle").is_none() || line.has("--force") {
        return None;
    }
    let option = line
        .words
        .iter_mut()
        .skip_while(|word| *word != "container")
        .take_while(|word| !matches!(word.as_str(), "network" | "port-map" | "storage-map" | "meta"))
        .find(|word| word.strip_prefix("masters=").is_some_and(|value| !value.is_empty()))?;
    *option = option.replacen("masters", "promoted-max", 1);
    Some(Change { old: "masters=", new: "promoted-max=" })
}

/// Drops the type from `bundle reset ID container TYPE`.
pub fn bundle_reset_type(line: &mut Line) -> Option<Change> {
    let [_id, keyword, kind, ..] = line.after("resource bundle reset")? else { return None };
    if keyword != "container" || !matches!(kind.as_str(), "docker" | "podman" | "rkt") {
        return None;
    }
    line.words.remove(BUNDLE_RESET_WORDS);
    Some(Change { old: "bundle reset ... container <type>", new: "bundle reset ... container" })
}

/// Rewrites `move` with a lifetime, which only `move-with-constraint` accepts.
pub fn move_with_lifetime(line: &mut Line) -> Option<Change> {
    if !line.after("resource move")?.iter().any(|word| word.starts_with("lifetime=")) {
        return None;
    }
    line.rename("resource move", "resource move-with-constraint");
    Some(Change { old: "resource move ... lifetime=", new: "resource move-with-constraint ... lifetime=" })
}

/// Rewrites `failcount show|reset RESOURCE [NODE [OPERATION [INTERVAL]]]`.
pub fn failcount(line: &mut Line) -> Option<Change> {
    const FILTER_NAMES: &[&str] = &["node", "operation", "interval"];

    let (command, mut words) = line.after_any(&["resource failcount reset", "resource failcount show"])?;
    let unnamed_filters = words.iter().skip(1).take_while(|word| !word.contains('=')).count();
    let is_reset = command == "resource failcount reset";
    let is_current_form = !is_reset && unnamed_filters == 0;
    if is_current_form || unnamed_filters > FILTER_NAMES.len() {
        return None;
    }
    for (word, name) in words.iter_mut().skip(1).take(unnamed_filters).zip(FILTER_NAMES) {
        *word = format!("{name}={word}");
    }
    if is_reset {
        line.set("resource cleanup", words);
        return Some(Change { old: command, new: "resource cleanup" });
    }
    line.set(command, words);
    Some(Change { old: "failcount show <resource> <node>", new: "failcount show <resource> node=<node>" })
}

/// Rewrites the option `--node` of `cleanup` and `refresh`.
pub fn cleanup_node(line: &mut Line) -> Option<Change> {
    line.after_any(&["resource cleanup", "resource refresh", "stonith cleanup", "stonith refresh"])?;
    let node = line.take_value("--node")?;
    line.words.push(format!("node={node}"));
    Some(Change { old: "--node <node>", new: "node=<node>" })
}

/// Rewrites the option `--full` of `refresh`.
pub fn refresh_full(line: &mut Line) -> Option<Change> {
    line.after_any(&["resource refresh", "stonith refresh"])?;
    line.take_flag("--full")?;
    line.add_flag("--strict");
    Some(Change { old: "refresh --full", new: "refresh --strict" })
}
