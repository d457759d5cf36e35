//! Warns about settings in a site's drop-ins for corosync.service and pacemaker.service that do not affect the core.

use crate::files::names_in;
use rhapsody_host::{Paths, system, text_file};
use rhapsody_status::Warning;

/// The keys of `[Service]` that take effect in a [placeholder](UnitKind::Placeholder).
const EFFECTIVE_SERVICE_KEYS: &[&str] = &[
    "ExecCondition",
    "ExecStartPre",
    "ExecStartPost",
    "ExecStop",
    "ExecStopPost",
    "TimeoutSec",
    "TimeoutStartSec",
];

/// The nature of corosync.service or pacemaker.service on this host.
#[derive(Clone, Copy)]
enum UnitKind {
    /// A unit from our replacement packages. The core starts after it, so its dependencies and hooks take effect, but
    /// not the settings of its process.
    Placeholder,
    /// The distribution's unit, or none. It has no influence on the core.
    Unrelated,
}

impl UnitKind {
    fn detect(paths: &Paths, daemon: &str) -> UnitKind {
        let start_script = paths.at(&format!("/usr/lib/rhapsody/start-{daemon}"));
        if start_script.exists() { UnitKind::Placeholder } else { UnitKind::Unrelated }
    }

    fn honours(self, setting: &Setting) -> bool {
        match self {
            UnitKind::Placeholder => {
                setting.section != "[Service]" || EFFECTIVE_SERVICE_KEYS.contains(&setting.key)
            }
            UnitKind::Unrelated => false,
        }
    }
}

/// A `Key=value` line of a unit file.
struct Setting<'a> {
    /// The heading, with its brackets.
    section: &'a str,
    key: &'a str,
}

/// One warning for each drop-in that has settings without effect.
pub fn warnings(paths: &Paths) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for daemon in ["corosync", "pacemaker"] {
        for file in drop_ins_of(paths, daemon) {
            let text = text_file::read_settings(paths.at(&file)).unwrap_or_default();
            let keys = ignored_keys(&text, UnitKind::detect(paths, daemon)).join(", ");
            if !keys.is_empty() {
                let text = format!(
                    "{keys} in {} has no effect on the cluster; use a drop-in for rhapsody-core.service",
                    file.escape_debug()
                );
                warnings.push(Warning { code: "DROP_IN_IGNORED", text });
            }
        }
    }
    warnings
}

/// The paths of the drop-ins for a daemon's unit, as the administrator sees them.
fn drop_ins_of(paths: &Paths, daemon: &str) -> Vec<String> {
    let mut files = Vec::new();
    for unit_directory in [system::ADMIN_UNITS, system::RUNTIME_UNITS] {
        let directory = format!("{unit_directory}/{daemon}.service.d");
        let names = names_in(&paths.at(&directory)).into_iter().filter(|name| name.ends_with(".conf"));
        files.extend(names.map(|name| format!("{directory}/{name}")));
    }
    files
}

/// The keys of a drop-in that have no effect, each once.
fn ignored_keys(text: &str, unit: UnitKind) -> Vec<&str> {
    let mut keys = Vec::new();
    for setting in parse_settings(text) {
        if !unit.honours(&setting) && !keys.contains(&setting.key) {
            keys.push(setting.key);
        }
    }
    keys
}

fn parse_settings(text: &str) -> Vec<Setting<'_>> {
    let mut settings = Vec::new();
    let mut section = "";
    let mut next_is_continuation = false;
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';'])) {
        let is_continuation = std::mem::replace(&mut next_is_continuation, line.ends_with('\\'));
        if is_continuation {
            continue;
        }
        if line.starts_with('[') {
            section = line;
        } else if let Some(key) = line.split_once('=').map(|(key, _)| key.trim())
            && key.chars().all(|c| c.is_ascii_alphanumeric())
        {
            settings.push(Setting { section, key });
        }
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;

    const DROP_IN: &str = r"
        [Unit]
        After=a
        [Service]
        # Nice=1
        ExecStartPre=/bin/env \
            A=b
        LimitNOFILE=9
        LimitNOFILE=8
    ";

    #[test]
    fn a_placeholder_ignores_only_the_settings_of_its_process() {
        assert_eq!(ignored_keys(DROP_IN, UnitKind::Placeholder), ["LimitNOFILE"]);
    }

    #[test]
    fn without_a_placeholder_every_setting_is_ignored() {
        assert_eq!(ignored_keys(DROP_IN, UnitKind::Unrelated), ["After", "ExecStartPre", "LimitNOFILE"]);
    }
}
