//! Operations of a resource (Pacemaker Explained, "Resource Operations").

use super::{Config, ResourceIdx, Role, Values};
use crate::{Input, Issue};
use rhapsody_cib::{RuleContext, boolean, duration, nvpair, rules, time};
use rhapsody_xml::{Document, Element};
use smol_str::{SmolStr, ToSmolStr};

/// The timeout of an operation that has none configured.
const DEFAULT_TIMEOUT_MS: u64 = 20_000;

/// An action of a resource agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Task {
    Start,
    Stop,
    Monitor,
    Promote,
    Demote,
    MigrateTo,
    MigrateFrom,
    Reload,
    Notify,
    /// An action without special meaning to the scheduler. Its name is in the XML element.
    Other,
}

impl Task {
    pub fn parse(name: &str) -> Task {
        match name {
            "start" => Task::Start,
            "stop" => Task::Stop,
            "monitor" => Task::Monitor,
            "promote" => Task::Promote,
            "demote" => Task::Demote,
            "migrate_to" => Task::MigrateTo,
            "migrate_from" => Task::MigrateFrom,
            "reload" | "reload-agent" => Task::Reload,
            "notify" => Task::Notify,
            _ => Task::Other,
        }
    }
}

/// One `<op>`.
#[derive(Debug, Clone)]
pub struct Operation {
    /// `None` for an operation of an implicit resource.
    pub element: Option<Element>,
    pub name: SmolStr,
    pub interval_ms: u64,
    pub role: Option<Role>,
    pub enabled: bool,
    /// Set only for an implicit resource. Use [`super::Config::operation_meta`] to get the effective timeout.
    pub implicit_timeout_ms: Option<u64>,
}

/// The response to a failure, from the mildest to the most severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum OnFail {
    Ignore,
    Demote,
    Restart,
    /// Recover the container that the resource is in.
    RestartContainer,
    /// For a remote connection: fence its node if possible, and reconnect.
    Reconnect,
    /// Recover it on another node.
    Ban,
    Block,
    Stop,
    Standby,
    Fence,
}

impl OnFail {
    fn parse(text: &str) -> Option<OnFail> {
        Some(match text.to_ascii_lowercase().as_str() {
            "ignore" | "nothing" => OnFail::Ignore,
            "demote" => OnFail::Demote,
            "restart" => OnFail::Restart,
            "restart-container" => OnFail::RestartContainer,
            "migrate" => OnFail::Ban,
            "block" => OnFail::Block,
            "stop" => OnFail::Stop,
            "standby" => OnFail::Standby,
            "fence" => OnFail::Fence,
            _ => return None,
        })
    }

    /// Whether this response is valid for the operation.
    fn is_valid_for(self, task: Task, interval_ms: u64, role: Option<Role>) -> bool {
        match self {
            OnFail::Demote => {
                task == Task::Promote
                    || (task == Task::Monitor && interval_ms > 0 && role == Some(Role::Promoted))
            }
            // Both responses need the stop that has just failed.
            OnFail::Standby | OnFail::Stop => task != Task::Stop,
            _ => true,
        }
    }
}

impl Operation {
    pub(super) fn implicit(name: &str, interval_ms: u64, implicit_timeout_ms: Option<u64>) -> Operation {
        Operation {
            element: None,
            name: name.into(),
            interval_ms,
            role: None,
            enabled: true,
            implicit_timeout_ms,
        }
    }

    fn is_recurring_monitor(&self) -> bool {
        self.enabled && self.name == "monitor" && self.interval_ms > 0
    }
}

/// The operations of a primitive, then those of its template that it does not replace.
pub(super) fn read(
    doc: &Document,
    primitive: Element,
    template: Option<Element>,
    fencing: bool,
    issues: &mut Vec<Issue>,
) -> Vec<Operation> {
    let mut operations_of = |owner: Element| -> Vec<Operation> {
        let blocks =
            doc.children_named(owner, "operations").filter_map(|block| rules::referenced(doc, block));
        let entries = blocks.flat_map(|block| doc.children_named(block, "op"));
        entries.filter_map(|op| read_operation(doc, op, fencing, issues)).collect()
    };
    let mut operations = operations_of(primitive);
    let mut inherited = template.map(operations_of).unwrap_or_default();
    let role = |op: &Operation| op.role.filter(|role| !matches!(role, Role::Started | Role::Unpromoted));
    inherited.retain(|op| !operations.iter().any(|own| own.name == op.name && role(own) == role(op)));
    operations.append(&mut inherited);
    operations
}

