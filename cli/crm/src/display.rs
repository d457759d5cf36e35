//! The styles of `crm -D` and `options output`, which mark the keywords of the configuration.

use crate::say;
use crate::settings::Settings;
use std::io::{IsTerminal, Write};

const STYLES: [&str; 4] = ["plain", "color", "color-always", "uppercase"];
const YELLOW: &str = "\x1b[33m";
const RESET: &str = "\x1b[0m";

/// Validates a comma-separated list of styles.
pub fn check(styles: &str) -> Result<(), String> {
    match styles.split(',').find(|style| !STYLES.contains(style)) {
        Some(style) => Err(format!("'{style}' is no style; use {}", STYLES.join(", "))),
        None => Ok(()),
    }
}

/// Prints rendered objects in the selected styles.
pub fn print(settings: &Settings, commands: &str) {
    let has = |wanted: &str| settings.display().split(',').any(|style| style == wanted);
    let terminal_allows_color = std::io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    let text = if has("uppercase") { marked(commands, str::to_ascii_uppercase) } else { commands.to_owned() };
    let terminal_has_color = std::env::var_os("TERM").is_some_and(|name| !name.is_empty() && name != "dumb");
    if terminal_has_color && (has("color-always") || (has("color") && terminal_allows_color)) {
        let text = marked(&rhapsody_text::printable::lines(&text), |word| format!("{YELLOW}{word}{RESET}"));
        let _ = writeln!(std::io::stdout(), "{text}");
    } else {
        say::line(text);
    }
}

/// Applies `mark` to each keyword: the first word of an object, or one of `CONTINUATION_KEYWORDS` at the start of a
/// continuation line.
fn marked(commands: &str, mark: impl Fn(&str) -> String) -> String {
    const CONTINUATION_KEYWORDS: [&str; 7] =
        ["params", "meta", "utilization", "operations", "op", "attributes", "rule"];
    let line = |line: &str| {
        let words = line.trim_start();
        let (indent, word) = (&line[..line.len() - words.len()], words.split(' ').next().unwrap_or_default());
        let is_keyword = match indent {
            "" => !word.is_empty() && word.chars().all(|c| c.is_ascii_alphabetic() || c == '_'),
            _ => CONTINUATION_KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(word)),
        };
        if is_keyword { format!("{indent}{}{}", mark(word), &words[word.len()..]) } else { line.to_owned() }
    };
    commands.lines().map(line).collect::<Vec<_>>().join("\n")
}

#[test]
fn only_keywords_are_marked() {
    let text = "# meta\nclone c b \\\n\tmeta a=b \\\n\tc=d\n<cib/>";
    assert_eq!(marked(text, str::to_ascii_uppercase), "# meta\nCLONE c b \\\n\tMETA a=b \\\n\tc=d\n<cib/>");
    assert!(check("color,uppercase").is_ok() && check("bold").is_err());
}
