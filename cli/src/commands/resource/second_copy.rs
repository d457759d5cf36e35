//! Refuses a manual start or promotion of a resource that already has that role on other nodes.

use crate::Done;
use crate::commands::status::model::now;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_cib::{Cib, nvpair, ties};
use rhapsody_host::Paths;
use rhapsody_requests::state::CibOf;
use rhapsody_requests::{self as requests, Call, Nothing};
use rhapsody_status::Status;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;

/// The exit code of a refusal. It is crm_resource's for an unsafe action, and no agent has it.
pub const UNSAFE: u8 = 107;

/// A file's status may be outdated, so it gives only a warning.
pub fn check(context: &mut Context, id: &str, action: &str) -> Done {
    if !matches!(action, "start" | "promote") {
        return Ok(());
    }
    let (found, is_live) = match context.cib()? {
        Some(cib) => (harm(cib, id, action, &Paths::from_env().host_name()), false),
        None => match live_state(context) {
            Some((cib, here)) => (harm(&cib, id, action, &here), true),
            None => {
                eprintln!("Warning: the status cannot be read, so '{id}' may be active on another node");
                return Ok(());
            }
        },
    };
    match found {
        Some(harm) if is_live && !context.options.force() => {
            let remedy = match action {
                "start" => format!("First run 'rhapsody resource disable {id} --wait'"),
                _ => "Change the primary with 'rhapsody resource move CLONE NODE --promoted'".to_owned(),
            };
            eprintln!("Error: {harm}. {remedy}, or use --force to override");
            return Err(Failure::Code(UNSAFE));
        }
        Some(harm) => eprintln!("Warning: {harm}"),
        None => {}
    }
    Ok(())
}

/// The cluster's CIB, and the name of this node.
fn live_state(context: &mut Context) -> Option<(Cib, String)> {
    let cib = Cib::parse(&ask(context, requests::CLUSTER_CIB, &CibOf::default())?).ok()?;
    Some((cib, ask(context, requests::CORE_MEMBERS, &Nothing {})?.local))
}

fn ask<R: Serialize, T: DeserializeOwned>(context: &mut Context, call: Call<R, T>, request: &R) -> Option<T> {
    let response = context.run_raw(call, request).ok().filter(|response| response.succeeded)?;
    call.answer(response.result).ok()
}

/// Describes the harm if the action on `here` would give the primitive more copies than its configuration allows.
fn harm(cib: &Cib, id: &str, action: &str, here: &str) -> Option<String> {
    let is_promotion = action == "promote";
    let status = Status::new(cib, now());
    let instances = status.resources.iter().flat_map(|entry| entry.primitives());
    let nodes: BTreeSet<&str> = instances
        .filter(|it| it.id == id || it.id.rsplit_once(':').is_some_and(|(base, _)| base == id))
        .filter(|it| match is_promotion {
            true => it.role == "Promoted" || it.pending == Some("Promoting"),
            false => it.active || it.pending == Some("Starting"),
        })
        .flat_map(|it| it.nodes.iter().chain(it.place()))
        .map(|place| place.name.as_str())
        .collect();
    if nodes.is_empty() || nodes.contains(here) || nodes.len() < limit(cib, id, is_promotion)? {
        return None;
    }
    let nodes = Vec::from_iter(nodes).join(", ");
    Some(if is_promotion {
        format!("'{id}' is promoted on {nodes}, and a promotion here would add a primary that takes writes")
    } else {
        format!("'{id}' is active on {nodes}, and a start here would run one copy too many")
    })
}

/// On how many nodes the primitive may be active or promoted. `None` if it may be on all.
fn limit(cib: &Cib, id: &str, is_promotion: bool) -> Option<usize> {
    let is_it = |it: &_| cib.name(*it) == "primitive" && cib.attr(*it, "id") == Some(id);
    let primitive = cib.descendants(cib.resources()?).find(is_it)?;
    let Some(clone) = ties::lineage(cib, primitive).find(|it| matches!(cib.name(*it), "clone" | "master"))
    else {
        return Some(1);
    };
    let defaults = cib.configuration().and_then(|section| cib.child(section, "rsc_defaults"));
    let number = |name: &str| -> Option<usize> {
        let mut owners = std::iter::once(clone).chain(defaults);
        owners.find_map(|it| nvpair::value(cib, it, "meta_attributes", name))?.parse().ok()
    };
    if is_promotion {
        number("promoted-max").or(number("master-max")).or(Some(1))
    } else {
        number("clone-max")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A cluster of n1 and n2, in which `operation` was the last one of `db` on n1.
    fn cluster(clone_meta: Option<&str>, operation: &str) -> Cib {
        let mut resource = "<primitive id='db' class='ocf' provider='pacemaker' type='Stateful'/>".to_owned();
        if let Some(pairs) = clone_meta {
            let pair = |(name, value)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
            let meta: String = pairs.split(' ').filter_map(|it| it.split_once('=')).map(pair).collect();
            resource =
                format!("<clone id='c'><meta_attributes id='m'>{meta}</meta_attributes>{resource}</clone>");
        }
        let online = "in_ccm='true' crmd='online' join='member' expected='member'";
        Cib::parse(&format!(
            "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config/>\
             <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>{resource}</resources>\
             <constraints/></configuration><status><node_state id='2' uname='n2' {online}/>\
             <node_state id='1' uname='n1' {online}><lrm id='1'><lrm_resources>\
             <lrm_resource id='db' class='ocf' provider='pacemaker' type='Stateful'>\
             <lrm_rsc_op id='db_last_0' operation_key='db_{operation}_0' operation='{operation}' call-id='3' \
             rc-code='0' op-status='0' interval='0' transition-key='1:1:0:a' transition-magic='0:0;1:1:0:a'/>\
             </lrm_resource></lrm_resources></lrm></node_state></status></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn only_a_copy_too_many_is_a_harm() {
        for (meta, last, action, here, is_harm) in [
            (None, "start", "start", "n2", true),
            (None, "start", "start", "n1", false),
            (None, "stop", "start", "n2", false),
            (Some(""), "start", "start", "n2", false),
            (Some("clone-max=1"), "start", "start", "n2", true),
            (Some("promotable=true"), "promote", "start", "n2", false),
            (Some("promotable=true"), "promote", "promote", "n2", true),
            (Some("promotable=true"), "promote", "promote", "n1", false),
            (Some("promotable=true"), "start", "promote", "n2", false),
            (Some("promotable=true promoted-max=2"), "promote", "promote", "n2", false),
        ] {
            let found = harm(&cluster(meta, last), "db", action, here);
            assert_eq!(found.is_some(), is_harm, "{meta:?} {last} {action} {here}: {found:?}");
        }
    }
}
