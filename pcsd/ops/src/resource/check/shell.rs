//! Warns of shell syntax in a check's command that no shell will read. The program gets it as an argument, and many
//! ignore that, so the check could pass for ever.

use super::{NODE_CHECK, SERVICE_CHECK};
use crate::work::Work;
use rhapsody_cib::boolean;
use rhapsody_reports::messages;

/// The characters that a shell acts on outside of quotes, and those that it acts on within double quotes too.
const SPECIAL: &str = "|&;<>()*?\n";
const EXPANDING: &str = "$`";

/// `parameters` are all those of a new or changed resource with this agent.
pub(in crate::resource) fn warn_of_shell_syntax(
    work: &mut Work<'_>,
    agent: &str,
    parameters: &[(String, String)],
) {
    let value = |wanted: &str| parameters.iter().find(|(name, _)| name == wanted).map(|(_, value)| value);
    let has_shell = value("shell").and_then(|text| boolean::parse(text)) == Some(true);
    if [SERVICE_CHECK, NODE_CHECK].contains(&agent)
        && !has_shell
        && let Some(character) = value("command").and_then(|command| first_special(command.trim()))
    {
        work.warning(messages::check_command_has_shell_syntax(character));
    }
}

fn first_special(command: &str) -> Option<char> {
    let (mut quote, mut starts_word) = (None, true);
    let mut characters = command.chars();
    while let Some(character) = characters.next() {
        match (quote, character) {
            (Some(open), _) if open == character => quote = None,
            (Some('\''), _) => {}
            (_, '\\') => drop(characters.next()),
            _ if EXPANDING.contains(character) => return Some(character),
            (Some(_), _) => {}
            (None, '\'' | '"') => quote = Some(character),
            (None, '~' | '!') if starts_word => return Some(character),
            (None, _) if SPECIAL.contains(character) => return Some(character),
            (None, _) => {}
        }
        starts_word = character.is_whitespace();
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syntax_is_found_however_it_is_spaced_unless_it_is_quoted() {
        for operator in ["|", "||", "&&", "&", ";", ">", "2>&1", "<", "$(b)", "`b`", "$B", "*", "\n"] {
            for (before, after) in [("", ""), (" ", ""), ("", " "), (" ", " ")] {
                let inner = format!("a{before}{operator}{after}c");
                assert!(first_special(&format!("x 'y' \"z\" {inner}")).is_some(), "{inner}");
                assert_eq!(first_special(&format!("sh -c '{inner}'")), None);
            }
        }
    }

    #[test]
    fn double_quotes_and_backslashes_count_as_in_a_shell() {
        assert_eq!(first_special(r#"grep "a|b" c\;d "it's" "\$e" f~"#), None);
        assert_eq!(first_special(r#"test -e "$HOME/a""#), Some('$'));
        assert_eq!(first_special("test -e ~/a"), Some('~'));
    }
}
