//! The agents of a remote host, for the operations that run in this process on a copy of its CIB.

use super::cache::CachedAgents;
use crate::client::{Remote, error_of};
use rhapsody_agents_catalog::{AgentName, AgentUnavailable, Agents, Described, Metadata, Validation};
use rhapsody_ops::agents::DescribeRequest;
use rhapsody_ops::{Call, table};
use rhapsody_reports::{Message, messages};
use rhapsody_requests::AGENT_VALIDATE;
use rhapsody_requests::workstation::ValidateOptions;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

/// pcsd limits the run of an agent itself.
const TIMEOUT: Duration = Duration::from_secs(300);

/// Returns the agents of the remote host, or without one those of this machine.
pub fn of(remote: Option<&Remote>) -> Box<dyn Agents> {
    let Some(remote) = remote.cloned() else { return crate::target::file::agents() };
    Box::new(CachedAgents::new(RemoteAgents { remote, can_validate: Cell::new(true) }))
}

struct RemoteAgents {
    remote: Remote,
    can_validate: Cell<bool>,
}

impl RemoteAgents {
    /// An error that is not `expected` fails the whole command. It must not pass for a missing agent, which `--force`
    /// would accept.
    fn ask<R: Serialize, T: DeserializeOwned>(
        &self,
        call: Call<R, T>,
        request: &R,
        expected: &[&str],
    ) -> Result<T, Message> {
        let abandon = |reason: String| {
            self.remote.abandon(format!("cannot ask the cluster about its agents: {reason}"));
            messages::request_refused(reason)
        };
        let task = self.remote.run_for(call, request, TIMEOUT).map_err(|error| abandon(error.to_string()))?;
        match error_of(&task.reports) {
            Some(error) if expected.contains(&error.code.as_str()) => Err(error.clone()),
            Some(error) => Err(abandon(error.message.clone())),
            None => call.answer(task.result).map_err(abandon),
        }
    }
}

impl Agents for RemoteAgents {
    fn installed(&self) -> Vec<AgentName> {
        let list = self.ask(table::RESOURCE_AGENT_GET_AGENTS_LIST, &Default::default(), &[]);
        let names = list.into_iter().flat_map(|list| list.names);
        names.map(|id| AgentName::new(&id.standard, id.provider.as_deref(), &id.kind)).collect()
    }

    fn standards(&self) -> Vec<String> {
        self.ask(table::RESOURCE_AGENT_LIST_STANDARDS, &Default::default(), &[]).unwrap_or_default()
    }

    fn metadata(&self, name: &AgentName) -> Result<Arc<Metadata>, AgentUnavailable> {
        let request = DescribeRequest { agent_name: name.to_string() };
        let expected = ["UNABLE_TO_GET_AGENT_METADATA", "INVALID_RESOURCE_AGENT_NAME"];
        let mut metadata =
            self.ask(table::RESOURCE_AGENT_DESCRIBE_AGENT, &request, &expected).map_err(|error| {
                let reason =
                    error.payload.get("reason").and_then(|reason| reason.as_str()).unwrap_or(&error.message);
                AgentUnavailable {
                    agent: name.to_string(),
                    reason: reason.replace("this machine", "the node"),
                }
            })?;
        // The description ends with the parameters of every fence device, which operations add themselves.
        if name.is_stonith() {
            for common in self.described(Described::FencingDevice).parameters.iter().rev() {
                metadata.parameters.pop_if(|last| last.name == common.name);
            }
        }
        Ok(Arc::new(metadata))
    }

    fn validate(&self, name: &AgentName, options: &[(String, String)]) -> Validation {
        if !self.can_validate.get() {
            return Validation::Unknown;
        }
        let mut request = ValidateOptions::default();
        (request.agent, request.options) = (name.to_string(), options.iter().cloned().collect());
        // A reader may plan, but may not run agents.
        match self.ask(AGENT_VALIDATE, &request, &["NOT_AUTHORIZED", "COMMAND_UNKNOWN"]) {
            Ok(Some(Ok(()))) => Validation::Valid,
            Ok(Some(Err(output))) => Validation::Invalid(output),
            Ok(None) => Validation::Unknown,
            Err(error) => {
                eprintln!("Warning: the agents have not checked their parameters: {}", error.message);
                self.can_validate.set(false);
                Validation::Unknown
            }
        }
    }
}
