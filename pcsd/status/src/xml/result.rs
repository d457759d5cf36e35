//! The `<pacemaker-result>` element, which encloses the XML output of every tool.

use super::add;
use crate::words;
use rhapsody_xml::Document;

/// The version of Pacemaker's XML that is written.
pub const XML_API: &str = "2.42";

/// Creates the `<pacemaker-result>` document with which every tool's XML begins. `request` is the command line.
pub fn result_document(request: &str) -> Document {
    let mut doc = Document::new("pacemaker-result");
    let root = doc.root();
    doc.set_attr(root, "api-version", XML_API);
    doc.set_attr(root, "request", request);
    doc
}

/// Appends the exit status and the errors to a result document, and serializes it.
pub fn finish_result(mut doc: Document, code: i32, errors: &[String]) -> String {
    let root = doc.root();
    let status =
        add(&mut doc, root, "status", &[("code", &code.to_string()), ("message", words::exit(code))]);
    if !errors.is_empty() {
        let list = add(&mut doc, status, "errors", &[]);
        for error in errors {
            let element = add(&mut doc, list, "error", &[]);
            doc.set_text(element, error);
        }
    }
    let mut text = doc.to_xml();
    if !text.ends_with('\n') {
        text.push('\n');
    }
    text
}
