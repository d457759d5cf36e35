//! Caches agents' metadata and validation results during one command, so that a batch of many resources reads each
//! agent's metadata once and validates equal options once.

use rhapsody_agents_catalog::{AgentName, AgentUnavailable, Agents, Metadata, Validation};
use std::cell::{OnceCell, RefCell};
use std::collections::HashMap;
use std::sync::Arc;

/// The key of a validation: the agent's full name, and the options.
type AgentWithOptions = (String, Vec<(String, String)>);

/// Wraps another source of agents, and remembers its results.
pub struct CachedAgents<A> {
    agents: A,
    installed: OnceCell<Vec<AgentName>>,
    metadata: RefCell<HashMap<String, Arc<Metadata>>>,
    validations: RefCell<HashMap<AgentWithOptions, Validation>>,
}

impl<A> CachedAgents<A> {
    pub fn new(agents: A) -> Self {
        CachedAgents {
            agents,
            installed: OnceCell::new(),
            metadata: RefCell::default(),
            validations: RefCell::default(),
        }
    }
}

impl<A: Agents> Agents for CachedAgents<A> {
    fn installed(&self) -> Vec<AgentName> {
        self.installed.get_or_init(|| self.agents.installed()).clone()
    }

    fn standards(&self) -> Vec<String> {
        self.agents.standards()
    }

    /// Failures are not cached, because the user of an interactive `crm` may install the agent and try again.
    fn metadata(&self, name: &AgentName) -> Result<Arc<Metadata>, AgentUnavailable> {
        let key = name.to_string();
        if let Some(cached) = self.metadata.borrow().get(&key) {
            return Ok(cached.clone());
        }
        let metadata = self.agents.metadata(name)?;
        self.metadata.borrow_mut().insert(key, metadata.clone());
        Ok(metadata)
    }

    fn validate(&self, name: &AgentName, options: &[(String, String)]) -> Validation {
        let mut validations = self.validations.borrow_mut();
        let entry = validations.entry((name.to_string(), options.to_vec()));
        entry.or_insert_with(|| self.agents.validate(name, options)).clone()
    }
}
