//! What an agent finds around it, whoever runs it: the cluster's tools, folders and variables.

use crate::exec::Command;
use crate::installed::is_program;
use rhapsody_host::Paths;
use std::collections::BTreeMap;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

#[derive(Debug, Clone)]
pub struct Surroundings {
    /// First in the PATH of agents.
    pub tools: PathBuf,
    /// `HA_SBIN_DIR`: links to the tools and to the system's programs.
    pub sbin: PathBuf,
    /// What the administrator has set for all agents.
    pub environment: BTreeMap<String, String>,
    /// See [`local_secrets`](crate::local_secrets).
    pub secrets: PathBuf,
    /// `HA_RSCTMP`: state of agents that a reboot must clear.
    pub temporary: PathBuf,
    pub log_file: PathBuf,
    pub syslog: bool,
    /// `RHAPSODY_ROOT`, for the tools.
    pub root: Option<PathBuf>,
}

impl Surroundings {
    /// Looks around, and makes the folders that agents expect. `run` and `log` are the cluster's
    /// folders for what must not survive a reboot and for logs.
    pub fn find(run: &Path, log: &Path, temporary: PathBuf, root: Option<&Path>) -> Surroundings {
        let _ = std::fs::DirBuilder::new().recursive(true).mode(0o755).create(&temporary);
        let beside = beside();
        let paths = root.map(Paths::below).unwrap_or_default();
        Surroundings {
            tools: tools(run, beside.as_deref(), program("rhapsody")),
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

    /// As [`give`](Self::give). With `PCMK_service` fence-agents switch their own short timeouts off, so that the
    /// cluster's alone counts.
    pub fn give_to_fence_agent(&self, command: &mut Command) {
        self.give(command);
        command.env.insert("PCMK_service".to_owned(), "pacemaker-fenced".to_owned());
    }

    /// Puts what every agent gets into the environment of one.
    pub fn give(&self, command: &mut Command) {
        let path = |path: &Path| path.to_string_lossy().into_owned();
        let usual = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
        let mut set = |name: &str, value: &str| command.env.insert(name.to_owned(), value.to_owned());
        set("LANG", "C");
        set("HOME", "/root");
        // resource-agents' functions call "$SHELL" with process substitution, which sh may not have
        set("SHELL", "/bin/bash");
        for name in ["HA_debug", "PCMK_debug"] {
            set(name, "0");
        }
        // The administrator may change the variables above, and none of those below.
        for (name, value) in &self.environment {
            set(name, value);
        }
        let own = self.environment.get("PATH").map_or("", String::as_str);
        let own: Vec<&str> = own.split(':').filter(|directory| directory.starts_with('/')).collect();
        let missing = usual.split(':').filter(|directory| !own.contains(directory));
        let search: Vec<&str> = own.iter().copied().chain(missing).collect();
        set("PATH", &format!("{}:{}", self.tools.display(), search.join(":")));
        for name in ["HA_cluster_type", "HA_quorum_type", "PCMK_cluster_type", "PCMK_quorum_type"] {
            set(name, "corosync");
        }
        set("HA_use_logd", "off");
        // With a full /run the tools matter most.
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

/// The folder of the running program.
fn beside() -> Option<PathBuf> {
    std::env::current_exe().ok().and_then(|exe| exe.parent().map(Path::to_owned))
}

/// One of our programs: beside the one that runs, else in an installed place.
pub fn program(name: &str) -> Option<PathBuf> {
    let installed = ["/usr/lib/rhapsody", "/usr/sbin", "/usr/bin", "/usr/local/sbin", "/usr/local/bin"];
    let folders = beside().into_iter().chain(installed.map(PathBuf::from));
    folders.map(|folder| folder.join(name)).find(|program| is_program(program))
}

/// The installed folder of tools that belongs to this program, or one made in `run` for a program
/// that is not installed.
fn tools(run: &Path, beside: Option<&Path>, cli: Option<PathBuf>) -> PathBuf {
    let of_prefix = beside.and_then(Path::parent).map(|prefix| prefix.join("lib/rhapsody/tools"));
    if let Some(folder) = of_prefix.filter(|folder| folder.is_dir()) {
        return folder;
    }
    let installed = PathBuf::from("/usr/lib/rhapsody/tools");
    let Some(cli) = cli.filter(|cli| beside == cli.parent() || !installed.is_dir()) else {
        return installed;
    };
    let folder = run.join("tools");
    // The program knows which tools it is.
    let _ = std::process::Command::new(&cli)
        .args(["tools", "--install"])
        .arg(&folder)
        .arg("--program")
        .arg(&cli)
        .output();
    folder
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agents_get_the_administrators_variables_and_the_systems_programs() {
        let root = std::env::temp_dir().join(format!("rhapsody-surroundings-{}", std::process::id()));
        let paths = Paths::below(&root);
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
        std::fs::remove_dir_all(root).unwrap();
    }
}
