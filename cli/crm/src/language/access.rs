//! Parses and renders `role` and `acl_target`. A role is `ID read|write|deny TARGET ...`.
//!
//! TARGET is `xpath:PATH`, `ref:ID`, `type:ELEMENT [attribute:NAME]`, or the short name of a common path.

use super::RenderContext;
use super::line::{Line, quoted};
use super::words::{Syntax, Words};
use rhapsody_xml::{Document, Element};

const PERMISSION_KINDS: [&str; 3] = ["read", "write", "deny"];

/// Short names and their XPaths, for use with no, one or two colon-separated arguments.
const SHORT_NAMES: &[(&str, [&str; 3])] = &[
    (
        "meta",
        [
            "",
            "//primitive[@id='1']/meta_attributes",
            "//primitive[@id='1']/meta_attributes/nvpair[@name='2']",
        ],
    ),
    (
        "params",
        [
            "",
            "//primitive[@id='1']/instance_attributes",
            "//primitive[@id='1']/instance_attributes/nvpair[@name='2']",
        ],
    ),
    ("utilization", ["", "//primitive[@id='1']/utilization", ""]),
    ("location", ["", "//rsc_location[@id='cli-prefer-1' and @rsc='1']", ""]),
    (
        "property",
        ["//crm_config/cluster_property_set", "//crm_config/cluster_property_set/nvpair[@name='1']", ""],
    ),
    ("nodeutil", ["//nodes/node/utilization", "//nodes/node/utilization[@uname='1']", ""]),
    (
        "nodeattr",
        ["//nodes/node/instance_attributes", "//nodes/node/instance_attributes/nvpair[@name='1']", ""],
    ),
    ("node", ["//nodes/node", "//nodes/node[@uname='1']", ""]),
    ("status", ["/cib/status", "", ""]),
    ("cib", ["/cib", "", ""]),
];

/// Returns the XPath for a short name with its arguments, such as `meta:vip:target-role`.
fn expand_short_name(word: &str) -> Option<String> {
    let mut parts = word.split(':');
    let name = parts.next()?;
    let (_, paths) = SHORT_NAMES.iter().find(|(known, _)| *known == name)?;
    let rest: Vec<&str> = parts.collect();
    let path = paths.get(rest.len()).filter(|path| !path.is_empty())?;
    let mut path = (*path).to_owned();
    for (i, part) in rest.iter().enumerate() {
        // The digits 1 and 2 are placeholders for the arguments. The paths contain no other digits.
        path = path.replace(&format!("{}'", i + 1), &format!("{part}'"));
    }
    Some(path)
}

/// Returns the short name that expands to this XPath, if there is one.
fn short_name_for(xpath: &str) -> Option<String> {
    // The arguments are the only parts of a path in single quotes.
    let names: Vec<&str> = xpath.split('\'').skip(1).step_by(2).collect();
    let name = |i: usize| names.get(i).map(|name| name.strip_prefix("cli-prefer-").unwrap_or(name));
    let argument_lists = [
        Vec::new(),
        name(0).into_iter().collect::<Vec<_>>(),
        name(0).zip(name(1)).map(|(a, b)| vec![a, b]).unwrap_or_default(),
    ];
    SHORT_NAMES.iter().find_map(|(short, _)| {
        argument_lists.iter().find_map(|rest| {
            let word = [&[*short], rest.as_slice()].concat().join(":");
            (expand_short_name(&word).as_deref() == Some(xpath)).then_some(word)
        })
    })
}

pub fn read_role(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    doc.set_attr(root, "id", words.expect("a name")?);
    super::attributes::read_description(words, doc, root);
    while words.peek().is_some() {
        let Some(kind) = PERMISSION_KINDS.into_iter().find(|kind| words.take(kind)) else {
            return Err(words.fail("Expected read, write or deny"));
        };
        read_permissions(words, doc, kind)?;
    }
    Ok(())
}

