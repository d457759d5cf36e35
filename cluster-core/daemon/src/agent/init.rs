//! Init scripts and systemd units as resources.

use super::{AgentLocations, ExitConvention, Plan};
use rhapsody_agents_run::exec::Command;
use rhapsody_agents_run::installed::{init_script, service_script};
use rhapsody_node::Operation;

pub fn lsb(locations: &AgentLocations, operation: &Operation) -> (Plan, ExitConvention) {
    let name = &operation.resource.agent;
    let (action, convention) = match operation.task.as_str() {
        "monitor" => ("status", ExitConvention::LsbStatus),
        "start" => ("start", ExitConvention::Lsb),
        "stop" => ("stop", ExitConvention::Lsb),
        other => return (no_action("an init script", other), ExitConvention::Lsb),
    };
    let Some(script) = init_script(&locations.init_d, name).filter(|script| script.exists()) else {
        let path = locations.init_d.join(name);
        let reason = format!("init script {} is not installed on this node", path.display());
        return (Plan::missing(reason), convention);
    };
    (
        Plan::Run(Box::new(command(locations, operation, script.to_string_lossy().as_ref(), &[action]))),
        convention,
    )
}

/// Runs `rhapsody-core unit` as the agent; see [`crate::systemd::unit`].
pub fn systemd(locations: &AgentLocations, operation: &Operation) -> (Plan, ExitConvention) {
    let name = &operation.resource.agent;
    let action = operation.task.as_str();
    if !matches!(action, "monitor" | "start" | "stop" | "reload") {
        return (no_action("a systemd unit", action), ExitConvention::Ocf);
    }
    if !locations.systemd_runs {
        let reason = format!("systemd does not run on this node, so there is no systemd:{name}");
        return (Plan::missing(reason), ExitConvention::Ocf);
    }
    let action = if action == "monitor" && operation.interval_ms == 0 { "probe" } else { action };
    let timeout_ms = operation.timeout_ms.to_string();
    let program = locations.core_program.to_string_lossy();
    (
        Plan::Run(Box::new(command(locations, operation, &program, &["unit", action, name, &timeout_ms]))),
        ExitConvention::Ocf,
    )
}

/// The init script if there is one, else the unit; see [`service_script`].
pub fn service(locations: &AgentLocations, operation: &Operation) -> (Plan, ExitConvention) {
    if locations.systemd_runs && service_script(&locations.init_d, &operation.resource.agent).is_none() {
        systemd(locations, operation)
    } else {
        lsb(locations, operation)
    }
}

fn no_action(subject: &str, action: &str) -> Plan {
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
    use rhapsody_host::Paths;

    #[test]
    fn a_service_is_its_init_script_or_else_its_unit() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let defaults = AgentLocations::find(&Paths::below(root));
        let without_systemd =
            AgentLocations { systemd_runs: false, init_d: root.to_owned(), ..defaults.clone() };
        let (plan, _) = systemd(&without_systemd, &operation("systemd", None, "httpd", "start"));
        assert!(matches!(plan, Plan::Immediate { rc: 5, reason, .. } if reason.contains("systemd:httpd")));
        let with_systemd = AgentLocations { systemd_runs: true, init_d: root.to_owned(), ..defaults };
        let (plan, convention) = service(&with_systemd, &operation("service", None, "httpd", "monitor"));
        let Plan::Run(command) = plan else { panic!("{plan:?}") };
        assert_eq!(
            (command.args.join(" "), convention),
            ("unit monitor httpd 20000".to_owned(), ExitConvention::Ocf)
        );

        let script = root.join("httpd");
        rhapsody_host::files::write_volatile(&script, b"", 0o755).unwrap();
        for (locations, name) in
            [(&without_systemd, "httpd"), (&with_systemd, "httpd"), (&with_systemd, script.to_str().unwrap())]
        {
            let (plan, convention) = service(locations, &operation("service", None, name, "monitor"));
            let Plan::Run(command) = plan else { panic!("{plan:?}") };
            assert_eq!(
                (&command.program, command.args.join(" "), convention),
                (&script, "status".to_owned(), ExitConvention::LsbStatus)
            );
        }
        let (plan, _) = lsb(&without_systemd, &operation("lsb", None, "httpd", "promote"));
        assert!(matches!(plan, Plan::Immediate { rc: 3, .. }));
    }
}
