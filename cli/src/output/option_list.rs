//! The options of constraints, operations and bundles, in the order in which both text and commands show them.

use super::{cmd, nvset_text};
use rhapsody_ops::dto::constraints::{OrderAttributes, Set};
use rhapsody_ops::dto::resources::{Bundle, Op, Port, Storage};

/// The names and values of the options that are set.
#[derive(Default)]
pub struct OptionList(Vec<(&'static str, String)>);

impl OptionList {
    pub fn new() -> Self {
        OptionList::default()
    }

    /// Adds the option if it has a value.
    pub fn with(mut self, name: &'static str, value: Option<impl ToString>) -> Self {
        self.0.extend(value.map(|value| (name, value.to_string())));
        self
    }

    /// Adds a boolean option as `1` or `0`, if it has a value.
    pub fn with_bool(self, name: &'static str, value: Option<bool>) -> Self {
        self.with(name, value.map(u8::from))
    }

    pub fn with_all(mut self, other: OptionList) -> Self {
        self.0.extend(other.0);
        self
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Formats the options on one line of text.
    pub fn to_text(&self) -> String {
        self.join(nvset_text::pair)
    }

    /// Formats the options as the arguments of a command, quoted for a shell.
    pub fn to_arguments(&self) -> String {
        self.join(cmd::pair)
    }

    fn join(&self, format_pair: fn(&str, &str) -> String) -> String {
        self.0.iter().map(|(name, value)| format_pair(name, value)).collect::<Vec<_>>().join(" ")
    }
}

/// The options of an order constraint, without its id.
pub fn order(attributes: &OrderAttributes) -> OptionList {
    OptionList::new()
        .with_bool("symmetrical", attributes.symmetrical)
        .with_bool("require-all", attributes.require_all)
        .with("score", attributes.score.as_ref())
        .with("kind", attributes.kind.as_ref())
}

pub fn resource_set(set: &Set) -> OptionList {
    OptionList::new()
        .with_bool("sequential", set.sequential)
        .with_bool("require-all", set.require_all)
        .with("ordering", set.ordering.as_ref())
        .with("action", set.action.as_ref())
        .with("role", set.role.as_ref())
        .with("score", set.score.as_ref())
        .with("kind", set.kind.as_ref())
}

/// The options of an operation, without its id, interval and description.
pub fn operation(op: &Op) -> OptionList {
    let check_level = op.instance_attributes.iter().find_map(|block| block.get("OCF_CHECK_LEVEL"));
    OptionList::new()
        .with("start-delay", op.start_delay.as_ref())
        .with("interval-origin", op.interval_origin.as_ref())
        .with("timeout", op.timeout.as_ref())
        .with_bool("enabled", op.enabled)
        .with_bool("record-pending", op.record_pending)
        .with("role", op.role.as_ref())
        .with("on-fail", op.on_fail.as_ref())
        .with("OCF_CHECK_LEVEL", check_level)
}

pub fn container(bundle: &Bundle) -> OptionList {
    let Some(container) = &bundle.container_options else { return OptionList::new() };
    OptionList::new()
        .with("image", Some(&container.image))
        .with("replicas", container.replicas)
        .with("replicas-per-host", container.replicas_per_host)
        .with("promoted-max", container.promoted_max)
        .with("run-command", container.run_command.as_ref())
        .with("network", container.network.as_ref())
        .with("options", container.options.as_ref())
}

pub fn network(bundle: &Bundle) -> OptionList {
    let Some(network) = &bundle.network else { return OptionList::new() };
    OptionList::new()
        .with("ip-range-start", network.ip_range_start.as_ref())
        .with("control-port", network.control_port)
        .with("host-interface", network.host_interface.as_ref())
        .with("host-netmask", network.host_netmask)
        .with_bool("add-host", network.add_host)
}

pub fn port_mapping(mapping: &Port) -> OptionList {
    OptionList::new()
        .with("port", mapping.port)
        .with("internal-port", mapping.internal_port)
        .with("range", mapping.range.as_ref())
}

pub fn storage_mapping(mapping: &Storage) -> OptionList {
    OptionList::new()
        .with("source-dir", mapping.source_dir.as_ref())
        .with("source-dir-root", mapping.source_dir_root.as_ref())
        .with("target-dir", Some(&mapping.target_dir))
        .with("options", mapping.options.as_ref())
}
