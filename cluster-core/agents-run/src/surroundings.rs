//! The environment of an agent, whichever program runs it: the cluster's tools, directories and variables.

use crate::exec::Command;
use crate::installed::is_program;
use rhapsody_host::Paths;
use std::collections::BTreeMap;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// The paths and variables that make up the environment of every agent on this machine.
#[derive(Debug, Clone)]
pub struct Surroundings {
    /// The directory of the cluster's tools, which comes first in the PATH of agents.
    pub tools: PathBuf,
    /// `HA_SBIN_DIR`: links to the tools and to the system's programs.
    pub sbin: PathBuf,
    /// The variables that the administrator has set for all agents.
    pub environment: BTreeMap<String, String>,
    /// See [`local_secrets`](crate::local_secrets).
    pub secrets: PathBuf,
    /// `HA_RSCTMP`: state of agents that a reboot must clear.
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
    /// runtime and log directories.
    pub fn find(run: &Path, log: &Path, temporary: PathBuf, root: Option<&Path>) -> Surroundings {
        let _ = std::fs::DirBuilder::new().recursive(true).mode(0o755).create(&temporary);
        let program_directory = program_directory();
        let paths = root.map(Paths::below).unwrap_or_default();
        Surroundings {
            tools: tools(run, program_directory.as_deref(), program("rhapsody")),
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

    /// Adds the variables that every agent gets to a command.
    pub fn give(&self, command: &mut Command) {
        let path = |path: &Path| path.to_string_lossy().into_owned();
        let default_path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
        let mut set = |name: &str, value: &str| command.env.insert(name.to_owned(), value.to_owned());
        set("LANG", "C");
        set("HOME", "/root");
        // The functions of resource-agents call "$SHELL" with process substitution, which sh may lack.
        set("SHELL", "/bin/bash");
        for name in ["HA_debug", "PCMK_debug"] {
            set(name, "0");
        }
        // The administrator may change the variables above, and none of those below.
        for (name, value) in &self.environment {
            set(name, value);
        }
        let configured = self.environment.get("PATH").map_or("", String::as_str);
        let configured: Vec<&str> =
            configured.split(':').filter(|directory| directory.starts_with('/')).collect();
        let missing = default_path.split(':').filter(|directory| !configured.contains(directory));
        let search: Vec<&str> = configured.iter().copied().chain(missing).collect();
        set("PATH", &format!("{}:{}", self.tools.display(), search.join(":")));
        for name in ["HA_cluster_type", "HA_quorum_type", "PCMK_cluster_type", "PCMK_quorum_type"] {
            set(name, "corosync");
        }
        set("HA_use_logd", "off");
        // If the links cannot be made, as on a full /run, the tools alone are the best fallback.
        let merged =
            crate::sbin::merge(&self.sbin, &[Path::new("/sbin"), Path::new("/usr/sbin"), &self.tools]);
        set("HA_SBIN_DIR", &path(if merged.is_ok() { &self.sbin } else { &self.tools }));
        set("HA_RSCTMP", &path(&self.temporary));
        // With another file for debugging, even /dev/null, an agent runs `date` twice for each line that it logs.
        for name in ["HA_LOGFILE", "HA_DEBUGLOG"] {
            set(name, &path(&self.log_file));
        }
        if self.syslog {
            for name in ["HA_LOGFACILITY", "HA_logfacility"] {
                set(name, "daemon");
            }
        }
        if let Some(root) = &self.root {
            set("RHAPSODY_ROOT", &path(root));
        }
    }
}

/// The directory of the running program.
fn program_directory() -> Option<PathBuf> {
    std::env::current_exe().ok().and_then(|exe| exe.parent().map(Path::to_owned))
}

/// Finds one of Rhapsody's programs: next to the running one, or else in an installed location.
pub fn program(name: &str) -> Option<PathBuf> {
    let installed = ["/usr/lib/rhapsody", "/usr/sbin", "/usr/bin", "/usr/local/sbin", "/usr/local/bin"];
    let directories = program_directory().into_iter().chain(installed.map(PathBuf::from));
    directories.map(|directory| directory.join(name)).find(|program| is_program(program))
}

/// The installed directory of tools that belongs to this program. For a program that is not installed, one is created
/// in `run`.
fn tools(run: &Path, program_directory: Option<&Path>, cli: Option<PathBuf>) -> PathBuf {
    let in_prefix = program_directory.and_then(Path::parent).map(|prefix| prefix.join("lib/rhapsody/tools"));
    if let Some(directory) = in_prefix.filter(|directory| directory.is_dir()) {
        return directory;
    }
    let installed = PathBuf::from("/usr/lib/rhapsody/tools");
    let Some(cli) = cli.filter(|cli| program_directory == cli.parent() || !installed.is_dir()) else {
        return installed;
    };
    let directory = run.join("tools");
    // The CLI has the list of its tools, so it creates the links itself.
    let _ = std::process::Command::new(&cli)
        .args(["tools", "--install"])
        .arg(&directory)
        .arg("--program")
        .arg(&cli)
        .output();
    directory
}

#[cfg(test)]
mod tests {
    use super::*;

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
