//! Re-exports the metadata parser, and lets it take an `AgentName`.

use crate::AgentName;
pub use rhapsody_agents_metadata::*;

impl Named for AgentName {
    fn standard(&self) -> &str {
        &self.standard
    }

    fn provider(&self) -> Option<&str> {
        self.provider.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standard_and_provider_of_the_name_reach_the_parser() {
        let has_tracing = |name: &str| {
            let metadata = Metadata::parse(&AgentName::parse(name).unwrap(), "<resource-agent/>").unwrap();
            metadata.parameter("trace_ra").is_some()
        };
        assert!(has_tracing("ocf:heartbeat:Dummy"));
        assert!(!has_tracing("ocf:custom:Dummy"));
    }
}
