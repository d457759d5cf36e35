//! `--output-as=xml`, with which every tool prints one `<pacemaker-result>`.

use super::exit::{Exit, Outcome, Problem};
use rhapsody_cib::{Document, Element};
use rhapsody_host::Paths;
use rhapsody_status::{XML_API, finish_result, result_document};

/// Returns whether the command line has `--output-as=xml`. It works even if the rest cannot be parsed.
pub fn is_requested(words: &[String]) -> bool {
    super::output_to::last_value(words, "--output-as") == Some("xml")
}

/// Returns whether our tools replace the system's, and the installed API schemas are older than our XML. pcs validates
/// the tools' output against those schemas.
pub fn has_older_schemas() -> bool {
    let paths = Paths::from_env();
    let has_schema = |name: &str| paths.at("/usr/share/pacemaker/api").join(name).exists();
    super::install::replaces_originals(&paths)
        && has_schema("api-result.rng")
        && !has_schema(&format!("api-result-{XML_API}.rng"))
}

/// Returns an empty `<pacemaker-result>`, which records the command line.
pub fn new_result(tool: &str, words: &[String]) -> Document {
    result_document(&[&[tool.to_owned()], words].concat().join(" "))
}

/// Ends a command that has no output: prints an empty result for XML, and nothing for text.
pub fn print_success(tool: &str, words: &[String]) -> Outcome {
    if is_requested(words) { print_xml_result(tool, words, |_, _| {}) } else { Ok(Exit::Ok) }
}

/// Prints `text`, or for XML a result with one `element` that contains the text.
pub fn print_text(tool: &str, words: &[String], element: &str, text: &str) -> Outcome {
    if is_requested(words) {
        return print_xml_result(tool, words, |doc, root| add_text(doc, root, element, &[], text));
    }
    say!("{}", text.trim_end());
    Ok(Exit::Ok)
}

/// Prints a successful result, with the elements that `fill` adds to its root.
pub fn print_xml_result(tool: &str, words: &[String], fill: impl FnOnce(&mut Document, Element)) -> Outcome {
    print_xml_result_with(Exit::Ok, tool, words, fill)
}

/// Like [`print_xml_result`], with another exit code, such as the one for two files that differ.
pub fn print_xml_result_with(
    exit: Exit,
    tool: &str,
    words: &[String],
    fill: impl FnOnce(&mut Document, Element),
) -> Outcome {
    let mut doc = new_result(tool, words);
    let root = doc.root();
    fill(&mut doc, root);
    say_part!("{}", finish_result(doc, exit as i32, &[]));
    Ok(exit)
}

/// Prints a failed result, with an `error` element for each line of the message.
pub fn print_problem(tool: &str, words: &[String], problem: &Problem) {
    let errors: Vec<String> = problem.text.lines().map(str::to_owned).collect();
    say_part!("{}", finish_result(new_result(tool, words), problem.exit as i32, &errors));
}

/// Appends an element with attributes.
pub fn add(doc: &mut Document, parent: Element, name: &str, attributes: &[(&str, &str)]) -> Element {
    let element = doc.append(parent, name);
    for (name, value) in attributes {
        doc.set_attr(element, name, value);
    }
    element
}

/// Appends an element with attributes and text content.
pub fn add_text(doc: &mut Document, parent: Element, name: &str, attributes: &[(&str, &str)], text: &str) {
    let element = add(doc, parent, name, attributes);
    doc.set_text(element, text);
}

/// Appends the exit code and the error output of an agent that has failed.
pub fn add_agent_stderr(doc: &mut Document, parent: Element, exit: Exit, stderr: &str) {
    let command = add(doc, parent, "command", &[("code", &(exit as u8).to_string())]);
    add_text(doc, command, "output", &[("source", "stderr")], stderr);
}
