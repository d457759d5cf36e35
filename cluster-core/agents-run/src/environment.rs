//! Variables that the administrator gives to all agents, such as `https_proxy`: those of the cluster's systemd
//! unit, and those of /etc/default/pacemaker or /etc/sysconfig/pacemaker, which take precedence.

use rhapsody_host::Paths;
use std::collections::BTreeMap;

/// systemd sets these for the daemon itself. The locale is left out because agents parse the output of programs. An
/// entry that ends in `_` is a prefix.
const NOT_INHERITED: [&str; 16] = [
    "HOME",
    "INVOCATION_ID",
    "JOURNAL_STREAM",
    "LANG",
    "LC_",
    "LISTEN_",
    "LOGNAME",
    "MAINPID",
    "MEMORY_PRESSURE_",
    "NOTIFY_SOCKET",
    "SHELL",
    "SYSTEMD_EXEC_PID",
    "USER",
    "WATCHDOG_",
    // These would change the parameters of every resource, or the CIB that its agent sees.
    "CIB_",
    "OCF_RESKEY_",
];

pub(crate) fn load(paths: &Paths) -> BTreeMap<String, String> {
    let process_variables = std::env::vars_os();
    let process_variables = process_variables
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    let mut variables = inherited(process_variables.collect());
    for bytes in paths.agent_environment().iter().filter_map(|file| std::fs::read(file).ok()) {
        variables.extend(parse(&String::from_utf8_lossy(&bytes)));
    }
    variables
}

/// The variables to pass on. There are none unless systemd has started this process, because agents must not depend
/// on a user's shell.
fn inherited(mut process_variables: BTreeMap<String, String>) -> BTreeMap<String, String> {
    let is_service = process_variables.contains_key("INVOCATION_ID");
    let matches = |name: &str, pattern: &str| match pattern {
        "LANG" => matches!(name, "LANG" | "LANGUAGE"),
        prefix if prefix.ends_with('_') => name.starts_with(prefix),
        whole => name == whole,
    };
    process_variables
        .retain(|name, _| is_service && !NOT_INHERITED.iter().any(|pattern| matches(name, pattern)));
    process_variables
}

/// The syntax of `EnvironmentFile=` in systemd.exec(5), and `export` before a name. Other lines are skipped.
fn parse(text: &str) -> Vec<(String, String)> {
    let text = text.replace("\r\n", "\n");
    let mut rest = text.trim_start_matches('\u{feff}');
    let mut variables = Vec::new();
    while !rest.is_empty() {
        let (line, after) = rest.split_once('\n').unwrap_or((rest, ""));
        let Some((left, name)) = line.split_once('=').and_then(|(left, _)| Some((left, parse_name(left)?)))
        else {
            rest = after;
            continue;
        };
        let mut chars = rest[left.len() + 1..].chars();
        let value = parse_value(&mut chars);
        rest = chars.as_str();
        if !value.contains('\0') {
            variables.push((name.to_owned(), value));
        }
    }
    variables
}

/// The variable's name in the text before a `=`, if it is valid.
fn parse_name(text: &str) -> Option<&str> {
    let text = text.trim();
    let name = text.strip_prefix("export ").unwrap_or(text).trim_start();
    let begins = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
    (begins && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')).then_some(name)
}

/// Reads up to the first line break that is neither quoted nor escaped.
fn parse_value(chars: &mut std::str::Chars<'_>) -> String {
    let mut value = String::new();
    // Quotes count only before the first unquoted character, and blanks only between such characters.
    let (mut unquoted, mut length) = (false, 0);
    while let Some(c) = chars.next() {
        match c {
            '\n' => break,
            ' ' | '\t' => {
                value.extend(unquoted.then_some(c));
                continue;
            }
            '\'' if !unquoted => value.extend(chars.by_ref().take_while(|c| *c != '\'')),
            '"' if !unquoted => double_quoted(chars, &mut value),
            '\\' => {
                unquoted = true;
                value.extend(chars.next().filter(|c| *c != '\n'));
            }
            _ => {
                unquoted = true;
                value.push(c);
            }
        }
        length = value.len();
    }
    value.truncate(length);
    value
}

fn double_quoted(chars: &mut std::str::Chars<'_>, value: &mut String) {
    while let Some(c) = chars.next().filter(|c| *c != '"') {
        match (c, if c == '\\' { chars.next() } else { None }) {
            (_, None) => value.push(c),
            (_, Some('\n')) => {}
            (_, Some(escaped @ ('"' | '\\' | '`' | '$'))) => value.push(escaped),
            (_, Some(other)) => value.extend([c, other]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    #[test]
    fn files_are_read_as_systemd_reads_them() {
        for (text, expected) in [
            ("\u{feff}A=1\r\n# B=2\n; C=3\nno assignment\n1D=4\n\nE=\n", "A=1|E="),
            ("  export A = two  words \n", "A=two  words"),
            ("A='$x \\ \"y\"\nz'\nB=\"\\$x \\n \\\" \"", "A=$x \\ \"y\"\nz|B=$x \\n \" "),
            ("A=one\\\ntwo\\ \nB=it's #1", "A=onetwo |B=it's #1"),
            ("A=a\0b\nB=http://proxy:3128/?a=b", "B=http://proxy:3128/?a=b"),
        ] {
            let read: Vec<String> =
                parse(text).iter().map(|(name, value)| format!("{name}={value}")).collect();
            assert_eq!(read.join("|"), expected, "{text:?}");
        }
    }

    #[test]
    fn only_a_service_passes_its_environment_on() {
        let names = |names: &[&str]| {
            let process_variables = names.iter().map(|name| ((*name).to_owned(), String::new()));
            inherited(process_variables.collect()).into_keys().collect::<Vec<_>>()
        };
        let unit = ["INVOCATION_ID", "NOTIFY_SOCKET", "LC_ALL", "OCF_RESKEY_ip", "USERS", "https_proxy"];
        assert_eq!(names(&unit), ["USERS", "https_proxy"]);
        assert!(names(&unit[1..]).is_empty());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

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
