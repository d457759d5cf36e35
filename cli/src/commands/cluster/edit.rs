//! `cluster edit`: opens a copy of the CIB in the user's editor, and pushes the changes.

use super::cib;
use super::editor::{Editor, Subject};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_ops::cluster::cib_push::Request;
use rhapsody_ops::table;

const CIB: Subject = Subject { title: "CIB", stem: "cib", extension: "xml" };

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let cib::Arguments { file: None, scope, .. } = cib::parse(context, words, &["scope"])? else {
        return Err(usage());
    };
    let editor = Editor::from_env()?;
    let original = format!("{}\n", cib::scoped_text(context, scope.as_deref())?.trim_end());
    editor.edit(&CIB, &original, |edited| push(context, scope, &original, edited))
}

/// Without a scope only the difference is pushed, so concurrent changes are preserved.
fn push(context: &mut Context, scope: Option<String>, original: &str, edited: String) -> Done {
    let diff_against = scope.is_none().then(|| original.to_owned());
    let request = Request { cib: edited, scope, diff_against, force_flags: context.force_flags() };
    if context.change(table::CLUSTER_CIB_PUSH, &request)? {
        eprintln!("CIB updated");
    }
    Ok(())
}
