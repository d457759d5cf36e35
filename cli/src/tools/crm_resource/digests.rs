//! `crm_resource --digests`: prints the hashes by which the cluster detects changes of a resource's parameters.

use super::{Call, ancestors, find_resource};
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::now;
use crate::tools::xml::add;
use rhapsody_cib::digest::{in_op_digest, op_digest};
use rhapsody_cib::{Cib, Element, RuleContext, Values, nvpair};

/// The private parameters to assume if the resource has no operation history.
const DEFAULT_PRIVATE_PARAMETERS: &str = "passwd password user";
/// The attribute of a history entry that lists the private parameters.
const PRIVATE_LIST: &str = "op-secure-params";
/// The attribute of a history entry that lists the parameters whose change needs a restart.
const RESTART_LIST: &str = "op-force-restart";

/// The parameters that one digest covers.
struct Digest<'a> {
    label: &'static str,
    parameters: Vec<(&'a str, &'a str)>,
}

impl Digest<'_> {
    fn hash(&self) -> String {
        op_digest(self.parameters.iter().copied())
    }
}

/// Prints the digests. `NAME=VALUE` arguments override the configured parameters. Without a numeric
/// `CRM_meta_interval` among them, the digests are those of an operation that does not recur.
pub(super) fn show(call: &Call, cib: &Cib) -> Outcome {
    let id = call.resource()?;
    let node = call.node().ok_or_else(|| Problem::usage("--digests needs a node: -N/--node"))?;
    let mut params = parameters(cib, id, node)?;
    let overrides = call.args.rest.iter().filter_map(|word| word.split_once('='));
    params.extend(overrides.map(|(name, value)| (name.into(), value.into())));
    let interval_ms: u64 = params.get("CRM_meta_interval").and_then(|ms| ms.parse().ok()).unwrap_or(0);
    let digests = digests(cib, entry_with_parameter_lists(cib, id, node), &params, interval_ms);

    if !call.is_xml() {
        for digest in &digests {
            say!("{} ({} parameters)", digest.hash(), digest.label);
        }
        return Ok(Exit::Ok);
    }
    call.print_xml(|doc, root| {
        let interval = format!("{interval_ms}ms");
        let attributes =
            [("resource", id), ("node", node), ("task", "start"), ("interval", interval.as_str())];
        let list = add(doc, root, "digests", &attributes);
        for digest in &digests {
            let kind = digest.label.replace('-', "");
            let element = add(doc, list, "digest", &[("type", &kind), ("hash", &digest.hash())]);
            add(doc, element, "parameters", &digest.parameters);
        }
    })
}

/// Returns the digests of all parameters, of those that are not private, and, if `history_entry` lists them, of those
/// that cannot be reloaded.
fn digests<'a>(
    cib: &Cib,
    history_entry: Option<Element>,
    params: &'a Values,
    interval_ms: u64,
) -> Vec<Digest<'a>> {
    let digest = |label: &'static str, covers: &dyn Fn(&str) -> bool| {
        let parameters = params
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
            .filter(|(name, _)| in_op_digest(name, interval_ms > 0) && covers(name))
            .collect();
        Digest { label, parameters }
    };
    let private = match history_entry {
        Some(entry) => cib.attr(entry, PRIVATE_LIST).unwrap_or_default(),
        None => DEFAULT_PRIVATE_PARAMETERS,
    };
    let is_public = |name: &str| {
        !is_listed(private, name) && !name.starts_with("CRM_meta_") && !name.starts_with("pcmk_")
    };
    let mut digests = vec![digest("all", &|_| true), digest("non-private", &is_public)];
    if let Some(list) = history_entry.and_then(|entry| cib.attr(entry, RESTART_LIST)) {
        digests.push(digest("non-reloadable", &|name| is_listed(list, name)));
    }
    digests
}

fn is_listed(list: &str, name: &str) -> bool {
    list.split_whitespace().any(|listed| listed == name)
}

/// Resolves the resource's parameters on `node`. Its own take precedence over those of its template and its parents.
fn parameters(cib: &Cib, id: &str, node: &str) -> Result<Values, Problem> {
    let primitive = find_resource(cib, id).filter(|e| cib.name(*e) == "primitive");
    let primitive = primitive.ok_or_else(|| {
        Problem::new(Exit::Unimplemented, format!("'{id}' is not a primitive, and has no digests"))
    })?;
    let cluster = rhapsody_scheduler::unpack(cib, now());
    let observed_node = cluster.config.node(node).map(|index| &cluster.observed[index]);
    let observed_node =
        observed_node.ok_or_else(|| Problem::new(Exit::NoSuch, format!("Node '{node}' not found")))?;
    let context = RuleContext { node: Some(&observed_node.attributes), ..RuleContext::at(now()) };
    let template = cib.attr(primitive, "template").and_then(|id| find_resource(cib, id));
    let mut params = Values::default();
    for owner in [primitive].into_iter().chain(template).chain(ancestors(cib, primitive)) {
        for (name, value) in nvpair::resolve(cib, owner, "instance_attributes", &context) {
            params.entry(name).or_insert(value);
        }
    }
    Ok(params)
}

/// Returns the entry of the resource's history on `node` from which the lists of parameters are read: the last entry
/// with [`RESTART_LIST`] and [`PRIVATE_LIST`], or else the last with only the first, with only the second, or with
/// neither. Returns `None` if the resource has no history there.
fn entry_with_parameter_lists(cib: &Cib, id: &str, node: &str) -> Option<Element> {
    let state = cib.children(cib.status()?).find(|state| cib.attr(*state, "uname") == Some(node))?;
    let history =
        cib.descendants(state).find(|e| cib.name(*e) == "lrm_resource" && cib.attr(*e, "id") == Some(id))?;
    // `true` sorts after `false`, and of several equal entries `max_by_key` returns the last.
    cib.children(history).max_by_key(|op| (cib.has_attr(*op, RESTART_LIST), cib.has_attr(*op, PRIVATE_LIST)))
}
