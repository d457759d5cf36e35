//! Hides secrets, such as the passwords of fence devices and services, from users without write permission, and
//! restores them when such a CIB is written back.

mod detect;

pub use detect::is_secret;

use crate::Cib;
use detect::{embedded_password, secret_range};
use rhapsody_xml::{Document, Element};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The placeholder that replaces a secret.
pub const HIDDEN: &str = "****";

/// The prefix, before a resource's id, of the node attribute that keeps a failure through its retries. The agent's reason
/// follows the first blank of the value.
pub const RETRIED_FAILURE: &str = "#retried-";

/// Shorter secrets are not scrubbed from texts, because they would match almost everywhere.
const SECRET_BYTES_MIN: usize = 3;

/// A shorter path of a webhook may be an ordinary word, so texts are scrubbed only of its whole address.
const KEY_BYTES_MIN: usize = 12;

/// A value with its secret taken out.
struct Masked {
    /// The value as read-only users see it.
    shown: String,
    secret: String,
}

/// Returns `None` if the value has no secret.
fn mask(name: &str, value: &str) -> Option<Masked> {
    let range = secret_range(name, value)?;
    let shown = [&value[..range.start], HIDDEN, &value[range.end..]].concat();
    let is_short_key = range.len() < KEY_BYTES_MIN && name.is_empty() && embedded_password(value).is_none();
    Some(Masked { shown, secret: if is_short_key { value } else { &value[range] }.to_owned() })
}

/// The value with [`HIDDEN`] in place of its secret, if it has one. The name of a recipient's value is empty.
pub fn shown(name: &str, value: &str) -> Option<String> {
    mask(name, value).map(|masked| masked.shown)
}

/// An element whose value may hold a secret: an nvpair, or the recipient of an alert.
struct Holder<'a> {
    element: Element,
    /// Empty for a recipient.
    name: &'a str,
    value: &'a str,
}

impl<'a> Holder<'a> {
    fn read(doc: &'a Document, element: Element) -> Option<Holder<'a>> {
        let name = match doc.name(element) {
            "nvpair" => doc.attr(element, "name")?,
            "recipient" => "",
            _ => return None,
        };
        Some(Holder { element, name, value: doc.attr(element, "value")? })
    }
}

fn holders(doc: &Document) -> impl Iterator<Item = Holder<'_>> {
    doc.descendants(doc.root()).filter_map(move |element| Holder::read(doc, element))
}

/// Hides the secrets of a CIB and returns them. The operation digests of their resources are hidden too, because a
/// guessed secret could be verified against them.
pub fn hide(doc: &mut Document) -> BTreeSet<String> {
    let exposed: Vec<(Element, Masked)> = holders(doc)
        .filter_map(|Holder { element, name, value }| {
            mask(name, value).filter(|masked| masked.shown != value).map(|masked| (element, masked))
        })
        .collect();
    let mut secrets = BTreeSet::new();
    let mut resource_ids = BTreeSet::new();
    for (element, Masked { shown, secret }) in exposed {
        secrets.insert(secret);
        resource_ids.extend(enclosing_primitive_id(doc, element));
        doc.set_attr(element, "value", &shown);
    }
    if !resource_ids.is_empty() {
        hide_in_history(doc, &resource_ids, &secrets);
        hide_in_retried_failures(doc, &secrets);
    }
    secrets
}

/// Hides the digests, and scrubs the exit reasons, in the operation history of these resources.
fn hide_in_history(doc: &mut Document, resource_ids: &BTreeSet<String>, secrets: &BTreeSet<String>) {
    let is_affected = |operation: &Element| {
        let id = doc.parent(*operation).and_then(|history| doc.attr(history, "id")).unwrap_or_default();
        // The history of a clone instance has the id `PRIMITIVE:NUMBER`.
        resource_ids.contains(id)
            || id.rsplit_once(':').is_some_and(|(primitive, _)| resource_ids.contains(primitive))
    };
    let operations: Vec<Element> =
        doc.descendants(doc.root()).filter(|e| doc.name(*e) == "lrm_rsc_op").filter(is_affected).collect();
    for operation in operations {
        doc.set_attr(operation, "op-digest", HIDDEN);
        for digest in ["op-restart-digest", "op-secure-digest"] {
            doc.remove_attr(operation, digest);
        }
        // Agents often quote the credentials when a login fails.
        if let Some(reason) = doc.attr(operation, "exit-reason") {
            let reason = scrub(reason.to_owned(), secrets);
            doc.set_attr(operation, "exit-reason", &reason);
        }
    }
}

fn hide_in_retried_failures(doc: &mut Document, secrets: &BTreeSet<String>) {
    let scrubbed = |pair: Element| {
        doc.attr(pair, "name").filter(|name| name.starts_with(RETRIED_FAILURE))?;
        let (fields, reason) = doc.attr(pair, "value")?.split_once(' ')?;
        Some((pair, format!("{fields} {}", scrub(reason.to_owned(), secrets))))
    };
    for (pair, value) in Vec::from_iter(doc.descendants(doc.root()).filter_map(scrubbed)) {
        doc.set_attr(pair, "value", &value);
    }
}

