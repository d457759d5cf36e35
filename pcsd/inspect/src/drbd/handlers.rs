//! Whether a resource's fence handlers can work on this node. It only looks at files, because a call of a handler
//! would bar the peer.

use rhapsody_host::Paths;
use rhapsody_procedures::volume::Handlers;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

/// The PATH with which the kernel starts a handler.
const KERNEL_PATH: &str = "/sbin:/usr/sbin:/bin:/usr/bin";
const TOOLS_OF_8: &[&str] = &["cibadmin", "crm_attribute", "crmadmin"];
const TOOLS_OF_9: &[&str] = &["cibadmin", "crm_attribute", "crm_diff", "crm_mon", "crm_node", "crmadmin"];
/// DRBD's handlers that use the cluster, with the version of DRBD whose constraint each keeps, and with their tools.
const KNOWN: [(&str, Option<u8>, &[&str]); 5] = [
    ("crm-fence-peer.sh", Some(8), TOOLS_OF_8),
    ("crm-unfence-peer.sh", Some(8), TOOLS_OF_8),
    ("crm-fence-peer.9.sh", Some(9), TOOLS_OF_9),
    ("crm-unfence-peer.9.sh", Some(9), TOOLS_OF_9),
    ("stonith_admin-fence-peer.sh", None, &["stonith_admin"]),
];
/// A command that begins with one of these has no program at its start.
const SHELL_WORDS: [&str; 12] =
    [".", "[", "{", "case", "cd", "eval", "exit", "for", "if", "set", "source", "while"];

/// What speaks against the handlers.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Defects {
    /// Each is a clause, such as "its handler /x is not installed".
    pub of_programs: Vec<String>,
    /// Whether the fence handler adds a constraint, and no handler is set that could remove it.
    pub lacks_unfencing: bool,
    /// The tools that a handler does not find, or of which it finds one that does not reach this cluster.
    pub missing_tools: BTreeSet<String>,
}

/// The node on which the handlers would run.
pub struct Surroundings<'a> {
    pub paths: &'a Paths,
    /// The major version of DRBD's module, if it is known.
    pub version: Option<u8>,
    /// Whether Pacemaker's tools reach the cluster too.
    pub has_pacemaker: bool,
    /// Whether DRBD's agent has run. Until then, [`Handlers::TOOLS`] need not exist.
    pub is_running: bool,
}

/// What a shell command runs, as far as its words tell.
struct Call {
    program: String,
    directories: Vec<String>,
}

impl Call {
    /// One of DRBD's own handlers counts wherever it stands. Otherwise the first program does.
    fn parse(command: &str) -> Option<Call> {
        let words = shlex::split(&command.replace([';', '&', '|'], " "))?;
        let is_program =
            |word: &String| !word.contains('=') && !["env", "exec", "export"].contains(&word.as_str());
        let at = words.iter().position(|word| known(word).is_some()).or(words.iter().position(is_program))?;
        let assignments = words[..at].iter().filter_map(|word| word.strip_prefix("PATH="));
        let path = assignments
            .fold(KERNEL_PATH.to_owned(), |old, new| new.replace("${PATH}", "$PATH").replace("$PATH", &old));
        let program = words[at].clone();
        let is_plain =
            !SHELL_WORDS.contains(&&*program) && !program.contains(['$', '`', '(', '<', '>', '~', '*']);
        is_plain.then(|| Call { program, directories: path.split(':').map(str::to_owned).collect() })
    }

    fn find(&self, paths: &Paths, program: &str) -> Option<PathBuf> {
        let places = match program.contains('/') {
            true => vec![format!("/{program}")],
            false => self.directories.iter().map(|directory| format!("/{directory}/{program}")).collect(),
        };
        let mut files = places.iter().map(|place| paths.at(&format!("/{}", place.trim_start_matches('/'))));
        files
            .find(|file| file.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0))
    }
}

fn known(program: &str) -> Option<(Option<u8>, &'static [&'static str])> {
    let name = program.rsplit('/').next()?;
    KNOWN.iter().find(|(known, ..)| *known == name).map(|(_, version, tools)| (*version, *tools))
}

