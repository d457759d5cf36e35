//! `permission`: which users and groups may do what with this cluster.

use super::{Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::permissions::Entry;

pub const NOUN: Noun = Noun {
    name: "permission",
    about: "Manage who may do what",
    verbs: &[
        Verb { words: "", usage: "\nShow what users and groups may do.", options: &[], run: config },
        Verb { words: "config", usage: "\nShow what users and groups may do.", options: &[], run: config },
        Verb {
            words: "set",
            usage: "user|group <name> (read|write|grant|full)...
                Let a user, or the members of a group, do this and nothing else: 'read' sees the state and
                the configuration without passwords, 'write' changes resources and nodes (and so has any
                agent run as root, with any parameters), 'grant' changes permissions and ACLs (and so may
                give himself 'write'), 'full' also keys and membership. All nodes are told.",
            options: &[],
            run: set,
        },
        Verb {
            words: "remove",
            usage: "user|group <name>
                Take all permissions from a user or a group. Those of his groups stay with a user.",
            options: &[],
            run: remove,
        },
    ],
};

fn config(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let listed = context.run(rest::PERMISSIONS_LIST, &Nothing {})?;
    for Entry { kind, name, allow } in listed.permissions {
        context.line(format!("{kind} {name}: {}", allow.join(", ")));
    }
    Ok(())
}

fn set(context: &mut Context, words: &[String]) -> Done {
    let [kind, name, allow @ ..] = words else { return Err(usage()) };
    if allow.is_empty() {
        return Err(usage());
    }
    let request = Entry { kind: kind.clone(), name: name.clone(), allow: allow.to_vec() };
    context.run(rest::PERMISSIONS_SET, &request)
}

fn remove(context: &mut Context, words: &[String]) -> Done {
    let [kind, name] = words else { return Err(usage()) };
    let request = Entry { kind: kind.clone(), name: name.clone(), allow: Vec::new() };
    context.run(rest::PERMISSIONS_SET, &request)
}
