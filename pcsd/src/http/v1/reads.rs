//! The representations that GET returns, as functions of a [`View`].

use super::problem::Problem;
use super::view::View;
use rhapsody_agents_catalog::NoAgents;
use rhapsody_api::core::{Member, Quorum};
use rhapsody_api::messages;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::objects::items::ItemKind;
use rhapsody_ops::resource::tree;
use rhapsody_ops::{Env, configuration};
use rhapsody_status::{Entry, Failure, Node, Resource, Status};
use rhapsody_xml::Element;
use schemars::{JsonSchema, SchemaGenerator};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, HashMap};

#[derive(Serialize, JsonSchema)]
pub struct Cluster<'a> {
    name: Option<&'a str>,
    /// The node that answered.
    local_node: &'a str,
    /// The version of the configuration.
    version: &'a str,
    /// The version of Rhapsody that answered.
    rhapsody_version: &'a str,
    /// The version of the embedded core on each online node.
    node_versions: BTreeMap<&'a str, &'a str>,
    quorum: &'a Quorum,
    members: &'a [Member],
    status: &'a Status,
}

pub fn cluster(view: &View) -> Result<Value, Problem> {
    let View { version, quorum, members, status, cib, .. } = view;
    let name = cib.property("cluster-name");
    Ok(json!(Cluster {
        name,
        local_node: &members.local,
        version,
        rhapsody_version: env!("CARGO_PKG_VERSION"),
        node_versions: rhapsody_status::node_versions(cib),
        quorum,
        members: &members.members,
        status
    }))
}

pub fn config(view: &View) -> Result<Value, Problem> {
    let env = Env { agents: &NoAgents, now: view.status.summary.last_update, live: true, nodes: Vec::new() };
    Ok(json!(configuration::read(&view.cib, &env).map_err(|_| messages::internal_error())?))
}

/// Where a resource, group or clone runs.
#[derive(Serialize, JsonSchema)]
pub struct Placement<'a> {
    /// The nodes on which all of it is started and has not failed.
    pub running_on: BTreeSet<&'a str>,
    pub promoted_on: BTreeSet<&'a str>,
    /// The group, clone or bundle that contains it.
    parent: Option<String>,
    instances: Vec<&'a Resource>,
    /// Its failed operations, until they are cleaned up or expire.
    failures: Vec<&'a Failure>,
}

/// The instances and failures of each primitive.
pub struct Instances<'a> {
    view: &'a View,
    by_id: HashMap<&'a str, Vec<&'a Resource>>,
    failures: HashMap<&'a str, Vec<&'a Failure>>,
}

impl<'a> Instances<'a> {
    pub fn new(view: &'a View) -> Self {
        let mut by_id: HashMap<_, Vec<_>> = HashMap::new();
        for instance in view.status.resources.iter().flat_map(Entry::primitives) {
            by_id.entry(instance.id.split(':').next().unwrap_or_default()).or_default().push(instance);
        }
        let mut failures: HashMap<_, Vec<_>> = HashMap::new();
        for failure in &view.status.failures {
            failures.entry(failure.resource()).or_default().push(failure);
        }
        Instances { view, by_id, failures }
    }

    pub fn placement(&self, resource: Element) -> Placement<'a> {
        let nodes = |instances: &[&'a Resource], role: Option<&str>| -> BTreeSet<&'a str> {
            let serving = instances.iter().filter(|instance| {
                let is_changing =
                    matches!(instance.pending, Some("Starting" | "Stopping" | "Promoting" | "Demoting"));
                instance.active
                    && !instance.failed
                    && !is_changing
                    && role.is_none_or(|role| instance.role == role)
            });
            let places = serving.flat_map(|instance| &instance.nodes);
            places.filter(|node| node.online && !node.unclean).map(|node| node.name.as_str()).collect()
        };
        let cib = &self.view.cib;
        let ids: Vec<String> = tree::primitives_in(cib, resource)
            .into_iter()
            .map(|primitive| tree::id(cib, primitive))
            .collect();
        let members: Vec<Vec<&Resource>> =
            ids.iter().map(|id| self.by_id.get(id.as_str()).cloned().unwrap_or_default()).collect();
        let of_all = |role| {
            members.iter().map(|member| nodes(member, role)).reduce(|a, b| &a & &b).unwrap_or_default()
        };
        Placement {
            running_on: of_all(None),
            promoted_on: of_all(Some("Promoted")),
            parent: tree::parent(cib, resource).map(|parent| tree::id(cib, parent)),
            instances: members.concat(),
            failures: ids.iter().filter_map(|id| self.failures.get(id.as_str())).flatten().copied().collect(),
        }
    }

