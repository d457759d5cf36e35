//! Property tests: no input causes a panic, the results match roxmltree's, and round trips are stable.

use proptest::prelude::*;
use rhapsody_xml::{Document, Element};

fn fragment() -> impl Strategy<Value = String> {
    let pieces = prop::sample::select(vec![
        "<a>",
        "</a>",
        "<b x='1'>",
        "</b>",
        "<c/>",
        "<!--",
        "-->",
        "<![CDATA[",
        "]]>",
        "<?p",
        "?>",
        "&amp;",
        "&lt",
        "&#65;",
        "&#x0;",
        "\"",
        "'",
        "=",
        " ",
        "\n",
        "\r\n",
        "é",
        "text",
        "<",
        ">",
        "/",
        "&",
        "\t",
        "x:y",
        "]",
        "--",
        "\u{feff}",
        "<?xml version='1.0'?>",
        "<!DOCTYPE a>",
    ]);
    prop::collection::vec(pieces, 0..24).prop_map(|p| p.concat())
}

/// Flattens a document into a form that can be compared with roxmltree's.
fn flatten_ours(doc: &Document, e: Element, out: &mut Vec<String>) {
    out.push(format!("{} {:?} {:?}", doc.name(e), doc.attrs(e).collect::<Vec<_>>(), doc.text(e)));
    for child in doc.children(e) {
        flatten_ours(doc, child, out);
    }
}

fn flatten_roxmltree(node: roxmltree::Node, out: &mut Vec<String>) {
    let attrs: Vec<_> = node.attributes().map(|a| (a.name(), a.value())).collect();
    let text: String = node.children().filter(|c| c.is_text()).filter_map(|c| c.text()).collect();
    out.push(format!("{} {attrs:?} {text:?}", node.tag_name().name()));
    for child in node.children().filter(|c| c.is_element()) {
        flatten_roxmltree(child, out);
    }
}

/// Adds the space that XML requires after the name of a processing instruction. Earlier releases have accepted
/// documents without it, so we must go on reading them.
fn with_spaces_in_instructions(text: &str) -> String {
    let mut text = text.to_owned();
    while let Err(roxmltree::Error::InvalidChar2("a whitespace", _, at)) = roxmltree::Document::parse(&text) {
        let line: usize = text.split_inclusive('\n').take(at.row as usize - 1).map(str::len).sum();
        let column: usize = text[line..].chars().take(at.col as usize - 1).map(char::len_utf8).sum();
        let tag = text[..line + column].rsplit('<').next().unwrap();
        if !tag.starts_with('?') || tag.contains(' ') {
            break;
        }
        text.insert(line + column, ' ');
    }
    text
}

#[test]
fn an_instruction_needs_no_space_after_its_name() {
    let text = "<a>\né<?p-->?><?p'?></a>";
    assert!(Document::parse(text).is_ok());
    check(text);
}

fn check(text: &str) {
    let ours = Document::parse(text);
    // Skip inputs on which the two differ by design: roxmltree handles namespaces, and may accept DTDs.
    if !text.contains(':') && !text.contains("<!D") && !text.contains("<?xml") {
        let spaced = with_spaces_in_instructions(text);
        let theirs = roxmltree::Document::parse(&spaced);
        assert_eq!(ours.is_ok(), theirs.is_ok(), "{text:?}: {:?} / {:?}", ours.err(), theirs.err());
        if let (Ok(ours), Ok(theirs)) = (&ours, &theirs) {
            let (mut a, mut b) = (Vec::new(), Vec::new());
            flatten_ours(ours, ours.root(), &mut a);
            flatten_roxmltree(theirs.root_element(), &mut b);
            assert_eq!(a, b, "{text:?}");
        }
    }
    let Ok(doc) = ours else { return };
    let written = doc.to_xml();
    let again = Document::parse(&written).expect("what is written can be read");
    assert_eq!(again.to_xml(), written);
    assert_eq!(again.compact(again.root()), doc.compact(doc.root()));
    let pretty = Document::parse(&doc.write(doc.root())).expect("so can the pretty form");
    assert_eq!(pretty.write(pretty.root()), doc.write(doc.root()));
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(3000) })]

    #[test]
    fn pieces_of_markup(body in fragment()) {
        check(&body);
        check(&format!("<a>{body}</a>"));
        check(&format!("<a v=\"{body}\"/>"));
    }

    #[test]
    fn any_text(text in "\\PC{0,40}") {
        check(&text);
        check(&format!("<a v='{text}'>{text}</a>"));
    }

    #[test]
    fn any_value_survives(value in "[\\x20-\\u{d7ff}\\t\\r\\n]{0,20}") {
        let mut doc = Document::new("a");
        let root = doc.root();
        doc.set_attr(root, "v", &value);
        doc.set_text(root, &value);
        let again = Document::parse(&doc.to_xml()).unwrap();
        prop_assert_eq!(again.attr(again.root(), "v"), Some(value.as_str()));
        prop_assert_eq!(again.text(again.root()), value);
    }
}
