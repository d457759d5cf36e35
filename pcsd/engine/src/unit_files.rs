//! Reads a site's drop-ins for systemd units, without asking systemd.

use crate::files::names_in;
use rhapsody_host::{Paths, system};
use std::collections::BTreeMap;

/// A file hides those of its name in the earlier directories. `systemctl set-property` writes to the last two.
const UNIT_DIRECTORIES: [&str; 6] = [
    "/usr/lib/systemd/system",
    "/usr/local/lib/systemd/system",
    system::RUNTIME_UNITS,
    system::ADMIN_UNITS,
    "/run/systemd/system.control",
    "/etc/systemd/system.control",
];

/// A `Key=value` line of a unit file.
#[derive(Debug, PartialEq)]
pub struct Setting<'a> {
    /// The heading, with its brackets.
    pub section: &'a str,
    pub key: &'a str,
    pub value: String,
}

/// The paths of the drop-ins for a daemon's unit, as the administrator sees them, in the order in which they apply.
pub fn drop_ins(paths: &Paths, daemon: &str) -> Vec<String> {
    let mut files = BTreeMap::new();
    for unit_directory in UNIT_DIRECTORIES {
        let directory = format!("{unit_directory}/{daemon}.service.d");
        let names = names_in(&paths.at(&directory)).into_iter().filter(|name| name.ends_with(".conf"));
        files.extend(names.map(|name| (name.clone(), format!("{directory}/{name}"))));
    }
    files.into_values().collect()
}

/// Lines that are not settings are skipped, as systemd skips them.
pub fn parse(text: &str) -> Vec<Setting<'_>> {
    let mut settings = Vec::new();
    let mut section = "";
    let mut lines = text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';']));
    while let Some(line) = lines.next() {
        if line.starts_with('[') {
            section = line;
        } else if let Some((key, value)) = line.split_once('=') {
            let (key, mut value) = (key.trim(), value.trim().to_owned());
            while value.ends_with('\\') {
                value.pop();
                value.extend([" ", lines.next().unwrap_or_default()]);
            }
            if key.chars().all(|c| c.is_ascii_alphanumeric()) {
                settings.push(Setting { section, key, value });
            }
        }
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_breaks_and_comments_do_not_change_a_value() {
        let gaps = [" ", "\\\n", "\\\r\n  ", "\\\n# A=1\n", "\\\n;\n\t"];
        for (first, second) in gaps.iter().flat_map(|first| gaps.map(|second| (first, second))) {
            let text = format!("[Service]\nEnvironment = A=b{first}[c]{second}D=e\n");
            let expected =
                Setting { section: "[Service]", key: "Environment", value: "A=b [c] D=e".to_owned() };
            assert_eq!(parse(&text), [expected], "{text}");
            assert!((0..text.len()).all(|end| parse(&text[..end]).len() <= 1));
        }
    }
}
