//! Tests of how often an update runs the agent's validation, and of how it reports the results.

use crate::work::Env;
use rhapsody_agents_catalog::{AgentName, AgentUnavailable, Agents, Metadata, Validation};
use rhapsody_cib::Cib;
use std::cell::Cell;
use std::sync::Arc;

const VALID: &str = "valid";
const INVALID: &str = "invalid";

const AUTOMATIC_WARNING: &str = "AGENT_SELF_VALIDATION_AUTO_ON_WITH_WARNINGS";
const REJECTED: &str = "AGENT_SELF_VALIDATION_RESULT";
const SKIPPED: &str = "AGENT_SELF_VALIDATION_SKIPPED_UPDATED_RESOURCE_MISCONFIGURED";

/// A catalog whose agent rejects any option with the value [`INVALID`], and which counts the validations.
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
        let text = "<resource-agent name='Validating'><parameters>\
                    <parameter name='existing'><content type='string'/></parameter>\
                    <parameter name='added'><content type='string'/></parameter></parameters>\
                    <actions><action name='validate-all' timeout='20s'/></actions></resource-agent>";
        Ok(Arc::new(Metadata::parse(name, text).unwrap()))
    }

    fn validate(&self, _: &AgentName, options: &[(String, String)]) -> Validation {
        self.validations.set(self.validations.get() + 1);
        if options.iter().any(|(_, value)| value == INVALID) {
            Validation::Invalid("no".to_owned())
        } else {
            Validation::Valid
        }
    }
}

/// Whether the update has `--agent-validation`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Automatic,
    Requested,
}

struct Updated {
    done: bool,
    report_codes: Vec<String>,
    validations: u32,
}

/// Adds a parameter with the value `added` to a resource that has one with the value `existing`.
fn update(existing: &str, added: &str, mode: Mode) -> Updated {
    let mut cib = Cib::parse(&format!(
        "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9'>\
         <configuration><crm_config/><nodes/><resources>\
         <primitive id='r' class='ocf' provider='test' type='Validating'><instance_attributes id='r-ia'>\
         <nvpair id='r-existing' name='existing' value='{existing}'/></instance_attributes></primitive>\
         </resources><constraints/></configuration><status/></cib>"
    ))
    .unwrap();
    let agents = CountingAgents::default();
    let env = Env { agents: &agents, now: 0, live: false, nodes: Vec::new() };
    let is_requested = mode == Mode::Requested;
    let params = serde_json::json!({
        "resource_id": "r",
        "instance_attributes": {"added": added},
        "enable_agent_self_validation": is_requested,
    });
    let outcome = crate::run("rhapsody.resource.update", params, &mut cib, &env);
    Updated {
        done: outcome.done,
        report_codes: outcome.reports.into_iter().map(|report| report.message.code).collect(),
        validations: agents.validations.get(),
    }
}

#[test]
fn valid_options_need_one_run_or_two_on_request() {
    for (mode, validations) in [(Mode::Automatic, 1), (Mode::Requested, 2)] {
        let updated = update(VALID, VALID, mode);
        assert!(updated.done);
        assert!(updated.report_codes.is_empty(), "{:?}", updated.report_codes);
        assert_eq!(updated.validations, validations);
    }
}

#[test]
fn an_automatic_validation_only_warns_of_invalid_options() {
    let updated = update(VALID, INVALID, Mode::Automatic);
    assert!(updated.done);
    assert_eq!(updated.report_codes, [AUTOMATIC_WARNING, REJECTED]);
    assert_eq!(updated.validations, 2);
}

#[test]
fn a_requested_validation_refuses_invalid_options() {
    let updated = update(VALID, INVALID, Mode::Requested);
    assert!(!updated.done);
    assert_eq!(updated.report_codes, [REJECTED]);
    assert_eq!(updated.validations, 2);
}

#[test]
fn an_automatic_validation_ignores_options_that_were_already_invalid() {
    let updated = update(INVALID, VALID, Mode::Automatic);
    assert!(updated.done);
    assert!(updated.report_codes.is_empty(), "{:?}", updated.report_codes);
    assert_eq!(updated.validations, 2);
}

#[test]
fn a_requested_validation_is_skipped_if_the_options_were_already_invalid() {
    let updated = update(INVALID, VALID, Mode::Requested);
    assert!(updated.done);
    assert_eq!(updated.report_codes, [SKIPPED]);
    assert_eq!(updated.validations, 1);
}