fn read_operation(
    doc: &Document,
    element: Element,
    fencing: bool,
    issues: &mut Vec<Issue>,
) -> Option<Operation> {
    let id = doc.attr(element, "id").unwrap_or_default();
    let mut warn = |problem: String| issues.push(Issue::warning(id, format!("Operation '{id}' {problem}")));
    let Some(name) = doc.attr(element, "name") else {
        warn("is ignored: it has no name".to_owned());
        return None;
    };
    let interval = doc.attr(element, "interval").unwrap_or("0");
    let interval_ms = duration::parse_ms(interval).unwrap_or(0).min(u32::MAX.into());
    let role = doc.attr(element, "role").and_then(Role::parse);
    if let Some(text) = doc.attr(element, "on-fail") {
        match OnFail::parse(text).filter(|on_fail| on_fail.is_valid_for(Task::parse(name), interval_ms, role))
        {
            None => warn(format!("has its default on-fail: '{text}' is not valid for it")),
            Some(OnFail::Fence) if !fencing => {
                warn("has on-fail=stop in place of 'fence' because fencing is disabled".to_owned());
            }
            Some(_) => {}
        }
    }
    let enabled = setting(doc, element, "enabled").and_then(boolean::parse).unwrap_or(true);
    Some(Operation {
        element: Some(element),
        name: name.into(),
        interval_ms,
        role,
        enabled,
        implicit_timeout_ms: None,
    })
}

/// An attribute of an `<op>`, which may also be written as a meta-attribute.
fn setting<'a>(doc: &'a Document, op: Element, name: &str) -> Option<&'a str> {
    doc.attr(op, name).or_else(|| nvpair::value(doc, op, "meta_attributes", name))
}

impl Config {
    /// The enabled `<op>` for a task. One named `migrate` serves both halves of a migration.
    pub fn operation(&self, rsc: ResourceIdx, name: &str, interval_ms: u64) -> Option<&Operation> {
        let operations = &self[rsc].operations;
        let find = |name: &str| {
            operations.iter().find(|op| op.enabled && op.interval_ms == interval_ms && op.name == name)
        };
        find(name).or_else(|| matches!(name, "migrate_to" | "migrate_from").then(|| find("migrate"))?)
    }

