//! Finds agents, tools and their directories on this machine.

use rhapsody_agents_run::installed::{OWN_OCF_AGENTS, is_fence_agent, is_own, is_program};
use rhapsody_agents_run::surroundings::{Surroundings, program};
use rhapsody_host::{Paths, system};
use std::path::{Path, PathBuf};

#[derive(Debug, Clone)]
pub struct AgentLocations {
    /// Contains `resource.d/PROVIDER/TYPE`.
    pub ocf_root: PathBuf,
    pub init_d: PathBuf,
    /// These are searched for fence agents, in order.
    pub fence_directories: Vec<PathBuf>,
    /// `rhapsody-agent`, the one program that holds all built-in agents.
    pub built_in_agents: Option<PathBuf>,
    /// This program, which also serves as the agent of systemd units.
    pub core_program: PathBuf,
    pub systemd_runs: bool,
    pub surroundings: Surroundings,
}

impl AgentLocations {
    /// Inspects the machine, and creates the directories that agents expect.
    pub fn find(paths: &Paths) -> AgentLocations {
        let temporary = paths.at("/run/resource-agents");
        AgentLocations {
            ocf_root: Some(paths.at("/usr/lib/ocf")).filter(|f| f.is_dir()).unwrap_or("/usr/lib/ocf".into()),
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

    /// Returns the program of an OCF agent, and the arguments that precede the action. A built-in agent is used if
    /// the distribution has none of that name.
    pub fn ocf_agent(&self, provider: &str, agent: &str) -> Option<(PathBuf, Vec<String>)> {
        let is_plain_name = |name: &str| !name.is_empty() && !name.contains('/') && !name.starts_with('.');
        if !is_plain_name(provider) || !is_plain_name(agent) {
            return None;
        }
        let installed = self.ocf_root.join("resource.d").join(provider).join(agent);
        if is_program(&installed) {
            return Some((installed, Vec::new()));
        }
        let built_in = match provider {
            "rhapsody" => OWN_OCF_AGENTS.contains(&agent),
            _ => matches!(provider, "heartbeat" | "pacemaker") && matches!(agent, "IPaddr2" | "Dummy"),
        };
        let program = self.built_in_agents.clone().filter(|_| built_in)?;
        Some((program, vec![format!("ocf:rhapsody:{agent}")]))
    }

    /// Returns the program of a fence agent, and its leading arguments.
    pub fn fence_agent(&self, agent: &str) -> Option<(PathBuf, Vec<String>)> {
        let is_plain_name = !agent.is_empty() && !agent.contains('/') && !agent.starts_with('.');
        let directories = self.fence_directories.iter().filter(|_| is_plain_name);
        let installed = directories.map(|directory| directory.join(agent)).find(|path| is_fence_agent(path));
        if let Some(program) = installed {
            return Some((program, Vec::new()));
        }
        let program = self.built_in_agents.clone().filter(|_| is_own(agent))?;
        Some((program, vec![agent.to_owned()]))
    }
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
        assert_eq!(locations.ocf_agent("heartbeat", "Dummy"), Some((provider.join("Dummy"), vec![])));
        let built_in = Some(("/x/rhapsody-agent".into(), vec!["ocf:rhapsody:IPaddr2".to_owned()]));
        assert_eq!(locations.ocf_agent("heartbeat", "IPaddr2"), built_in);
        assert_eq!(locations.ocf_agent("rhapsody", "IPaddr2"), built_in);
        assert_eq!(locations.ocf_agent("heartbeat", "apache"), None);
        assert_eq!(locations.ocf_agent("heartbeat", "../heartbeat/Dummy"), None);
        assert!(directory.join("run/resource-agents").is_dir());
    }
}
