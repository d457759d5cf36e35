//! Scores: integers between minus and plus infinity, where infinity is a million.

use std::fmt;
use std::ops::{Add, AddAssign, Neg};

/// The values of node health attributes, which may stand in for a score.
pub(crate) const HEALTH_COLOURS: [&str; 3] = ["red", "yellow", "green"];

/// A score. Additions saturate at the infinities.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Score(pub i32);

impl Score {
    pub const INFINITY: Score = Score(1_000_000);
    pub const MINUS_INFINITY: Score = Score(-1_000_000);
    pub const ZERO: Score = Score(0);

    /// Strictly parses an integer, which is clamped, or `INFINITY` with an optional sign. The colours of node health
    /// are refused, because their scores depend on cluster properties.
    pub fn parse(text: &str) -> Option<Score> {
        let text = text.trim();
        if text.eq_ignore_ascii_case("INFINITY") || text.eq_ignore_ascii_case("+INFINITY") {
            return Some(Score::INFINITY);
        }
        if text.eq_ignore_ascii_case("-INFINITY") {
            return Some(Score::MINUS_INFINITY);
        }
        let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
        if digits.is_empty() || !digits.bytes().all(|b| b.is_ascii_digit()) {
            return None;
        }
        // More digits than an i64 holds are beyond infinity anyway.
        let magnitude = digits.parse::<i64>().unwrap_or(i64::MAX);
        Some(Score::clamped(if text.starts_with('-') { -magnitude } else { magnitude }))
    }

    /// Parses a stored score as the cluster does: text after a number is ignored, and the colours of node health are
    /// accepted.
    pub fn read(text: &str) -> Option<Score> {
        let text = text.trim();
        match text.to_ascii_lowercase().as_str() {
            "red" => Some(Score::MINUS_INFINITY),
            "yellow" | "green" => Some(Score::ZERO),
            _ => Score::parse(text).or_else(|| Score::parse(crate::number::integer_text(text))),
        }
    }

    /// The score nearest to `value`.
    pub fn clamped(value: i64) -> Score {
        let infinity = i64::from(Score::INFINITY.0);
        // The clamped value fits into an `i32`.
        Score(value.clamp(-infinity, infinity) as i32)
    }

    pub fn is_infinite(self) -> bool {
        self >= Score::INFINITY || self <= Score::MINUS_INFINITY
    }
}

/// Minus infinity takes precedence over plus infinity, and both over finite scores. Finite sums are clamped.
impl Add for Score {
    type Output = Score;

    fn add(self, other: Score) -> Score {
        if self <= Score::MINUS_INFINITY || other <= Score::MINUS_INFINITY {
            Score::MINUS_INFINITY
        } else if self >= Score::INFINITY || other >= Score::INFINITY {
            Score::INFINITY
        } else {
            Score::clamped(i64::from(self.0) + i64::from(other.0))
        }
    }
}

impl AddAssign for Score {
    fn add_assign(&mut self, other: Score) {
        *self = *self + other;
    }
}

impl Neg for Score {
    type Output = Score;

    fn neg(self) -> Score {
        Score(-self.0)
    }
}

impl fmt::Display for Score {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            s if s >= Score::INFINITY => f.write_str("INFINITY"),
            s if s <= Score::MINUS_INFINITY => f.write_str("-INFINITY"),
            s => write!(f, "{}", s.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_and_infinities_are_parsed_and_clamped() {
        for (text, score) in [
            ("5", 5),
            ("-7", -7),
            ("+3", 3),
            ("INFINITY", 1_000_000),
            ("-INFINITY", -1_000_000),
            ("99999999999999999999", 1_000_000),
            ("-2000000", -1_000_000),
        ] {
            assert_eq!(Score::parse(text), Some(Score(score)), "{text}");
        }
        for text in ["", "x", "1.5", "--1", "INF", "1 2"] {
            assert_eq!(Score::parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_stored_score_may_have_trailing_text_or_be_a_colour() {
        for (text, score) in [("15abc", Some(15)), ("1.5", Some(1)), ("Red", Some(-1_000_000)), ("x", None)] {
            assert_eq!(Score::read(text), score.map(Score), "{text}");
        }
    }

    #[test]
    fn sums_saturate_and_minus_infinity_wins() {
        assert_eq!(Score::INFINITY + Score::MINUS_INFINITY, Score::MINUS_INFINITY);
        assert_eq!(Score::INFINITY + Score(-5), Score::INFINITY);
        assert_eq!(Score(999_999) + Score(999_999), Score::INFINITY);
        assert_eq!(Score(2) + Score(-3), Score(-1));
    }

    #[test]
    fn infinity_is_displayed_as_a_word() {
        assert_eq!(Score::INFINITY.to_string(), "INFINITY");
    }
}
