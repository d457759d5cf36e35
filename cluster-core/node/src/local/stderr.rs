//! The part of a failed agent's stderr that is kept in the status, and so is sent to all members.

use rhapsody_cib::secrets;
use std::collections::BTreeMap;

const LINES_MAX: usize = 10;
const LINE_CHARS_MAX: usize = 300;

/// The last lines that are not empty, without control characters and without the secrets among `params`.
pub(super) fn excerpt(stderr: &str, params: &BTreeMap<String, String>) -> String {
    // Secrets are removed before lines are cut, because half a password would not be recognised.
    let text = secrets::scrub_given(stderr.to_owned(), params);
    // XML cannot represent U+FFFE and U+FFFF.
    let printable = |c: char| if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') { ' ' } else { c };
    let clean = |line: &str| line.chars().map(printable).take(LINE_CHARS_MAX).collect::<String>();
    let lines = text.lines().rev().map(|line| clean(line).trim_end().to_owned());
    let mut lines: Vec<String> = lines.filter(|line| !line.is_empty()).take(LINES_MAX).collect();
    lines.reverse();
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_excerpt_is_bounded_and_printable() {
        let params = BTreeMap::from([("password".to_owned(), "tiger".to_owned())]);
        assert_eq!(excerpt("one\r\n\n\x1b[1mtwo tiger\n", &params), "one\n [1mtwo ****");
        let many: Vec<String> = (0..100).map(|n| n.to_string()).collect();
        assert_eq!(excerpt(&many.join("\n"), &params), many[90..].join("\n"));
        let start = "é".repeat(LINE_CHARS_MAX - 3);
        assert_eq!(excerpt(&format!("{start}tiger"), &params), format!("{start}***"));
    }
}
