//! The difference between two configurations, for people: changed lines with `-` and `+`, below the elements that
//! contain them. Secrets are masked, because such output ends up in logs.

use rhapsody_cib::secrets;
use rhapsody_xml::{Document, Element};

/// The value of an option, with `****` for the secret that it is or contains.
pub fn masked(name: &str, value: &str) -> String {
    match value {
        // `lrm://` stands for a secret that is stored outside the CIB.
        "" | "lrm://" => value.to_owned(),
        _ if secrets::is_secret(name) => secrets::HIDDEN.to_owned(),
        _ => secrets::scrub_given(value.to_owned(), &[(name.to_owned(), value.to_owned())].into()),
    }
}

/// Returns the lines of the diff, prefixed with `- `, `+ ` or two spaces and indented by depth. Epochs are ignored.
pub fn lines(before: &Document, after: &Document) -> Vec<String> {
    let diff = Diff { before, after };
    let mut lines = Vec::new();
    let (old, new) = (before.root(), after.root());
    for name in ["validate-with", "crm_feature_set"] {
        let (old_value, new_value) = (before.attr(old, name), after.attr(new, name));
        if old_value != new_value {
            lines.extend(old_value.map(|old_value| format!("- {name}={old_value}")));
            lines.extend(new_value.map(|new_value| format!("+ {name}={new_value}")));
        }
    }
    match (before.child(old, "configuration"), after.child(new, "configuration")) {
        (Some(old), Some(new)) => diff.children(old, new, 0, &mut lines),
        (Some(old), None) => push_subtree(before, old, '-', 0, &mut lines),
        (None, Some(new)) => push_subtree(after, new, '+', 0, &mut lines),
        (None, None) => {}
    }
    lines
}

struct Diff<'a> {
    before: &'a Document,
    after: &'a Document,
}

/// The name and id by which elements of the two documents are matched.
fn key(doc: &Document, element: Element) -> (String, String) {
    let id = doc.attr(element, "id").unwrap_or_default();
    (doc.name(element).to_owned(), id.to_owned())
}

impl Diff<'_> {
    fn children(&self, old: Element, new: Element, depth: usize, lines: &mut Vec<String>) {
        // Pair each new child with the first unmatched old child that has the same key.
        let mut unmatched_old: Vec<Element> = self.before.children(old).collect();
        let new_children: Vec<Element> = self.after.children(new).collect();
        let old_children = unmatched_old.clone();
        let mut pairs: Vec<(Element, Element)> = Vec::new();
        let mut matches = Vec::new();
        for child in &new_children {
            let child_key = key(self.after, *child);
            let at = unmatched_old.iter().position(|old| key(self.before, *old) == child_key);
            let partner = at.map(|at| unmatched_old.remove(at));
            pairs.extend(partner.map(|old| (old, *child)));
            matches.push((partner, *child));
        }
        for old in unmatched_old {
            push_subtree(self.before, old, '-', depth, lines);
        }
        for (partner, child) in matches {
            match partner {
                Some(old) => self.element(old, child, depth, lines),
                None => push_subtree(self.after, child, '+', depth, lines),
            }
        }
        // Report a reordering of the children that both documents have.
        let old_order: Vec<Element> =
            old_children.into_iter().filter(|old| pairs.iter().any(|(other, _)| other == old)).collect();
        if old_order.iter().ne(pairs.iter().map(|(old, _)| old)) {
            let order: Vec<String> = pairs.iter().map(|(_, new)| name(self.after, *new)).collect();
            lines.push(diff_line('+', depth, &format!("in this order: {}", order.join(", "))));
        }
    }

    fn element(&self, old: Element, new: Element, depth: usize, lines: &mut Vec<String>) {
        let unmasked = |doc, element| text_with(doc, element, |_, value| value.to_owned());
        let differs = unmasked(self.before, old) != unmasked(self.after, new);
        let mut inner = Vec::new();
        self.children(old, new, depth + 1, &mut inner);
        let content = |doc: &Document, element| doc.text(element).trim().to_owned();
        if differs || content(self.before, old) != content(self.after, new) {
            lines.push(diff_line('-', depth, &label_with_attributes(self.before, old)));
            lines.push(diff_line('+', depth, &label_with_attributes(self.after, new)));
        } else if !inner.is_empty() {
            lines.push(diff_line(' ', depth, &name(self.after, new)));
        }
        lines.extend(inner);
    }
}

