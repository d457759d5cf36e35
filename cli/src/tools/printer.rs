//! Collects a tool's output: lines of text, or with `--output-as=xml` one `<pacemaker-result>`.

use super::args::Args;
use super::exit::Outcome;
use super::xml::new_result;
use rhapsody_cib::{Document, Element};
use rhapsody_status::finish_result;

/// The output of a tool that prints several results, and may report errors between them.
pub struct Printer {
    tool: &'static str,
    /// `None` for text, which is printed immediately.
    xml: Option<Document>,
    /// The errors for the `status` element of the XML.
    errors: Vec<String>,
}

impl Printer {
    pub fn new(tool: &'static str, words: &[String], args: &Args) -> Printer {
        let xml = (args.value("output-as") == Some("xml")).then(|| new_result(tool, words));
        Printer { tool, xml, errors: Vec::new() }
    }

    /// Outputs `Label: value`, or in XML an element that contains the value.
    pub fn value(&mut self, element: &str, label: &str, value: &str) {
        match &mut self.xml {
            Some(doc) => {
                let root = doc.root();
                let element = doc.append(root, element);
                doc.set_text(element, value);
            }
            None => say!("{label}: {value}"),
        }
    }

    /// Outputs `line` unless it is empty, or in XML a new element that `fill` populates.
    pub fn element(&mut self, name: &str, line: &str, fill: impl FnOnce(&mut Document, Element)) {
        match &mut self.xml {
            Some(doc) => {
                let root = doc.root();
                let element = doc.append(root, name);
                fill(doc, element);
            }
            None if line.is_empty() => {}
            None => say!("{line}"),
        }
    }

    /// Reports an error after which the tool continues.
    pub fn error(&mut self, text: String) {
        match self.xml {
            Some(_) => self.errors.push(text),
            None => eprintln!("{text}"),
        }
    }

    /// In XML mode, prints the document with the outcome as its status. In text mode, returns the outcome unchanged.
    pub fn finish(mut self, outcome: Outcome) -> Outcome {
        let Some(doc) = self.xml else { return outcome };
        let exit = outcome.unwrap_or_else(|problem| {
            self.errors.push(format!("{}: {}", self.tool, problem.text));
            problem.exit
        });
        say_part!("{}", finish_result(doc, exit as i32, &self.errors));
        Ok(exit)
    }
}
