//! Hides secrets, such as the passwords of fence devices and services, from users without write permission, and
//! restores them when such a CIB is written back.

use crate::Cib;
use rhapsody_xml::{Document, Element};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;

/// The placeholder that replaces a secret.
pub const HIDDEN: &str = "****";

/// Shorter secrets are not scrubbed from texts, because they would match almost everywhere.
const SECRET_BYTES_MIN: usize = 3;

/// An option whose lower-case name contains one of these holds a secret.
const SECRET_NAME_PARTS: &[&str] = &[
    "passw",
    "passphrase",
    "secret",
    "credential",
    "community",
    "token",
    "apikey",
    "api_key",
    "authkey",
    "auth_key",
    "private_key",
    "accesskey",
    "access_key",
    "appkey",
    "applicationkey",
    "consumerkey",
    "bindpw",
    // Used by Redis.
    "requirepass",
    "masterauth",
    // The options of the SNMP alert agent can contain `-A PASSWORD`.
    "trap_options",
    // The key of an IPMI board.
    "hexadecimal_kg",
];

/// These match only whole words of a name, so that `bypass` is not a secret.
const SECRET_WORDS: &[&str] = &["pass", "pw", "pwd", "psk"];

/// Whether an option of this name holds a secret.
pub fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    SECRET_NAME_PARTS.iter().any(|part| name.contains(part))
        || name.split(['_', '-']).any(|word| SECRET_WORDS.contains(&word))
}

/// Returns the value as read-only users see it, and the secret that was hidden. `None` if it has no secret.
fn split_secret(name: &str, value: &str) -> Option<(String, String)> {
    if value.is_empty() {
        return None;
    }
    if is_secret(name) {
        return Some((HIDDEN.to_owned(), value.to_owned()));
    }
    let password = password_in_address(value).or_else(|| secrets_in_options(value))?;
    let shown = [&value[..password.start], HIDDEN, &value[password.end..]].concat();
    Some((shown, value[password].to_owned()))
}

/// The range of the password in `https://user:password@host/path`.
fn password_in_address(value: &str) -> Option<Range<usize>> {
    let start = value.find("://")? + "://".len();
    let authority = value[start..].split(['/', '?', '#', ' ']).next().unwrap_or_default();
    let end = start + authority.rfind('@')?;
    let password = start + value[start..end].find(':')? + 1;
    (password < end).then_some(password..end)
}

/// The range from the first secret to the end of the last in `user=joe,password=x` or `host=db password='x y'`.
fn secrets_in_options(value: &str) -> Option<Range<usize>> {
    const SEPARATORS: [char; 4] = [',', ' ', ';', '&'];
    let mut found = value.match_indices('=').filter_map(|(at, _)| {
        let name = value[..at].rsplit(|c: char| !(c.is_alphanumeric() || c == '_' || c == '-')).next()?;
        let rest = Some(&value[at + 1..]).filter(|_| is_secret(name))?;
        let length = match rest.chars().next()? {
            quote @ ('\'' | '"') => rest[1..].find(quote).map(|end| end + 2),
            _ => rest.find(SEPARATORS),
        };
        Some(at + 1..at + 1 + length.unwrap_or(rest.len())).filter(|secret| !secret.is_empty())
    });
    let first = found.next()?;
    Some(first.start..found.map(|secret| secret.end).fold(first.end, usize::max))
}

/// The elements that may hold a secret, each with its name and value. The name of a recipient is empty.
fn holders(doc: &Document) -> impl Iterator<Item = (Element, &str, &str)> {
    doc.descendants(doc.root()).filter_map(|e| {
        let name = match doc.name(e) {
            "nvpair" => doc.attr(e, "name")?,
            "recipient" => "",
            _ => return None,
        };
        Some((e, name, doc.attr(e, "value")?))
    })
}

