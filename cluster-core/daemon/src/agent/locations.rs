//! Finds agents, tools and their directories on this machine.

use rhapsody_agents_run::exec::Command;
use rhapsody_agents_run::installed::{OWN_OCF_AGENTS, is_fence_agent, is_own, is_program};
use rhapsody_agents_run::surroundings::{Surroundings, program};
use rhapsody_host::{Paths, system};
use std::path::{Path, PathBuf};

/// Where the agents of each class are on this machine.
#[derive(Debug, Clone)]
pub struct AgentLocations {
    /// Contains `resource.d/PROVIDER/TYPE`.
    pub ocf_root: PathBuf,
    /// The directory of the init scripts.
    pub init_d: PathBuf,
    /// These are searched for fence agents, in order.
    pub fence_directories: Vec<PathBuf>,
    /// `rhapsody-agent`, the one program that holds all built-in agents.
    pub built_in_agents: Option<PathBuf>,
    /// This program, which also serves as the agent of systemd units.
    pub core_program: PathBuf,
    /// The machine was booted with systemd.
    pub systemd_runs: bool,
    /// The environment and the directories that every agent gets.
    pub surroundings: Surroundings,
}

/// The program that implements an agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentProgram {
    pub path: PathBuf,
    /// The first argument of `rhapsody-agent`, which selects the agent. `None` for an installed agent.
    built_in_name: Option<String>,
}

impl AgentProgram {
    /// A command that runs the agent. The caller appends the action.
    pub fn into_command(self) -> Command {
        let mut command = Command::new(self.path);
        command.args.extend(self.built_in_name);
        command
    }
}

impl AgentLocations {
    /// Inspects the machine, and creates the directories that agents expect.
    pub fn find(paths: &Paths) -> AgentLocations {
        let temporary = paths.at("/run/resource-agents");
        AgentLocations {
            ocf_root: Some(paths.at("/usr/lib/ocf"))
                .filter(|root| root.is_dir())
                .unwrap_or("/usr/lib/ocf".into()),
            init_d: PathBuf::from(system::INIT_SCRIPTS),
            fence_directories: ["/usr/sbin", "/usr/bin", "/usr/local/sbin", "/sbin"]
                .map(PathBuf::from)
                .to_vec(),
            built_in_agents: program("rhapsody-agent"),
            core_program: std::env::current_exe().unwrap_or_else(|_| "/usr/sbin/rhapsody-core".into()),
            systemd_runs: Path::new("/run/systemd/system").is_dir(),
            surroundings: Surroundings::find(&paths.run(), &paths.log(), temporary, paths.root()),
        }
    }

    /// Finds an OCF agent. A built-in agent is used if the distribution has none of that name.
    pub fn ocf_agent(&self, provider: &str, agent: &str) -> Option<AgentProgram> {
        if !is_plain_name(provider) || !is_plain_name(agent) {
            return None;
        }
        let path = self.ocf_root.join("resource.d").join(provider).join(agent);
        if is_program(&path) {
            return Some(AgentProgram { path, built_in_name: None });
        }
        let is_built_in = match provider {
            "rhapsody" => OWN_OCF_AGENTS.contains(&agent),
            // These two built-in agents can replace the distribution's.
            "heartbeat" | "pacemaker" => matches!(agent, "IPaddr2" | "Dummy"),
            _ => false,
        };
        if is_built_in { self.built_in_agent(format!("ocf:rhapsody:{agent}")) } else { None }
    }

    /// Finds a fence agent. A built-in agent is used if none of that name is installed.
    pub fn fence_agent(&self, agent: &str) -> Option<AgentProgram> {
        let mut candidates = self.fence_directories.iter().map(|directory| directory.join(agent));
        if is_plain_name(agent)
            && let Some(path) = candidates.find(|path| is_fence_agent(path))
        {
            return Some(AgentProgram { path, built_in_name: None });
        }
        if is_own(agent) { self.built_in_agent(agent.to_owned()) } else { None }
    }

    fn built_in_agent(&self, name: String) -> Option<AgentProgram> {
        Some(AgentProgram { path: self.built_in_agents.clone()?, built_in_name: Some(name) })
    }
}

/// Whether a name from the configuration stays inside the directory that it is joined to, and is not a hidden file.
fn is_plain_name(name: &str) -> bool {
    !name.is_empty() && !name.contains('/') && !name.starts_with('.')
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn installed_agents_are_preferred_to_built_in_ones() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        let provider = directory.join("resource.d/heartbeat");
        std::fs::create_dir_all(&provider).unwrap();
        for (name, mode) in [("Dummy", 0o755), ("IPaddr2", 0o644)] {
            std::fs::write(provider.join(name), "#!/bin/sh\n").unwrap();
            std::fs::set_permissions(provider.join(name), PermissionsExt::from_mode(mode)).unwrap();
        }
        let locations = AgentLocations {
            ocf_root: directory.to_owned(),
            built_in_agents: Some("/x/rhapsody-agent".into()),
            ..AgentLocations::find(&Paths::below(directory))
        };
        let installed = Some(AgentProgram { path: provider.join("Dummy"), built_in_name: None });
        assert_eq!(locations.ocf_agent("heartbeat", "Dummy"), installed);
        // The installed IPaddr2 is not executable.
        let built_in = Some(AgentProgram {
            path: "/x/rhapsody-agent".into(),
            built_in_name: Some("ocf:rhapsody:IPaddr2".to_owned()),
        });
        assert_eq!(locations.ocf_agent("heartbeat", "IPaddr2"), built_in);
        assert_eq!(locations.ocf_agent("rhapsody", "IPaddr2"), built_in);
        assert_eq!(locations.ocf_agent("heartbeat", "apache"), None);
        assert_eq!(locations.ocf_agent("heartbeat", "../heartbeat/Dummy"), None);
        assert!(directory.join("run/resource-agents").is_dir());
    }
}
