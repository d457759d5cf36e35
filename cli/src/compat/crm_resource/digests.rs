//! `crm_resource --digests`: prints the hashes by which the cluster detects changes of a resource's parameters.

use super::{Call, find};
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::now;
use crate::compat::xml::{add, print_xml_result};
use rhapsody_cib::digest::{in_op_digest, op_digest};
use rhapsody_cib::{Cib, Element, RuleContext, Values, nvpair};

/// The private parameters to assume if the resource has no operation history.
const PRIVATE: &str = "passwd password user";

pub fn show(call: &Call, cib: &Cib) -> Outcome {
    let id = call.resource()?;
    let node = call.node().ok_or_else(|| Problem::usage("--digests needs a node: -N/--node"))?;
    let mut params = parameters(cib, id, node)?;
    let given = call.args.rest.iter().filter_map(|word| word.split_once('='));
    params.extend(given.map(|(name, value)| (name.into(), value.into())));
    let interval_ms: u64 = params.get("CRM_meta_interval").and_then(|ms| ms.parse().ok()).unwrap_or(0);

    let select = |keep: &dyn Fn(&str) -> bool| -> Vec<(&str, &str)> {
        let entries = params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        entries.filter(|(name, _)| in_op_digest(name, interval_ms > 0) && keep(name)).collect()
    };
    let is_in = |list: &str, name: &str| list.split_whitespace().any(|listed| listed == name);
    let started = last_start(cib, id, node);
    let recorded = |name: &str| cib.attr(started?, name);
    let private = started.map_or(PRIVATE, |_| recorded("op-secure-params").unwrap_or_default());
    let is_public =
        |name: &str| !is_in(private, name) && !name.starts_with("CRM_meta_") && !name.starts_with("pcmk_");
    let mut kinds = vec![("all", select(&|_| true)), ("non-private", select(&is_public))];
    kinds.extend(
        recorded("op-force-restart").map(|list| ("non-reloadable", select(&|name| is_in(list, name)))),
    );

    if !call.is_xml() {
        kinds.into_iter().for_each(|(kind, params)| say!("{} ({kind} parameters)", op_digest(params)));
        return Ok(Exit::Ok);
    }
    print_xml_result("crm_resource", call.words, |doc, root| {
        let interval = format!("{interval_ms}ms");
        let entries = add(
            doc,
            root,
            "digests",
            &[("resource", id), ("node", node), ("task", "start"), ("interval", &interval)],
        );
        for (kind, params) in kinds {
            let hash = op_digest(params.iter().copied());
            let digest = add(doc, entries, "digest", &[("type", &kind.replace('-', "")), ("hash", &hash)]);
            add(doc, digest, "parameters", &params);
        }
    })
}

/// Resolves the resource's parameters on `node`. Its own take precedence over those of its template and its parents.
fn parameters(cib: &Cib, id: &str, node: &str) -> Result<Values, Problem> {
    let primitive = find(cib, id).filter(|e| cib.name(*e) == "primitive");
    let primitive = primitive.ok_or_else(|| {
        Problem::new(Exit::Unimplemented, format!("'{id}' is not a primitive, and has no digests"))
    })?;
    let cluster = rhapsody_scheduler::unpack(cib, now());
    let observed_node = cluster.config.node(node).map(|at| &cluster.observed[at]);
    let observed_node =
        observed_node.ok_or_else(|| Problem::new(Exit::NoSuch, format!("Node '{node}' not found")))?;
    let context = RuleContext { node: Some(&observed_node.attributes), ..RuleContext::at(now()) };
    let template = cib.attr(primitive, "template").and_then(|id| find(cib, id));
    let ancestors = std::iter::successors(cib.parent(primitive), |e| cib.parent(*e));
    let mut params = Values::default();
    for owner in [primitive].into_iter().chain(template).chain(ancestors) {
        for (name, value) in nvpair::resolve(cib, owner, "instance_attributes", &context) {
            params.entry(name).or_insert(value);
        }
    }
    Ok(params)
}

/// Returns the history entry that lists the private parameters, and those whose change needs a restart.
fn last_start(cib: &Cib, id: &str, node: &str) -> Option<Element> {
    let state = cib.children(cib.status()?).find(|state| cib.attr(*state, "uname") == Some(node))?;
    let history =
        cib.descendants(state).find(|e| cib.name(*e) == "lrm_resource" && cib.attr(*e, "id") == Some(id))?;
    cib.children(history)
        .max_by_key(|op| ["op-force-restart", "op-secure-params"].map(|list| cib.has_attr(*op, list)))
}
