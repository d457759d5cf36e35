//! `status nodes` and `status cluster`: print single sections of the status.

use super::model;
use crate::Done;
use crate::commands::cluster::upgrade_warnings;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::target_conf;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::hosts::PcsdStatus;
use rhapsody_status::{Status, Surroundings};

pub fn nodes(context: &mut Context, words: &[String]) -> Done {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match words.as_slice() {
        [] => {
            refuse(context, &["--corosync_conf"])?;
            let status = model::get(context)?;
            context.line(status.pcs_nodes_text().trim_end());
        }
        ["corosync"] => {
            refuse(context, &["--corosync_conf", "-f"])?;
            let text = corosync_nodes(context)?;
            context.line(text.trim_end());
        }
        ["both"] => {
            refuse(context, &["--corosync_conf", "-f"])?;
            let corosync = corosync_nodes(context)?;
            let pacemaker = model::get(context)?.pcs_nodes_text();
            context.line(format!("{corosync}{}", pacemaker.trim_end()));
        }
        ["config"] => {
            let text = configured_nodes(context)?;
            context.line(text.trim_end());
        }
        _ => return Err(usage()),
    }
    Ok(())
}

/// Fails if one of `options` was given.
fn refuse(context: &Context, options: &[&str]) -> Done {
    let given: Vec<String> =
        options.iter().filter(|name| context.options.has(name)).map(|name| format!("'{name}'")).collect();
    match given.as_slice() {
        [] => Ok(()),
        [one] => Err(Failure::Message(format!("Specified option {one} is not supported in this command"))),
        many => Err(Failure::Message(format!(
            "Specified options {} are not supported in this command",
            many.join(", ")
        ))),
    }
}

/// The nodes that corosync.conf and the CIB name.
fn configured_nodes(context: &mut Context) -> Result<String, Failure> {
    let on_files = context.options.has("-f") || context.options.has("--corosync_conf");
    let corosync: Vec<String> = match on_files {
        true => target_conf::membership(context)?.map(|membership| membership.nodes).unwrap_or_default(),
        false => members(context)?.into_iter().map(|(name, _)| name).collect(),
    };
    let status = model::get(context)?;
    let joined =
        |names: &mut dyn Iterator<Item = &str>| -> String { names.map(|name| format!(" {name}")).collect() };
    let corosync = joined(&mut corosync.iter().map(String::as_str));
    let pacemaker = joined(&mut member_names(&status));
    Ok(format!("Corosync Nodes:\n{corosync}\nPacemaker Nodes:\n{pacemaker}"))
}

fn member_names(status: &Status) -> impl Iterator<Item = &str> {
    status.nodes.iter().filter(|n| !n.is_remote()).map(|n| n.name.as_str())
}

/// Returns the name of each configured member, and whether it is online.
fn members(context: &mut Context) -> Result<Vec<(String, bool)>, Failure> {
    let response = context.run(rest::CORE_MEMBERS, &Nothing {})?;
    Ok(response.members.into_iter().map(|member| (member.name, member.online)).collect())
}

fn corosync_nodes(context: &mut Context) -> Result<String, Failure> {
    let members = members(context)?;
    let names = |online: bool| -> String {
        let mut names: Vec<&str> = members
            .iter()
            .filter(|(_, is_online)| *is_online == online)
            .map(|(name, _)| name.as_str())
            .collect();
        names.sort_unstable();
        names.into_iter().map(|name| format!(" {name}")).collect()
    };
    Ok(format!("Corosync Nodes:\n Online:{}\n Offline:{}\n", names(true), names(false)))
}

/// Runs `status cluster` and `cluster status`.
pub fn cluster(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let live = context.options.value("-f").is_none();
    let cib = model::cib(context)?;
    let status = Status::new(&cib, model::now());
    let mut surroundings = Surroundings::default();
    if live {
        surroundings.pcsd = context.run(rest::PCSD_STATUS, &PcsdStatus::default())?.into_iter().collect();
    }
    let text = status.pcs_cluster_text(&surroundings);
    let (title, rest) = text.split_once('\n').unwrap_or((&text, ""));
    context.line(title);
    for warning in upgrade_warnings(&cib) {
        context.line(format!(" {warning}"));
    }
    context.line(rest.trim_end());
    Ok(())
}