impl Surroundings<'_> {
    pub fn judge(&self, fence: &str, unfence: &[String]) -> Defects {
        let mut defects = Defects::default();
        let Some(fence) = Call::parse(fence) else { return defects };
        let mut calls = Vec::new();
        if let Some((Some(version), _)) = known(&fence.program) {
            if let Some(loaded) = self.version.filter(|loaded| *loaded != version) {
                let text =
                    format!("its handler {} is for DRBD {version}, and not for {loaded}", fence.program);
                defects.of_programs.push(text);
            }
            // A program of the site may unfence. DRBD's other handlers, such as that for snapshots, do not.
            let is_unrelated =
                |call: &Call| call.program.contains("/lib/drbd/") && known(&call.program).is_none();
            let all = unfence.iter().map(|command| Call::parse(command));
            let candidates: Vec<_> = all.filter(|call| !call.as_ref().is_some_and(is_unrelated)).collect();
            defects.lacks_unfencing = candidates.is_empty();
            calls.extend(candidates.into_iter().flatten());
        }
        for call in [fence].iter().chain(&calls) {
            if call.find(self.paths, &call.program).is_none() {
                defects.of_programs.push(format!("its handler {} is not installed", call.program));
            }
            let tools = known(&call.program).into_iter().flat_map(|(_, tools)| tools);
            defects
                .missing_tools
                .extend(tools.filter(|tool| !self.has_tool(call, tool)).map(|it| (*it).to_owned()));
        }
        defects
    }

    fn has_tool(&self, call: &Call, tool: &str) -> bool {
        if self.has_pacemaker {
            return call.find(self.paths, tool).is_some();
        }
        if !self.is_running && call.directories.first().is_some_and(|first| first == Handlers::TOOLS) {
            return true;
        }
        let ours = self.paths.at(Handlers::TOOLS).join(tool).canonicalize().ok();
        let found = call.find(self.paths, tool).and_then(|file| file.canonicalize().ok());
        found.is_some_and(|file| file.ends_with("rhapsody") || Some(file) == ours)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_host::files::write_whole;

    /// A node with DRBD's handlers, and with our tools only where the embedded engine links them.
    fn node() -> (tempfile::TempDir, Paths) {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        let programs = KNOWN.map(|(name, ..)| format!("/usr/lib/drbd/{name}"));
        for program in programs.iter().map(String::as_str).chain(["/opt/rhapsody", "/bin/own"]) {
            write_whole(&paths.at(program), b"", 0o755).unwrap();
        }
        write_whole(&paths.at("/bin/text"), b"", 0o644).unwrap();
        link_tools(&paths, Handlers::TOOLS, "/opt/rhapsody");
        (root, paths)
    }

    fn link_tools(paths: &Paths, directory: &str, program: &str) {
        std::fs::create_dir_all(paths.at(directory)).unwrap();
        for tool in TOOLS_OF_9 {
            std::os::unix::fs::symlink(paths.at(program), paths.at(directory).join(tool)).unwrap();
        }
    }

    fn embedded(paths: &Paths, version: u8) -> Surroundings<'_> {
        Surroundings { paths, version: Some(version), has_pacemaker: false, is_running: true }
    }

    #[test]
    fn a_handler_must_be_installed_and_fit_the_version() {
        let (_root, paths) = node();
        for (version, other) in [(8, 9), (9, 8)] {
            let [fence, unfence] = Handlers::of(version).commands();
            assert_eq!(
                embedded(&paths, version).judge(&fence, std::slice::from_ref(&unfence)),
                Defects::default()
            );
            let defects = embedded(&paths, other).judge(&fence, &[unfence]);
            assert!(defects.of_programs[0].contains(&format!("is for DRBD {version}")), "{defects:?}");
        }
        let rows = [
            ("/usr/lib/heartbeat/drbd-peer-outdater -t 5", false),
            ("/bin/text", false),
            ("/bin", false),
            ("absent", false),
            ("own; /absent/crm-fence-peer.9.sh", false),
            ("A=b own --now", true),
            ("if own; then exit 7; fi", true),
        ];
        for (command, is_sound) in rows {
            assert_eq!(embedded(&paths, 9).judge(command, &[]).of_programs.is_empty(), is_sound, "{command}");
        }
    }

    #[test]
    fn a_constraint_needs_a_handler_that_removes_it() {
        let (_root, paths) = node();
        let [fence, _] = Handlers::of(9).commands();
        let judge = |unfence: &str| embedded(&paths, 9).judge(&fence, &[unfence.to_owned()]);
        assert!(embedded(&paths, 9).judge(&fence, &[]).lacks_unfencing);
        assert!(judge("/usr/lib/drbd/unsnapshot-resync-target-lvm.sh").lacks_unfencing);
        assert_eq!(judge("/bin/own"), Defects::default());
        assert_eq!(judge("/bin/absent").of_programs, ["its handler /bin/absent is not installed"]);
        assert_eq!(embedded(&paths, 9).judge("/bin/own", &[]), Defects::default());
    }

    #[test]
    fn the_tools_must_be_in_the_kernels_path_and_reach_the_engine() {
        let (_root, paths) = node();
        let (plain, [ours, _]) = (Handlers::of(9).fence, Handlers::of(9).commands());
        let lacks = |command: &str, has_pacemaker| {
            !Surroundings { has_pacemaker, ..embedded(&paths, 9) }
                .judge(command, &[])
                .missing_tools
                .is_empty()
        };
        assert!(lacks(plain, false) && lacks(plain, true));
        link_tools(&paths, "/usr/sbin", "/bin/own");
        assert!(lacks(plain, false) && !lacks(plain, true) && !lacks(&ours, false));
        link_tools(&paths, "/sbin", "/opt/rhapsody");
        assert!(!lacks(plain, false));
    }

    #[test]
    fn no_command_causes_a_panic() {
        let (_root, paths) = node();
        let parts = [
            "PATH=",
            "$PATH",
            ":",
            "/",
            " ",
            "'",
            "\"",
            "\\",
            ";",
            "\0",
            "é",
            "crm-fence-peer.sh",
            "env",
            "#",
        ];
        for seed in 0..500 {
            let mut random = fastrand::Rng::with_seed(seed);
            let command: String =
                (0..random.usize(..10)).map(|_| parts[random.usize(..parts.len())]).collect();
            let defects = embedded(&paths, 8).judge(&command, std::slice::from_ref(&command));
            assert!(defects.missing_tools.is_empty() || command.contains("crm-fence"), "seed {seed}");
        }
    }
}