/// Reads the targets after `read`, `write` or `deny`, and appends an `acl_permission` for each.
fn read_permissions(words: &mut Words, doc: &mut Document, kind: &str) -> Result<(), Syntax> {
    let root = doc.root();
    let mut description = None;
    let mut last: Option<Element> = None;
    let mut next_attribute = None;
    while let Some(word) = words.peek().filter(|_| !words.is_any(&PERMISSION_KINDS)) {
        if let Some(text) = words.take_value("description") {
            description = Some(text);
            continue;
        }
        let (name, text) = word.split_once(':').unwrap_or((word, ""));
        if matches!(name, "attribute" | "attr") {
            let mut ahead = words.clone();
            ahead.next();
            match last.filter(|e| doc.has_attr(*e, "object-type")) {
                Some(e) => doc.set_attr(e, "attribute", text),
                // `show` writes the attribute first, as crmsh does.
                None if ahead.peek().is_some_and(|next| next.starts_with("type:")) => {
                    next_attribute = Some(text)
                }
                None => return Err(words.fail("attribute is only valid after type:<element>")),
            }
            words.next();
            continue;
        }
        let (attribute, text) = match name {
            "xpath" => ("xpath", text.to_owned()),
            "ref" => ("reference", text.to_owned()),
            "type" | "tag" => ("object-type", text.to_owned()),
            _ => match expand_short_name(word) {
                Some(path) => ("xpath", path),
                None => {
                    let known: Vec<&str> = SHORT_NAMES.iter().map(|(name, _)| *name).collect();
                    let text = format!("Expected xpath:, ref:, type:, or one of {}", known.join(", "));
                    return Err(words.fail(text));
                }
            },
        };
        let e = doc.append(root, "acl_permission");
        doc.set_attr(e, "kind", kind);
        if let Some(text) = description.take() {
            doc.set_attr(e, "description", text);
        }
        doc.set_attr(e, attribute, &text);
        if let Some(name) = next_attribute.take() {
            doc.set_attr(e, "attribute", name);
        }
        last = Some(e);
        words.next();
    }
    match last {
        Some(_) => Ok(()),
        None => Err(words.fail_before(format!("Expected what to {kind}"))),
    }
}

pub fn read_target(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    doc.set_attr(root, "id", words.expect("a name")?);
    while let Some(role) = words.next() {
        if role.contains('=') {
            return Err(words.fail_before("Expected the name of a role"));
        }
        let e = doc.append(root, "role");
        doc.set_attr(e, "id", role);
    }
    Ok(())
}

// ---- rendering

pub fn write_role(context: &RenderContext, e: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    super::attributes::write_description(context, e, lines);
    for permission in doc.children_named(e, "acl_permission") {
        let mut line = Line::new(1);
        let attr = |name: &str| doc.attr(permission, name);
        line.word(attr("kind").unwrap_or_default());
        if let Some(text) = attr("description") {
            line.pair("description", text);
        }
        if let Some(path) = attr("xpath") {
            match short_name_for(path) {
                Some(word) => line.word(word),
                None => line.shown_as(format!("xpath:{}", quoted(path)), format!("xpath:{path}")),
            };
        }
        if let Some(id) = attr("reference") {
            line.word(format!("ref:{id}"));
        }
        if let Some(name) = attr("attribute") {
            line.word(format!("attr:{name}"));
        }
        if let Some(name) = attr("object-type") {
            line.word(format!("type:{name}"));
        }
        lines.push(line);
    }
}

pub fn write_target(context: &RenderContext, e: Element, lines: &mut Vec<Line>) {
    for role in context.doc.children_named(e, "role") {
        let mut line = Line::new(1);
        line.word(context.doc.attr(role, "id").unwrap_or_default());
        lines.push(line);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_names_stand_for_paths_both_ways() {
        for word in [
            "meta:d0:target-role",
            "params:d0",
            "utilization:d0",
            "location:d0",
            "property",
            "property:a",
            "node",
            "node:n1",
            "nodeattr:a1",
            "nodeutil:n1",
            "status",
            "cib",
        ] {
            let path = expand_short_name(word).unwrap();
            assert_eq!(short_name_for(&path).as_deref(), Some(word), "{path}");
        }
        assert_eq!(expand_short_name("meta"), None);
        assert_eq!(short_name_for("//nodes//attributes"), None);
        assert_eq!(
            expand_short_name("location:d0").unwrap(),
            "//rsc_location[@id='cli-prefer-d0' and @rsc='d0']"
        );
    }
}
