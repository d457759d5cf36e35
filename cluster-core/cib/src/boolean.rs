//! Booleans as Pacemaker reads them.

/// Parses `true`, `yes`, `on`, `y`, `1` and their opposites, ignoring case.
pub fn parse(text: &str) -> Option<bool> {
    const TRUE: [&str; 5] = ["true", "on", "yes", "y", "1"];
    const FALSE: [&str; 5] = ["false", "off", "no", "n", "0"];
    if TRUE.iter().any(|t| t.eq_ignore_ascii_case(text)) {
        Some(true)
    } else if FALSE.iter().any(|t| t.eq_ignore_ascii_case(text)) {
        Some(false)
    } else {
        None
    }
}

/// As [`parse`], but treats an invalid value as false.
pub fn is_true(text: &str) -> bool {
    parse(text) == Some(true)
}

#[test]
fn spellings_are_parsed_in_any_case() {
    for (text, value) in [("TRUE", Some(true)), ("y", Some(true)), ("Off", Some(false)), ("0", Some(false))] {
        assert_eq!(parse(text), value);
    }
    assert_eq!(parse("maybe"), None);
    assert!(is_true("on") && !is_true("2"));
}
