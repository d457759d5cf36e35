//! Estimates the memory that a request needs, from its text and before it is parsed.

/// Whether parsing would take far more memory than the body's length: more than 2 MiB plus 3.5 times that length. A
/// body of only the smallest elements, attributes or values would take fifty times its length, unlike any real CIB.
pub fn is_too_costly(body: &[u8]) -> bool {
    cost(body) > (2 << 20) + body.len() / 2 * 7
}

/// Roughly the bytes of the parsed request. Each character that begins a JSON value or an XML node adds the estimated
/// size of that value or node.
pub fn cost(body: &[u8]) -> usize {
    let (mut cost, mut in_text, mut escaped) = (0, false, false);
    for byte in body {
        cost += match (in_text, byte) {
            // The start of an XML element in a string. An escape such as `\u003c` may be one too.
            (true, b'<') => 48,
            (true, b'u') if escaped => 60,
            // Two quotes make an attribute. In a value each of these is escaped to up to six characters, in every copy
            // of the XML.
            (true, b'&' | b'>' | b'\'') => 12,
            (true, b'"' | b'n' | b'r' | b't') if escaped => 12,
            (false, b'{' | b'[' | b',' | b':') => 40,
            _ => 0,
        };
        in_text ^= *byte == b'"' && !escaped;
        escaped = *byte == b'\\' && !escaped;
    }
    cost
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_real_cib_is_accepted_and_a_dense_body_is_too_costly() {
        let task =
            |text: &str, times: usize| format!("{{\"cib\": {}}}", serde_json::json!(text.repeat(times)));
        let pair = "<nvpair id=\"a-i-ip\" name=\"ip\" value=\"1\"/>";
        let operation =
            "<lrm_rsc_op id=\"a_last_0\" transition-magic=\"0:0;5:2:0:2c5f\" call-id=\"9\" rc-code=\"0\"/>";
        assert!(!is_too_costly(task(pair, 100_000).as_bytes()));
        assert!(!is_too_costly(task(operation, 50_000).as_bytes()));
        for grows in ["<a/>", "&&&&", "\"\"\"\"", "\n\n\n\n"] {
            assert!(is_too_costly(task(grows, 800_000).as_bytes()), "{grows}");
        }
        assert!(is_too_costly(task("<a/>", 500_000).replace('<', "\\u003c").as_bytes()));
        assert!(is_too_costly(format!("[{}0]", "0,".repeat(500_000)).as_bytes()));
    }
}
