//! `resource trace` and `untrace`, which set and remove the parameter `trace_ra` on a primitive's operations.

use super::control::{change_live_cib, resource};
use crate::language::Kind;
use crate::say;
use crate::shell::{CommandResult, Shell};
use crate::work::fill_ids;
use rhapsody_cib::Cib;
use rhapsody_host::system::AGENT_TRACES;
use rhapsody_xml::Element;

const TRACE_PARAMETERS: [&str; 2] = ["trace_ra", "trace_dir"];

/// Returns the operation and interval that the arguments name. `probe` means a monitor with interval 0.
fn parse_operation(words: &[String]) -> (Option<&str>, Option<&str>) {
    let name = words.get(2).map(String::as_str).filter(|word| !word.starts_with('/'));
    let interval = words.get(3).map(String::as_str).filter(|word| !word.starts_with('/'));
    match name {
        Some("probe") => (Some("monitor"), Some("0")),
        name => (name, interval),
    }
}

fn same_interval(left: Option<&str>, right: &str) -> bool {
    let ms = |text| rhapsody_cib::duration::parse_ms(text).unwrap_or(0);
    ms(left.unwrap_or("0")) == ms(right)
}

fn matching_ops(cib: &Cib, primitive: Element, name: Option<&str>, interval: Option<&str>) -> Vec<Element> {
    let list = cib.child(primitive, "operations");
    let ops = list.into_iter().flat_map(|list| cib.children_named(list, "op"));
    ops.filter(|op| {
        name.is_none_or(|name| cib.attr(*op, "name") == Some(name))
            && interval.is_none_or(|interval| same_interval(cib.attr(*op, "interval"), interval))
    })
    .collect()
}

/// `trace RSC [OPERATION [INTERVAL]] [DIRECTORY]`. An operation that is not configured is added.
pub fn trace(shell: &mut Shell, words: &[String]) -> CommandResult {
    let id = &words[1];
    let (name, interval) = parse_operation(words);
    let directory = words[2..].iter().find(|word| word.starts_with('/')).map_or(AGENT_TRACES, String::as_str);
    let mut agent_type = String::new();
    change_live_cib(shell, |work| {
        let cib = &mut work.cib;
        let object = resource(cib, id)?;
        if object.kind != Kind::Primitive {
            return Err(format!("{id} is not a primitive"));
        }
        agent_type = cib.attr(object.element, "type").unwrap_or_default().to_owned();
        let list = cib
            .child(object.element, "operations")
            .unwrap_or_else(|| cib.append(object.element, "operations"));
        // Without an operation name, trace all operations, and add start and stop if they are missing.
        let required = name.map_or_else(|| vec!["start", "stop"], |name| vec![name]);
        for (at, name) in required.into_iter().enumerate() {
            if matching_ops(cib, object.element, Some(name), interval).is_empty() {
                let traces_all = words.len() == 2;
                let op = if traces_all { cib.insert(list, at, "op") } else { cib.append(list, "op") };
                cib.set_attr(op, "name", name);
                cib.set_attr(op, "interval", interval.unwrap_or("0"));
            }
        }
        for op in matching_ops(cib, object.element, name, interval) {
            let params =
                cib.child(op, "instance_attributes").unwrap_or_else(|| cib.append(op, "instance_attributes"));
            for (name, value) in TRACE_PARAMETERS.into_iter().zip(["1", directory]) {
                let existing =
                    cib.children_named(params, "nvpair").find(|pair| cib.attr(*pair, "name") == Some(name));
                let pair = existing.unwrap_or_else(|| cib.append(params, "nvpair"));
                cib.set_attr(pair, "name", name);
                cib.set_attr(pair, "value", value);
            }
        }
        fill_ids(cib, object.element, id);
        Ok(())
    })?;
    say::info(format!(
        "Trace for {id} is written to {directory}/{agent_type}; a restart traces start and stop"
    ));
    Ok(())
}

/// `untrace RSC [OPERATION [INTERVAL]]`.
pub fn untrace(shell: &mut Shell, words: &[String]) -> CommandResult {
    let id = &words[1];
    let (name, interval) = parse_operation(words);
    change_live_cib(shell, |work| {
        let cib = &mut work.cib;
        let object = resource(cib, id)?;
        for op in matching_ops(cib, object.element, name, interval) {
            let Some(params) = cib.child(op, "instance_attributes") else { continue };
            let all: Vec<Element> = cib.children(params).collect();
            let is_trace_pair =
                |pair: &Element| cib.attr(*pair, "name").is_some_and(|name| TRACE_PARAMETERS.contains(&name));
            let trace_pairs: Vec<Element> = all.iter().copied().filter(is_trace_pair).collect();
            if trace_pairs.is_empty() {
                continue;
            }
            if trace_pairs.len() < all.len() {
                trace_pairs.into_iter().for_each(|pair| cib.remove(pair));
                continue;
            }
            cib.remove(params);
            // An operation without other settings was added only for the trace.
            let is_bare = cib.attrs(op).all(|(name, value)| match name {
                "id" | "name" => true,
                "interval" => same_interval(Some(value), "0"),
                _ => false,
            });
            if is_bare && cib.children(op).next().is_none() {
                cib.remove(op);
            }
        }
        if let Some(list) = cib.child(object.element, "operations")
            && cib.children(list).next().is_none()
            && cib.attrs(list).next().is_none()
        {
            cib.remove(list);
        }
        Ok(())
    })?;
    say::info(format!("Stop tracing {id}"));
    Ok(())
}