    fn object(&self, kind: Kind, id: &str, element: Element) -> Value {
        let spec = kind.spec(&self.view.cib, element);
        let status = match kind {
            Kind::Properties => return spec,
            Kind::Constraint | Kind::Property => return json!({"id": id, "spec": spec}),
            Kind::Node => json!(self.view.status.nodes.iter().find(|node| node.name == id)),
            _ => json!(self.placement(element)),
        };
        json!({"id": id, "spec": spec, "status": status})
    }
}

pub fn list(view: &View, kind: Kind) -> Value {
    let instances = Instances::new(view);
    kind.elements(&view.cib).into_iter().map(|(id, element)| instances.object(kind, id, element)).collect()
}

/// Builds the 404 problem. It names the right path if the id is that of another kind of resource.
pub fn not_found(view: &View, kind: Kind, id: &str) -> Problem {
    const PATHS: [(Kind, &str); 4] = [
        (Kind::Resource, "resources"),
        (Kind::Group, "groups"),
        (Kind::Clone, "clones"),
        (Kind::FenceDevice, "fence-devices"),
    ];
    let mut message = kind.not_found(id);
    if PATHS.iter().any(|(known, _)| *known == kind)
        && let Some((other, path)) = PATHS.iter().find(|(other, _)| other.find(&view.cib, id).is_some())
    {
        message.message =
            format!("'{id}' is a {}, not a {}; it is at /v1/{path}/{id}", other.noun(), kind.noun());
    }
    Problem::new(404, message)
}

pub fn object(view: &View, kind: Kind, id: &str) -> Result<Value, Problem> {
    let element = kind.find(&view.cib, id).ok_or_else(|| not_found(view, kind, id))?;
    Ok(Instances::new(view).object(kind, id, element))
}

pub fn items(view: &View, kind: ItemKind) -> Value {
    let item = |(id, element)| json!({"id": id, "spec": kind.spec(&view.cib, element)});
    kind.elements(&view.cib).into_iter().map(item).collect()
}

pub fn item(view: &View, kind: ItemKind, id: &str) -> Result<Value, Problem> {
    let element = kind.find(&view.cib, id).ok_or_else(|| Problem::new(404, kind.not_found(id)))?;
    Ok(json!({"id": id, "spec": kind.spec(&view.cib, element)}))
}

/// The schema of what [`item`] returns.
pub fn item_schema(generator: &mut SchemaGenerator, kind: ItemKind) -> Value {
    let fields = json!({"id": {"type": "string"}, "spec": kind.schema(generator)});
    let schema = json!({"type": "object", "properties": fields, "required": ["id", "spec"]});
    super::schema::define(generator, &format!("{kind:?}Object"), schema)
}

/// Whether a representation, or the items of a list, can change while the configuration does not.
pub fn has_status(value: &Value) -> bool {
    value.get(0).unwrap_or(value).get("status").is_some()
}

/// The schema of what [`object`] returns.
pub fn object_schema(generator: &mut SchemaGenerator, kind: Kind) -> Value {
    let mut fields = json!({"id": {"type": "string"}, "spec": kind.schema(generator)});
    match kind {
        Kind::Properties => return fields["spec"].take(),
        Kind::Constraint | Kind::Property => {}
        Kind::Node => fields["status"] = json!(generator.subschema_for::<Option<Node>>()),
        _ => fields["status"] = json!(generator.subschema_for::<Placement>()),
    }
    let required: Vec<&String> = fields.as_object().into_iter().flat_map(|fields| fields.keys()).collect();
    let schema = json!({"type": "object", "properties": fields, "required": required});
    super::schema::define(generator, &format!("{kind:?}Object"), schema)
}
