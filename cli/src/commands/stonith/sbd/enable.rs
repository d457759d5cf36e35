//! `stonith sbd enable`: parses the watchdogs, devices and options of each node into one request.

use crate::context::Context;
use crate::failure::Failure;
use crate::{Done, grammar};
use rhapsody_requests as requests;
use rhapsody_requests::daemons::EnableSbd;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let request = EnableSbd {
        no_watchdog_validation: context.options.has("--no-watchdog-validation"),
        force_flags: context.force_flags(),
        ..parse(words)?
    };
    context.run(requests::SBD_ENABLE_SBD, &request)
}

/// Parses `watchdog=PATH[@NODE]`, `device=PATH[@NODE]` and sbd's options, in any order.
fn parse(words: &[String]) -> Result<EnableSbd, Failure> {
    let mut request = EnableSbd::default();
    let mut options = Vec::new();
    for word in words {
        match word.split_once('=') {
            Some(("watchdog", value)) => set_watchdog(&mut request, value)?,
            Some(("device", value)) => add_device(&mut request, value),
            _ => options.push(word.clone()),
        }
    }
    Ok(EnableSbd { sbd_options: grammar::pairs(&options)?, ..request })
}

/// Sets the watchdog of one node, or without `@NODE` the default. Fails if that watchdog is already set.
fn set_watchdog(request: &mut EnableSbd, value: &str) -> Done {
    let previous = match value.rsplit_once('@') {
        Some((path, node)) => request.watchdog_dict.insert(node.to_owned(), path.to_owned()),
        None => request.default_watchdog.replace(value.to_owned()),
    };
    match previous {
        Some(first) => {
            Err(Failure::Message(format!("A node has one watchdog, but '{first}' and '{value}' are given")))
        }
        None => Ok(()),
    }
}

/// Adds a disk to those of one node, or without `@NODE` to the default list.
fn add_device(request: &mut EnableSbd, value: &str) {
    match value.rsplit_once('@') {
        Some((path, node)) => {
            let devices_by_node = request.node_device_dict.get_or_insert_default();
            devices_by_node.entry(node.to_owned()).or_default().push(path.to_owned());
        }
        None => request.default_device_list.get_or_insert_default().push(value.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_applies_to_its_node_or_is_the_default() {
        let words = ["watchdog=/w", "watchdog=/w2@n2", "device=/a", "device=/b", "device=/c@d@n2", "x=1"];
        let request = parse(&words.map(str::to_owned)).unwrap();
        assert_eq!(request.default_watchdog.as_deref(), Some("/w"));
        assert_eq!(request.watchdog_dict["n2"], "/w2");
        assert_eq!(request.default_device_list.unwrap(), ["/a", "/b"]);
        assert_eq!(request.node_device_dict.unwrap()["n2"], ["/c@d"]);
        assert_eq!(request.sbd_options["x"], "1");
    }
}
