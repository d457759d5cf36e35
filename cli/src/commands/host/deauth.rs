//! `host deauth`: deletes the stored tokens of hosts.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::live::{self, LiveError, known_hosts};
use rhapsody_rest as rest;
use rhapsody_rest::hosts::Deauth;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.iter().any(|word| word.contains('=')) {
        return Err(usage());
    }
    if live::is_root() && context.options.value("--host").is_none() {
        return context.run(rest::HOST_DEAUTH, &Deauth { hosts: words.to_vec() });
    }
    let to_failure = |e: LiveError| Failure::Message(e.to_string());
    let mut file = known_hosts::load().map_err(to_failure)?;
    let stored = &mut file.known_hosts;
    let named: Vec<String> = if words.is_empty() { stored.keys().cloned().collect() } else { words.to_vec() };
    let unknown: Vec<&str> =
        named.iter().map(String::as_str).filter(|name| !stored.contains_key(*name)).collect();
    if !unknown.is_empty() {
        let stored: Vec<&str> = stored.keys().map(String::as_str).collect();
        return Err(Failure::Message(format!(
            "Following hosts were not found: '{}'; known are: {}",
            unknown.join("', '"),
            if stored.is_empty() { "none".to_owned() } else { stored.join(", ") }
        )));
    }
    for name in &named {
        stored.remove(name);
    }
    known_hosts::save(file).map_err(to_failure)
}
