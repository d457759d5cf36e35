//! MD5 digests as Pacemaker computes them: of operation parameters and of whole CIBs.

use md5::{Digest, Md5};
use rhapsody_xml::{Document, Element};
use std::borrow::Cow;

/// The digest of an operation's parameters (`op-digest`): of the element `<parameters .../>` with
/// its attributes sorted by name.
pub fn op_digest<'a>(params: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    let mut params: Vec<(&str, &str)> = params.into_iter().collect();
    params.sort_unstable();
    // The leading space and the final line break are part of Pacemaker's input to MD5.
    let mut text = String::from(" <parameters");
    for (name, value) in params {
        push_attr(&mut text, name, value);
    }
    text.push_str("/>\n");
    md5_hex(text.as_bytes())
}

/// Whether this parameter is part of an operation's digest. Those that the cluster adds itself are not, and neither
/// are meta attributes, except for the timeout of a recurring operation.
pub fn in_op_digest(name: &str, recurring: bool) -> bool {
    const ADDED_BY_CLUSTER: [&str; 6] =
        ["id", "crm_feature_set", "op-digest", "on_node", "on_node_uuid", "pcmk_external_ip"];
    if ADDED_BY_CLUSTER.contains(&name) {
        return false;
    }
    !name.starts_with("CRM_meta_") || (recurring && name == "CRM_meta_timeout")
}

/// The digest of `cibadmin --md5-sum`, which Pacemaker stores next to a CIB file.
pub fn cib_file_digest(doc: &Document) -> String {
    let mut text = buffer_for(doc);
    text.push(' ');
    write_for_digest(doc, &mut text, |_| true);
    text.push('\n');
    md5_hex(text.as_bytes())
}

/// The digest of `cibadmin --md5-sum-versioned`, which nodes compare and patches carry. It excludes the author and
/// time of the last change, and `crm-debug-origin`.
pub fn cib_digest(doc: &Document) -> String {
    const SKIPPED: [&str; 5] =
        ["cib-last-written", "update-origin", "update-client", "update-user", "crm-debug-origin"];
    let mut text = buffer_for(doc);
    write_for_digest(doc, &mut text, |name| !SKIPPED.contains(&name));
    md5_hex(text.as_bytes())
}

/// The MD5 digest in lower-case hexadecimal.
pub fn md5_hex(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let mut hex = String::with_capacity(32);
    for byte in Md5::digest(bytes) {
        hex.extend([byte >> 4, byte & 0xf].map(|nibble| char::from(DIGITS[usize::from(nibble)])));
    }
    hex
}

/// An empty string with room for the serialized document, estimated from the document's size in memory.
fn buffer_for(doc: &Document) -> String {
    String::with_capacity(doc.memory() / 2)
}

/// Serializes the document as Pacemaker does for a digest: without white space or text, and with only the attributes
/// that `keep` accepts.
fn write_for_digest(doc: &Document, out: &mut String, keep: impl Fn(&str) -> bool) {
    enum Step {
        Open(Element),
        Close(Element),
    }
    let mut stack = vec![Step::Open(doc.root())];
    while let Some(step) = stack.pop() {
        match step {
            Step::Open(e) if doc.is_element(e) => {
                out.push('<');
                out.push_str(doc.name(e));
                for (name, value) in doc.attrs(e).filter(|(name, _)| keep(name)) {
                    push_attr(out, name, value);
                }
                if doc.nodes(e).next().is_none() {
                    out.push_str("/>");
                    continue;
                }
                out.push('>');
                stack.push(Step::Close(e));
                // Reverse the children, so that the first is popped first.
                let children_start = stack.len();
                stack.extend(doc.nodes(e).map(Step::Open));
                stack[children_start..].reverse();
            }
            Step::Open(e) => {
                if let Some(comment) = doc.comment(e) {
                    out.push_str("<!--");
                    out.push_str(comment);
                    out.push_str("-->");
                }
            }
            Step::Close(e) => {
                out.push_str("</");
                out.push_str(doc.name(e));
                out.push('>');
            }
        }
    }
}

/// Appends an attribute. Special characters are escaped as in Pacemaker 2.1, which differs from XML's escaping.
fn push_attr(out: &mut String, name: &str, value: &str) {
    out.push(' ');
    out.push_str(name);
    out.push_str("=\"");
    let mut plain_start = 0;
    for (index, byte) in value.bytes().enumerate() {
        let replacement: Cow<str> = match byte {
            b'&' => "&amp;".into(),
            b'<' => "&lt;".into(),
            b'>' => "&gt;".into(),
            b'"' => "&quot;".into(),
            b'\'' => "&apos;".into(),
            b'\n' => "\\n".into(),
            b'\r' => "\\r".into(),
            b'\t' => "    ".into(),
            _ if byte.is_ascii_control() => format!("\\{byte:03o}").into(),
            _ => continue,
        };
        out.push_str(&value[plain_start..index]);
        out.push_str(&replacement);
        plain_start = index + 1;
    }
    out.push_str(&value[plain_start..]);
    out.push('"');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_match_well_known_values() {
        // The digest of an operation without parameters, which appears in most real CIBs.
        assert_eq!(op_digest([]), "f2317cad3d54cec5d7d7aa7d0bf35cf8");
        assert_eq!(md5_hex(b""), "d41d8cd98f00b204e9800998ecf8427e");
    }

    #[test]
    fn the_order_of_parameters_does_not_matter() {
        let unsorted = op_digest([("nic", "eth0"), ("ip", "192.0.2.1")]);
        assert_eq!(unsorted, op_digest([("ip", "192.0.2.1"), ("nic", "eth0")]));
    }

    #[test]
    fn meta_attributes_do_not_count() {
        assert!(in_op_digest("ip", false));
        assert!(!in_op_digest("CRM_meta_timeout", false));
        assert!(in_op_digest("CRM_meta_timeout", true));
        assert!(!in_op_digest("crm_feature_set", true));
    }

    #[test]
    fn digests_of_cibs_as_cibadmin_prints_them() {
        let doc = Document::parse(
            "<cib crm_feature_set=\"3.16.1\" validate-with=\"pacemaker-3.9\" epoch=\"5\" \
             num_updates=\"3\" admin_epoch=\"0\" update-client=\"c\">\n \
             <configuration><crm_config/><nodes/><resources><!-- c -->\
             </resources><constraints/></configuration><status><x v=\"a'&lt;&#10;&#9;\u{7f}\"/></status></cib>",
        )
        .unwrap();
        assert_eq!(cib_file_digest(&doc), "e4bf37b778ff3c2e90abb84d470b2f92");
        assert_eq!(cib_digest(&doc), "16e264ee30f82f3813135cc830cdee31");
    }
}
