//! `host deauth`: deletes the stored tokens of hosts.

use super::acts_for_machine;
use crate::Done;
use crate::client::known_hosts;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::hosts::Deauth;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.iter().any(|word| word.contains('=')) {
        return Err(usage());
    }
    if acts_for_machine(context) {
        context.run(requests::HOST_DEAUTH, &Deauth { hosts: words.to_vec() })
    } else {
        remove_from_users_file(words)
    }
}

/// Removes the named hosts, or without names all hosts, from the calling user's known-hosts file.
fn remove_from_users_file(names: &[String]) -> Done {
    let mut file = known_hosts::load()?;
    let hosts = &mut file.known_hosts;
    let unknown: Vec<&str> =
        names.iter().map(String::as_str).filter(|name| !hosts.contains_key(*name)).collect();
    if !unknown.is_empty() {
        let stored: Vec<&str> = hosts.keys().map(String::as_str).collect();
        return Err(Failure::Message(format!(
            "Following hosts were not found: '{}'; known are: {}",
            unknown.join("', '"),
            if stored.is_empty() { "none".to_owned() } else { stored.join(", ") }
        )));
    }
    if names.is_empty() {
        hosts.clear();
    }
    for name in names {
        hosts.remove(name);
    }
    Ok(known_hosts::save(file)?)
}
