//! Finds the parts of a CIB that a cluster file has no field for.
//!
//! The check is on the XML and lists what is known, so that anything new is refused rather than dropped.

use crate::plan::operator;
use crate::plan::resources::CHECK_LEVEL;
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

/// The elements that a file can express. Each row has space-separated lists of element names, of their attributes
/// besides `id`, and of their children.
const KNOWN: &[(&str, &str, &str)] = &[
    (
        "configuration",
        "",
        "crm_config nodes resources constraints rsc_defaults op_defaults fencing-topology tags alerts acls",
    ),
    ("crm_config", "", "cluster_property_set"),
    ("cluster_property_set meta_attributes instance_attributes utilization", "", "nvpair"),
    ("nvpair", "name value", ""),
    ("nodes", "", "node"),
    ("node", "uname type", "instance_attributes utilization"),
    ("resources", "", "primitive group clone master bundle"),
    (
        "primitive",
        "class provider type description",
        "instance_attributes meta_attributes utilization operations",
    ),
    ("operations", "", "op"),
    (
        "op",
        "name interval description start-delay interval-origin timeout enabled record-pending role on-fail",
        "instance_attributes",
    ),
    ("group", "description", "primitive meta_attributes"),
    ("clone master", "description", "primitive group meta_attributes"),
    ("bundle", "description", "docker podman network storage primitive meta_attributes"),
    (
        "docker podman",
        "image replicas replicas-per-host promoted-max masters run-command network options",
        "",
    ),
    ("network", "ip-range-start control-port host-interface host-netmask add-host", "port-mapping"),
    ("port-mapping", "port internal-port range", ""),
    ("storage", "", "storage-mapping"),
    ("storage-mapping", "source-dir source-dir-root target-dir options", ""),
    ("constraints", "", "rsc_location rsc_colocation rsc_order rsc_ticket"),
    ("rsc_location", "rsc rsc-pattern role node score resource-discovery", "rule"),
    ("rsc_colocation", "rsc with-rsc rsc-role with-rsc-role score influence node-attribute", "resource_set"),
    ("rsc_order", "first then first-action then-action kind score symmetrical require-all", "resource_set"),
    ("rsc_ticket", "rsc rsc-role ticket loss-policy", "resource_set"),
    ("resource_set", "sequential require-all action role", "resource_ref"),
    (
        "rule",
        "boolean-op score score-attribute role",
        "rule expression date_expression rsc_expression op_expression",
    ),
    ("expression", "attribute operation value type", ""),
    ("date_expression", "operation start end", "date_spec duration"),
    (
        "date_spec duration",
        "seconds minutes hours days monthdays weekdays yeardays months weeks years weekyears moon",
        "",
    ),
    ("rsc_expression", "class provider type", ""),
    ("op_expression", "name interval", ""),
    ("rsc_defaults op_defaults", "", "meta_attributes"),
    ("fencing-topology", "", "fencing-level"),
    ("fencing-level", "index devices target target-pattern target-attribute target-value", ""),
    ("tags", "", "tag"),
    ("tag", "", "obj_ref"),
    ("alerts", "", "alert"),
    ("alert", "path description", "instance_attributes meta_attributes recipient"),
    ("recipient", "value description", "instance_attributes meta_attributes"),
    ("acls", "", "acl_role acl_target acl_group"),
    ("acl_role", "description", "acl_permission"),
    ("acl_permission", "kind xpath reference", ""),
    ("acl_target acl_group", "", "role"),
];

const SETS: &str = "cluster_property_set meta_attributes instance_attributes utilization";

fn contains_word(words: &str, word: &str) -> bool {
    words.split(' ').any(|known| known == word)
}

/// Describes each part that a file cannot express, such as `template 'web' in resources`.
pub fn missing(cib: &Cib) -> Vec<String> {
    let mut parts = Vec::new();
    if let Some(configuration) = cib.child(cib.root(), "configuration") {
        collect_missing(cib, configuration, &mut parts);
    }
    parts
}

fn describe(cib: &Cib, element: Element) -> String {
    match cib.attr(element, "uname").or(cib.attr(element, "id")) {
        Some(id) => format!("{} '{id}'", cib.name(element)),
        None => cib.name(element).to_owned(),
    }
}

fn collect_missing(cib: &Cib, element: Element, parts: &mut Vec<String>) {
    let name = cib.name(element);
    let owner = cib.parent(element).map_or("", |owner| cib.name(owner));
    let (attributes, children) = match owner {
        "rsc_defaults" | "op_defaults" => ("score", "nvpair rule"),
        _ => {
            KNOWN.iter().find(|(names, ..)| contains_word(names, name)).map_or(("", ""), |row| (row.1, row.2))
        }
    };
    for (attribute, _) in
        cib.attrs(element).filter(|(key, _)| *key != "id" && !contains_word(attributes, key))
    {
        parts.push(format!("the attribute '{attribute}' of {}", describe(cib, element)));
    }
    let mut seen = Vec::new();
    for child in cib.children(element) {
        let (kind, id) = (cib.name(child), cib.attr(child, "id").unwrap_or_default());
        let is_empty_set = contains_word(SETS, kind)
            && cib.children(child).next().is_none()
            && !cib.has_attr(child, "id-ref");
        let is_state = (kind == "rsc_location" && operator::is_temporary_constraint(id))
            || (kind == "cluster_property_set" && operator::is_agents_property_set(id));
        if is_state || is_empty_set {
            continue;
        }
        let pair = cib.attr(child, "name").filter(|_| kind == "nvpair");
        let is_single = pair.is_some() || (contains_word(SETS, kind) && !name.ends_with("_defaults"));
        let key = pair.unwrap_or(kind);
        // `Some` marks a child that cannot be expressed, and holds the words that precede its name in the message.
        let prefix = match pair {
            _ if !contains_word(children, kind) => Some(""),
            _ if is_single && seen.contains(&key) => Some("the further "),
            Some(pair) if owner == "op" && pair != CHECK_LEVEL => Some(""),
            // Only `resource create` writes an empty value; to other commands it means removal.
            Some(_) if owner != "primitive" && cib.attr(child, "value").is_none_or(str::is_empty) => {
                Some("the empty ")
            }
            _ => None,
        };
        seen.extend(is_single.then_some(key));
        match prefix {
            Some(prefix) => {
                parts.push(format!("{prefix}{} in {}", describe(cib, child), describe(cib, element)))
            }
            None => collect_missing(cib, child, parts),
        }
    }
}
