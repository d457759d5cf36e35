//! `stonith sbd enable`: parses the watchdogs, devices and options of each node into one request.

use crate::context::Context;
use crate::failure::Failure;
use crate::{Done, grammar};
use rhapsody_rest as rest;
use rhapsody_rest::daemons::EnableSbd;

pub fn enable(context: &mut Context, words: &[String]) -> Done {
    let request = EnableSbd {
        no_watchdog_validation: context.options.has("--no-watchdog-validation"),
        force_flags: context.force_flags(),
        ..parse(words)?
    };
    context.run(rest::SBD_ENABLE_SBD, &request)
}

fn parse(words: &[String]) -> Result<EnableSbd, Failure> {
    let (mut request, mut options) = (EnableSbd::default(), Vec::new());
    for word in words {
        let Some((kind @ ("watchdog" | "device"), value)) = word.split_once('=') else {
            options.push(word.clone());
            continue;
        };
        let (path, node) = match value.rsplit_once('@') {
            Some((path, node)) => (path.to_owned(), Some(node.to_owned())),
            None => (value.to_owned(), None),
        };
        let mut replaced = None;
        match (kind, node) {
            ("watchdog", None) => replaced = request.default_watchdog.replace(path),
            ("watchdog", Some(node)) => replaced = request.watchdog_dict.insert(node, path),
            (_, None) => request.default_device_list.get_or_insert_default().push(path),
            (_, Some(node)) => {
                request.node_device_dict.get_or_insert_default().entry(node).or_default().push(path)
            }
        }
        if let Some(first) = replaced {
            return Err(Failure::Message(format!(
                "A node has one watchdog, but '{first}' and '{value}' are given"
            )));
        }
    }
    Ok(EnableSbd { sbd_options: grammar::pairs(&options)?, ..request })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_applies_to_its_node_or_is_the_default() {
        let words = ["watchdog=/w", "watchdog=/w2@n2", "device=/a", "device=/b", "device=/c@d@n2", "x=1"];
        let request = parse(&words.map(str::to_owned)).unwrap();
        assert_eq!(
            (request.default_watchdog.as_deref(), request.watchdog_dict["n2"].as_str()),
            (Some("/w"), "/w2")
        );
        assert_eq!(request.default_device_list.unwrap(), ["/a", "/b"]);
        assert_eq!(request.node_device_dict.unwrap()["n2"], ["/c@d"]);
        assert_eq!(request.sbd_options["x"], "1");
    }
}
