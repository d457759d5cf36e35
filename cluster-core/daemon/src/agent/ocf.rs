//! Builds the command of an OCF agent, with the environment that Pacemaker gives it.

use super::{AgentLocations, EXIT_REASON_PREFIX, Plan, ocf_provider};
use rhapsody_node::Operation;
use std::collections::BTreeMap;

/// The time between SIGTERM and SIGKILL for an agent that has timed out.
const GRACE_MS: u64 = 5_000;

type Environment = BTreeMap<String, String>;

/// Plans an operation on an `ocf` resource.
pub fn plan(locations: &AgentLocations, operation: &Operation) -> Plan {
    let (provider, agent) = (ocf_provider(&operation.resource), &operation.resource.agent);
    let Some(program) = locations.ocf_agent(provider, agent) else {
        let reason = format!("resource agent ocf:{provider}:{agent} is not installed on this node");
        return Plan::not_installed(reason);
    };
    let mut command = program.into_command();
    command.args.push(operation.task.clone());
    command.timeout_ms = operation.timeout_ms;
    command.grace_ms = GRACE_MS;
    locations.surroundings.give(&mut command);
    add_standard_variables(&mut command.env, locations, operation);
    add_parameters(&mut command.env, operation);
    add_meta_attributes(&mut command.env, operation);
    Plan::run(command)
}

/// Adds the variables that identify the resource and the version of the OCF standard.
fn add_standard_variables(env: &mut Environment, locations: &AgentLocations, operation: &Operation) {
    let resource = &operation.resource;
    for (name, value) in [
        ("OCF_ROOT", locations.ocf_root.to_string_lossy().as_ref()),
        ("OCF_RA_VERSION_MAJOR", "1"),
        ("OCF_RA_VERSION_MINOR", "1"),
        ("OCF_EXIT_REASON_PREFIX", EXIT_REASON_PREFIX),
        ("OCF_RESOURCE_INSTANCE", &resource.id),
        ("OCF_RESOURCE_TYPE", &resource.agent),
        ("OCF_RESOURCE_PROVIDER", ocf_provider(resource)),
    ] {
        env.insert(name.to_owned(), value.to_owned());
    }
}

fn add_parameters(env: &mut Environment, operation: &Operation) {
    for (name, value) in &operation.params {
        // An environment variable cannot have such a name or value.
        if name.is_empty() || name.contains(['=', '\0']) || value.contains('\0') {
            continue;
        }
        env.insert(format!("OCF_RESKEY_{name}"), value.clone());
        // Agents read the depth of a monitor without the prefix.
        if name == "OCF_CHECK_LEVEL" {
            env.insert(name.clone(), value.clone());
        }
    }
}

/// Adds the variables that describe the operation. Except for the interval, a parameter of the same name wins.
fn add_meta_attributes(env: &mut Environment, operation: &Operation) {
    let meta_variable = |name: &str| format!("OCF_RESKEY_CRM_meta_{name}");
    // `ocf_promotion_score` of resource-agents needs this variable.
    let feature_set = || rhapsody_cib::CRM_FEATURE_SET.to_owned();
    env.entry("OCF_RESKEY_crm_feature_set".to_owned()).or_insert_with(feature_set);
    env.entry(meta_variable("on_node")).or_insert_with(|| operation.node.clone());
    env.entry(meta_variable("name")).or_insert_with(|| operation.task.clone());
    env.entry(meta_variable("timeout")).or_insert_with(|| operation.timeout_ms.to_string());
    if operation.interval_ms > 0 {
        env.insert(meta_variable("interval"), operation.interval_ms.to_string());
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;
    use crate::agent::rc;
    use rhapsody_host::Paths;
    use rhapsody_transition::ActionResource;

    pub fn operation(class: &str, provider: Option<&str>, agent: &str, task: &str) -> Operation {
        Operation {
            id: 1,
            resource: ActionResource {
                id: "vip".into(),
                long_id: Some("vip:1".into()),
                class: class.into(),
                provider: provider.map(str::to_owned),
                agent: agent.into(),
            },
            task: task.into(),
            interval_ms: 10_000,
            timeout_ms: 20_000,
            params: [
                ("ip", "10.0.0.1"),
                ("CRM_meta_notify_type", "pre"),
                ("OCF_CHECK_LEVEL", "10"),
                ("a=b", "c"),
            ]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into(),
            node: "n1".into(),
            incarnation: 1,
            view: 1,
            exec_before_ms: 0,
        }
    }

    #[test]
    fn an_agent_gets_pacemakers_environment() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let locations = AgentLocations {
            ocf_root: "/nowhere".into(),
            built_in_agents: Some("/x/rhapsody-agent".into()),
            ..AgentLocations::find(&Paths::below(root))
        };
        let Plan::Run(command) = plan(&locations, &operation("ocf", Some("heartbeat"), "IPaddr2", "monitor"))
        else {
            panic!("not found")
        };
        assert_eq!(command.args, ["ocf:rhapsody:IPaddr2", "monitor"]);
        let expected = [
            ("OCF_RESOURCE_INSTANCE", "vip"),
            ("OCF_RESOURCE_TYPE", "IPaddr2"),
            ("OCF_RESOURCE_PROVIDER", "heartbeat"),
            ("OCF_RESKEY_ip", "10.0.0.1"),
            ("OCF_RESKEY_CRM_meta_notify_type", "pre"),
            ("OCF_RESKEY_CRM_meta_interval", "10000"),
            ("OCF_RESKEY_CRM_meta_timeout", "20000"),
            ("OCF_RESKEY_CRM_meta_on_node", "n1"),
            ("OCF_CHECK_LEVEL", "10"),
            ("OCF_RA_VERSION_MAJOR", "1"),
            ("RHAPSODY_ROOT", root.to_str().unwrap()),
        ];
        for (name, value) in expected {
            assert_eq!(command.env.get(name).map(String::as_str), Some(value), "{name}");
        }
        assert!(command.env["PATH"].starts_with(locations.surroundings.tools.to_str().unwrap()));
        assert!(!command.env.keys().any(|name| name.contains('=')));
    }

    #[test]
    fn a_missing_agent_is_reported_as_not_installed() {
        let temp = tempfile::tempdir().unwrap();
        let locations = AgentLocations {
            ocf_root: "/nowhere".into(),
            ..AgentLocations::find(&Paths::below(temp.path()))
        };
        let missing = plan(&locations, &operation("ocf", Some("heartbeat"), "apache", "start"));
        let Plan::Immediate { rc: rc::INSTALLED, reason, .. } = &missing else { panic!("{missing:?}") };
        assert!(reason.contains("ocf:heartbeat:apache"), "{reason}");
    }
}
