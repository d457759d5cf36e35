//! Spelling suggestions for mistyped words.

/// The known word closest to `word`, when it is close enough to be meant.
pub fn nearest<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let length = word.chars().count();
    let bound = (length / 3).clamp(1, 4);
    known
        // Keeps a very long word from costing time.
        .filter(|candidate| candidate.chars().count().abs_diff(length) <= bound)
        .map(|candidate| (strsim::osa_distance(word, candidate), candidate))
        .filter(|(distance, _)| *distance <= bound)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, candidate)| candidate)
}

/// Returns a suffix for the error about an unknown word: `; did you mean 'show'?`, or an empty string.
pub fn hint<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    // Any two short words have a small edit distance, so a suggestion would be arbitrary.
    let near = nearest(word, known.into_iter()).filter(|near| *near != word && word.len() > 2);
    near.map(|near| format!("; did you mean '{near}'?")).unwrap_or_default()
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
