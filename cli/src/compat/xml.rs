//! `--output-as=xml`, with which every tool prints one `<pacemaker-result>`.

use super::exit::{Exit, Outcome, Problem};
use rhapsody_cib::{Document, Element};
use rhapsody_host::Paths;
use rhapsody_status::{XML_API, finish_result, result_document};

pub fn is_wanted(words: &[String]) -> bool {
    let value = words.windows(2).find(|pair| pair[0] == "--output-as").map(|pair| pair[1].as_str());
    value == Some("xml") || words.iter().any(|word| word == "--output-as=xml")
}

/// Returns whether our tools replace the system's, and the installed API schemas are older than our XML. pcs validates
/// the tools' output against those schemas.
pub fn has_older_schemas() -> bool {
    let paths = Paths::from_env();
    let schema = |name: &str| paths.at("/usr/share/pacemaker/api").join(name).exists();
    super::install::replaces_originals(&paths)
        && schema("api-result.rng")
        && !schema(&format!("api-result-{XML_API}.rng"))
}

fn request(tool: &str, words: &[String]) -> String {
    [&[tool.to_owned()], words].concat().join(" ")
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
    let mut doc = result_document(&request(tool, words));
    let root = doc.root();
    fill(&mut doc, root);
    say_part!("{}", finish_result(doc, exit as i32, &[]));
    Ok(exit)
}

pub fn print_problem(tool: &str, words: &[String], problem: &Problem) {
    let errors: Vec<String> = problem.text.lines().map(str::to_owned).collect();
    say_part!("{}", finish_result(result_document(&request(tool, words)), problem.exit as i32, &errors));
}

/// Appends an element with attributes.
pub fn add(doc: &mut Document, parent: Element, name: &str, attributes: &[(&str, &str)]) -> Element {
    let element = doc.append(parent, name);
    for (name, value) in attributes {
        doc.set_attr(element, name, value);
    }
    element
}
