//! `configure load`: reads objects from a file of commands or XML.

use super::define;
use crate::language::{CHILD, Fragment, Kind, is_child};
use crate::script;
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::{Existing, Object, name_of, objects};
use rhapsody_cib::{Cib, Document};
use rhapsody_text::input;
use rustc_hash::FxHashSet;

/// `load [xml] {replace|update|push} FILE`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let as_xml = words[1] == "xml";
    let words = &words[1 + usize::from(as_xml)..];
    let [method, file] = words else { return Err("configure.load: Expected a method and a file".into()) };
    if !["replace", "update", "push"].contains(&method.as_str()) {
        return Err(format!("configure.load: Unknown method {method}").into());
    }
    let text = input::file_or_stdin(file, if as_xml { input::Kind::Cib } else { input::Kind::Commands });
    let text = text.map_err(|error| format!("could not open {file}: {error}"))?;
    let fragments = if as_xml { from_cib(&text)? } else { from_text(shell, &text)? };
    // A live cluster keeps its nodes even if the file does not list them.
    let keeps_nodes = shell.host.file().is_none();
    let work = shell.work()?;
    work.attempt(|work| {
        // `None` stands for every object of the kind: a text may leave the id of a set of options out.
        let mut names = FxHashSet::default();
        for fragment in &fragments {
            let attr = |name| fragment.doc.attr(fragment.doc.root(), name).map(str::to_owned);
            names.insert((fragment.kind, attr("id")));
            names.extend(attr("uname").map(|name| (fragment.kind, Some(name))));
        }
        let is_in_file = |kind, name: &str| {
            names.contains(&(kind, None)) || names.contains(&(kind, Some(name.to_owned())))
        };
        let mut acls = None;
        if method == "replace" {
            acls = work.cib.section("acls").map(|section| work.cib.extract(section));
            work.erase();
        } else if method == "push" {
            let removed = objects(&work.cib)
                .into_iter()
                .filter(|object| !(keeps_nodes && object.kind == Kind::Node))
                .filter(|object| !is_in_file(object.kind, name_of(&work.cib, *object)));
            let removed: Vec<String> = removed.map(|object| name_of(&work.cib, object).to_owned()).collect();
            work.delete(&removed.iter().map(String::as_str).collect::<Vec<_>>());
        }
        work.update(fragments, Existing::Extend)?;
        if let Some(acls) = &acls {
            restore_groups(&mut work.cib, acls);
        }
        Ok(())
    })?;
    Ok(())
}

/// The language cannot express ACL groups, so `load replace` restores them, with those of their roles that still exist.
fn restore_groups(cib: &mut Cib, acls: &Document) {
    for group in acls.children_named(acls.root(), "acl_group") {
        let section = cib.section_mut("acls");
        let copy = cib.copy_from(section, usize::MAX, acls, group);
        for role in cib.children(copy).collect::<Vec<_>>() {
            if !cib
                .children_named(section, "acl_role")
                .any(|known| cib.attr(known, "id") == cib.attr(role, "id"))
            {
                cib.remove(role);
            }
        }
    }
}

/// Parses a text of object definitions. Fails at the first error.
pub fn from_text(shell: &mut Shell, text: &str) -> Result<Vec<Fragment>, Failure> {
    let commands = script::commands(text)
        .map_err(|((line, column), problem)| format!("line {line}, column {column}: {problem}"))?;
    let mut fragments = Vec::new();
    for command in commands {
        let line = command.line;
        if command.words[0].eq_ignore_ascii_case("xml") {
            let text = command.words[1..].join(" ");
            let found = define::from_xml(&text)
                .map_err(|problem| format!("line {line}: syntax in xml: {problem}"))?;
            fragments.extend(found);
            continue;
        }
        match define::read(shell, &command.words) {
            Ok(fragment) => fragments.push(fragment),
            Err(Failure::Text(problem)) => return Err(format!("{problem} (line {line})").into()),
            Err(other) => return Err(other.with_position(&command, 0)),
        }
    }
    Ok(fragments)
}

/// Splits a CIB into one fragment for each object. A container refers to its members by `CHILD` elements.
pub fn from_cib(text: &str) -> Result<Vec<Fragment>, Failure> {
    let cib = Cib::parse(text).map_err(|error| error.to_string())?;
    let to_fragment = |object: Object| {
        let mut doc = cib.extract(object.element);
        let root = doc.root();
        let resources = doc.children(root).filter(|e| object.kind.is_container() && is_child(doc.name(*e)));
        for resource in resources.collect::<Vec<_>>() {
            let reference = doc.insert(root, doc.position(resource), CHILD);
            let id = doc.attr(resource, "id").unwrap_or_default().to_owned();
            doc.set_attr(reference, "id", &id);
            doc.remove(resource);
        }
        Fragment { kind: object.kind, doc }
    };
    Ok(objects(&cib).into_iter().map(to_fragment).collect())
}
