//! Lists how a site differs from the defaults of pcs, Corosync and Pacemaker. Each setting either applies, or is named by
//! the installation and the status. So only what applies is known here by name, and all the rest counts as ignored.

pub mod clients;
mod drop_ins;
mod fencing;
pub mod kept;
pub mod notices;
#[cfg(test)]
mod tests;
mod units;
mod variables;

use super::pam;
use kept::PAM_FILE;
use rhapsody_engine::EngineKind;
use rhapsody_host::Paths;
use rhapsody_text::input::{self, Kind};
use rhapsody_text::printable;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The site's limits on pcsd apply only if this file exists. A first installation creates it. An upgrade does not,
/// because a limit that has had no effect so far may be out of date, and cut a node off.
pub const LIMITS_APPLY: &str = "/etc/rhapsody/apply-pcsd-limits";
const LIMITS_FIX: &str = "check that it admits all nodes and administrators, and run \
                          'touch /etc/rhapsody/apply-pcsd-limits && systemctl restart rhapsody-pcsd'";

/// Settings that have no effect, or a file that is missing.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ignored {
    /// The file or unit, and the settings. So an acknowledgement does not cover one that is added later.
    subject: String,
    text: String,
    fix: String,
    is_drop_in: bool,
    /// A [kept] copy takes the file's place.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_missing: bool,
}

#[derive(Default)]
struct List {
    applied: Vec<String>,
    ignored: Vec<Ignored>,
    /// Whether names are looked up. The status must not wait for that.
    resolves_names: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Effect {
    Applies,
    /// It has the advice.
    Ignored(&'static str),
}

impl List {
    fn read(paths: &Paths, engine: EngineKind, resolves_names: bool) -> List {
        let mut list = List { resolves_names, ..List::default() };
        if !is_beside_original_pcsd(paths) {
            units::add_pcsd(&mut list, paths);
            drop_ins::add(&mut list, paths, "pcsd");
            drop_ins::add(&mut list, paths, "pcsd-ruby");
            variables::add_pcsd(&mut list, paths);
            list.add_saved_by_rpm(paths, PAM_FILE);
            list.add_pam_rules(paths);
            kept::FILES.iter().for_each(|file| list.add_missing(paths, file));
        }
        if engine == EngineKind::Embedded {
            units::add_core(&mut list, paths);
            for daemon in ["corosync", "pacemaker"] {
                drop_ins::add(&mut list, paths, daemon);
                variables::add_core(&mut list, paths, daemon);
            }
        }
        list
    }

    fn ignore(&mut self, subject: &str, text: &str, fix: &str) {
        // The subject becomes part of a property's name, and is typed in a shell.
        let subject = subject.replace(|c: char| !c.is_ascii_alphanumeric() && !"/.:-".contains(c), "_");
        let is_drop_in = subject.contains(".service.d/");
        let text = printable::line(text).into_owned();
        self.ignored.push(Ignored { subject, text, fix: fix.to_owned(), is_drop_in, is_missing: false });
    }

    fn add_pam_rules(&mut self, paths: &Paths) {
        if !std::fs::read(paths.at(PAM_FILE)).is_ok_and(|rules| !pam::is_file_of_pcs(&rules)) {
            return;
        }
        if paths.is_system() && !pam::is_used(paths) {
            let fix = "pcsd uses PAM only if libpam is installed and /etc/pam.d/rhapsody exists";
            self.ignore(PAM_FILE, &format!("The rules in {PAM_FILE} have no effect"), fix);
        } else {
            self.applied.push(format!("The rules in {PAM_FILE} apply to logins"));
        }
    }

    fn add_missing(&mut self, paths: &Paths, file: &str) {
        let Some(copy) = kept::in_use(paths, file) else { return };
        let copy = copy.to_string_lossy();
        let result = if file == PAM_FILE && pam::is_used(paths) && !pam::reads_copies() {
            "refuses all logins, because this PAM cannot read its last copy"
        } else {
            "goes on with its last copy"
        };
        let restart = if file == PAM_FILE { "" } else { " && systemctl restart rhapsody-pcsd" };
        let word = rhapsody_reports::conditions::quote(&copy);
        self.ignored.push(Ignored {
            subject: file.to_owned(),
            text: format!("{file} is missing, so pcsd {result}"),
            fix: format!("copy {copy} back, or drop its limits on that node with 'rm {word}{restart}'"),
            is_drop_in: false,
            is_missing: true,
        });
    }

    /// Adds one item for a file's settings of each effect. Values are left out, because they may hold passwords.
    fn add_settings<'a>(&mut self, file: &str, settings: impl Iterator<Item = (&'a str, Effect)>) {
        let mut groups: Vec<(Effect, indexmap::IndexSet<&str>)> = Vec::new();
        for (name, effect) in settings {
            match groups.iter_mut().find(|(other, _)| *other == effect) {
                Some((_, names)) => names.extend([name]),
                None => groups.push((effect, [name].into())),
            }
        }
        for (effect, names) in groups {
            let names = Vec::from_iter(names);
            let (applies, has) = if names.len() == 1 { ("applies", "has") } else { ("apply", "have") };
            let place = format!("{} in {file}", names.join(", "));
            match effect {
                Effect::Applies => self.applied.push(format!("{place} {applies}")),
                Effect::Ignored(fix) => {
                    self.ignore(
                        &format!("{file}:{}", names.join(":")),
                        &format!("{place} {has} no effect"),
                        fix,
                    );
                }
            }
        }
    }

