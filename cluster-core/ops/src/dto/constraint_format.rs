//! Formats a constraint as one line, for messages about duplicates.

use rhapsody_cib::boolean::is_true;
use rhapsody_xml::{Document, Element};

/// Formats an order, such as `start a then start b (kind:Mandatory) (id:o)`.
pub fn short_order(doc: &Document, element: Element) -> String {
    let attribute = |name: &str| doc.attr(element, name);
    let first_action = attribute("first-action").unwrap_or("start");
    let mut text = format!(
        "{first_action} {} then {} {}",
        attribute("first").unwrap_or(""),
        attribute("then-action").unwrap_or(first_action),
        attribute("then").unwrap_or("")
    );
    match (attribute("kind"), attribute("score")) {
        (None, Some(score)) => text.push_str(&format!(" (score:{score})")),
        (kind, _) => text.push_str(&format!(" (kind:{})", kind.unwrap_or("Mandatory"))),
    }
    if attribute("symmetrical").is_some_and(|value| !is_true(value)) {
        text.push_str(" (non-symmetrical)");
    }
    format!("{text} (id:{})", attribute("id").unwrap_or(""))
}

/// Formats a colocation, such as `a with b (score:INFINITY) (id:c)`.
pub fn short_colocation(doc: &Document, element: Element) -> String {
    let attribute = |name: &str| doc.attr(element, name);
    let mut text = format!(
        "{} with {} (score:{})",
        attribute("rsc").unwrap_or(""),
        attribute("with-rsc").unwrap_or(""),
        attribute("score").unwrap_or("INFINITY")
    );
    for name in ["rsc-role", "with-rsc-role"] {
        if let Some(role) = attribute(name).filter(|role| *role != "Started") {
            text.push_str(&format!(" ({name}:{role})"));
        }
    }
    format!("{text} (id:{})", attribute("id").unwrap_or(""))
}
