//! Checks and normalizes times, scores, roles and other values as pcs accepts them.

use rhapsody_cib::{Role, Score, duration};

/// The number of digits of the largest `i64`.
const SCORE_CHARS_MAX: usize = 19;

/// Parses a time such as `10`, `10s` or `3min` to milliseconds.
pub fn interval_ms(text: &str) -> Option<u64> {
    let is_plain = text.starts_with(|c: char| c.is_ascii_digit()) && !text.contains(char::is_whitespace);
    // Reject values so large that they were clamped.
    duration::parse_exact_ms(text).filter(|ms| is_plain && *ms < i64::MAX as u64)
}

/// Whether the text is a time for [`interval_ms`], or an ISO 8601 duration.
pub fn is_duration(text: &str) -> bool {
    interval_ms(text).is_some() || duration::iso(text).is_some()
}

/// Whether the text is a score, such as `1`, `-5`, `INFINITY` or `+INFINITY`.
pub fn is_score(text: &str) -> bool {
    text.len() <= SCORE_CHARS_MAX
        && Score::parse(text).is_some()
        && !text.contains(|c: char| c.is_ascii_lowercase() || c.is_whitespace())
}

pub fn is_port(text: &str) -> bool {
    text.parse::<u16>().is_ok_and(|port| port > 0)
}

pub fn is_integer(text: &str) -> bool {
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);
    !digits.is_empty() && digits.chars().all(|c| c.is_ascii_digit())
}

/// The current name of a role, which may be given by its legacy name. `None` if the text is not a role.
pub fn role(text: &str) -> Option<&'static str> {
    Role::parse(text).filter(|role| *role != Role::Unknown).map(Role::as_str)
}

/// The name of a role in the given schema. Schemas before 3.7 use `Master` and `Slave`.
pub fn role_for_schema(role: &str, schema: Option<&str>) -> String {
    let version = schema
        .and_then(|schema| schema.strip_prefix("pacemaker-"))
        .and_then(|version| version.split_once('.'));
    let version =
        version.and_then(|(major, minor)| Some((major.parse::<u32>().ok()?, minor.parse::<u32>().ok()?)));
    let uses_legacy_names = version.is_some_and(|version| version < (3, 7));
    match (role, uses_legacy_names) {
        ("Promoted", true) => "Master",
        ("Unpromoted", true) => "Slave",
        _ => role,
    }
    .to_owned()
}

/// Whether this is a role name of Pacemaker 2.0: `Master` or `Slave`.
pub fn is_old_role(text: &str) -> bool {
    matches!(text.to_ascii_lowercase().as_str(), "master" | "slave")
}

/// The role names of the current schema.
pub const ROLES: &[&str] = &["Promoted", "Started", "Stopped", "Unpromoted"];
/// The spellings of an XML Schema boolean.
pub const TRUTHS: &[&str] = &["0", "1", "false", "true"];

pub const INTERVAL_HINT: &str = "time interval (e.g. 1, 2s, 3m, 4h, ...)";
pub const TRUTH_HINT: &str = "a boolean value: '0', '1', 'false', 'true'";

/// Formats "'x' is not a valid NAME value, use HINT".
pub fn invalid_value(value: &str, name: &str, hint: &str) -> String {
    format!("'{value}' is not a valid {name} value, use {hint}")
}

/// Quotes a word for display if it contains white space or an equals sign.
pub fn quoted_word(text: &str) -> String {
    let needs_quotes = text.contains(|c: char| c.is_whitespace() || c == '=');
    if !needs_quotes {
        text.to_owned()
    } else if text.contains('"') && !text.contains('\'') {
        format!("'{text}'")
    } else {
        format!("\"{}\"", text.replace('"', "\\\""))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_scores_and_roles() {
        assert_eq!(interval_ms("2min"), Some(120_000));
        assert_eq!(interval_ms("1x"), None);
        assert_eq!((interval_ms(""), interval_ms("-1"), interval_ms("PT1M")), (None, None, None));
        assert!(is_duration("PT1H30M") && !is_duration("P") && !is_duration("PT1"));
        assert!(
            is_score("-INFINITY")
                && is_score("+5")
                && !is_score("1.5")
                && !is_score("infinity")
                && !is_score("")
        );
        assert_eq!(role("master"), Some("Promoted"));
    }
}
