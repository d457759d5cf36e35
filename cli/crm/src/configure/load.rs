//! `configure load`: reads objects from a file of commands or XML.

use super::{Format, define, xml};
use crate::language::{Fragment, Kind};
use crate::script;
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::{Existing, Object, WorkingCopy, name_of, objects};
use rhapsody_cib::{Cib, Document};
use rhapsody_text::input;
use rustc_hash::FxHashSet;

/// How the objects of the file are combined with the configuration.
enum Method {
    /// Erase the configuration first.
    Replace,
    /// Keep the objects that the file does not define.
    Update,
    /// Delete the objects that the file does not define.
    Push,
}

/// `load [xml] {replace|update|push} FILE`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (format, arguments) = Format::split_from(&words[1..]);
    let [method, file] = arguments else { return Err("configure.load: Expected a method and a file".into()) };
    let method = match method.as_str() {
        "replace" => Method::Replace,
        "update" => Method::Update,
        "push" => Method::Push,
        _ => return Err(format!("configure.load: Unknown method {method}").into()),
    };
    let read_file = |kind: input::Kind| {
        input::file_or_stdin(file, kind).map_err(|error| format!("could not open {file}: {error}"))
    };
    let fragments = match format {
        Format::Commands => parse_definitions(shell, &read_file(input::Kind::Commands)?)?,
        Format::Xml => xml::parse_cib(&read_file(input::Kind::Cib)?)?,
    };
    let is_live = shell.host.file().is_none();
    shell.work()?.attempt(|work| match method {
        Method::Replace => replace(work, fragments),
        Method::Update => work.update(fragments, Existing::Extend),
        Method::Push => push(work, fragments, is_live),
    })?;
    Ok(())
}

fn replace(work: &mut WorkingCopy, fragments: Vec<Fragment>) -> Result<(), String> {
    let old_acls = work.cib.section("acls").map(|section| work.cib.extract(section));
    work.erase();
    work.update(fragments, Existing::Extend)?;
    if let Some(old_acls) = &old_acls {
        restore_acl_groups(&mut work.cib, old_acls);
    }
    Ok(())
}

/// The language cannot express ACL groups, so `load replace` restores them, with those of their roles that still exist.
fn restore_acl_groups(cib: &mut Cib, old_acls: &Document) {
    for old_group in old_acls.children_named(old_acls.root(), "acl_group") {
        let acls = cib.section_mut("acls");
        let group = cib.copy_before(acls, None, old_acls, old_group);
        for reference in cib.children(group).collect::<Vec<_>>() {
            let id = cib.attr(reference, "id");
            let role_exists = cib.children_named(acls, "acl_role").any(|role| cib.attr(role, "id") == id);
            if !role_exists {
                cib.remove(reference);
            }
        }
    }
}

/// A live cluster keeps its nodes even if the file does not list them.
fn push(work: &mut WorkingCopy, fragments: Vec<Fragment>, is_live: bool) -> Result<(), String> {
    let obsolete: Vec<String> = objects_not_in(&work.cib, &fragments)
        .into_iter()
        .filter(|object| !(is_live && object.kind == Kind::Node))
        .map(|object| name_of(&work.cib, object).to_owned())
        .collect();
    work.delete(&obsolete.iter().map(String::as_str).collect::<Vec<_>>());
    work.update(fragments, Existing::Extend)
}

/// Returns the objects that none of the fragments defines.
fn objects_not_in(cib: &Cib, fragments: &[Fragment]) -> Vec<Object> {
    // A fragment without an id, such as a set of options, stands for every object of its kind.
    let mut defined: FxHashSet<(Kind, Option<&str>)> = FxHashSet::default();
    for Fragment { kind, doc } in fragments {
        defined.insert((*kind, doc.attr(doc.root(), "id")));
        if let Some(node_name) = doc.attr(doc.root(), "uname") {
            defined.insert((*kind, Some(node_name)));
        }
    }
    let is_defined = |object: Object| {
        defined.contains(&(object.kind, None)) || defined.contains(&(object.kind, Some(name_of(cib, object))))
    };
    objects(cib).into_iter().filter(|object| !is_defined(*object)).collect()
}

/// Parses a text of object definitions. Fails at the first error.
pub fn parse_definitions(shell: &mut Shell, text: &str) -> Result<Vec<Fragment>, Failure> {
    let mut fragments = Vec::new();
    for command in split_commands(text)? {
        let line = command.line;
        if command.words[0].eq_ignore_ascii_case("xml") {
            let parsed = xml::parse_objects(&command.words[1..].join(" "));
            fragments.extend(parsed.map_err(|problem| format!("line {line}: syntax in xml: {problem}"))?);
            continue;
        }
        match define::parse(shell, &command.words) {
            Ok(fragment) => fragments.push(fragment),
            Err(Failure::Text(problem)) => return Err(format!("{problem} (line {line})").into()),
            // In a file of definitions, no level names precede a command.
            Err(other) => return Err(other.with_position(&command, 0)),
        }
    }
    Ok(fragments)
}

/// Splits a text into commands. An error begins with its line and column.
pub fn split_commands(text: &str) -> Result<Vec<script::Command>, String> {
    script::commands(text)
        .map_err(|((line, column), problem)| format!("line {line}, column {column}: {problem}"))
}
