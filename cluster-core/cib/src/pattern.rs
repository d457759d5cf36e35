//! The regular expressions that select nodes for a fencing level, and resources for a location constraint.

use regex::{Regex, RegexBuilder};

/// Limits the time that a pattern can add to a fencing.
const NODE_PATTERN_BYTES_MAX: usize = 1 << 20;
/// The default of the `regex` crate.
const RESOURCE_PATTERN_BYTES_MAX: usize = 10 << 20;

/// A `target-pattern` or an `rsc-pattern`. One that is invalid or too large selects nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pattern<'a> {
    text: &'a str,
    expression: &'a str,
    compiled_bytes_max: usize,
}

impl<'a> Pattern<'a> {
    pub(crate) fn of_nodes(text: &'a str) -> Self {
        Pattern { text, expression: text, compiled_bytes_max: NODE_PATTERN_BYTES_MAX }
    }

    pub(crate) fn of_resources(text: &'a str) -> Self {
        let expression = text.strip_prefix('!').unwrap_or(text);
        Pattern { text, expression, compiled_bytes_max: RESOURCE_PATTERN_BYTES_MAX }
    }

    /// The pattern as it is written.
    pub fn text(self) -> &'a str {
        self.text
    }

    /// Whether the pattern selects the names that its expression does not match. Only an `rsc-pattern` can, by a
    /// leading `!`.
    pub fn is_inverted(self) -> bool {
        self.expression.len() < self.text.len()
    }

    /// The expression, without the `!` that inverts it.
    pub fn compile(self) -> Option<Regex> {
        RegexBuilder::new(self.expression).size_limit(self.compiled_bytes_max).build().ok()
    }

    pub fn is_valid(self) -> bool {
        // Every change of the CIB asks this of every pattern, and most are too plain to need the compiler.
        const PLAIN_BYTES_MAX: usize = 200;
        let is_plain = |part: &str| part.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_.^$|".contains(&c));
        (self.expression.len() <= PLAIN_BYTES_MAX && self.expression.split(".*").all(is_plain))
            || self.compile().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_pattern_of_resources_can_be_inverted() {
        let pattern = Pattern::of_resources("!^web");
        assert!(pattern.is_inverted() && pattern.compile().unwrap().is_match("web1"));
        assert!(!Pattern::of_nodes("!^web").is_inverted());
    }

    #[test]
    fn a_pattern_is_valid_exactly_if_it_compiles() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..500 {
            let text: String = (0..random.usize(..6))
                .map(|_| random.choice(["n", "-", ".", "*", ".*", "^", "$", "|", "[", "]", "("]).unwrap())
                .collect();
            let pattern = Pattern::of_nodes(&text);
            assert_eq!(pattern.is_valid(), pattern.compile().is_some(), "{text}");
        }
    }
}
