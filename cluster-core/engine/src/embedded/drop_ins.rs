//! Warns about settings in a site's drop-ins for corosync.service and pacemaker.service that do not affect the core.

use crate::unit_files::{self, Setting};
use rhapsody_host::{Paths, text_file};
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

/// One warning for each drop-in that has settings without effect.
pub fn warnings(paths: &Paths) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for daemon in ["corosync", "pacemaker"] {
        for file in unit_files::drop_ins(paths, daemon) {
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

/// The keys of a drop-in that have no effect, each once.
fn ignored_keys(text: &str, unit: UnitKind) -> Vec<&str> {
    let mut keys = Vec::new();
    for setting in unit_files::parse(text) {
        if !unit.honours(&setting) && !keys.contains(&setting.key) {
            keys.push(setting.key);
        }
    }
    keys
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
