//! `status query resource ID QUERY`: queries for scripts. The result is printed, and is also the exit code (0 for true,
//! 2 for false).
//!
//! A resource's type and parents come from the configuration, and its state comes from the status.

use super::{model, state};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_cib::Cib;
use rhapsody_ops::resource::tree;
use rhapsody_status::{Entry, Status};
use rhapsody_xml::Element;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let ["resource", id, query, rest @ ..] = words.as_slice() else { return Err(usage()) };
    if !QUERIES.contains(query) {
        return Err(usage());
    }
    let cib = model::cib(context)?;
    let element = tree::find(&cib, id);
    if *query == "exists" {
        return match rest {
            [] => print_truth(context, element.is_some(), None),
            _ => Err(usage()),
        };
    }
    let resource = element.ok_or_else(|| Failure::Message(format!("Resource '{id}' does not exist")))?;
    let status = Status::new(&cib, model::now());
    let subject = Subject { cib: &cib, status: &status, id, resource };
    match (*query, rest) {
        ("is-stonith", []) => print_truth(context, tree::is_stonith(&cib, resource), None),
        ("get-type", []) => {
            let mut words = vec![subject.kind()];
            words.extend(subject.flags());
            print(context, &words.join(" "))
        }
        ("is-type", [kind, flags @ ..]) => {
            let (kind, flags) = parse_type(kind, flags)?;
            let actual_flags = subject.flags();
            print_truth(
                context,
                subject.kind() == kind && flags.iter().all(|flag| actual_flags.contains(flag)),
                None,
            )
        }
        ("is-in-group", rest) => subject.print_is_within(context, rest, &["primitive"], "group"),
        ("is-in-clone", rest) => subject.print_is_within(context, rest, &["group", "primitive"], "clone"),
        ("is-in-bundle", rest) => subject.print_is_within(context, rest, &["primitive"], "bundle"),
        ("get-members", []) => {
            subject.require_kind(&["bundle", "clone", "group"])?;
            for member in tree::members(&cib, resource) {
                print(context, &tree::id(&cib, member))?;
            }
            Ok(())
        }
        ("get-index-in-group", []) => {
            subject.require_kind(&["primitive"])?;
            let index = subject.index_in_group();
            let index =
                index.ok_or_else(|| Failure::Message(format!("Resource '{id}' is not in a group")))?;
            print(context, &index.to_string())
        }
        ("get-nodes", []) => {
            let mut nodes: Vec<&str> = state::instances(&status, id)
                .into_iter()
                .flatten()
                .flat_map(|resource| &resource.nodes)
                .map(|node| node.name.as_str())
                .collect();
            nodes.sort_unstable();
            nodes.dedup();
            nodes.into_iter().try_for_each(|node| print(context, node))
        }
        ("is-state", [state, rest @ ..]) => {
            let expected = state::StateQuery::parse(state, rest)?;
            print_truth(context, expected.holds(&state::instances(&status, id)), None)
        }
        _ => Err(usage()),
    }
}

const QUERIES: &[&str] = &[
    "exists",
    "get-index-in-group",
    "get-members",
    "get-nodes",
    "get-type",
    "is-in-bundle",
    "is-in-clone",
    "is-in-group",
    "is-state",
    "is-stonith",
    "is-type",
];

fn print(context: &mut Context, text: &str) -> Done {
    if !context.options.has("--quiet") {
        context.line(text);
    }
    Ok(())
}

/// Prints `True` or `False` and an optional detail, and sets the exit code.
fn print_truth(context: &mut Context, is_true: bool, detail: Option<&str>) -> Done {
    print(context, if is_true { "True" } else { "False" })?;
    if let Some(detail) = detail {
        print(context, detail)?;
    }
    if is_true { Ok(()) } else { Err(Failure::Code(2)) }
}

fn parse_type<'a>(kind: &'a str, flags: &[&'a str]) -> Result<(&'a str, Vec<&'a str>), Failure> {
    if !["bundle", "clone", "group", "primitive"].contains(&kind) {
        return Err(Failure::Message(format!(
            "'{kind}' is not a valid resource type value, use 'bundle', 'clone', 'group', 'primitive'"
        )));
    }
    let possible: &[&str] = match kind {
        "clone" => &["promotable", "unique"],
        "bundle" => &["unique"],
        _ => &[],
    };
    for (at, flag) in flags.iter().enumerate() {
        if flags[..at].contains(flag) || !["promotable", "unique"].contains(flag) {
            return Err(usage());
        }
        if !possible.contains(flag) {
            return Err(Failure::Message(format!("type '{kind}' cannot be '{flag}'")));
        }
    }
    Ok((kind, flags.to_vec()))
}

struct Subject<'a> {
    cib: &'a Cib,
    status: &'a Status,
    id: &'a str,
    resource: Element,
}

impl Subject<'_> {
    fn kind(&self) -> &'static str {
        match self.cib.name(self.resource) {
            "group" => "group",
            "clone" | "master" => "clone",
            "bundle" => "bundle",
            _ => "primitive",
        }
    }

    /// Returns those of the flags `unique` and `promotable` that the resource has.
    fn flags(&self) -> Vec<&'static str> {
        let entry = self.status.resources.iter().find(|entry| entry.id() == self.id);
        let (unique, promotable) = match entry {
            Some(Entry::Clone(clone)) => (clone.unique, clone.promotable),
            Some(Entry::Bundle(bundle)) => (bundle.unique, false),
            _ => (false, false),
        };
        [(unique, "unique"), (promotable, "promotable")]
            .into_iter()
            .filter_map(|(is, flag)| is.then_some(flag))
            .collect()
    }

    fn require_kind(&self, kinds: &[&str]) -> Done {
        if kinds.contains(&self.kind()) {
            return Ok(());
        }
        let kinds: Vec<String> = kinds.iter().map(|kind| format!("'{kind}'")).collect();
        Err(Failure::Message(format!(
            "Resource '{}' is of type '{}', but this query needs one of {}",
            self.id,
            self.kind(),
            kinds.join(", ")
        )))
    }

    /// Tests whether the resource is in the given group, clone or bundle, or in any if none is given. Also prints the
    /// id of the actual parent.
    fn print_is_within(
        &self,
        context: &mut Context,
        rest: &[&str],
        kinds: &[&str],
        parent_kind: &str,
    ) -> Done {
        let expected = match rest {
            [] => None,
            [id] => Some(*id),
            _ => return Err(usage()),
        };
        self.require_kind(kinds)?;
        let mut ancestor = tree::parent(self.cib, self.resource);
        while let Some(element) = ancestor {
            let name = self.cib.name(element);
            if name == parent_kind || (name == "master" && parent_kind == "clone") {
                let id = tree::id(self.cib, element);
                return print_truth(context, expected.is_none_or(|expected| expected == id), Some(&id));
            }
            ancestor = tree::parent(self.cib, element);
        }
        print_truth(context, false, None)
    }

    fn index_in_group(&self) -> Option<usize> {
        let group = tree::parent(self.cib, self.resource).filter(|e| self.cib.name(*e) == "group")?;
        tree::members(self.cib, group).iter().position(|member| *member == self.resource)
    }
}
