//! sbd's configuration file, `/etc/sysconfig/sbd` or `/etc/default/sbd`.

use crate::timing::TIMEOUT_DEFAULT_S;
use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files};
use rhapsody_text::input::{self, Kind};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// sbd supports at most three disks.
pub const DISKS_MAX: usize = 3;
// The spellings of booleans, in lower case. Error messages suggest the first.
pub(crate) const YES: &[&str] = &["yes", "true", "on", "y", "1"];
pub(crate) const NO: &[&str] = &["no", "false", "off", "n", "0"];

/// The variables that fencing relies on. Unlike in [`crate::policy`], an invalid value is an error.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// `SBD_WATCHDOG_DEV`: the path of the watchdog device.
    pub watchdog: String,
    /// `SBD_WATCHDOG_TIMEOUT`. With disks, their header has the timeout instead.
    pub timeout_s: u32,
    /// `SBD_DEVICE`: the paths of the shared disks.
    pub disks: Vec<String>,
    /// `-n` in `SBD_OPTS`; `None` for the node's name.
    pub slot: Option<String>,
    /// `SBD_PACEMAKER`: a quorate node survives the loss of its disks.
    pub trusts_quorum: bool,
    /// `SBD_STARTMODE=clean`: the node does not start while its slot has a pill.
    pub needs_clear_slot: bool,
}

/// The file that exists, or else the one that the distribution's unit reads.
pub fn path(paths: &Paths) -> PathBuf {
    let [sysconfig, default] = paths.sbd();
    let is_debian = default.exists() || paths.at("/etc/debian_version").exists();
    if !sysconfig.exists() && is_debian { default } else { sysconfig }
}

/// The packages with the originals' names keep the sbd daemon from starting without a disk.
const UNIT_DROP_IN: &str = "/usr/lib/systemd/system/sbd.service.d/rhapsody.conf";
/// What `systemctl enable sbd` creates.
const UNIT_LINK: &str = "/etc/systemd/system/corosync.service.requires/sbd.service";

/// Whether the core is to arm the watchdog.
pub fn is_enabled(paths: &Paths) -> bool {
    paths.watchdog_enabled().exists() || is_enabled_by_unit(paths)
}

/// Whether automation has set up a diskless `sbd.service`, whose daemon cannot run without Corosync.
///
/// Debian enables the unit on installation, so that alone is no consent to resets. pcs and Ansible's role also write the
/// node's name into the file.
pub fn is_enabled_by_unit(paths: &Paths) -> bool {
    let is_set_up = |text: String| {
        let file = Variables(variables(&text));
        file.get("SBD_DEVICE").is_none() && file.get("SBD_OPTS").and_then(slot_name).is_some()
    };
    [UNIT_DROP_IN, UNIT_LINK].iter().all(|file| paths.at(file).exists())
        // An unreadable file must fail the start, and not leave the node without its watchdog.
        && input::optional_file(path(paths), Kind::Settings).map_or(true, |text| text.is_some_and(is_set_up))
}

impl Settings {
    /// Reads the file at [`path()`]. The error names that file.
    pub fn read(paths: &Paths) -> Result<Settings, String> {
        let path = path(paths);
        let text = input::file(&path, Kind::Settings).map_err(|error| error.to_string());
        let parse = |text: String| match Cut::of(paths, &text) {
            Some(Cut { is_within_line: true, loses_settings: true }) => Err(CUT_SHORT.to_owned()),
            _ => Settings::parse(&text),
        };
        text.and_then(parse).map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Parses the text of the file. The error names the first invalid variable.
    pub fn parse(text: &str) -> Result<Settings, String> {
        let file = Variables(variables(text));
        Ok(Settings {
            disks: file.disks()?,
            watchdog: file.watchdog()?,
            timeout_s: file.timeout_s()?,
            slot: file.get("SBD_OPTS").and_then(slot_name).map(str::to_owned),
            trusts_quorum: file.choice("SBD_PACEMAKER", YES, NO)?.unwrap_or(true),
            needs_clear_slot: file.choice("SBD_STARTMODE", &["clean"], &["always"])?.unwrap_or(false),
        })
    }
}

const CUT_SHORT: &str = "it is cut short; if that is intended, end it with a comment line";

/// A file that is only the beginning of its last intact version. Most beginnings are valid settings, so nothing else
/// shows that the disks or the timeout are lost.
struct Cut {
    /// An editor leaves whole lines, so this is no deliberate change.
    is_within_line: bool,
    loses_settings: bool,
}

impl Cut {
    fn of(paths: &Paths, text: &str) -> Option<Cut> {
        let intact = input::file(paths.sbd_intact(), Kind::Settings).ok()?;
        let cut = Cut {
            is_within_line: !text.ends_with('\n'),
            loses_settings: variables(text) != variables(&intact),
        };
        let is_beginning = intact.strip_prefix(text).is_some_and(|rest| !rest.trim().is_empty());
        (is_beginning && (cut.is_within_line || cut.loses_settings)).then_some(cut)
    }
}

/// Reads the text of the file. It is damaged if it is cut short, or if it is invalid and the core arms a watchdog.
pub fn load(paths: &Paths) -> StateFile<String> {
    StateFile::read(&path(paths), |bytes| {
        let text = input::stream(bytes, Kind::Settings).map_err(|error| error.to_string())?;
        if Cut::of(paths, &text).is_some() {
            return Err(CUT_SHORT.to_owned());
        }
        if is_enabled(paths) {
            Settings::parse(&text)?;
        }
        Ok(text)
    })
}

/// Records `text` as the last intact version of the file.
pub fn keep_intact_copy(paths: &Paths, text: &str) -> std::io::Result<()> {
    if files::read_optional(&paths.sbd_intact())?.as_deref() == Some(text.as_bytes()) {
        return Ok(());
    }
    files::write_whole(&paths.sbd_intact(), text.as_bytes(), 0o644)
}

/// The assignments of the file, with a checked reader for each setting.
struct Variables(BTreeMap<String, String>);

impl Variables {
    /// An empty value counts as not set.
    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    fn invalid(&self, name: &str, expected: &str) -> String {
        format!("{name} must be {expected}, not '{}'", self.get(name).unwrap_or_default().escape_debug())
    }

