//! The operations of a resource, of which a cluster file leaves out the agent's defaults.

use super::model::Operation;
use super::value::{Flag, Text};
use crate::dto::nvset::{Nvpair, Nvset};
use crate::dto::resources::{Agent, Op, Primitive};
use crate::plan::resources::{CHECK_LEVEL, same_operation};
use crate::plan::sections::given;
use crate::resource::operations::{self, default_interval};
use crate::values;
use crate::work::{Env, Work};
use rhapsody_agents_catalog::AgentName;
use rhapsody_cib::Cib;
use std::collections::HashMap;
use std::rc::Rc;

/// The settings that creating a resource adds implicitly.
pub struct Implied {
    /// False if this machine does not have the agent.
    pub is_known: bool,
    pub operations: Vec<Op>,
    pub provides_unfencing: bool,
}

/// A cache of the implied settings of each agent.
pub struct Agents<'a> {
    env: &'a Env<'a>,
    known: HashMap<String, Rc<Implied>>,
}

impl<'a> Agents<'a> {
    pub fn new(env: &'a Env<'a>) -> Self {
        Agents { env, known: HashMap::new() }
    }

    pub fn implied(&mut self, agent: &Agent) -> Rc<Implied> {
        let read = || {
            let name = AgentName::new(&agent.standard, agent.provider.as_deref(), &agent.kind);
            let metadata = self.env.agents.metadata(&name).ok();
            let scratch = &mut Work::new(Cib::empty(), self.env);
            let defaults = operations::complete(scratch, Vec::new(), metadata.as_deref(), true);
            let op = |options: operations::OperationOptions| Op {
                name: options["name"].clone(),
                interval: options["interval"].clone(),
                timeout: options.get("timeout").cloned(),
                start_delay: options.get("start-delay").cloned(),
                role: options.get("role").map(|role| current_role(role)),
                instance_attributes: check_level(options.get(CHECK_LEVEL).cloned()),
                ..Op::default()
            };
            Rc::new(Implied {
                is_known: metadata.is_some(),
                operations: defaults.into_iter().map(op).collect(),
                provides_unfencing: name.is_stonith()
                    && metadata.is_some_and(|metadata| metadata.provides_unfencing()),
            })
        };
        self.known.entry(agent.to_string()).or_insert_with(read).clone()
    }
}

fn current_role(role: &str) -> String {
    values::role(role).unwrap_or(role).to_owned()
}

fn check_level(level: Option<String>) -> Vec<Nvset> {
    let pair = level.map(|value| Nvpair { name: CHECK_LEVEL.to_owned(), value, ..Nvpair::default() });
    pair.into_iter().map(|pair| Nvset { nvpairs: vec![pair], ..Nvset::default() }).collect()
}

/// The `listed` operations, and the `defaults` of the other actions.
pub fn complete(listed: &[Operation], defaults: &[Op]) -> Vec<Op> {
    let text = |text: &Option<Text>| text.clone().map(|text| text.0);
    let op = |operation: &Operation| Op {
        id: operation.id.clone().unwrap_or_default(),
        name: operation.name.clone(),
        interval: text(&operation.interval).unwrap_or_else(|| default_interval(&operation.name)),
        description: operation.description.clone(),
        start_delay: text(&operation.start_delay),
        interval_origin: text(&operation.interval_origin),
        timeout: text(&operation.timeout),
        enabled: operation.enabled.map(|flag| flag.0),
        record_pending: operation.record_pending.map(|flag| flag.0),
        role: operation.role.as_deref().map(current_role),
        on_fail: operation.on_fail.clone(),
        meta_attributes: Vec::new(),
        instance_attributes: check_level(text(&operation.check_level)),
    };
    let others =
        defaults.iter().filter(|default| !listed.iter().any(|operation| operation.name == default.name));
    listed.iter().map(op).chain(others.cloned()).collect()
}

/// The operations to list, and whether the other actions have their defaults.
pub fn listed(primitive: &Primitive, implied: &Implied) -> (Vec<Operation>, bool) {
    let (configured, defaults) = (&primitive.operations, &implied.operations);
    let has_defaults = implied.is_known
        && defaults.iter().all(|default| configured.iter().any(|op| op.name == default.name));
    let covers = |superset: &[Op], subset: &[Op], name: &str| {
        subset
            .iter()
            .filter(|op| op.name == name)
            .all(|op| superset.iter().any(|candidate| same_operation(op, candidate)))
    };
    // An id that does not have the generated form `RESOURCE-ACTION-...` was chosen by the user.
    let chosen_id =
        |op: &Op| given(&op.id).filter(|id| !id.starts_with(&format!("{}-{}-", primitive.id, op.name)));
    let is_default = |name: &str| {
        let has_chosen_id = configured.iter().any(|op| op.name == name && chosen_id(op).is_some());
        has_defaults
            && !has_chosen_id
            && covers(configured, defaults, name)
            && covers(defaults, configured, name)
    };
    let operation = |op: &Op| Operation {
        name: op.name.clone(),
        interval: Some(Text(op.interval.clone())).filter(|_| op.name == "monitor" || op.interval != "0s"),
        timeout: op.timeout.clone().map(Text),
        role: op.role.clone(),
        on_fail: op.on_fail.clone(),
        start_delay: op.start_delay.clone().map(Text),
        interval_origin: op.interval_origin.clone().map(Text),
        enabled: op.enabled.map(Flag),
        record_pending: op.record_pending.map(Flag),
        check_level: op
            .instance_attributes
            .iter()
            .find_map(|set| set.get(CHECK_LEVEL))
            .map(|level| Text(level.to_owned())),
        description: op.description.clone(),
        id: chosen_id(op),
    };
    let mut listed: Vec<&Op> = configured.iter().filter(|op| !is_default(&op.name)).collect();
    listed.sort_by_key(|op| (&op.name, values::interval_ms(&op.interval)));
    (listed.into_iter().map(operation).collect(), has_defaults)
}