    /// The meta-attributes of an operation, whether it has an `<op>` or not. `timeout` is always there;
    /// it, `interval` and `start-delay` are in milliseconds.
    pub fn operation_meta(
        &self,
        input: &Input,
        rsc: ResourceIdx,
        name: &str,
        interval_ms: u64,
        node: Option<&Values>,
    ) -> Values {
        let doc = input.doc;
        let context = self.operation_context(input, rsc, name, interval_ms, node);
        // Rules in meta-attributes cannot depend on the node.
        let context = RuleContext { node: None, ..context };
        let defaults = input.section("op_defaults");
        let mut meta =
            defaults.map(|e| nvpair::resolve(doc, e, "meta_attributes", &context)).unwrap_or_default();

        let is_probe = name == "monitor" && interval_ms == 0;
        if is_probe && let Some(timeout) = self.timeout_of_most_frequent_monitor(doc, rsc) {
            meta.insert("timeout".into(), timeout);
        }
        // A start or stop happens even if its `<op>` is disabled, and still needs its timeout.
        let disabled = || {
            self[rsc].operations.iter().find(|op| interval_ms == 0 && op.interval_ms == 0 && op.name == name)
        };
        if let Some(op) = self.operation(rsc, name, interval_ms).or_else(disabled) {
            meta.insert("name".into(), op.name.clone());
            meta.extend(op.implicit_timeout_ms.map(|ms| ("timeout".into(), format!("{ms}ms").into())));
            if let Some(element) = op.element {
                meta.extend(nvpair::resolve(doc, element, "meta_attributes", &context));
                meta.extend(doc.attrs(element).map(|(name, value)| (name.into(), value.into())));
            }
        }
        // Starting or probing a fence device is running its monitor action.
        if self[rsc].is_fence_device() && (is_probe || name == "start") {
            let timeout = self.parameters(input, rsc, node).swap_remove("pcmk_monitor_timeout");
            meta.extend(timeout.map(|timeout| ("timeout".into(), timeout)));
        }

        meta.shift_remove("id");
        meta.shift_remove("interval");
        if interval_ms > 0 {
            meta.insert("interval".into(), interval_ms.to_smolstr());
        }
        let timeout_ms = meta.get("timeout").and_then(|text| duration::parse_ms(text)).filter(|&ms| ms > 0);
        meta.insert("timeout".into(), timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS).to_smolstr());
        if let Some(delay_ms) = start_delay_ms(input, &meta, interval_ms) {
            meta.insert("start-delay".into(), delay_ms.to_smolstr());
        }
        meta
    }

    /// The `instance_attributes` of an operation.
    pub fn operation_parameters(
        &self,
        input: &Input,
        rsc: ResourceIdx,
        name: &str,
        interval_ms: u64,
        node: Option<&Values>,
    ) -> Values {
        let element = self.operation(rsc, name, interval_ms).and_then(|op| op.element);
        let context = self.operation_context(input, rsc, name, interval_ms, node);
        element.map(|op| nvpair::resolve(input.doc, op, "instance_attributes", &context)).unwrap_or_default()
    }

    /// The response to a failure of an operation.
    pub fn on_fail(&self, input: &Input, rsc: ResourceIdx, name: &str, interval_ms: u64) -> OnFail {
        let task = Task::parse(name);
        let configured = self.configured_on_fail(input, rsc, name, interval_ms).or_else(|| {
            let monitors =
                self[rsc].operations.iter().filter(|op| task == Task::Demote && op.is_recurring_monitor());
            let promoted = monitors.filter(|op| op.role == Some(Role::Promoted));
            let responses = promoted.filter_map(|op| OnFail::parse(input.doc.attr(op.element?, "on-fail")?));
            responses.filter(|&on_fail| on_fail != OnFail::Demote).max()
        });
        let resource = &self[rsc];
        let fencing = self.settings.fencing;
        // A failed attempt to connect does not implicate the node, but a connection that broke does.
        let was_connected =
            resource.connects.is_some() && task != Task::Start && (task != Task::Monitor || interval_ms > 0);
        match configured {
            Some(OnFail::Fence) if !fencing => OnFail::Stop,
            Some(on_fail) if on_fail != OnFail::RestartContainer => on_fail,
            _ if resource.container.is_some() => OnFail::RestartContainer,
            _ if was_connected && !resource.managed => OnFail::Stop,
            _ if was_connected => OnFail::Reconnect,
            _ if task == Task::Stop && fencing => OnFail::Fence,
            _ if task == Task::Stop => OnFail::Block,
            _ => OnFail::Restart,
        }
    }

    fn configured_on_fail(
        &self,
        input: &Input,
        rsc: ResourceIdx,
        name: &str,
        interval_ms: u64,
    ) -> Option<OnFail> {
        let meta = self.operation_meta(input, rsc, name, interval_ms, None);
        let role = meta.get("role").and_then(|text| Role::parse(text));
        // A monitor that was disabled after it failed still determines the response to that failure.
        let disabled = self[rsc]
            .operations
            .iter()
            .find(|op| !op.enabled && op.name == name && op.interval_ms == interval_ms);
        let disabled_on_fail = disabled.and_then(|op| input.doc.attr(op.element?, "on-fail"));
        OnFail::parse(meta.get("on-fail").map(SmolStr::as_str).or(disabled_on_fail)?)
            .filter(|on_fail| on_fail.is_valid_for(Task::parse(name), interval_ms, role))
    }

    fn timeout_of_most_frequent_monitor(&self, doc: &Document, rsc: ResourceIdx) -> Option<SmolStr> {
        let monitors = self[rsc].operations.iter().filter(|op| op.is_recurring_monitor());
        let monitor = monitors.min_by_key(|op| op.interval_ms)?;
        match monitor.element {
            Some(element) => setting(doc, element, "timeout").map(SmolStr::new),
            None => monitor.implicit_timeout_ms.map(|ms| format!("{ms}ms").into()),
        }
    }

    fn operation_context<'a>(
        &'a self,
        input: &'a Input,
        rsc: ResourceIdx,
        name: &'a str,
        interval_ms: u64,
        node: Option<&'a Values>,
    ) -> RuleContext<'a> {
        let agent = self[rsc].agent().map(super::Agent::for_rules);
        RuleContext { node, agent, operation: Some((name, interval_ms)), ..input.rule_context() }
    }
}

/// Its `start-delay`, or the time until the next multiple of the interval after `interval-origin`.
fn start_delay_ms(input: &Input, meta: &Values, interval_ms: u64) -> Option<u64> {
    if let Some(text) = meta.get("start-delay") {
        return Some(duration::parse_ms(text).unwrap_or(0));
    }
    let interval_s = i64::try_from(interval_ms / 1000).ok().filter(|&seconds| seconds > 0)?;
    let (origin, _) = time::parse_with_offset(meta.get("interval-origin")?, input.now, input.utc_offset_s)?;
    Some(origin.saturating_sub(input.now).rem_euclid(interval_s) as u64 * 1000)
}
