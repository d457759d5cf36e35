//! Preferences, from the command line and from `~/.config/crm/crm.conf`, which has crmsh's format.

use std::path::PathBuf;

/// The options of this run, and the saved preferences.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// Skip confirmations and override refusals (`-F`).
    pub force: bool,
    /// Wait until the cluster has carried out each change (`-w`).
    pub wait: bool,
    /// The style given with `-D`, which is not saved.
    pub display: Option<String>,
    /// The saved preferences as name and value, in the order of the file.
    pub saved: Vec<(String, String)>,
}

/// A setting that the `options` level shows and saves.
pub struct Preference {
    pub name: &'static str,
    pub default: &'static str,
    pub about: &'static str,
}

/// Only `editor`, `output`, `sort-elements` and `wait` have an effect. The others are stored for compatibility with
/// crmsh.
pub static PREFERENCES: [Preference; 11] = [
    Preference {
        name: "editor",
        default: "",
        about: "the program that 'edit' starts; without one $EDITOR, or vi",
    },
    Preference { name: "pager", default: "", about: "the pager for long output" },
    Preference { name: "user", default: "", about: "the user to run commands as" },
    Preference { name: "output", default: "color", about: "plain, color or uppercase" },
    Preference { name: "sort-elements", default: "yes", about: "show objects by type and name" },
    Preference {
        name: "check-frequency",
        default: "always",
        about: "when objects are checked: always, on-verify or never",
    },
    Preference { name: "check-mode", default: "strict", about: "strict or relaxed" },
    Preference {
        name: "manage-children",
        default: "ask",
        about: "override the attributes of members: always, ask or never",
    },
    Preference { name: "skill-level", default: "expert", about: "operator, administrator or expert" },
    Preference { name: "add-quotes", default: "yes", about: "quote values with blanks" },
    Preference { name: "wait", default: "no", about: "wait until the cluster has done what was asked" },
];

impl Preference {
    pub fn find(name: &str) -> Option<&'static Preference> {
        PREFERENCES.iter().find(|preference| preference.name == name)
    }
}

/// The default pattern for names whose values are masked.
pub const SECRETS: &str = "passw*";

/// The path of crm.conf, or `None` if neither `XDG_CONFIG_HOME` nor `HOME` is set.
fn config_file() -> Option<PathBuf> {
    let directory = match std::env::var_os("XDG_CONFIG_HOME") {
        Some(directory) if !directory.is_empty() => PathBuf::from(directory),
        _ => PathBuf::from(std::env::var_os("HOME")?).join(".config"),
    };
    Some(directory.join("crm/crm.conf"))
}

impl Settings {
    /// Reads the saved preferences. Sections and unknown names are ignored, and an unreadable file counts as empty.
    pub fn load() -> Settings {
        let text = config_file()
            .and_then(|file| rhapsody_host::text_file::read_settings(file).ok())
            .unwrap_or_default();
        let saved = text
            .lines()
            .filter_map(|line| line.split_once('='))
            .map(|(name, value)| (name.trim().replace('_', "-"), value.trim().to_owned()))
            .filter(|(name, _)| Preference::find(name).is_some())
            .collect();
        Settings { saved, ..Settings::default() }
    }

    /// Returns the saved value of a preference, or else its default.
    pub fn get(&self, name: &str) -> &str {
        match self.saved.iter().find(|(saved_name, _)| saved_name == name) {
            Some((_, value)) => value.as_str(),
            None => Preference::find(name).map_or("", |preference| preference.default),
        }
    }

    /// Returns the output styles: those of `-D`, or else the preference `output`.
    pub fn display(&self) -> &str {
        self.display.as_deref().unwrap_or_else(|| self.get("output"))
    }

    /// Reads a preference as a boolean.
    pub fn is_on(&self, name: &str) -> bool {
        matches!(self.get(name), "yes" | "true" | "on" | "1")
    }

    /// Sets a preference, without writing the file.
    pub fn set(&mut self, name: &str, value: &str) {
        self.saved.retain(|(saved_name, _)| saved_name != name);
        self.saved.push((name.to_owned(), value.to_owned()));
    }

    /// Replaces crm.conf with the saved preferences, all in the section `core`.
    pub fn save(&self) -> Result<(), String> {
        let Some(file) = config_file() else {
            return Err("there is no home directory to keep preferences in".to_owned());
        };
        let write_error = |error: std::io::Error| format!("cannot write {}: {error}", file.display());
        if let Some(directory) = file.parent() {
            std::fs::create_dir_all(directory).map_err(write_error)?;
        }
        let lines = self.saved.iter().map(|(name, value)| format!("{} = {value}\n", name.replace('-', "_")));
        std::fs::write(&file, format!("[core]\n{}", lines.collect::<String>())).map_err(write_error)
    }
}
