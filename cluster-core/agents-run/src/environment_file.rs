//! Parses files of variables in the syntax of `EnvironmentFile=` in systemd.exec(5). A name may also be preceded by
//! `export`.

use std::str::Chars;

/// The names and values that the text assigns, in order. Other lines are skipped, and so are values with a NUL, which
/// no process could be given.
pub fn parse(text: &str) -> Vec<(String, String)> {
    let text = text.replace("\r\n", "\n");
    let mut rest = text.trim_start_matches('\u{feff}');
    let mut variables = Vec::new();
    while !rest.is_empty() {
        let (line, next_lines) = rest.split_once('\n').unwrap_or((rest, ""));
        if let Some(equals) = line.find('=')
            && let Some(name) = parse_name(&line[..equals])
        {
            // The value may continue beyond this line.
            let mut chars = rest[equals + 1..].chars();
            let value = parse_value(&mut chars);
            if !value.contains('\0') {
                variables.push((name.to_owned(), value));
            }
            rest = chars.as_str();
        } else {
            rest = next_lines;
        }
    }
    variables
}

/// The variable's name in the text before a `=`, if it is valid.
fn parse_name(text: &str) -> Option<&str> {
    let text = text.trim();
    let name = text.strip_prefix("export ").unwrap_or(text).trim_start();
    let is_valid = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    is_valid.then_some(name)
}

/// Reads up to the first line break that is neither quoted nor escaped.
fn parse_value(chars: &mut Chars<'_>) -> String {
    let mut value = String::new();
    // Until the first unquoted character, quotes are special and blanks are skipped. After it, both are literal.
    let mut has_unquoted_text = false;
    let mut len_without_trailing_blanks = 0;
    while let Some(c) = chars.next() {
        match c {
            '\n' => break,
            ' ' | '\t' => {
                if has_unquoted_text {
                    value.push(c);
                }
                continue;
            }
            '\'' if !has_unquoted_text => value.extend(chars.by_ref().take_while(|c| *c != '\'')),
            '"' if !has_unquoted_text => push_double_quoted(chars, &mut value),
            // A backslash makes the next character literal, or joins the next line.
            '\\' => {
                has_unquoted_text = true;
                value.extend(chars.next().filter(|c| *c != '\n'));
            }
            _ => {
                has_unquoted_text = true;
                value.push(c);
            }
        }
        len_without_trailing_blanks = value.len();
    }
    value.truncate(len_without_trailing_blanks);
    value
}

/// Appends the text up to the closing double quote. A backslash escapes the same characters as in a shell.
fn push_double_quoted(chars: &mut Chars<'_>, value: &mut String) {
    while let Some(c) = chars.next() {
        match c {
            '"' => break,
            '\\' => match chars.next() {
                Some('\n') => {}
                Some(escaped @ ('"' | '\\' | '`' | '$')) => value.push(escaped),
                Some(other) => value.extend(['\\', other]),
                None => value.push('\\'),
            },
            _ => value.push(c),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    #[track_caller]
    fn check(text: &str, expected: &[(&str, &str)]) {
        let variables = parse(text);
        let variables: Vec<(&str, &str)> =
            variables.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        assert_eq!(variables, expected);
    }

    #[test]
    fn only_valid_assignments_are_read() {
        check("\u{feff}A=1\r\n# B=2\n; C=3\nno assignment\n1D=4\n\nE=\n", &[("A", "1"), ("E", "")]);
        check("A=a\0b\nB=http://proxy:3128/?a=b", &[("B", "http://proxy:3128/?a=b")]);
    }

    #[test]
    fn export_and_outer_blanks_are_dropped() {
        check("  export A = two  words \n", &[("A", "two  words")]);
    }

    #[test]
    fn single_quotes_are_literal_and_double_quotes_have_escapes() {
        check("A='$x \\ \"y\"\nz'\nB=\"\\$x \\n \\\" \"", &[("A", "$x \\ \"y\"\nz"), ("B", "$x \\n \" ")]);
    }

    #[test]
    fn only_the_backslash_is_special_in_unquoted_text() {
        check("A=one\\\ntwo\\ \nB=it's #1", &[("A", "onetwo "), ("B", "it's #1")]);
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn a_quoted_value_is_read_back(value in "[a-zé =#'\"\\\\$\n\t]{0,20}") {
            let quoted = value.replace('\\', "\\\\").replace('"', "\\\"");
            let expected = vec![("A".to_owned(), value), ("B".to_owned(), "1".to_owned())];
            prop_assert_eq!(parse(&format!("A=\"{quoted}\"\nB=1")), expected);
        }

        #[test]
        fn any_text_gives_valid_variables(text in "[aé =#'\"\\\\\n\r\\x00]{0,40}") {
            for (name, value) in parse(&text) {
                prop_assert!(!name.is_empty() && !name.contains(['=', '\0']) && !value.contains('\0'));
            }
        }
    }
}
