//! The part of a failed agent's stderr that is kept in the status, and so is sent to all members.

use rhapsody_cib::secrets;
use std::collections::BTreeMap;

const LINES_MAX: usize = 10;
const LINE_CHARS_MAX: usize = 300;

/// The last lines that are not empty, without control characters and without the secrets among `params`.
pub(super) fn excerpt(stderr: &str, params: &BTreeMap<String, String>) -> String {
    // Secrets are removed before lines are cut, because half a password would not be recognised.
    let text = secrets::scrub_given(stderr.to_owned(), params);
    let from_last = text.lines().rev().map(clean_line).filter(|line| !line.is_empty());
    let mut lines: Vec<String> = from_last.take(LINES_MAX).collect();
    lines.reverse();
    lines.join("\n")
}

/// Cuts the line to its maximum length, and replaces unprintable characters with spaces.
fn clean_line(line: &str) -> String {
    // XML cannot represent U+FFFE and U+FFFF.
    let printable = |c: char| if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') { ' ' } else { c };
    let cut: String = line.chars().map(printable).take(LINE_CHARS_MAX).collect();
    cut.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn params() -> BTreeMap<String, String> {
        BTreeMap::from([("password".to_owned(), "tiger".to_owned())])
    }

    #[test]
    fn the_excerpt_is_printable_and_has_no_secret() {
        assert_eq!(excerpt("one\r\n\n\x1b[1mtwo tiger\n", &params()), "one\n [1mtwo ****");
    }

    #[test]
    fn only_the_last_lines_are_kept() {
        let lines: Vec<String> = (0..100).map(|n| n.to_string()).collect();
        assert_eq!(excerpt(&lines.join("\n"), &params()), lines[90..].join("\n"));
    }

    #[test]
    fn a_secret_at_the_end_of_a_cut_line_is_hidden() {
        let start = "é".repeat(LINE_CHARS_MAX - 3);
        assert_eq!(excerpt(&format!("{start}tiger"), &params()), format!("{start}***"));
    }
}