/// Appends the lines of an element and of all its descendants.
fn push_subtree(doc: &Document, element: Element, sign: char, depth: usize, lines: &mut Vec<String>) {
    lines.push(diff_line(sign, depth, &label_with_attributes(doc, element)));
    for child in doc.children(element) {
        push_subtree(doc, child, sign, depth + 1, lines);
    }
}

fn diff_line(sign: char, depth: usize, text: &str) -> String {
    format!("{sign} {}{text}", "  ".repeat(depth)).trim_end().to_owned()
}

/// A short label, such as `primitive vip`.
fn name(doc: &Document, element: Element) -> String {
    match (doc.name(element), doc.attr(element, "id")) {
        ("nvpair", _) => doc.attr(element, "name").unwrap_or_default().to_owned(),
        (name, Some(id)) => format!("{name} {id}"),
        (name, None) => name.to_owned(),
    }
}

/// A label with attributes, such as `primitive vip class=ocf type=IPaddr2`. An nvpair is shown as `name=value`.
fn label_with_attributes(doc: &Document, element: Element) -> String {
    text_with(doc, element, masked)
}

fn text_with(doc: &Document, element: Element, mask: fn(&str, &str) -> String) -> String {
    let value = |name: &str| doc.attr(element, name).unwrap_or_default();
    let shown = |text: &str| crate::values::quoted_word(&rhapsody_text::printable::line(text));
    if doc.name(element) == "nvpair" {
        return format!("{}={}", shown(value("name")), shown(&mask(value("name"), value("value"))));
    }
    let mut text = name(doc, element);
    for (name, value) in doc.attrs(element).filter(|(name, _)| *name != "id") {
        // The value of a recipient may be an address with a password.
        let value = if name == "value" { mask("", value) } else { value.to_owned() };
        text.push_str(&format!(" {name}={}", shown(&value)));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn diff(before: &str, after: &str) -> String {
        let doc = |inner: &str| {
            Document::parse(&format!("<cib epoch='1'><configuration>{inner}</configuration></cib>")).unwrap()
        };
        lines(&doc(before), &doc(after)).join("\n")
    }

    #[test]
    fn changed_values_are_shown_below_their_ancestors() {
        let set = |value: &str| {
            format!(
                "<crm_config><cluster_property_set id='s'><nvpair id='x' name='a' value='{value}'/>\
                     <nvpair id='y' name='b' value='0'/></cluster_property_set></crm_config>"
            )
        };
        let wanted = "  crm_config\n    cluster_property_set s\n-     a=1\n+     a=\"2 3\"";
        assert_eq!(diff(&set("1"), &set("2 3")), wanted);
        assert_eq!(diff(&set("1"), &set("1")), "");
    }

    #[test]
    fn a_changed_secret_is_listed_without_its_values() {
        let with = |secret: &str| {
            format!(
                "<alerts><nvpair id='p' name='passwd' value='{secret}'/>\
                 <recipient id='r' value='https://joe:{secret}@hook/'/></alerts>"
            )
        };
        for (before, count) in [(with("tiger"), 4), (String::new(), 2)] {
            let shown = diff(&before, &with("lion"));
            assert!(!shown.contains("tiger") && !shown.contains("lion"), "{shown}");
            assert_eq!(shown.matches("****").count(), count, "{shown}");
        }
    }

    #[test]
    fn new_elements_and_a_new_order_are_shown() {
        let group = |inner: &str| format!("<resources><group id='g'>{inner}</group></resources>");
        let (a, b) = (
            "<primitive id='a' class='ocf'/>",
            "<primitive id='b' class='ocf'><op id='o' name='stop'/></primitive>",
        );
        assert_eq!(
            diff(&group(a), &group(&format!("{a}{b}"))),
            "  resources\n    group g\n+     primitive b class=ocf\n+       op o name=stop"
        );
        assert_eq!(
            diff(&group(&format!("{a}{b}")), &group(&format!("{b}{a}"))),
            "  resources\n    group g\n+     in this order: primitive b, primitive a"
        );
    }
}
