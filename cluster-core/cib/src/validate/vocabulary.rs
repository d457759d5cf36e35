//! The elements of a CIB, with their allowed attributes and children.
//!
//! One table covers all schemas from 1.0 to 4.0. It omits `<status>`, which users do not write.

use rustc_hash::FxHashMap;
use std::sync::LazyLock;

/// One element in the table's compact notation.
struct Row {
    name: &'static str,
    /// Each attribute is its name, `!` if it is required, and optionally `:` and a type: `id`, `ref`, `bool`, `int`,
    /// `score`, `role` or `this|or|that`. Without a type, any text is valid.
    attrs: &'static str,
    /// Each child is its name, followed by `?` for at most one, `+` for at least one or `*` for any number. Without a
    /// suffix, exactly one is required.
    children: &'static str,
}

const fn element(name: &'static str, attrs: &'static str, children: &'static str) -> Row {
    Row { name, attrs, children }
}

const NVSET_ATTRS: &str = "id:id id-ref:ref score:score";
const NVSET_CHILDREN: &str = "nvpair* rule?";
const CONTAINER_ATTRS: &str =
    "image! replicas:int replicas-per-host:int masters:int promoted-max:int run-command network options";
const ATTRIBUTE_SETS: &str = "meta_attributes* instance_attributes*";

const TABLE: &[Row] = &[
    element(
        "cib",
        "validate-with admin_epoch!:int epoch!:int num_updates!:int crm_feature_set remote-tls-port:int \
         remote-clear-port:int have-quorum:bool dc-uuid cib-last-written no-quorum-panic:bool update-origin \
         update-client update-user execution-date",
        "configuration status?",
    ),
    element(
        "configuration",
        "",
        "crm_config nodes resources constraints rsc_defaults? op_defaults? fencing-topology? acls? tags? \
         alerts?",
    ),
    element("crm_config", "", "cluster_property_set*"),
    element("rsc_defaults", "", "meta_attributes*"),
    element("op_defaults", "", "meta_attributes*"),
    element("cluster_property_set", NVSET_ATTRS, NVSET_CHILDREN),
    element("meta_attributes", NVSET_ATTRS, NVSET_CHILDREN),
    element("instance_attributes", NVSET_ATTRS, NVSET_CHILDREN),
    element("utilization", NVSET_ATTRS, NVSET_CHILDREN),
    element("nvpair", "id:id id-ref:ref name value", ""),
    // nodes
    element("nodes", "", "node*"),
    element(
        "node",
        "id! uname! type:member|ping|remote|normal description score:score",
        "instance_attributes* utilization*",
    ),
    // resources
    element("resources", "", "primitive* template* group* clone* master* bundle*"),
    element(
        "primitive",
        "id!:id class type provider template:ref description",
        "meta_attributes* instance_attributes* operations? utilization*",
    ),
    element(
        "template",
        "id!:id class! type! provider description",
        "meta_attributes* instance_attributes* operations? utilization*",
    ),
    element("group", "id!:id description", "meta_attributes* instance_attributes* primitive+"),
    element("clone", "id!:id description", "meta_attributes* instance_attributes* primitive? group?"),
    element("master", "id!:id description", "meta_attributes* instance_attributes* primitive? group?"),
    element(
        "bundle",
        "id!:id description",
        "meta_attributes* instance_attributes* docker? rkt? podman? network? storage? primitive?",
    ),
    element("docker", CONTAINER_ATTRS, ""),
    element("rkt", CONTAINER_ATTRS, ""),
    element("podman", CONTAINER_ATTRS, ""),
    element(
        "network",
        "ip-range-start control-port:int host-interface host-netmask:int add-host:bool",
        "port-mapping*",
    ),
    element("port-mapping", "id!:id port:int internal-port:int range", ""),
    element("storage", "", "storage-mapping*"),
    element("storage-mapping", "id!:id source-dir source-dir-root target-dir! options", ""),
    element("operations", "id:id id-ref:ref", "op*"),
    element(
        "op",
        "id!:id name! interval! description start-delay interval-origin timeout enabled:bool \
         record-pending:bool role:role \
         on-fail:ignore|block|demote|stop|restart|standby|fence|restart-container \
         requires:nothing|quorum|fencing|unfencing",
        ATTRIBUTE_SETS,
    ),
    // constraints
    element("constraints", "", "rsc_location* rsc_colocation* rsc_order* rsc_ticket*"),
    element(
        "rsc_location",
        "id!:id rsc:ref rsc-pattern role:role node score:score resource-discovery:always|never|exclusive",
        "resource_set* rule* lifetime?",
    ),
    element(
        "rsc_colocation",
        "id!:id score:score influence rsc:ref with-rsc:ref node-attribute rsc-role:role with-rsc-role:role \
         score-attribute score-attribute-mangle rsc-instance:int with-rsc-instance:int",
        "resource_set* lifetime?",
    ),
    element(
        "rsc_order",
        "id!:id symmetrical:bool require-all:bool score:score kind:Optional|Mandatory|Serialize first:ref \
         then:ref first-action:start|promote|demote|stop then-action:start|promote|demote|stop \
         first-instance:int then-instance:int",
        "resource_set* lifetime?",
    ),
    element(
        "rsc_ticket",
        "id!:id rsc:ref rsc-role:role ticket! loss-policy:stop|demote|fence|freeze",
        "resource_set* lifetime?",
    ),
    element(
        "resource_set",
        "id:id id-ref:ref sequential:bool require-all:bool ordering:group|listed \
         action:start|promote|demote|stop role:role score:score kind:Optional|Mandatory|Serialize",
        "resource_ref*",
    ),
    element("resource_ref", "id!:ref", ""),
    element("lifetime", "", "rule+"),
    // rules
    element(
        "rule",
        "id:id id-ref:ref boolean-op:or|and role score:score score-attribute",
        "expression* date_expression* rule* rsc_expression* op_expression*",
    ),
    element(
        "expression",
        "id!:id attribute! operation!:lt|gt|lte|gte|eq|ne|defined|not_defined value \
         type:string|integer|number|version value-source:literal|param|meta",
        "",
    ),
    element(
        "date_expression",
        "id!:id operation:in_range|gt|lt|date_spec|in-range|date-spec|eq|neq start end",
        "duration? date_spec?",
    ),
    element(
        "duration",
        "id!:id years months weeks days hours minutes seconds monthdays weekdays yearsdays yeardays \
         weekyears moon",
        "",
    ),
    element(
        "date_spec",
        "id!:id years months monthdays hours minutes seconds yeardays weekyears weeks weekdays moon \
         yearsdays",
        "",
    ),
    element("rsc_expression", "id!:id class provider type", ""),
    element("op_expression", "id!:id name! interval", ""),
    // fencing levels
    element("fencing-topology", "", "fencing-level*"),
    element(
        "fencing-level",
        "id!:id target target-pattern target-attribute target-value index!:int devices!",
        "",
    ),
    // ACLs
    element("acls", "", "acl_target* acl_group* acl_role* acl_user*"),
    element("acl_target", "id! name", "role*"),
    element("acl_group", "id!:id name", "role*"),
    element("role", "id!:ref", ""),
    element("acl_role", "id!:id description", "acl_permission* read* write* deny*"),
    element(
        "acl_permission",
        "id!:id kind!:read|write|deny xpath reference:ref object-type attribute description",
        "",
    ),
    element("acl_user", "id!", "role_ref* read* write* deny*"),
    element("role_ref", "id!:ref", ""),
    element("read", "id!:id ref:ref tag attribute xpath", ""),
    element("write", "id!:id ref:ref tag attribute xpath", ""),
    element("deny", "id!:id ref:ref tag attribute xpath", ""),
    // tags
    element("tags", "", "tag*"),
    element("tag", "id!:id", "obj_ref+"),
    element("obj_ref", "id!", ""),
    // alerts
    element("alerts", "", "alert*"),
    element("alert", "id!:id path! description", "meta_attributes* instance_attributes* select? recipient*"),
    element("recipient", "id!:id value! description", ATTRIBUTE_SETS),
    element("select", "", "select_attributes? select_fencing? select_nodes? select_resources?"),
    element("select_attributes", "", "attribute*"),
    element("select_fencing", "", ""),
    element("select_nodes", "", ""),
    element("select_resources", "", ""),
    element("attribute", "id!:id name!", ""),
];

