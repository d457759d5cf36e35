//! The environment of an agent, whichever program runs it: the cluster's tools, directories and variables.

use crate::exec::Command;
use crate::programs::{current_program_directory, find_program};
use rhapsody_host::Paths;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The standard directories of programs, which are always in the PATH of agents.
pub(crate) const STANDARD_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// The directories in which Rhapsody's programs may be installed.
const PROGRAM_DIRECTORIES: &[&str] =
    &["/usr/lib/rhapsody", "/usr/sbin", "/usr/bin", "/usr/local/sbin", "/usr/local/bin"];
/// The directory of tools that our packages install.
const PACKAGED_TOOLS: &str = "/usr/lib/rhapsody/tools";

/// The variables that the administrator may override.
const DEFAULT_VARIABLES: &[(&str, &str)] = &[
    ("LANG", "C"),
    ("HOME", "/root"),
    // The functions of resource-agents call "$SHELL" with process substitution, which sh may lack.
    ("SHELL", "/bin/bash"),
    ("HA_debug", "0"),
    ("PCMK_debug", "0"),
];
/// The variables by which agents recognize the cluster stack. The administrator cannot override them.
const STACK_VARIABLES: &[(&str, &str)] = &[
    ("HA_cluster_type", "corosync"),
    ("HA_quorum_type", "corosync"),
    ("PCMK_cluster_type", "corosync"),
    ("PCMK_quorum_type", "corosync"),
    ("HA_use_logd", "off"),
];

/// The paths and variables that make up the environment of every agent on this machine.
#[derive(Debug, Clone)]
pub struct Surroundings {
    /// The directory of the cluster's tools, which comes first in the PATH of agents.
    pub tools: PathBuf,
    /// `HA_SBIN_DIR`: links to the tools and to the system's programs.
    pub sbin: PathBuf,
    /// The variables that the administrator has set for all agents.
    pub environment: BTreeMap<String, String>,
    /// The directory of the [local secrets](crate::local_secrets).
    pub secrets: PathBuf,
    /// `HA_RSCTMP`: the directory for the agents' state that a reboot must clear.
    pub temporary: PathBuf,
    /// `HA_LOGFILE`: the file to which agents log.
    pub log_file: PathBuf,
    /// Whether a syslog socket exists, so that agents can log to it.
    pub syslog: bool,
    /// `RHAPSODY_ROOT`, for the tools.
    pub root: Option<PathBuf>,
}

impl Surroundings {
    /// Inspects the machine, and creates the directories that agents expect. `run` and `log` are the cluster's
    /// runtime and log directories. `temporary` and `root` become the fields of those names.
    ///
    /// A directory that cannot be created is no error here, because only some agents need it.
    pub fn find(run: &Path, log: &Path, temporary: PathBuf, root: Option<&Path>) -> Surroundings {
        let _ = rhapsody_host::files::public_folder(&temporary);
        let paths = root.map(Paths::below).unwrap_or_default();
        Surroundings {
            tools: find_or_create_tools(run),
            sbin: run.join("sbin"),
            environment: crate::environment::load(&paths),
            secrets: paths.local_secrets(),
            temporary,
            log_file: log.join("agents.log"),
            syslog: Path::new("/dev/log").exists(),
            root: root.map(Path::to_owned),
        }
    }

