//! Parses and renders `location`, `colocation`, `order` and `rsc_ticket`.

use super::line::Line;
use super::sets::{self, Member};
use super::words::{Syntax, Words};
use super::{RenderContext, attributes, rule};
use rhapsody_xml::{Document, Element};

const ORDER_KINDS: [&str; 3] = ["Mandatory", "Optional", "Serialize"];
/// The valid values of `loss-policy`.
const LOSS_POLICIES: [&str; 4] = ["stop", "demote", "fence", "freeze"];

/// Writes a member's id, and its role or action, into these attributes of the constraint.
fn put_member(doc: &mut Document, member: &Member, (id_attribute, qualifier_attribute): (&str, &str)) {
    let root = doc.root();
    doc.set_attr(root, id_attribute, &member.id);
    if let Some(qualifier) = &member.qualifier {
        doc.set_attr(root, qualifier_attribute, qualifier);
    }
}

fn put_attributes(doc: &mut Document, pairs: &[(String, String)]) {
    let root = doc.root();
    for (name, text) in pairs {
        doc.set_attr(root, name, text);
    }
}

/// `ID RSC|/PATTERN/|{ SET } [role=ROLE] [resource-discovery=HOW] SCORE: NODE | rule ...`.
pub fn read_location(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    doc.set_attr(root, "id", words.expect("a name")?);
    if words.take("{") {
        let resources = sets::read(words, "role", &[], Some("}"))?;
        if !words.take("}") {
            return Err(words.fail_before("Unmatched opening bracket"));
        }
        resources.append_to(doc, root);
    } else {
        let word = words.peek().unwrap_or_default();
        let pattern = word.strip_prefix('/').and_then(|rest| rest.strip_suffix('/'));
        match pattern {
            Some("") => return Err(words.fail("Expected resource, or a pattern between slashes")),
            Some(pattern) => doc.set_attr(root, "rsc-pattern", pattern),
            None => doc.set_attr(root, "rsc", word),
        }
        words.next();
    }
    while let Some((name, text)) = words.peek().and_then(|word| word.split_once('=')) {
        let name = name.strip_prefix('$').unwrap_or(name);
        if !matches!(name, "role" | "resource-discovery" | "score") {
            return Err(words.fail("Unknown attribute"));
        }
        doc.set_attr(root, name, text);
        words.next();
    }
    if words.is("rule") {
        attributes::read_rules(words, doc, root)?;
    } else {
        let Some(score) = words.take_label() else {
            return Err(words.fail("Expected <score>: <node>, or rule ..."));
        };
        doc.set_attr(root, "score", &attributes::score(score));
        doc.set_attr(root, "node", words.expect("the name of a node")?);
    }
    words.end()
}

/// `ID SCORE: RSC[:ROLE] WITH-RSC[:ROLE] ... [node-attribute=NAME]`.
pub fn read_colocation(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    doc.set_attr(root, "id", words.expect("a name")?);
    let Some(score) = words.take_label() else { return Err(words.fail("Expected <score>:")) };
    doc.set_attr(root, "score", &attributes::score(score));
    let resources = sets::read(words, "role", &["node-attribute", "influence"], None)?;
    if resources.is_empty() {
        return Err(words.fail("Expected <rsc>[:<role>] <with-rsc>[:<role>], or sets"));
    }
    put_attributes(doc, &resources.attributes);
    match resources.plain(2) {
        Some([first, second]) => {
            put_member(doc, first, ("rsc", "rsc-role"));
            put_member(doc, second, ("with-rsc", "with-rsc-role"));
        }
        _ => resources.append_to(doc, root),
    }
    Ok(())
}

/// `ID [KIND:|SCORE:] FIRST[:ACTION] THEN[:ACTION] ... [symmetrical=BOOL]`.
pub fn read_order(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    doc.set_attr(root, "id", words.expect("a name")?);
    if let Some(label) = words.take_label() {
        let kind = ORDER_KINDS.into_iter().find(|kind| kind.eq_ignore_ascii_case(label));
        let kind = match (kind, attributes::score(label).as_str()) {
            (Some(kind), _) => kind,
            // Scores of orders are deprecated, so they are converted to a kind.
            (None, "0") => "Optional",
            (None, score) if attributes::is_score(score) => "Mandatory",
            _ => {
                return Err(
                    words.fail(format!("Invalid kind: {label}, it is one of {}", ORDER_KINDS.join(", ")))
                );
            }
        };
        doc.set_attr(root, "kind", kind);
    }
    let resources = sets::read(words, "action", &["symmetrical"], None)?;
    if resources.is_empty() {
        return Err(words.fail("Expected <first>[:<action>] <then>[:<action>], or sets"));
    }
    put_attributes(doc, &resources.attributes);
    match resources.plain(2) {
        Some([first, second]) => {
            put_member(doc, first, ("first", "first-action"));
            put_member(doc, second, ("then", "then-action"));
        }
        _ => resources.append_to(doc, root),
    }
    Ok(())
}

