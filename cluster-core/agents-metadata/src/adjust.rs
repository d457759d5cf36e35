//! Adjusts an agent's metadata to the way in which the cluster calls agents of its kind.

use crate::{Metadata, Named, Parameter};

/// The old and the new name of the parameter that names a fence agent's target.
const TARGET_PARAMETERS: [&str; 2] = ["port", "plug"];

impl Metadata {
    pub(crate) fn adjust_for(&mut self, agent: &impl Named) {
        match (agent.standard(), agent.provider()) {
            ("stonith", _) => self.adjust_for_fencing(),
            ("ocf", Some("heartbeat" | "pacemaker")) => self.add_tracing_parameters(),
            ("ocf", _) => {}
            // The other standards are system services, to which the cluster passes no options.
            _ => self.parameters.clear(),
        }
    }

    /// Adds the two options that the shared shell functions of the heartbeat and pacemaker agents implement.
    fn add_tracing_parameters(&mut self) {
        self.add_if_missing(Parameter {
            name: "trace_ra".to_owned(),
            shortdesc: Some("Set to 1 to trace the agent's commands (much output)".to_owned()),
            kind: "integer".to_owned(),
            default: Some("0".to_owned()),
            advanced: true,
            ..Parameter::default()
        });
        self.add_if_missing(Parameter {
            name: "trace_file".to_owned(),
            shortdesc: Some("File for the trace; the agent has a default".to_owned()),
            kind: "string".to_owned(),
            advanced: true,
            ..Parameter::default()
        });
    }

    fn add_if_missing(&mut self, parameter: Parameter) {
        if self.parameter(&parameter.name).is_none() {
            self.parameters.push(parameter);
        }
    }

    /// The cluster passes `action` and the target's name itself, so they are not required. No parameter of a fence
    /// agent has to be unique.
    fn adjust_for_fencing(&mut self) {
        self.make_target_parameters_optional();
        for parameter in &mut self.parameters {
            if parameter.name == "action" {
                parameter.required = false;
                parameter.advanced = true;
                parameter.deprecated = true;
                parameter.deprecated_by = vec!["pcmk_off_action".to_owned(), "pcmk_reboot_action".to_owned()];
            }
            parameter.unique_group = None;
        }
    }

    /// Makes the [`TARGET_PARAMETERS`] optional, and also their replacements, directly or through a chain.
    fn make_target_parameters_optional(&mut self) {
        let mut pending = Vec::from(TARGET_PARAMETERS.map(str::to_owned));
        // Faulty metadata may have a cycle of replacements.
        let mut visited = Vec::new();
        while let Some(name) = pending.pop() {
            if visited.contains(&name) {
                continue;
            }
            if let Some(parameter) = self.parameters.iter_mut().find(|parameter| parameter.name == name) {
                parameter.required = false;
                pending.extend_from_slice(&parameter.deprecated_by);
            }
            visited.push(name);
        }
    }
}
