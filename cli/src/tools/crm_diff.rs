//! `crm_diff`: prints the difference between two CIBs as a patch, or applies a patch to a CIB.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::attributes::VERSION_ATTRIBUTES;
use super::exit::{Exit, Outcome, Problem};
use super::patchset::{self, AttributeOrder};
use super::store::read_input;
use super::xml::{self, add_text, print_xml_result_with};
use rhapsody_cib::{Cib, Document, digest};
use std::fmt::Display;

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('o', "original", Arg::Yes),
    ('O', "original-string", Arg::Yes),
    ('n', "new", Arg::Yes),
    ('N', "new-string", Arg::Yes),
    ('p', "patch", Arg::Yes),
    ('c', "cib", Arg::No),
    ('u', "no-version", Arg::No),
    ('V', "verbose", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

const HELP: &str = "Usage: crm_diff -o FILE | -O XML   -n FILE | -N XML   [-c | -u]
       crm_diff -o FILE | -O XML   -p PATCH
The exit code is 1 if the inputs differ. -c: compare as CIBs and add a digest; -u: ignore versions.";

/// The exit code for inputs that differ.
const DIFFERENT: Exit = Exit::Error;

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    if args.has("cib") && args.has("no-version") {
        return Err(Problem::usage("-u/--no-version incompatible with -c/--cib"));
    }
    let Some(original) = xml_argument(&args, "original", "original-string")? else {
        return Err(Problem::usage("Either --original or --original-string must be specified"));
    };
    if let Some(path) = args.value("patch") {
        return print_patched(&original, &read_input(path)?, words);
    }
    let Some(new) = xml_argument(&args, "new", "new-string")? else {
        return Err(Problem::usage("Either --new, --new-string, or --patch must be specified"));
    };
    print_difference(&original, &new, &args, words)
}

/// Returns the value of `string_option`, or else the content of the file that `file_option` names.
fn xml_argument(args: &Args, file_option: &str, string_option: &str) -> Result<Option<String>, Problem> {
    let input_name = if file_option == "new" { "target" } else { file_option };
    match args.value(string_option) {
        Some(text) => Ok(Some(text.to_owned())),
        // Pacemaker gives an unreadable file the exit code of invalid XML.
        None => args
            .value(file_option)
            .map(read_input)
            .transpose()
            .map_err(|problem| parse_error(input_name, problem.text)),
    }
}

fn print_difference(original: &str, new: &str, args: &Args, words: &[String]) -> Outcome {
    let original = Document::parse(original).map_err(|error| parse_error("original", error))?;
    let new = Document::parse(new).map_err(|error| parse_error("target", error))?;
    let patch = if args.has("cib") {
        patch_with_digest(&original, &new)
    } else if args.has("no-version") {
        patch_without_versions(original, new)
    } else {
        patchset::difference(&original, &new, AttributeOrder::Significant)
    };
    let Some(patch) = patch else { return Ok(Exit::Ok) };
    let text = patch.to_xml();
    if args.value("output-as") == Some("xml") {
        return print_xml_result_with(DIFFERENT, "crm_diff", words, |doc, root| {
            add_text(doc, root, "patchset", &[], &text);
        });
    }
    say!("{}", text.trim_end());
    Ok(DIFFERENT)
}

fn patch_with_digest(original: &Document, new: &Document) -> Option<Document> {
    let mut patch = patchset::difference(original, new, AttributeOrder::Ignored)?;
    let root = patch.root();
    patch.set_attr(root, "digest", &digest::cib_digest(new));
    Some(patch)
}

fn patch_without_versions(mut original: Document, mut new: Document) -> Option<Document> {
    for document in [&mut original, &mut new] {
        let root = document.root();
        for name in VERSION_ATTRIBUTES {
            document.remove_attr(root, name);
        }
    }
    let mut patch = patchset::difference(&original, &new, AttributeOrder::Significant)?;
    if let Some(version) = patch.child(patch.root(), "version") {
        patch.remove(version);
    }
    Some(patch)
}

fn print_patched(original: &str, patch: &str, words: &[String]) -> Outcome {
    let mut cib = Cib::parse(original).map_err(|error| parse_error("original", error))?;
    patchset::apply(&mut cib, patch).map_err(|error| {
        let text = format!("Could not apply patch: Application of update diff failed: {error}");
        Problem::new(Exit::Error, text)
    })?;
    xml::print_text("crm_diff", words, "updated", &cib.to_xml())
}

fn parse_error(input_name: &str, error: impl Display) -> Problem {
    Problem::new(Exit::DataError, format!("Failed to parse {input_name} XML: {error}"))
}
