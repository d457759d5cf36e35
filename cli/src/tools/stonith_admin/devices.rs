//! Runs fence agents on this node to query their devices.

use crate::tools::now;
use rhapsody_agents_catalog::AgentName;
use rhapsody_agents_run::fence_query::Query;
use rhapsody_agents_run::installed::Installed;
use rhapsody_agents_run::permit::Permit;
use rhapsody_cib::Cib;
use rhapsody_fencing::agents::Agent;
use rhapsody_fencing::devices::{self, Check};
use rhapsody_host::Paths;

/// A configured fence device, with the timeout for each call of its agent.
pub struct Device {
    configured: devices::Device,
    timeout_ms: u64,
}

impl Device {
    /// Returns all fence devices that are not disabled.
    pub fn enabled(cib: &Cib, timeout_ms: u64) -> Vec<Device> {
        let host = rustix::system::uname();
        let enabled = devices::devices(cib, &host.nodename().to_string_lossy(), now());
        enabled.into_iter().map(|configured| Device { configured, timeout_ms }).collect()
    }

    pub fn id(&self) -> &str {
        &self.configured.id
    }

    /// Reads the metadata of the device's agent. Metadata that cannot be read counts as empty.
    fn read_metadata(&self) -> Agent {
        let metadata = Installed::system().metadata_text(&AgentName::stonith(&self.configured.agent));
        Agent::read(&metadata.unwrap_or_default())
    }

    /// Returns whether the device can fence `node`. Depending on `pcmk_host_check`, this queries the device.
    pub fn can_fence(&self, node: &str) -> bool {
        let status_succeeds = || self.run_agent("status", Some(node)).is_ok();
        match self.configured.check(node, &self.read_metadata()) {
            Check::Yes => true,
            Check::No => false,
            Check::Status => status_succeeds(),
            Check::List => match self.targets() {
                Ok(targets) => {
                    targets.iter().any(|target| target.eq_ignore_ascii_case(&self.configured.port(node)))
                }
                // `status` is the fallback, unless the configuration requires `list`.
                Err(_) => !self.configured.must_list() && status_succeeds(),
            },
        }
    }

    /// Returns the targets that the device's `list` action reports.
    pub fn targets(&self) -> Result<Vec<String>, String> {
        let list = self.run_agent("list", None)?;
        Ok(list
            .split([' ', ',', ';', '\t', '\n'])
            .filter(|name| !name.is_empty())
            .map(str::to_owned)
            .collect())
    }

    /// Runs an action of the fence agent, and returns its stdout or the reason why it failed.
    pub fn run_agent(&self, action: &str, node: Option<&str>) -> Result<String, String> {
        // The metadata is needed only to find the parameter that names the target.
        let metadata = if node.is_some() { self.read_metadata() } else { Agent::default() };
        let params = self.configured.call(action, node, &metadata);
        let agent = &AgentName::stonith(&self.configured.agent);
        let paths = Paths::from_env();
        let run = |permit: Option<&Permit>| {
            let query = Query {
                device: self.id(),
                agent,
                action,
                params: params.clone(),
                timeout_ms: self.timeout_ms,
            };
            let started = |pid| permit.iter().for_each(|permit| permit.started(pid));
            let reply = Installed::system().query_fence_device(&paths, query, started);
            reply.map(|reply| reply.stdout).map_err(String::from)
        };
        match Permit::for_query(&paths, self.id(), self.timeout_ms, |permit| run(Some(permit))) {
            Some(result) => result?,
            // If our core is not running, there are no permits, and the agent runs without one.
            None => run(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn device(params: &[(&str, &str)]) -> Device {
        let params = params.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        let configured = devices::Device {
            id: "f".into(),
            agent: "fence_none".into(),
            params,
            unfences: false,
            assignment: None,
        };
        Device { configured, timeout_ms: 1000 }
    }

    #[test]
    fn host_lists_and_maps_determine_the_targets() {
        let device = device(&[("pcmk_host_list", "n1,N2"), ("pcmk_host_map", "n3:1,2;n4=n5")]);
        assert_eq!(["n2", "n3", "n4", "n5"].map(|node| device.can_fence(node)), [true, true, true, false]);
    }

    #[test]
    fn a_device_whose_dynamic_list_fails_cannot_fence() {
        assert!(!device(&[("pcmk_host_check", "dynamic-list")]).can_fence("n1"));
    }
}