/// Hides the secrets of a CIB and returns them. The operation digests of their resources are hidden too, because a
/// guessed secret could be verified against them.
pub fn hide(doc: &mut Document) -> BTreeSet<String> {
    let found = holders(doc).filter_map(|(e, name, value)| {
        let (shown, secret) = split_secret(name, value)?;
        (shown != value).then_some((e, shown, secret))
    });
    let mut values = BTreeSet::new();
    let mut owners = BTreeSet::new();
    for (e, shown, secret) in found.collect::<Vec<_>>() {
        values.insert(secret);
        owners.extend(enclosing_primitive_id(doc, e));
        doc.set_attr(e, "value", &shown);
    }
    let belongs_to_owner = |e: Element| {
        let resource = doc.parent(e).and_then(|history| doc.attr(history, "id")).unwrap_or_default();
        owners.contains(resource) || resource.rsplit_once(':').is_some_and(|(id, _)| owners.contains(id))
    };
    let operations: Vec<Element> = if owners.is_empty() {
        Vec::new()
    } else {
        let all = doc.descendants(doc.root()).filter(|e| doc.name(*e) == "lrm_rsc_op");
        all.filter(|e| belongs_to_owner(*e)).collect()
    };
    for operation in operations {
        doc.set_attr(operation, "op-digest", HIDDEN);
        for digest in ["op-restart-digest", "op-secure-digest"] {
            doc.remove_attr(operation, digest);
        }
        // Agents often quote the credentials when a login fails.
        if let Some(reason) = doc.attr(operation, "exit-reason") {
            let reason = scrub(reason.to_owned(), &values);
            doc.set_attr(operation, "exit-reason", &reason);
        }
    }
    values
}

/// Replaces every occurrence of the secrets in a text.
pub fn scrub(mut text: String, secrets: &BTreeSet<String>) -> String {
    let mut secrets: Vec<&String> =
        secrets.iter().filter(|secret| secret.len() >= SECRET_BYTES_MIN).collect();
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
    let secrets = params.iter().filter_map(|(name, value)| Some(split_secret(name, value)?.1));
    if text.is_empty() { text } else { scrub(text, &secrets.collect()) }
}

/// Whether `value` has a secret, and `shown` is that value with the secret hidden.
pub fn is_shown_as(name: &str, value: &str, shown: &str) -> bool {
    shown != value && split_secret(name, value).is_some_and(|(hidden, _)| hidden == shown)
}

/// Whether the value has the placeholder in place of a secret.
fn is_hidden(name: &str, value: &str) -> bool {
    value.contains(HIDDEN) && split_secret(name, value).is_some_and(|(_, secret)| secret == HIDDEN)
}

/// Whether secrets of this CIB are hidden.
pub fn are_hidden(doc: &Document) -> bool {
    holders(doc).any(|(_, name, value)| is_hidden(name, value))
}

