//! Quotes and joins commands, so that a shell can run them.

use rhapsody_text::printable::is_unprintable;

/// The commands that create a part of the configuration.
#[derive(Default)]
pub struct Commands {
    /// Each command as a list of its lines.
    pub commands: Vec<Vec<String>>,
    /// Warnings about configuration that no command can express.
    pub warnings: Vec<String>,
}

impl Commands {
    pub fn extend(&mut self, other: Commands) {
        self.commands.extend(other.commands);
        self.warnings.extend(other.warnings);
    }
}

/// Quotes a word for a shell if necessary.
pub fn quote(word: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "@%+=:,./-_".contains(c);
    if !word.is_empty() && word.chars().all(is_safe) {
        return word.to_owned();
    }
    if word.contains(|c| is_unprintable(c) && c != '\n') {
        // A raw CR would be read back as a line end, and other controls would reach the terminal.
        return format!("$'{}'", word.as_bytes().escape_ascii());
    }
    format!("'{}'", word.replace('\'', "'\"'\"'"))
}

/// Quotes the words, and joins them with spaces.
pub fn quote_all(words: &[String]) -> String {
    words.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" ")
}

/// Like [`quote`], but leaves `*`, `?`, `^` and brackets unquoted, as pcs does. No file is likely to match such a
/// pattern, so the shell passes it on unchanged.
pub fn quote_but_patterns(word: &str) -> String {
    let bare: String = word.chars().filter(|c| !"*?[]^".contains(*c)).collect();
    if !bare.is_empty() && quote(&bare) == bare { word.to_owned() } else { quote(word) }
}

/// `name=value`, quoted.
pub fn pair(name: &str, value: &str) -> String {
    quote(&format!("{name}={value}"))
}

/// Joins the lines of one command with backslashes.
pub fn join_lines(lines: &[String]) -> String {
    lines.join(" \\\n")
}

/// Joins commands with semicolons and newlines.
pub fn join_commands(commands: &[Vec<String>]) -> String {
    commands.iter().map(|lines| join_lines(lines)).collect::<Vec<_>>().join(";\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_quoted_only_if_a_shell_would_change_it() {
        assert_eq!(quote("a=b"), "a=b");
        assert_eq!(quote("it's"), "'it'\"'\"'s'");
        assert_eq!(quote(""), "''");
        assert_eq!(quote("R*"), "'R*'");
    }

    #[test]
    fn a_pattern_is_quoted_only_for_characters_other_than_wildcards() {
        assert_eq!(quote_but_patterns("regexp%n[1-3].*"), "regexp%n[1-3].*");
        assert_eq!(quote_but_patterns("regexp%(a|b)"), "'regexp%(a|b)'");
    }
}