    /// The text of a file. One that cannot be read becomes an item.
    fn text_of(&mut self, paths: &Paths, file: &str) -> String {
        read(paths, file).unwrap_or_else(|error| {
            self.ignore(file, &format!("{file} cannot be read ({})", error.root_cause()), "repair it");
            String::new()
        })
    }

    /// rpm renames the edited files of a package that it erases.
    fn add_saved_by_rpm(&mut self, paths: &Paths, file: &str) {
        let saved = format!("{file}.rpmsave");
        if paths.at(&saved).exists() && !paths.at(file).exists() {
            self.ignore(
                &saved,
                &format!("{saved} has no effect"),
                &format!("rename it to {file}, or remove it"),
            );
        }
    }
}

/// A file that is masked by a link to /dev/null counts as empty. So does a missing one, unless it has a [kept] copy.
pub fn read(paths: &Paths, file: &str) -> anyhow::Result<String> {
    use anyhow::Context;
    use std::os::unix::fs::FileTypeExt;
    let path = kept::in_use(paths, file).unwrap_or_else(|| paths.at(file));
    if path.metadata().is_ok_and(|found| found.file_type().is_char_device()) {
        return Ok(String::new());
    }
    let text = input::optional_file(&path, Kind::Settings);
    Ok(text.with_context(|| format!("cannot read {}", path.display()))?.unwrap_or_default())
}

/// The files with a daemon's variables, in the order in which they apply.
pub fn variable_files(daemon: &str) -> [String; 2] {
    ["sysconfig", "default"].map(|directory| format!("/etc/{directory}/{daemon}"))
}

/// Whether pcs's daemon is installed, and ours has never taken its place.
fn is_beside_original_pcsd(paths: &Paths) -> bool {
    paths.at("/usr/sbin/pcsd").symlink_metadata().is_ok_and(|file| file.is_file())
        && (!paths.pcsd_certificate().exists() || paths.certificate_never_served().exists())
}

pub fn ignored(paths: &Paths, engine: EngineKind) -> Vec<Ignored> {
    List::read(paths, engine, false).ignored
}

/// The files and directories whose change usually changes the list.
pub fn inputs(paths: &Paths) -> Vec<PathBuf> {
    let admin = rhapsody_host::system::ADMIN_UNITS;
    let mut files = [LIMITS_APPLY, PAM_FILE, units::RECORDS, admin].map(str::to_owned).to_vec();
    files.push(format!("{admin}/multi-user.target.wants"));
    for daemon in ["pcsd", "corosync", "pacemaker"] {
        files.push(format!("{admin}/{daemon}.service.d"));
        files.extend(variable_files(daemon));
        files.extend(rhapsody_engine::unit_files::drop_ins(paths, daemon));
    }
    let copies = kept::FILES.map(|file| kept::copy_of(paths, file));
    files.iter().map(|file| paths.at(file)).chain(copies).collect()
}

/// The output of `rhapsody-pcsd site-settings`.
pub fn text(paths: &Paths) -> String {
    let list = List::read(paths, rhapsody_engine::detect(paths), true);
    let applied = list.applied.iter().map(|text| format!("{}.\n", printable::line(text)));
    let ignored = list.ignored.iter().map(|it| format!("{}; {}", it.text, it.fix));
    applied.chain(ignored.chain(fencing::warnings(paths)).map(|text| format!("Warning: {text}\n"))).collect()
}
