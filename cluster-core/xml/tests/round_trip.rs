//! Checks that the source text is preserved wherever an edit did not touch it.

use rhapsody_xml::Document;

/// Asserts that the text survives a round trip byte for byte, also after an element is added and removed again.
fn assert_preserved(text: &str) {
    let mut doc = Document::parse(text).unwrap_or_else(|error| panic!("{text:?}: {error}"));
    assert_eq!(doc.to_xml(), text);
    let root = doc.root();
    let new = doc.append(root, "new");
    assert_ne!(doc.to_xml(), text);
    let again = Document::parse(&doc.to_xml()).unwrap_or_else(|error| panic!("{text:?}: {error}"));
    assert_eq!(again.to_xml(), doc.to_xml());
    doc.remove(new);
    assert_eq!(doc.to_xml(), text);
}

#[test]
fn cdata_and_references_stay_where_they_are() {
    assert_preserved("<a><b><![CDATA[ <not> & ]]></b><c/></a>");
    assert_preserved("<a><b>one<![CDATA[<two>]]>three<![CDATA[]]></b><c/></a>");
    assert_preserved("<a><b>&#65;&quot;&apos;&#x42; a > b ]] &gt;</b><c/></a>");
    assert_preserved("<a>\n  <![CDATA[x]]>\n  <b/>\n</a>");
    assert_preserved("<a><b/>&#10;&#9;<c/></a>");
}

#[test]
fn instructions_comments_declarations_and_byte_order_marks_stay() {
    assert_preserved(
        "<?xml version='1.0' encoding='utf-8' standalone='yes'?>\n<?pi  before ?>\n<!-- - -->\n\n<a>\n  <?pi in?>\n  <!--\n  x -->\n  <b/>\n</a>\n<?pi behind?><!-- end -->\n\n",
    );
    assert_preserved("\u{feff}<?xml version=\"1.0\"?><a><b/></a>");
    assert_preserved("<a>\n\t<b/></a>");
}

#[test]
fn tags_keep_their_quotes_spacing_and_end_tags() {
    assert_preserved("<a  x='1'\n y=\"'\" z='\"&#10;&#x9;&apos;>'  ><b   /><c></c ><d >t</d\n></a >");
}

#[test]
fn crlf_line_endings_are_kept_and_used_for_new_lines() {
    let text = "<?xml version=\"1.0\"?>\r\n<a>\r\n  <!-- one\r\n  two -->\r\n  <b x=\"1\"\r\n     y=\"2\"/>\r\n  <c>\r\n    text\r\n  </c>\r\n</a>\r\n";
    assert_preserved(text);
    let mut doc = Document::parse(text).unwrap();
    let c = doc.child(doc.root(), "c").unwrap();
    assert_eq!(doc.text(c), "\n    text\n  ", "the decoded text has plain newlines");
    let b = doc.child(doc.root(), "b").unwrap();
    doc.append(b, "new");
    let expected = text.replace("y=\"2\"/>", "y=\"2\">\r\n    <new/>\r\n  </b>");
    assert_eq!(doc.to_xml(), expected);
}

#[test]
fn an_edit_rewrites_what_it_touches_and_nothing_else() {
    let text = "<a><b x='1' y='2'><![CDATA[&]]></b><c x='1'><![CDATA[&]]></c ></a>";
    let mut doc = Document::parse(text).unwrap();
    let b = doc.child(doc.root(), "b").unwrap();
    doc.set_attr(b, "x", "3");
    assert_eq!(doc.to_xml(), text.replace("x='1' y", "x='3' y"));
    doc.set_text(b, "<");
    let c = doc.child(doc.root(), "c").unwrap();
    doc.rename(c, "d");
    assert_eq!(doc.to_xml(), "<a><b x='3' y='2'>&lt;</b><d x=\"1\"><![CDATA[&]]></d></a>");
    // A reused node slot keeps nothing of its earlier source text.
    doc.remove(c);
    let e = doc.append(doc.root(), "e");
    doc.set_text(e, "t");
    assert_eq!(doc.to_xml(), "<a><b x='3' y='2'>&lt;</b><e>t</e></a>");
    assert_eq!(doc.compact(doc.root()), "<a><b x=\"3\" y=\"2\">&lt;</b><e>t</e></a>");
}

#[test]
fn compact_and_pretty_output_are_normalized() {
    let doc = Document::parse("<a>\r\n<b><![CDATA[&]]></b >\r\n</a>").unwrap();
    assert_eq!(doc.compact(doc.root()), "<a><b>&amp;</b></a>");
    assert_eq!(doc.write(doc.root()), "<a>\n  <b>&amp;</b>\n</a>\n");
}

#[test]
fn documents_that_cannot_be_preserved_are_refused() {
    for (text, why) in [
        ("<!DOCTYPE a><a/>", "document type"),
        ("<?xml version='1.0' encoding='ISO-8859-1'?><a/>", "ISO-8859-1"),
        ("<?xml version='1.0' encoding=\"UTF-16\"?><a/>", "UTF-16"),
        ("<a>&other;</a>", "&other;"),
        ("<a b='&#0;'/>", "&#0;"),
    ] {
        let error = Document::parse(text).unwrap_err().to_string();
        assert!(error.contains(why), "{text}: {error}");
    }
    assert!(Document::parse("<?xml version='1.0' encoding='US-ASCII'?><a/>").is_ok());
}