/// The allowed attributes and children of an element.
pub(super) struct ElementRule {
    pub attrs: Vec<AttrRule>,
    pub children: Vec<ChildRule>,
}

/// The table is parsed once, because validating a CIB looks up thousands of elements.
static RULES: LazyLock<FxHashMap<&str, ElementRule>> = LazyLock::new(|| {
    let read = |row: &Row| ElementRule {
        attrs: row.attrs.split_whitespace().map(parse_attr_rule).collect(),
        children: row.children.split_whitespace().map(parse_child_rule).collect(),
    };
    TABLE.iter().map(|row| (row.name, read(row))).collect()
});

pub(super) fn find(name: &str) -> Option<&'static ElementRule> {
    RULES.get(name)
}

impl ElementRule {
    pub fn attr(&self, name: &str) -> Option<&AttrRule> {
        self.attrs.iter().find(|rule| rule.name == name)
    }

    pub fn child(&self, name: &str) -> Option<&ChildRule> {
        self.children.iter().find(|rule| rule.name == name)
    }
}

/// An attribute that an element may have.
pub(super) struct AttrRule {
    pub name: &'static str,
    pub required: bool,
    pub kind: Kind,
}

/// The type of an attribute's value.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Text,
    /// Defines an id, which must be unique in the configuration.
    Id,
    /// Has the syntax of an id, and refers to one.
    Ref,
    Bool,
    Int,
    Score,
    /// The allowed words, separated by `|`.
    OneOf(&'static str),
}

fn parse_attr_rule(token: &'static str) -> AttrRule {
    let (name, kind) = token.split_once(':').unwrap_or((token, ""));
    let kind = match kind {
        "" => Kind::Text,
        "id" => Kind::Id,
        "ref" => Kind::Ref,
        "bool" => Kind::Bool,
        "int" => Kind::Int,
        "score" => Kind::Score,
        "role" => Kind::OneOf("Stopped|Started|Promoted|Unpromoted|Slave|Master"),
        words => Kind::OneOf(words),
    };
    let required = name.ends_with('!');
    AttrRule { name: name.trim_end_matches('!'), required, kind }
}

/// The allowed number of children with one name.
pub(super) struct ChildRule {
    pub name: &'static str,
    pub min: usize,
    pub max: usize,
}

fn parse_child_rule(token: &'static str) -> ChildRule {
    let name = token.trim_end_matches(['?', '*', '+']);
    let (min, max) = match &token[name.len()..] {
        "?" => (0, 1),
        "*" => (0, usize::MAX),
        "+" => (1, usize::MAX),
        _ => (1, 1),
    };
    ChildRule { name, min, max }
}
