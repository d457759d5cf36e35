//! The styles of `crm -D` and `options output`, which mark the keywords of the configuration.

use crate::say;
use crate::settings::Settings;
use rhapsody_text::printable;
use std::io::{IsTerminal, Write};

const STYLES: [&str; 4] = ["plain", "color", "color-always", "uppercase"];
/// The keywords that are marked at the start of a continuation line.
const CONTINUATION_KEYWORDS: [&str; 7] =
    ["params", "meta", "utilization", "operations", "op", "attributes", "rule"];
const YELLOW: &str = "\x1b[33m";
const RESET: &str = "\x1b[0m";

/// Validates a comma-separated list of styles.
pub fn check(styles: &str) -> Result<(), String> {
    match styles.split(',').find(|style| !STYLES.contains(style)) {
        Some(style) => Err(format!("'{style}' is not a style; use {}", STYLES.join(", "))),
        None => Ok(()),
    }
}

/// Prints rendered objects in the selected styles.
pub fn print(settings: &Settings, commands: &str) {
    let text = if has_style(settings, "uppercase") {
        mark_keywords(commands, str::to_ascii_uppercase)
    } else {
        commands.to_owned()
    };
    if uses_color(settings) {
        // `say::line` would escape the color codes, so the text is escaped before they are added.
        let colored = mark_keywords(&printable::lines(&text), |word| format!("{YELLOW}{word}{RESET}"));
        say::note_output(writeln!(std::io::stdout(), "{colored}"));
    } else {
        say::line(text);
    }
}

fn has_style(settings: &Settings, style: &str) -> bool {
    settings.display().split(',').any(|selected| selected == style)
}

/// Both color styles need a capable `TERM`. `color` also needs stdout to be a terminal, and respects `NO_COLOR`.
fn uses_color(settings: &Settings) -> bool {
    let is_capable = std::env::var_os("TERM").is_some_and(|name| !name.is_empty() && name != "dumb");
    let is_allowed = std::io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    is_capable && (has_style(settings, "color-always") || (has_style(settings, "color") && is_allowed))
}

/// Applies `mark` to the first word of each line, if that is a command or one of `CONTINUATION_KEYWORDS`.
fn mark_keywords(commands: &str, mark: impl Fn(&str) -> String) -> String {
    let lines: Vec<String> = commands.lines().map(|line| mark_line(line, &mark)).collect();
    lines.join("\n")
}

fn mark_line(line: &str, mark: impl Fn(&str) -> String) -> String {
    let (indent, text) = line.split_at(line.len() - line.trim_start().len());
    let (word, rest) = text.split_at(text.find(' ').unwrap_or(text.len()));
    let is_keyword = if indent.is_empty() {
        !word.is_empty() && word.chars().all(|c| c.is_ascii_alphabetic() || c == '_')
    } else {
        CONTINUATION_KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(word))
    };
    if is_keyword { format!("{indent}{}{rest}", mark(word)) } else { line.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_keywords_are_marked() {
        let text = "# meta\nclone c b \\\n\tmeta a=b \\\n\tc=d\n<cib/>";
        let expected = "# meta\nCLONE c b \\\n\tMETA a=b \\\n\tc=d\n<cib/>";
        assert_eq!(mark_keywords(text, str::to_ascii_uppercase), expected);
    }

    #[test]
    fn only_known_styles_are_accepted() {
        assert!(check("color,uppercase").is_ok());
        assert!(check("bold").is_err());
    }
}
