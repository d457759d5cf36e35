//! Dashes, quotes and invisible characters that look like ASCII syntax but are not.
//!
//! They are never replaced, because an en dash may stand for `-`, for `--` or for itself. Where syntax is
//! expected they are named instead. Non-breaking spaces separate words like any other space.

use crate::decode::BOM;

/// Describes a look-alike, such as "the typographic dash – (U+2013)"; `None` for any other character.
pub fn describe(c: char) -> Option<String> {
    let code = format!("U+{:04X}", u32::from(c));
    Some(match c {
        '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{fe63}' | '\u{ff0d}' => {
            format!("the typographic dash {c} ({code})")
        }
        '\u{2018}'..='\u{201f}' | '«' | '»' | '‹' | '›' | '′' | '″' | '\u{ff02}' | '\u{ff07}' => {
            format!("the typographic quote {c} ({code})")
        }
        '\u{ad}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2060}' | '\u{feff}' => {
            format!("the invisible character {code}")
        }
        '\u{a0}' | '\u{2007}' | '\u{202f}' => format!("the non-breaking space {code}"),
        _ => return None,
    })
}

/// A look-alike outside of quotes in a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Finding {
    /// In a keyword or a name, or at the start of a value: the command cannot mean what it appears to.
    Error(String),
    /// Within a value, where it may be intended.
    Warning(String),
}

/// Classifies the unquoted character `c`. `word` is the part of the current word that precedes it.
pub fn in_word(word: &str, c: char) -> Option<Finding> {
    let description = describe(c)?;
    Some(match word.split_once('=') {
        Some((_, value)) if !value.is_empty() => {
            Finding::Warning(format!("{description} is kept as part of the value"))
        }
        _ => {
            Finding::Error(format!("{description} is not ASCII; retype it, or put the text in ASCII quotes"))
        }
    })
}

/// Describes a look-alike at the start of a command-line argument or, in `name=value`, in the name or at the start of
/// the value. The shell has removed the ASCII quotes by then, so the character may be intended.
pub fn in_argument(argument: &str) -> Option<String> {
    match argument.split_once('=') {
        // A space or `<` before the `=` indicates prose or XML, not `name=value`.
        Some((name, value)) if !name.contains([' ', '<']) => {
            name.chars().chain(value.chars().next()).find_map(describe)
        }
        _ => argument.chars().next().and_then(describe),
    }
}

/// Returns a suffix for a syntax error in `line` that names its first look-alike and the column. The suffix is empty
/// if the line has none.
pub fn hint(line: &str) -> String {
    let mut columns = line.trim_start_matches(BOM).chars().zip(1..);
    let description = columns.find_map(|(c, column)| Some((describe(c)?, column)));
    description
        .map(|(description, column)| format!("; column {column} has {description}"))
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn look_alikes_are_errors_in_syntax_and_warnings_within_values() {
        for (word, c) in [("", '–'), ("target", '‑'), ("site=", '“'), ("score=", '−'), ("", '\u{200b}')]
        {
            assert!(matches!(in_word(word, c), Some(Finding::Error(_))), "{word}{c}");
        }
        assert!(matches!(in_word("note=it", '’'), Some(Finding::Warning(_))));
        assert_eq!(in_word("", 'ü'), None);
    }

    #[test]
    fn a_hint_names_the_first_look_alike_and_its_column() {
        assert_eq!(hint("a: “b”"), "; column 4 has the typographic quote “ (U+201C)");
    }

    #[test]
    fn prose_in_arguments_is_not_reported() {
        for argument in ["–force", "site=“a”", "is–managed=true"] {
            assert!(in_argument(argument).is_some(), "{argument}");
        }
        for argument in ["note=a – b", "it’s", "--force", ""] {
            assert_eq!(in_argument(argument), None, "{argument}");
        }
    }
}