/// Replaces the secrets in a text with [`HIDDEN`]. Secrets of one or two bytes stay, because they would match almost
/// everywhere.
pub fn scrub(mut text: String, secrets: &BTreeSet<String>) -> String {
    let mut secrets: Vec<&String> =
        secrets.iter().filter(|secret| secret.len() >= SECRET_BYTES_MIN).collect();
    // The longest come first, because one secret may contain another.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    for secret in secrets {
        if text.contains(secret.as_str()) {
            text = text.replace(secret.as_str(), HIDDEN);
        }
    }
    text
}

/// Scrubs an agent's output of the secrets among the parameters that the agent was given.
pub fn scrub_given(text: String, params: &BTreeMap<String, String>) -> String {
    let secrets = params.iter().filter_map(|(name, value)| Some(mask(name, value)?.secret));
    if text.is_empty() { text } else { scrub(text, &secrets.collect()) }
}

/// Whether `value` has a secret, and `shown` is that value with the secret hidden.
pub fn is_shown_as(name: &str, value: &str, shown: &str) -> bool {
    // Release 0.3.0 shows a recipient like any option, with only its password hidden.
    let names = [name, if name.is_empty() { "value" } else { name }];
    shown != value && names.iter().any(|name| mask(name, value).is_some_and(|masked| masked.shown == shown))
}

/// Whether the value has the placeholder in place of a secret.
fn is_hidden(name: &str, value: &str) -> bool {
    value.contains(HIDDEN) && secret_range(name, value).is_some_and(|range| &value[range] == HIDDEN)
}

/// Whether secrets of this CIB are hidden.
pub fn are_hidden(doc: &Document) -> bool {
    holders(doc).any(|holder| is_hidden(holder.name, holder.value))
}

/// Whether any permanent or transient node attribute holds a secret. If so, even a status display can reveal a
/// secret, because it lists node attributes.
pub fn of_nodes(cib: &Cib) -> bool {
    let nodes = cib.nodes().into_iter().chain(cib.status()).flat_map(|section| cib.children(section));
    let mut pairs = nodes.flat_map(|node| cib.descendants(node)).filter(|e| cib.name(*e) == "nvpair");
    pairs.any(|e| {
        let attribute = |name| cib.attr(e, name).unwrap_or_default();
        secret_range(attribute("name"), attribute("value")).is_some()
    })
}

/// A placeholder whose secret cannot be restored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lost {
    /// The name of the option; empty for the address of a recipient.
    pub name: String,
    /// The id of the resource, node or other element that has the option.
    pub owner: String,
}

/// Prepares `new` to replace `old` by restoring each hidden secret from the element of `old` with the same id. Fails
/// if `old` has no matching secret.
pub fn put_back(old: &Document, new: &mut Document) -> Result<(), Lost> {
    let placeholders: Vec<Element> = holders(new)
        .filter(|holder| is_hidden(holder.name, holder.value))
        .map(|holder| holder.element)
        .collect();
    if placeholders.is_empty() {
        return Ok(());
    }
    let old_holders: HashMap<&str, Holder> =
        holders(old).filter_map(|holder| Some((old.attr(holder.element, "id")?, holder))).collect();
    for element in placeholders {
        let Some(Holder { name, value, .. }) = Holder::read(new, element) else { continue };
        match new.attr(element, "id").and_then(|id| old_holders.get(id)) {
            // The old CIB has the same placeholder.
            Some(previous) if previous.value == value => {}
            Some(previous) if previous.name == name && is_shown_as(name, previous.value, value) => {
                new.set_attr(element, "value", previous.value);
            }
            _ => return Err(Lost { name: name.to_owned(), owner: owner_id(new, element) }),
        }
    }
    Ok(())
}

/// The id of the element that owns the attribute set containing `e`, or the element's name if it has no id.
fn owner_id(doc: &Document, e: Element) -> String {
    let owner = ancestors(doc, e).find(|ancestor| !doc.name(*ancestor).ends_with("attributes"));
    owner.map_or("", |owner| doc.attr(owner, "id").unwrap_or(doc.name(owner))).to_owned()
}

fn enclosing_primitive_id(doc: &Document, e: Element) -> Option<String> {
    let primitive = ancestors(doc, e).find(|ancestor| doc.name(*ancestor) == "primitive")?;
    doc.attr(primitive, "id").map(str::to_owned)
}

fn ancestors(doc: &Document, e: Element) -> impl Iterator<Item = Element> {
    std::iter::successors(doc.parent(e), move |ancestor| doc.parent(*ancestor))
}

#[cfg(test)]
mod tests;
