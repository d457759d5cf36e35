//! `cluster cib`, `cib-push` and `cib-upgrade`: read, replace or upgrade the CIB as XML.

use crate::Done;
use crate::commands::{usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use rhapsody_ops::cluster::cib_push::Request;
use rhapsody_ops::cluster::cib_push::SCOPES;
use rhapsody_ops::table;
use rhapsody_rest as rest;
use rhapsody_rest::state::CibOf;

pub fn show(context: &mut Context, words: &[String]) -> Done {
    let Arguments { file, scope, .. } = parse(context, words, &["scope"])?;
    let text = read_cib(context, scope.as_deref(), Context::run_for_copy)?;
    let Some(path) = file else {
        context.line(text.trim_end());
        return Ok(());
    };
    std::fs::write(&path, format!("{}\n", text.trim_end()))
        .map_err(|e| Failure::Message(format!("Unable to write to file '{path}', {e}")))
}

/// Returns the whole CIB of the file or of the cluster.
pub fn whole_text(context: &mut Context) -> Result<String, Failure> {
    text(context, None)
}

/// Returns the section `scope` of the CIB, or the whole CIB for `None`.
pub fn text(context: &mut Context, scope: Option<&str>) -> Result<String, Failure> {
    read_cib(context, scope, Context::run)
}

type Run = fn(&mut Context, rest::Call<CibOf, String>, &CibOf) -> Result<String, Failure>;

/// Reads the held copy, or else the file of `-f`, or else the live CIB through `run`.
fn read_cib(context: &mut Context, scope: Option<&str>, run: Run) -> Result<String, Failure> {
    if let Some((_, held)) = context.held() {
        let text = held.to_xml();
        return match scope {
            Some(scope) => section(&text, "the CIB", scope),
            None => Ok(text),
        };
    }
    if let Some(path) = context.options.value("-f") {
        let text = read(path)?;
        return match scope {
            Some(scope) => section(&text, path, scope),
            None => normalized(&text, path),
        };
    }
    run(context, rest::CLUSTER_CIB, &CibOf { scope: scope.map(str::to_owned) })
}

pub fn push(context: &mut Context, words: &[String]) -> Done {
    let Arguments { file, scope, diff_against: against } = parse(context, words, &["scope", "diff-against"])?;
    let Some(path) = file else { return Err(usage()) };
    if scope.is_some() && against.is_some() {
        return Err(Failure::message("Cannot use both scope and diff-against"));
    }
    let cib = read(&path)
        .map_err(|_| Failure::Message(format!("unable to parse new cib: '{path}' cannot be read")))?;
    if cib.trim().is_empty() {
        return Err(Failure::Message(format!(
            "unable to parse new cib: '{path}' is empty, there is nothing to push"
        )));
    }
    let diff_against = against.map(|path| read(&path)).transpose()?;
    let request = Request { cib, scope, diff_against, force_flags: context.force_flags() };
    wait::check_option(context)?;
    let pushed = context.change(table::CLUSTER_CIB_PUSH, &request)?;
    if pushed && !context.options.has("--dry-run") {
        eprintln!("CIB updated");
    }
    Ok(())
}

pub fn upgrade(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    context.change(table::CLUSTER_CIB_UPGRADE, &Default::default())
}

/// The arguments of `cib`, `cib-push` and `edit`.
pub struct Arguments {
    pub file: Option<String>,
    pub scope: Option<String>,
    pub diff_against: Option<String>,
}

/// Parses an optional file name and `name=value` pairs whose names are in `allowed`.
pub fn parse(context: &Context, words: &[String], allowed: &[&str]) -> Result<Arguments, Failure> {
    let (named, files): (Vec<String>, Vec<String>) = words.iter().cloned().partition(|w| w.contains('='));
    let mut pairs = grammar::pairs(&named)?;
    if files.len() > 1 || pairs.keys().any(|name| !allowed.contains(&name.as_str())) {
        return Err(usage());
    }
    let mut scope = pairs.shift_remove("scope");
    if context.options.has("--config") {
        if scope.is_some() {
            return Err(Failure::message("Cannot use both scope and --config"));
        }
        scope = Some("configuration".to_owned());
    }
    if let Some(scope) = &scope
        && !SCOPES.contains(&scope.as_str())
    {
        return Err(Failure::Message(format!(
            "invalid CIB scope '{scope}', use one of: {}",
            SCOPES.join(", ")
        )));
    }
    Ok(Arguments { file: files.into_iter().next(), scope, diff_against: pairs.shift_remove("diff-against") })
}

fn read(path: &str) -> Result<String, Failure> {
    rhapsody_host::text_file::read(path.as_ref())
        .map_err(|e| Failure::Message(format!("Unable to read '{path}': {e}")))
}

/// Parses and serializes the file, so that it is shown as a change would write it.
fn normalized(text: &str, path: &str) -> Result<String, Failure> {
    let cib = rhapsody_xml::Document::parse(text)
        .map_err(|e| Failure::Message(format!("'{path}' is not a CIB: {e}")))?;
    Ok(cib.write(cib.root()))
}

fn section(text: &str, path: &str, scope: &str) -> Result<String, Failure> {
    let cib = rhapsody_xml::Document::parse(text)
        .map_err(|e| Failure::Message(format!("'{path}' is not a CIB: {e}")))?;
    let element = cib.descendants(cib.root()).find(|e| cib.name(*e) == scope);
    let element =
        element.ok_or_else(|| Failure::Message(format!("there is no section '{scope}' in '{path}'")))?;
    Ok(cib.write(element))
}