    fn disks(&self) -> Result<Vec<String>, String> {
        let paths = disks(self.get("SBD_DEVICE").unwrap_or_default());
        let is_valid =
            |(index, path): (usize, &String)| path.starts_with('/') && !paths[..index].contains(path);
        if paths.len() > DISKS_MAX || !paths.iter().enumerate().all(is_valid) {
            return Err(self.invalid("SBD_DEVICE", "up to three different absolute paths, separated by ';'"));
        }
        Ok(paths)
    }

    fn watchdog(&self) -> Result<String, String> {
        let path = self.get("SBD_WATCHDOG_DEV").unwrap_or("/dev/watchdog");
        // For sbd, `/dev/null` means to run without a watchdog.
        if !path.starts_with('/') || path == "/dev/null" {
            return Err(self.invalid("SBD_WATCHDOG_DEV", "the absolute path of a watchdog"));
        }
        Ok(path.to_owned())
    }

    fn timeout_s(&self) -> Result<u32, String> {
        let Some(value) = self.get("SBD_WATCHDOG_TIMEOUT") else { return Ok(TIMEOUT_DEFAULT_S) };
        match value.strip_suffix('s').unwrap_or(value).parse::<u32>() {
            Ok(seconds) if seconds > 0 => Ok(seconds),
            _ => Err(self.invalid("SBD_WATCHDOG_TIMEOUT", "a positive number of seconds")),
        }
    }

    /// Reads a variable with two meanings, each of which has a list of spellings. `None` if it is not set.
    fn choice(&self, name: &str, yes: &[&str], no: &[&str]) -> Result<Option<bool>, String> {
        match self.get(name).map(str::to_ascii_lowercase).as_deref() {
            None => Ok(None),
            Some(value) if yes.contains(&value) => Ok(Some(true)),
            Some(value) if no.contains(&value) => Ok(Some(false)),
            Some(_) => Err(self.invalid(name, &format!("{} or {}", yes[0], no[0]))),
        }
    }
}

/// The value of `-n` in `SBD_OPTS`.
fn slot_name(options: &str) -> Option<&str> {
    let mut words = options.split_whitespace();
    let attached = words.find_map(|word| word.strip_prefix("-n"))?;
    if attached.is_empty() { words.next() } else { Some(attached) }
}

/// The assignments of the file; the last one of a name counts. Both a shell and systemd read the file, so a comment may
/// begin with `#` or `;`, and a backslash continues a line.
pub fn variables(text: &str) -> BTreeMap<String, String> {
    let lines = text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';']));
    let joined = lines.collect::<Vec<_>>().join("\n").replace("\\\n", "");
    let pairs =
        joined.lines().filter_map(|line| line.strip_prefix("export ").unwrap_or(line).split_once('='));
    pairs.map(|(name, value)| (name.trim().to_owned(), unquote(value).to_owned())).collect()
}

/// Removes the quotes around a value, and a comment after it.
fn unquote(value: &str) -> &str {
    let quoted =
        ['"', '\''].into_iter().find_map(|quote| value.trim().strip_prefix(quote)?.split(quote).next());
    let comment = [" #", "\t#"].into_iter().filter_map(|start| value.find(start)).min();
    quoted.unwrap_or_else(|| value[..comment.unwrap_or(value.len())].trim())
}

/// The paths in `SBD_DEVICE`.
pub fn disks(value: &str) -> Vec<String> {
    value.split(';').map(str::trim).filter(|disk| !disk.is_empty()).map(str::to_owned).collect()
}

