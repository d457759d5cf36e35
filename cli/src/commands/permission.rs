//! `permission`: shows and sets the permissions of users and groups on this cluster.

use super::{Acts, Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::permissions::Entry;

pub const NOUN: Noun = Noun {
    name: "permission",
    verbs: &[
        Verb::new("", Acts::Cluster, &["--json"], config),
        Verb::new("config", Acts::Cluster, &["--json"], config),
        Verb::new("set", Acts::Cluster, &[], set).says("Set the permissions of {1}"),
        Verb::new("remove", Acts::Cluster, &[], remove).says("Removed the permissions of {1}"),
    ],
};

fn config(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let response = context.run(requests::PERMISSIONS_LIST, &Nothing {})?;
    if context.wants_json() {
        return context.json(&response);
    }
    for Entry { kind, name, allow } in response.permissions {
        context.line(rhapsody_text::printable::line(&format!("{kind} {name}: {}", allow.join(", "))));
    }
    Ok(())
}

fn set(context: &mut Context, words: &[String]) -> Done {
    let [kind, name, allow @ ..] = words else { return Err(usage()) };
    if allow.is_empty() {
        return Err(usage());
    }
    let request = Entry { kind: kind.clone(), name: name.clone(), allow: allow.to_vec() };
    context.run(requests::PERMISSIONS_SET, &request)
}

/// Removes the entry by setting an empty list of permissions.
fn remove(context: &mut Context, words: &[String]) -> Done {
    let [kind, name] = words else { return Err(usage()) };
    let request = Entry { kind: kind.clone(), name: name.clone(), allow: Vec::new() };
    context.run(requests::PERMISSIONS_SET, &request)
}
