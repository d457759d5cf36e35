//! Preferences, from the command line and from `~/.config/crm/crm.conf`, which has crmsh's format.

use std::path::PathBuf;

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

/// The name, default value and description of every preference.
pub const PREFERENCES: [(&str, &str, &str); 11] = [
    ("editor", "", "the program that 'edit' starts; without one $EDITOR, or vi"),
    ("pager", "", "the program that shows long answers"),
    ("user", "", "the user that is asked for"),
    ("output", "color", "plain, color or uppercase"),
    ("sort-elements", "yes", "show objects by type and name"),
    ("check-frequency", "always", "when objects are checked: always, on-verify or never"),
    ("check-mode", "strict", "strict or relaxed"),
    ("manage-children", "ask", "what happens to the same attribute of members: always, ask or never"),
    ("skill-level", "expert", "operator, administrator or expert"),
    ("add-quotes", "yes", "quote values with blanks"),
    ("wait", "no", "wait until the cluster has done what was asked"),
];

/// The default pattern for names whose values are masked.
pub const SECRETS: &str = "passw*";

fn config_file() -> Option<PathBuf> {
    let directory =
        std::env::var_os("XDG_CONFIG_HOME").filter(|directory| !directory.is_empty()).map(PathBuf::from);
    let directory = directory.or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(".config")))?;
    Some(directory.join("crm/crm.conf"))
}

impl Settings {
    pub fn load() -> Settings {
        let text = config_file()
            .and_then(|file| rhapsody_host::text_file::read_settings(file).ok())
            .unwrap_or_default();
        let pairs = text.lines().filter_map(|line| line.split_once('='));
        let known = |name: &str| PREFERENCES.iter().any(|(known, _, _)| *known == name);
        let saved = pairs
            .map(|(name, value)| (name.trim().replace('_', "-"), value.trim().to_owned()))
            .filter(|(name, _)| known(name))
            .collect();
        Settings { saved, ..Settings::default() }
    }

    /// Returns the saved value of a preference, or else its default.
    pub fn get(&self, name: &str) -> &str {
        let saved = self.saved.iter().find(|(saved, _)| saved == name).map(|(_, value)| value.as_str());
        saved.or_else(|| Some(PREFERENCES.iter().find(|(known, _, _)| *known == name)?.1)).unwrap_or_default()
    }

    /// Returns the output styles: those of `-D`, or else the preference `output`.
    pub fn display(&self) -> &str {
        self.display.as_deref().unwrap_or_else(|| self.get("output"))
    }

    pub fn is_on(&self, name: &str) -> bool {
        matches!(self.get(name), "yes" | "true" | "on" | "1")
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.saved.retain(|(saved, _)| saved != name);
        self.saved.push((name.to_owned(), value.to_owned()));
    }

    pub fn save(&self) -> Result<(), String> {
        let Some(file) = config_file() else {
            return Err("there is no home directory to keep preferences in".to_owned());
        };
        let failed = |error: std::io::Error| format!("cannot write {}: {error}", file.display());
        if let Some(directory) = file.parent() {
            std::fs::create_dir_all(directory).map_err(failed)?;
        }
        let lines = self.saved.iter().map(|(name, value)| format!("{} = {value}\n", name.replace('-', "_")));
        std::fs::write(&file, format!("[core]\n{}", lines.collect::<String>())).map_err(failed)
    }
}
