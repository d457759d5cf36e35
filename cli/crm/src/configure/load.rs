//! `configure load`: reads objects from a file of commands or XML.

use super::statements::Statements;
use super::{Format, xml};
use crate::language::{Fragment, Kind};
use crate::say;
use crate::shell::{CommandResult, Shell};
use crate::work::{Existing, Object, WorkingCopy, name_of, objects};
use rhapsody_cib::data_state::Replacement;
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
    let statements = match format {
        Format::Commands => Statements::parse(shell, &read_file(input::Kind::Commands)?)?,
        Format::Xml => xml::parse_cib(&read_file(input::Kind::Cib)?)?.into(),
    };
    let is_live = shell.host.file().is_none();
    shell.work()?.attempt(|work| {
        let has_groups = statements.objects.iter().any(|object| object.kind == Kind::AclGroup);
        let keeps_groups = !has_groups && !matches!(method, Method::Update);
        let old_acls = work.cib.acls().filter(|_| keeps_groups).map(|section| work.cib.extract(section));
        match method {
            Method::Replace => work.erase(),
            Method::Update => {}
            Method::Push => delete_others(work, &statements.objects, is_live),
        }
        statements.apply(work, Existing::Extend)?;
        if let Some(old_acls) = &old_acls {
            restore_acl_groups(&mut work.cib, old_acls);
        }
        Ok(())
    })?;
    shell.work()?.replacement = Some(Replacement::Copy);
    Ok(())
}

/// The dumps of 0.4.0 lack ACL groups. So a file without any keeps them, with those of their roles that still exist.
fn restore_acl_groups(cib: &mut Cib, old_acls: &Document) {
    for old_group in old_acls.children_named(old_acls.root(), "acl_group") {
        let name = old_acls.attr(old_group, "id").unwrap_or_default();
        say::warning(format!(
            "acl_group {name} is kept, because the file has no acl_group; 'delete' removes it"
        ));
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
fn delete_others(work: &mut WorkingCopy, fragments: &[Fragment], is_live: bool) {
    let obsolete = objects_not_in(&work.cib, fragments)
        .into_iter()
        .filter(|object| !(is_live && object.kind == Kind::Node))
        .map(|object| (object.kind, name_of(&work.cib, object).to_owned()))
        .collect();
    work.delete_objects(obsolete);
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