/// The paths of each disk that a node can read, from its attributes: `paths` lists its `count` disks, and `lost` those
/// that it cannot read. Older versions do not separate the disks by `;;`, so each of their paths counts as one disk.
pub fn readable_disks(paths: &str, lost: &str, count: usize) -> Vec<Vec<String>> {
    let separator = if count == 1 || paths.contains(";;") { ";;" } else { ";" };
    let lost = disks(lost);
    let is_readable = |disk: &Vec<String>| !disk.is_empty() && !disk.iter().any(|path| lost.contains(path));
    paths.split(separator).map(disks).filter(is_readable).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_enabled_unit_arms_the_watchdog_only_if_it_is_set_up_without_a_disk() {
        let named = "SBD_DEVICE=\"\"\nSBD_OPTS=\"-n n1\"\n";
        for (units, text, arms) in [
            (&[UNIT_DROP_IN, UNIT_LINK][..], named, true),
            (&[UNIT_DROP_IN, UNIT_LINK], "SBD_WATCHDOG_DEV=/dev/watchdog\nSBD_OPTS=\n", false),
            (&[UNIT_DROP_IN, UNIT_LINK], "SBD_DEVICE=/dev/a\nSBD_OPTS=\"-n n1\"\n", false),
            (&[UNIT_DROP_IN], named, false),
            (&[UNIT_LINK], named, false),
        ] {
            let temp = tempfile::tempdir().unwrap();
            let paths = Paths::below(temp.path());
            for file in units.iter().map(|unit| paths.at(unit)).chain([path(&paths)]) {
                files::write_volatile(&file, text.as_bytes(), 0o644).unwrap();
            }
            assert_eq!(is_enabled(&paths), arms, "{units:?} {text}");
        }
    }

    #[test]
    fn the_spellings_of_shells_and_systemd_are_read() {
        for text in [
            "SBD_DEVICE=/a;/b\nSBD_OPTS=-nn1",
            "#SBD_DEVICE=/c\r\nexport SBD_DEVICE=\"/a; /b;\" # two\r\nSBD_OPTS='-v -n n1'\r\n",
            "SBD_DEVICE=/c\n SBD_DEVICE = \"/a;\\\n/b\"\nSBD_OPTS=-n n1\nSBD_WATCHDOG_TIMEOUT=5s # default",
        ] {
            let settings = Settings::parse(text).unwrap();
            assert_eq!(settings.disks, ["/a", "/b"], "{text}");
            assert_eq!((settings.slot.as_deref(), settings.timeout_s), (Some("n1"), 5), "{text}");
        }
    }

    #[test]
    fn a_cut_file_is_noticed_and_an_edited_one_is_used() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let write = |text: &str| files::write_volatile(&path(&paths), text.as_bytes(), 0o644).unwrap();
        let (first, whole) = ("SBD_WATCHDOG_TIMEOUT=15\n", "SBD_WATCHDOG_TIMEOUT=15\nSBD_DEVICE=/dev/sdb1\n");
        keep_intact_copy(&paths, whole).unwrap();
        for length in 0..whole.trim_end().len() {
            write(&whole[..length]);
            assert!(load(&paths).damage().is_some(), "{length}");
            assert_eq!(Settings::read(&paths).is_ok(), length == first.len(), "{length}");
        }
        for edited in [whole.trim_end(), "SBD_WATCHDOG_TIMEOUT=15\n# no disk\n", "SBD_DEVICE=/dev/sdb1"] {
            write(edited);
            assert!(load(&paths).damage().is_none() && Settings::read(&paths).is_ok(), "{edited}");
        }
    }

    #[test]
    fn a_bad_value_is_named() {
        for (name, value) in [
            ("SBD_DEVICE", "/a;/a"),
            ("SBD_DEVICE", "/a;/b;/c;/d"),
            ("SBD_DEVICE", "$DISK"),
            ("SBD_WATCHDOG_DEV", "/dev/null"),
            ("SBD_WATCHDOG_TIMEOUT", "0"),
            ("SBD_STARTMODE", "never"),
        ] {
            let error = Settings::parse(&format!("{name}={value}")).unwrap_err();
            assert!(error.contains(name) && error.contains(value), "{error}");
        }
    }

    #[test]
    fn any_text_gives_usable_settings_or_an_error() {
        let parts = [
            "\nSBD_DEVICE=",
            "\nSBD_WATCHDOG_TIMEOUT=",
            "\nSBD_OPTS=-n",
            "/é",
            ";",
            "\"",
            "'",
            " #",
            "\\",
            "0",
            "7",
        ];
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..5000 {
            let text: String = (0..rng.usize(..12)).map(|_| parts[rng.usize(..parts.len())]).collect();
            if let Ok(settings) = Settings::parse(&text) {
                assert!(
                    settings.timeout_s > 0 && settings.disks.iter().all(|disk| disk.starts_with('/')),
                    "{text}"
                );
            }
        }
    }

    #[test]
    fn a_disk_is_lost_with_all_its_paths() {
        assert_eq!(readable_disks("/a;/a2;;/b;/b2", "/a", 2), [["/b", "/b2"]]);
        assert_eq!(readable_disks("/a;/a2", "", 1), [["/a", "/a2"]]);
        assert_eq!(readable_disks("/a;/b", "/a", 2), [["/b"]]);
    }
}