    /// The value of the node attribute `standby` that `PCMK_node_start_state` asks for.
    pub fn standby_at_start(&self) -> Option<&'static str> {
        match self.environment.get("PCMK_node_start_state")?.to_ascii_lowercase().as_str() {
            "standby" => Some("on"),
            "online" => Some("off"),
            _ => None,
        }
    }

    /// Like [`give`](Self::give), and sets `PCMK_service`. That makes fence-agents disable their own short timeouts,
    /// so that only the cluster's applies.
    pub fn give_to_fence_agent(&self, command: &mut Command) {
        self.give(command);
        command.env.insert("PCMK_service".to_owned(), "pacemaker-fenced".to_owned());
    }

    /// Adds the variables that every agent gets to a command. It also updates the links in [`sbin`](Self::sbin).
    pub fn give(&self, command: &mut Command) {
        let env = &mut command.env;
        set_all(env, DEFAULT_VARIABLES);
        env.extend(self.environment.clone());
        // The administrator may override the variables above, and none of those below.
        set_all(env, STACK_VARIABLES);
        env.insert("PATH".to_owned(), self.search_path());
        set_path(env, "HA_SBIN_DIR", self.update_sbin());
        set_path(env, "HA_RSCTMP", &self.temporary);
        set_path(env, "HA_LOGFILE", &self.log_file);
        // With another file for debugging, even /dev/null, an agent runs `date` twice for each line that it logs.
        set_path(env, "HA_DEBUGLOG", &self.log_file);
        if self.syslog {
            set_all(env, &[("HA_LOGFACILITY", "daemon"), ("HA_logfacility", "daemon")]);
        }
        if let Some(root) = &self.root {
            set_path(env, "RHAPSODY_ROOT", root);
        }
    }

    /// The PATH of agents: the cluster's tools, then the absolute directories of the administrator's PATH, then the
    /// standard directories that it lacks.
    fn search_path(&self) -> String {
        let configured = self.environment.get("PATH").map_or("", String::as_str);
        let configured: Vec<&str> =
            configured.split(':').filter(|directory| directory.starts_with('/')).collect();
        let missing = STANDARD_PATH.split(':').filter(|directory| !configured.contains(directory));
        let directories: Vec<&str> = configured.iter().copied().chain(missing).collect();
        format!("{}:{}", self.tools.display(), directories.join(":"))
    }

    /// Updates the links in `sbin`, and returns the directory for `HA_SBIN_DIR`. If the links cannot be made, as on a
    /// full /run, the tools alone are the best fallback.
    fn update_sbin(&self) -> &Path {
        let sources = [Path::new("/sbin"), Path::new("/usr/sbin"), self.tools.as_path()];
        if crate::sbin::merge(&self.sbin, &sources).is_ok() { &self.sbin } else { &self.tools }
    }
}

fn set_all(env: &mut BTreeMap<String, String>, variables: &[(&str, &str)]) {
    env.extend(variables.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())));
}

fn set_path(env: &mut BTreeMap<String, String>, name: &str, path: &Path) {
    env.insert(name.to_owned(), path.to_string_lossy().into_owned());
}

/// Finds one of Rhapsody's programs: next to the running one, or else in an installed location.
pub fn program(name: &str) -> Option<PathBuf> {
    find_program(name, PROGRAM_DIRECTORIES)
}

/// The directory of the cluster's tools. The first of these that applies is used:
///
/// 1. `PREFIX/lib/rhapsody/tools`, if it exists and the running program is in a directory such as `PREFIX/bin`.
/// 2. [`PACKAGED_TOOLS`], if no CLI is found, or if the directory exists and the CLI is not next to the running program.
/// 3. `tools` in `run`, which is filled with links to the CLI. This serves programs that run from a build directory.
fn find_or_create_tools(run: &Path) -> PathBuf {
    let program_directory = current_program_directory();
    if let Some(prefix) = program_directory.as_deref().and_then(Path::parent) {
        let tools = prefix.join("lib/rhapsody/tools");
        if tools.is_dir() {
            return tools;
        }
    }
    let packaged = PathBuf::from(PACKAGED_TOOLS);
    let Some(cli) = program("rhapsody") else { return packaged };
    // A CLI next to the running program takes precedence over the packaged tools.
    if cli.parent() != program_directory.as_deref() && packaged.is_dir() {
        return packaged;
    }
    let tools = run.join("tools");
    link_tools(&cli, &tools);
    tools
}

/// Has the CLI create a link to itself in `directory` for each tool, because only the CLI has their list. A
/// failure is ignored, so that agents which need no tool can still run.
fn link_tools(cli: &Path, directory: &Path) {
    let _ = std::process::Command::new(cli)
        .args(["tools", "--install"])
        .arg(directory)
        .arg("--program")
        .arg(cli)
        .output();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::programs::is_program;

    #[test]
    fn agents_get_the_administrators_variables_and_the_systems_programs() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let paths = Paths::below(root);
        let texts = ["no_proxy=local\n", "https_proxy=p\nPATH=/opt/bin\nHA_debug=1\nHA_SBIN_DIR=/x\n"];
        for (file, text) in paths.agent_environment().iter().zip(texts) {
            rhapsody_host::files::write_volatile(file, text.as_bytes(), 0o644).unwrap();
        }
        std::fs::create_dir_all(paths.run()).unwrap();
        let surroundings = Surroundings::find(&paths.run(), &paths.log(), root.join("tmp"), paths.root());
        let mut command = Command::new("agent");
        surroundings.give(&mut command);
        assert_eq!(
            ["no_proxy", "https_proxy", "HA_debug"].map(|name| &command.env[name]),
            ["local", "p", "1"]
        );
        let search = format!("{}:/opt/bin:/usr/local/sbin:", surroundings.tools.display());
        assert!(command.env["PATH"].starts_with(&search), "{}", command.env["PATH"]);
        assert!(is_program(&Path::new(&command.env["HA_SBIN_DIR"]).join("ldconfig")));
    }
}
