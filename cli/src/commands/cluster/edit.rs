//! `cluster edit`: opens a copy of the CIB in the user's editor, and pushes the changes.

use super::cib;
use super::editor::{Editor, Subject};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_cib::Cib;
use rhapsody_ops::cluster::cib_push::{self, Request};
use rhapsody_ops::table;
use rhapsody_xml::Document;

const CIB: Subject = Subject { title: "CIB", stem: "cib", extension: "xml" };

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let cib::Arguments { file: None, scope, .. } = cib::parse(context, words, &["scope"])? else {
        return Err(usage());
    };
    let editor = Editor::from_env()?;
    let whole = cib::cib_text(context)?;
    let original = match &scope {
        Some(_) => cib::extract(&whole, context.options.value("-f").unwrap_or("the CIB"), scope.as_deref())?,
        None => whole.clone(),
    };
    editor.edit(&CIB, &format!("{}\n", original.trim_end()), |edited| push(context, scope, whole, edited))
}

/// The whole CIB with an edited section. `None` if that is not such a section.
fn with_section(whole: &str, scope: &str, edited: &str) -> Option<String> {
    let section = Document::parse(edited).ok().filter(|it| it.name(it.root()) == scope)?;
    let mut cib = Cib::parse(whole).ok()?;
    cib_push::replace_section(&mut cib, scope, &section, section.root());
    Some(cib.to_xml())
}

/// Only the difference is pushed, so concurrent changes are preserved.
fn push(context: &mut Context, scope: Option<String>, whole: String, edited: String) -> Done {
    let force_flags = context.force_flags();
    let request = match scope.as_deref().map(|scope| with_section(&whole, scope, &edited)) {
        // The push says what is wrong with the text.
        Some(None) => Request { cib: edited, scope, diff_against: None, force_flags },
        cib => Request {
            cib: cib.flatten().unwrap_or(edited),
            scope: None,
            diff_against: Some(whole),
            force_flags,
        },
    };
    if context.change(table::CLUSTER_CIB_PUSH, &request)? {
        eprintln!("CIB updated");
    }
    Ok(())
}
