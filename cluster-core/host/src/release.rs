//! Which releases of Rhapsody this one works with.

/// The oldest release that may run beside this one.
pub const OLDEST: &str = "0.9.0";

/// Reads the beginning of a version such as `0.9.0-rhapsody`.
fn major_and_minor(version: &str) -> Option<(u32, u32)> {
    let mut numbers = version.split(['.', '-']).map(|part| part.parse().ok());
    Some((numbers.next()??, numbers.next()??))
}

/// Returns why this program does not work with a `peer` of that version, if it does not.
pub fn refusal(peer: &str, version: &str) -> Option<String> {
    let (own, version) = (env!("CARGO_PKG_VERSION"), version.trim_end_matches("-rhapsody").escape_debug());
    (major_and_minor(&version.to_string()) < major_and_minor(OLDEST))
        .then(|| format!("{peer} has version {version}, and {own} works only with {OLDEST} or later"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_version_that_is_known_to_be_recent_is_accepted() {
        for version in ["0.9.0", "0.9.1-rhapsody", "0.10.0", "1.0.0"] {
            assert_eq!(refusal("n1", version), None);
        }
        for version in ["0.8.9", "0.1.0-rhapsody", "old", ""] {
            assert!(refusal("n1", version).unwrap().contains(env!("CARGO_PKG_VERSION")), "{version}");
        }
        assert!(refusal("n1", "0.7.0-rhapsody").unwrap().starts_with("n1 has version 0.7.0, "));
    }
}
