//! Init scripts and systemd units as resources.

use super::{AgentLocations, ExitConvention, Plan};
use crate::systemd::unit::KILL_VARIABLE;
use rhapsody_agents_run::exec::Command;
use rhapsody_agents_run::installed::{init_script, service_script};
use rhapsody_node::Operation;

/// Plans an operation on an `lsb` resource, whose agent is an init script.
pub fn lsb(locations: &AgentLocations, operation: &Operation) -> (Plan, ExitConvention) {
    let name = &operation.resource.agent;
    let (action, convention) = match operation.task.as_str() {
        "monitor" => ("status", ExitConvention::LsbStatus),
        "start" => ("start", ExitConvention::Lsb),
        "stop" => ("stop", ExitConvention::Lsb),
        other => return (unknown_action("an init script", other), ExitConvention::Lsb),
    };
    let Some(script) = init_script(&locations.init_d, name).filter(|script| script.exists()) else {
        let path = locations.init_d.join(name);
        let reason = format!("init script {} is not installed on this node", path.display());
        return (Plan::not_installed(reason), convention);
    };
    (Plan::run(command(locations, operation, &script.to_string_lossy(), &[action])), convention)
}

/// Plans an operation on a `systemd` resource. The agent is `rhapsody-core unit`; see [`crate::systemd::unit`].
pub fn systemd(locations: &AgentLocations, operation: &Operation) -> (Plan, ExitConvention) {
    let name = &operation.resource.agent;
    let action = operation.task.as_str();
    if !matches!(action, "monitor" | "start" | "stop" | "reload") {
        return (unknown_action("a systemd unit", action), ExitConvention::Ocf);
    }
    if !locations.systemd_runs {
        let reason = format!("systemd does not run on this node, so there is no systemd:{name}");
        return (Plan::not_installed(reason), ExitConvention::Ocf);
    }
    let action = if action == "monitor" && operation.interval_ms == 0 { "probe" } else { action };
    let timeout_ms = operation.timeout_ms.to_string();
    let program = locations.core_program.to_string_lossy();
    let args = ["unit", action, name.as_str(), timeout_ms.as_str()];
    let mut command = command(locations, operation, &program, &args);
    command.env.extend(operation.params.get(KILL_VARIABLE).map(|it| (KILL_VARIABLE.to_owned(), it.clone())));
    (Plan::run(command), ExitConvention::Ocf)
}

/// Plans an operation on a `service` resource: the init script if there is one, else the unit. See [`service_script`].
pub fn service(locations: &AgentLocations, operation: &Operation) -> (Plan, ExitConvention) {
    if locations.systemd_runs && service_script(&locations.init_d, &operation.resource.agent).is_none() {
        systemd(locations, operation)
    } else {
        lsb(locations, operation)
    }
}

fn unknown_action(subject: &str, action: &str) -> Plan {
    Plan::unimplemented(format!("{subject} has no action '{action}'"))
}

fn command(locations: &AgentLocations, operation: &Operation, program: &str, args: &[&str]) -> Command {
    let mut command = Command::new(program);
    locations.surroundings.give(&mut command);
    // Without this, an init script that finds systemd redirects the action to it instead of performing it.
    command.env.insert("SYSTEMCTL_SKIP_REDIRECT".to_owned(), "1".to_owned());
    command.args = args.iter().map(|&arg| arg.to_owned()).collect();
    command.timeout_ms = operation.timeout_ms;
    command
}

#[cfg(test)]
mod tests {
    use super::super::ocf::tests::operation;
    use super::*;
    use crate::agent::rc;
    use rhapsody_host::Paths;
    use std::path::Path;

    fn with_systemd(init_d: &Path) -> AgentLocations {
        AgentLocations {
            systemd_runs: true,
            init_d: init_d.to_owned(),
            ..AgentLocations::find(&Paths::below(init_d))
        }
    }

    fn without_systemd(init_d: &Path) -> AgentLocations {
        AgentLocations { systemd_runs: false, ..with_systemd(init_d) }
    }

    fn monitor_of_service(locations: &AgentLocations, name: &str) -> (Command, ExitConvention) {
        let (plan, convention) = service(locations, &operation("service", None, name, "monitor"));
        let Plan::Run(command) = plan else { panic!("{plan:?}") };
        (*command, convention)
    }

    #[test]
    fn a_unit_is_not_installed_without_systemd() {
        let temp = tempfile::tempdir().unwrap();
        let (plan, _) = systemd(&without_systemd(temp.path()), &operation("systemd", None, "httpd", "start"));
        let Plan::Immediate { rc: rc::INSTALLED, reason, .. } = &plan else { panic!("{plan:?}") };
        assert!(reason.contains("systemd:httpd"), "{reason}");
    }

    #[test]
    fn a_service_without_an_init_script_is_its_unit() {
        let temp = tempfile::tempdir().unwrap();
        let (command, convention) = monitor_of_service(&with_systemd(temp.path()), "httpd");
        assert_eq!(command.args, ["unit", "monitor", "httpd", "20000"]);
        assert_eq!(convention, ExitConvention::Ocf);
    }

    #[test]
    fn a_service_with_an_init_script_is_that_script() {
        let temp = tempfile::tempdir().unwrap();
        let init_d = temp.path();
        let script = init_d.join("httpd");
        rhapsody_host::files::write_volatile(&script, b"", 0o755).unwrap();
        for (locations, name) in [
            (without_systemd(init_d), "httpd"),
            (with_systemd(init_d), "httpd"),
            (with_systemd(init_d), script.to_str().unwrap()),
        ] {
            let (command, convention) = monitor_of_service(&locations, name);
            assert_eq!(command.program, script);
            assert_eq!(command.args, ["status"]);
            assert_eq!(convention, ExitConvention::LsbStatus);
        }
    }

    #[test]
    fn an_init_script_cannot_promote() {
        let temp = tempfile::tempdir().unwrap();
        rhapsody_host::files::write_volatile(&temp.path().join("httpd"), b"", 0o755).unwrap();
        let (plan, _) = lsb(&without_systemd(temp.path()), &operation("lsb", None, "httpd", "promote"));
        assert!(matches!(plan, Plan::Immediate { rc: rc::UNIMPLEMENTED, .. }));
    }
}