/// `ID TICKET: RSC[:ROLE] ... [loss-policy=POLICY]`.
pub fn read_ticket(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    doc.set_attr(root, "id", words.expect("a name")?);
    let Some(ticket) = words.take_label() else { return Err(words.fail("Expected <ticket-id>:")) };
    doc.set_attr(root, "ticket", ticket);
    let resources = sets::read(words, "role", &["loss-policy"], None)?;
    let policy = resources.attributes.iter().find(|(name, _)| name == "loss-policy");
    if let Some((_, policy)) = policy.filter(|(_, policy)| !LOSS_POLICIES.contains(&policy.as_str())) {
        return Err(
            words.fail_before(format!("loss-policy is one of {}, not {policy}", LOSS_POLICIES.join(", ")))
        );
    }
    if resources.is_empty() {
        return Err(words.fail("Expected <rsc>[:<role>], or sets"));
    }
    put_attributes(doc, &resources.attributes);
    match resources.plain(1) {
        Some([first]) => put_member(doc, first, ("rsc", "rsc-role")),
        _ => resources.append_to(doc, root),
    }
    Ok(())
}

// ---- rendering

pub fn write_location(context: &RenderContext, e: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    let line = &mut lines[0];
    if let Some(pattern) = doc.attr(e, "rsc-pattern") {
        line.word(format!("/{pattern}/"));
    } else if let Some(id) = doc.attr(e, "rsc") {
        line.word(id);
    } else {
        line.word("{");
        sets::write(context, e, "role", line);
        line.word("}");
    }
    for name in ["role", "resource-discovery"] {
        if let Some(text) = doc.attr(e, name) {
            line.pair(name, text);
        }
    }
    if let Some(node) = doc.attr(e, "node") {
        let score = doc.attr(e, "score").unwrap_or_default();
        line.word(format!("{}:", attributes::short_score(score))).word(node);
    }
    for rule in doc.children_named(e, "rule") {
        let mut line = Line::new(1);
        line.word("rule");
        rule::write(context, rule, &mut line);
        lines.push(line);
    }
}

/// Renders the resources of a colocation or an order, either as a pair or as sets.
fn write_pair(
    context: &RenderContext,
    e: Element,
    qualifier: &str,
    names: [(&str, &str); 2],
    line: &mut Line,
) {
    let doc = context.doc;
    if doc.has_attr(e, names[0].0) {
        for (id, qualifier) in names {
            sets::write_member(line, doc.attr(e, id), doc.attr(e, qualifier));
        }
    } else {
        sets::write(context, e, qualifier, line);
    }
}

pub fn write_colocation(context: &RenderContext, e: Element, line: &mut Line) {
    let doc = context.doc;
    if let Some(score) = doc.attr(e, "score") {
        line.word(format!("{}:", attributes::short_score(score)));
    }
    write_pair(context, e, "role", [("rsc", "rsc-role"), ("with-rsc", "with-rsc-role")], line);
    for name in ["node-attribute", "influence"] {
        if let Some(text) = doc.attr(e, name) {
            line.pair(name, text);
        }
    }
}

pub fn write_order(context: &RenderContext, e: Element, line: &mut Line) {
    let doc = context.doc;
    if let Some(kind) = doc.attr(e, "kind") {
        line.word(format!("{kind}:"));
    }
    write_pair(context, e, "action", [("first", "first-action"), ("then", "then-action")], line);
    if let Some(text) = doc.attr(e, "symmetrical") {
        line.pair("symmetrical", text);
    }
}

pub fn write_ticket(context: &RenderContext, e: Element, line: &mut Line) {
    let doc = context.doc;
    line.word(format!("{}:", doc.attr(e, "ticket").unwrap_or_default()));
    match doc.attr(e, "rsc") {
        Some(id) => sets::write_member(line, Some(id), doc.attr(e, "rsc-role")),
        None => sets::write(context, e, "role", line),
    }
    if let Some(text) = doc.attr(e, "loss-policy") {
        line.pair("loss-policy", text);
    }
}
