//! Tests of how often an update runs the agent's validation, and of how it reports the results.

use crate::work::Env;
use rhapsody_agents_catalog::{AgentName, AgentUnavailable, Agents, Metadata, Validation};
use rhapsody_cib::Cib;
use std::cell::Cell;
use std::sync::Arc;

/// A catalog whose agent rejects any option with the value `wrong`, and which counts the validations.
#[derive(Default)]
struct CountingAgents {
    validations: Cell<u32>,
}

impl Agents for CountingAgents {
    fn installed(&self) -> Vec<AgentName> {
        Vec::new()
    }

    fn standards(&self) -> Vec<String> {
        Vec::new()
    }

    fn metadata(&self, name: &AgentName) -> Result<Arc<Metadata>, AgentUnavailable> {
        let text = "<resource-agent name='Judge'><parameters><parameter name='a'><content type='string'/></parameter>\
                    <parameter name='b'><content type='string'/></parameter></parameters>\
                    <actions><action name='validate-all' timeout='20s'/></actions></resource-agent>";
        Ok(Arc::new(Metadata::parse(name, text).unwrap()))
    }

    fn validate(&self, _: &AgentName, options: &[(String, String)]) -> Validation {
        self.validations.set(self.validations.get() + 1);
        if options.iter().any(|(_, value)| value == "wrong") {
            Validation::Invalid("no".to_owned())
        } else {
            Validation::Valid
        }
    }
}

/// Updates the parameter `b` of a resource with the given `a`. Returns whether that succeeded, the report codes, and
/// the number of validations.
fn update(a: &str, b: &str, strict: bool) -> (bool, Vec<String>, u32) {
    let mut cib = Cib::parse(&format!(
        "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9'><configuration><crm_config/>\
         <nodes/><resources><primitive id='r' class='ocf' provider='test' type='Judge'><instance_attributes id='r-ia'>\
         <nvpair id='r-a' name='a' value='{a}'/></instance_attributes></primitive></resources><constraints/>\
         </configuration><status/></cib>"
    ))
    .unwrap();
    let agents = CountingAgents::default();
    let env = Env { agents: &agents, now: 0, live: false, nodes: Vec::new() };
    let params = serde_json::json!({
        "resource_id": "r", "instance_attributes": {"b": b}, "enable_agent_self_validation": strict,
    });
    let outcome = crate::run("rhapsody.resource.update", params, &mut cib, &env);
    let codes = outcome.reports.into_iter().map(|report| report.message.code).collect();
    (outcome.done, codes, agents.validations.get())
}

#[test]
fn an_agent_that_accepts_the_new_options_runs_once() {
    assert_eq!(update("x", "y", false), (true, vec![], 1));
    assert_eq!(update("x", "y", true), (true, vec![], 2));
}

#[test]
fn options_that_the_agent_refuses_are_warned_of_or_refused() {
    let warned = ["AGENT_SELF_VALIDATION_AUTO_ON_WITH_WARNINGS", "AGENT_SELF_VALIDATION_RESULT"];
    assert_eq!(update("x", "wrong", false), (true, warned.map(str::to_owned).to_vec(), 2));
    let refused = vec!["AGENT_SELF_VALIDATION_RESULT".to_owned()];
    assert_eq!(update("x", "wrong", true), (false, refused, 2));
}

#[test]
fn already_invalid_options_do_not_block_a_change() {
    assert_eq!(update("wrong", "y", false), (true, vec![], 2));
    let skipped = "AGENT_SELF_VALIDATION_SKIPPED_UPDATED_RESOURCE_MISCONFIGURED";
    assert_eq!(update("wrong", "y", true), (true, vec![skipped.to_owned()], 1));
}
