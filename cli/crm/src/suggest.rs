//! Spelling suggestions for mistyped words.

/// A word may have one typo for this many characters, but at least one and at most `TYPOS_MAX`.
const CHARACTERS_PER_TYPO: usize = 3;
const TYPOS_MAX: usize = 4;
/// Shorter words get no hint. Any two of them have a small edit distance, so a suggestion would be arbitrary.
const HINT_LENGTH_MIN: usize = 3;

/// Returns the word of `known` with the smallest edit distance to `word`, if typos can explain that distance.
pub fn nearest<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let length = word.chars().count();
    let distance_max = (length / CHARACTERS_PER_TYPO).clamp(1, TYPOS_MAX);
    known
        // Computing the distance takes quadratic time, so compare the lengths first.
        .filter(|candidate| candidate.chars().count().abs_diff(length) <= distance_max)
        .map(|candidate| (strsim::osa_distance(word, candidate), candidate))
        .filter(|(distance, _)| *distance <= distance_max)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, candidate)| candidate)
}

/// Returns a suffix for the error about an unknown word: `; did you mean 'show'?`, or an empty string.
pub fn hint<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    nearest(word, known.into_iter())
        .filter(|suggestion| *suggestion != word && word.len() >= HINT_LENGTH_MIN)
        .map(|suggestion| format!("; did you mean '{suggestion}'?"))
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typos_get_a_suggestion_and_unrelated_words_do_not() {
        let known = ["resource", "constraint", "stonith"];
        assert_eq!(nearest("resuorce", known.into_iter()), Some("resource"));
        assert_eq!(nearest("stonit", known.into_iter()), Some("stonith"));
        assert_eq!(nearest("banana", known.into_iter()), None);
    }
}