/// Whether a node attribute holds a secret. Node attributes appear in every status.
pub fn of_nodes(cib: &Cib) -> bool {
    let blocks = cib.nodes().into_iter().chain(cib.status()).flat_map(|section| cib.children(section));
    let mut pairs = blocks.flat_map(|node| cib.descendants(node)).filter(|e| cib.name(*e) == "nvpair");
    pairs.any(|e| {
        let attribute = |name| cib.attr(e, name).unwrap_or_default();
        split_secret(attribute("name"), attribute("value")).is_some()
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
    let placeholders: Vec<(Element, String, String)> = holders(new)
        .filter(|(_, name, value)| is_hidden(name, value))
        .map(|(e, name, value)| (e, name.to_owned(), value.to_owned()))
        .collect();
    if placeholders.is_empty() {
        return Ok(());
    }
    let old_values: HashMap<&str, (&str, &str)> =
        holders(old).filter_map(|(e, name, value)| Some((old.attr(e, "id")?, (name, value)))).collect();
    for (e, name, value) in placeholders {
        let previous = new.attr(e, "id").and_then(|id| old_values.get(id));
        match previous {
            // The old CIB has the same placeholder.
            Some((_, previous)) if *previous == value => {}
            Some((old_name, previous)) if *old_name == name && is_shown_as(&name, previous, &value) => {
                new.set_attr(e, "value", previous);
            }
            _ => return Err(Lost { name, owner: enclosing_id(new, e) }),
        }
    }
    Ok(())
}

/// The id of the element that owns the attribute set containing `e`.
fn enclosing_id(doc: &Document, e: Element) -> String {
    let mut at = doc.parent(e);
    while let Some(block) = at
        && doc.name(block).ends_with("attributes")
    {
        at = doc.parent(block);
    }
    at.map_or("", |owner| doc.attr(owner, "id").unwrap_or(doc.name(owner))).to_owned()
}

fn enclosing_primitive_id(doc: &Document, e: Element) -> Option<String> {
    let mut at = doc.parent(e);
    while let Some(here) = at {
        if doc.name(here) == "primitive" {
            return doc.attr(here, "id").map(str::to_owned);
        }
        at = doc.parent(here);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_hidden_and_the_rest_stays() {
        let text = r#"<cib><configuration><resources><primitive id="f"><instance_attributes id="i">
            <nvpair id="1" name="Passwd" value="secret1"/><nvpair id="2" name="ip" value="10.0.0.1"/>
            <nvpair id="3" name="snmp_community" value="s2"/><nvpair id="4" name="password" value=""/>
            </instance_attributes></primitive></resources></configuration><status><lrm_resource id="f:0">
            <lrm_rsc_op id="o" op-digest="d" op-restart-digest="d" op-secure-digest="d" exit-reason="no login with secret1"/></lrm_resource><lrm_resource id="g"><lrm_rsc_op id="p" op-digest="e"/></lrm_resource>
            </status></cib>"#;
        let mut doc = Document::parse(text).unwrap();
        assert_eq!(hide(&mut doc), BTreeSet::from(["secret1".to_owned(), "s2".to_owned()]));
        let shown = doc.to_xml();
        assert!(
            !shown.contains("secret1") && !shown.contains("\"s2\"") && shown.contains("10.0.0.1"),
            "{shown}"
        );
        assert!(!shown.contains("digest=\"d\"") && shown.contains("op-digest=\"e\""), "{shown}");
        assert_eq!(hide(&mut doc), BTreeSet::new(), "nothing is left to hide");
        assert!(
            ["db_pass", "requirepass", "trap_options"].into_iter().all(is_secret) && !is_secret("bypass")
        );
    }

    #[test]
    fn a_password_in_an_address_is_hidden() {
        let shown = |value: &str| split_secret("", value).map(|(shown, _)| shown);
        assert_eq!(shown("https://joe:a:b@c@hook/x?y=@").as_deref(), Some("https://joe:****@hook/x?y=@"));
        for plain in
            ["https://hook/a:b@c", "https://joe@hook/", "https://joe:@hook", "joe:pw@hook", "", "://"]
        {
            assert_eq!(shown(plain), None, "{plain}");
        }
    }

    #[test]
    fn a_password_among_options_is_hidden() {
        for (value, want) in [
            ("username=a,password=x=y,vers=3", Some("username=a,password=****,vers=3")),
            ("host=db password='x y' port=1", Some("host=db password=**** port=1")),
            ("pass=a,user=b,password2=c", Some("pass=****")),
            ("https://hook/?token=t&to=me", Some("https://hook/?token=****&to=me")),
            ("bypass=1,password=,x", None),
        ] {
            assert_eq!(split_secret("options", value).map(|(shown, _)| shown).as_deref(), want);
            assert!(want.is_none_or(|shown| is_hidden("options", shown)));
        }
    }

    #[test]
    fn placeholders_are_restored_or_refused() {
        let cib = |pairs: &str| {
            let text = format!(
                r#"<cib><configuration><resources><primitive id="f"><instance_attributes id="i">{pairs}
                </instance_attributes></primitive></resources></configuration></cib>"#
            );
            Document::parse(&text).unwrap()
        };
        let pair = |id: &str, name: &str, value: &str| {
            format!(r#"<nvpair id="{id}" name="{name}" value="{value}"/>"#)
        };
        let url = "https://u:pw@hook/";
        let old = cib(&[pair("1", "passwd", "s1"), pair("2", "ip", "a"), pair("3", "url", url)].concat());
        let mut copy = old.clone();
        assert!(!are_hidden(&copy) && put_back(&old, &mut copy) == Ok(()));
        hide(&mut copy);
        assert!(are_hidden(&copy) && copy.to_xml() != old.to_xml());
        // Placeholders are accepted if the old CIB has them too, as when a user edits a saved copy.
        let mut masked = copy.clone();
        assert_eq!(put_back(&copy, &mut masked), Ok(()));
        assert_eq!(masked.to_xml(), copy.to_xml());
        assert_eq!(put_back(&old, &mut copy), Ok(()));
        assert_eq!(copy.to_xml(), old.to_xml());

        let stars = cib(&pair("2", "ip", HIDDEN));
        assert_eq!(put_back(&old, &mut stars.clone()), Ok(()), "no secret");
        // Refused: another id, another name, and another host that would receive the password.
        for new in
            [pair("9", "passwd", HIDDEN), pair("2", "passwd", HIDDEN), pair("3", "url", "ftp://u:****@x/")]
        {
            assert_eq!(put_back(&old, &mut cib(&new)).unwrap_err().owner, "f");
        }
    }
}
