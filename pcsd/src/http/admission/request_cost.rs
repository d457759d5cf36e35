//! Estimates the memory that a request needs, from its text and before it is parsed.
//!
//! A limit on the length of a body does not bound the memory: one that consists only of tiny XML elements or JSON values
//! takes about fifty times its length once it is parsed. The "cost" of a body is the estimate of that memory, in bytes.

/// The cost that any body may have, however short it is.
const ALLOWANCE_BYTES: usize = 2 << 20;

// The estimated bytes of memory that each construct takes once it is parsed.
const JSON_VALUE_COST: usize = 40;
const XML_ELEMENT_COST: usize = 48;
/// A character that XML escapes, such as `&` or a quote. Its escape takes up to six bytes in every copy of the XML. The
/// cost of the quotes also covers the attribute that they enclose.
const XML_SPECIAL_COST: usize = 12;

/// Whether the cost exceeds [`ALLOWANCE_BYTES`] plus 3.5 times the body's length, which no real CIB does.
pub fn is_too_costly(body: &[u8]) -> bool {
    cost(body) > ALLOWANCE_BYTES + body.len() / 2 * 7
}

/// Estimates the bytes that a body takes once it is parsed. The body is JSON, and any of its strings may hold XML, so
/// this counts JSON's punctuation outside of strings, and XML's inside them.
pub fn cost(body: &[u8]) -> usize {
    let (mut cost, mut in_string, mut escaped) = (0, false, false);
    for byte in body {
        cost += match (in_string, byte) {
            (false, b'{' | b'[' | b',' | b':') => JSON_VALUE_COST,
            (true, b'<') => XML_ELEMENT_COST,
            (true, b'&' | b'>' | b'\'') => XML_SPECIAL_COST,
            // A quote, line break or tab, as JSON escapes it.
            (true, b'"' | b'n' | b'r' | b't') if escaped => XML_SPECIAL_COST,
            // An escape such as `\u003c` may stand for any character.
            (true, b'u') if escaped => XML_ELEMENT_COST + XML_SPECIAL_COST,
            _ => 0,
        };
        in_string ^= *byte == b'"' && !escaped;
        escaped = *byte == b'\\' && !escaped;
    }
    cost
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A request whose CIB consists of `count` copies of `xml`.
    fn request(xml: &str, count: usize) -> String {
        format!("{{\"cib\": {}}}", serde_json::json!(xml.repeat(count)))
    }

    #[test]
    fn a_large_real_cib_is_accepted() {
        let pair = r#"<nvpair id="a-i-ip" name="ip" value="1"/>"#;
        let operation =
            r#"<lrm_rsc_op id="a_last_0" transition-magic="0:0;5:2:0:2c5f" call-id="9" rc-code="0"/>"#;
        assert!(!is_too_costly(request(pair, 100_000).as_bytes()));
        assert!(!is_too_costly(request(operation, 50_000).as_bytes()));
    }

    #[test]
    fn a_dense_body_is_too_costly() {
        for xml in ["<a/>", "&&&&", "\"\"\"\"", "\n\n\n\n"] {
            assert!(is_too_costly(request(xml, 800_000).as_bytes()), "{xml}");
        }
        assert!(is_too_costly(request("<a/>", 500_000).replace('<', "\\u003c").as_bytes()));
        assert!(is_too_costly(format!("[{}0]", "0,".repeat(500_000)).as_bytes()));
    }
}
