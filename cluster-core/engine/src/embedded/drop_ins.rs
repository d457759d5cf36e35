//! Warns about settings in a site's drop-ins for corosync.service and pacemaker.service that do not affect the core.

use crate::files::names_in;
use rhapsody_host::{Paths, system, text_file};
use rhapsody_status::Warning;

/// corosync.service and pacemaker.service are placeholder units, and the core starts after them. So these keys of
/// `[Service]` take effect, as do all keys of `[Unit]`.
const EFFECTIVE_KEYS: &[&str] = &[
    "ExecCondition",
    "ExecStartPre",
    "ExecStartPost",
    "ExecStop",
    "ExecStopPost",
    "TimeoutSec",
    "TimeoutStartSec",
];

pub fn warnings(paths: &Paths) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for unit in ["corosync", "pacemaker"] {
        for units in [system::ADMIN_UNITS, system::RUNTIME_UNITS] {
            let directory = format!("{units}/{unit}.service.d");
            for name in names_in(&paths.at(&directory)).into_iter().filter(|name| name.ends_with(".conf")) {
                let file = format!("{directory}/{name}");
                let text = text_file::read_settings(paths.at(&file)).unwrap_or_default();
                let is_placeholder = paths.at(&format!("/usr/lib/rhapsody/start-{unit}")).exists();
                let ignored = ignored_keys(&text, is_placeholder).join(", ");
                if !ignored.is_empty() {
                    let text = format!(
                        "{ignored} in {} has no effect on the cluster; use a drop-in for rhapsody-core.service",
                        file.escape_debug()
                    );
                    warnings.push(Warning { code: "DROP_IN_IGNORED", text });
                }
            }
        }
    }
    warnings
}

/// The keys of a drop-in that have no effect. Without the placeholder unit, that is all of them.
fn ignored_keys(text: &str, is_placeholder: bool) -> Vec<&str> {
    let (mut section, mut is_continued, mut keys) = ("", false, Vec::new());
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';'])) {
        if std::mem::replace(&mut is_continued, line.ends_with('\\')) {
            continue;
        }
        if line.starts_with('[') {
            section = line;
        } else if let Some(key) = line.split_once('=').map(|(key, _)| key.trim())
            && key.chars().all(|c| c.is_ascii_alphanumeric())
            && !(is_placeholder && (section != "[Service]" || EFFECTIVE_KEYS.contains(&key)))
            && !keys.contains(&key)
        {
            keys.push(key);
        }
    }
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_settings_of_the_process_are_ignored_by_a_placeholder() {
        let text = "[Unit]\nAfter=a\n[Service]\n# Nice=1\nExecStartPre=/bin/env \\\n A=b\nLimitNOFILE=9\nLimitNOFILE=8\n";
        assert_eq!(ignored_keys(text, true), ["LimitNOFILE"]);
        assert_eq!(ignored_keys(text, false), ["After", "ExecStartPre", "LimitNOFILE"]);
    }
}
