//! The text format of `config`: the cluster, its nodes, and every section that is not empty.

use crate::Done;
use crate::commands::resource::defaults;
use crate::commands::{alert, property, resource, stonith, tag};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::constraints_text::{self, Full};
use crate::output::nvset_text::indent;
use crate::target_conf;
use rhapsody_conf::{Conf, Section};
use rhapsody_ops::configuration::Configuration;
use rhapsody_ops::dto::resources::Resources;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;

/// The quorum options that users configure.
const QUORUM: &[&str] =
    &["auto_tie_breaker", "last_man_standing", "last_man_standing_window", "wait_for_all"];

pub fn run(context: &mut Context) -> Done {
    let conf = corosync(context)?;
    let mut all = super::export::get(context)?;
    if let Some(resources) = all.resources.as_mut().filter(|_| context.options.has("--show-secrets")) {
        *resources = resource::config::with_secrets(context, "text", resources)?;
    }
    let mut sections = vec![head(conf.as_ref(), &all)];
    sections.extend(cib_sections(context, all)?);
    sections.push(quorum(conf.as_ref()));
    join_sections(sections).iter().for_each(|line| context.line(rhapsody_text::printable::line(line)));
    Ok(())
}

/// Joins the non-empty sections, with an empty line between them.
pub fn join_sections(sections: Vec<Vec<String>>) -> Vec<String> {
    let sections: Vec<_> = sections.into_iter().filter(|section| !section.is_empty()).collect();
    sections.join(&String::new())
}

/// Returns the lines of each section of the CIB. A section without content has no lines.
pub fn cib_sections(context: &mut Context, all: Configuration) -> Result<Vec<Vec<String>>, Failure> {
    let all = context.for_display(all);
    let mut sections = Vec::new();
    let resources = all.resources.clone().unwrap_or_default();
    let devices = resource::config::stonith_alone(&resources);
    let (mut ours, mut fencing) = (resources.clone(), Resources::default());
    (fencing.primitives, ours.primitives) =
        ours.primitives.into_iter().partition(|found| devices.contains(&found.id));
    sections.push(titled("Resources:", resource::config::text(&ours, &resources, &[])));
    sections.push(titled("Stonith Devices:", resource::config::text(&fencing, &resources, &[])));
    sections.push(titled("Fencing Levels:", stonith::level::text(&all.fencing_levels.unwrap_or_default())));
    sections.push(constraints_text::all(&all.constraints.unwrap_or_default(), Full(true)));
    sections.push(titled("Alerts:", alert::config::lines(&all.alerts.unwrap_or_default())));
    let lines = |found: Option<_>| defaults::lines(&found.unwrap_or_default(), false);
    let mut both = titled("Resources Defaults:", lines(all.resource_defaults));
    both.extend(titled("Operations Defaults:", lines(all.operation_defaults)));
    sections.push(both);
    sections.push(context.captured(|context| property::config::run(context, &[]))?);
    let mut tags: Vec<String> =
        tag::lines(&all.tags.unwrap_or_default()).iter().map(|line| format!(" {line}")).collect();
    if !tags.is_empty() {
        tags.insert(0, "Tags:".to_owned());
    }
    sections.push(tags);
    Ok(sections)
}

fn titled(title: &str, lines: Vec<String>) -> Vec<String> {
    if lines.is_empty() {
        return lines;
    }
    std::iter::once(title.to_owned()).chain(indent(lines)).collect()
}

/// Reads the cluster's corosync.conf. When files are used, reads the `--corosync_conf` file, or else this machine's.
fn corosync(context: &mut Context) -> Result<Option<Conf>, Failure> {
    let named = context.options.value("--corosync_conf").map(str::to_owned);
    if !context.options.has("-f") && named.is_none() {
        let answer = context.run(rest::CLUSTER_GET_COROSYNC_CONF, &Nothing {})?;
        return Ok(Conf::parse(&answer).ok());
    }
    match named {
        Some(path) => target_conf::read(&path).map(Some),
        None => target_conf::of_this_host(),
    }
}

fn head(conf: Option<&Conf>, all: &Configuration) -> Vec<String> {
    let in_cib =
        all.properties.iter().flat_map(|found| &found.nvsets).find_map(|set| set.get("cluster-name"));
    let value = |section: &str, name: &str| {
        let found = conf?.root().sections(section).find_map(|found| found.get(name).map(str::to_owned));
        found.filter(|value| !value.is_empty())
    };
    let name = value("totem", "cluster_name").or_else(|| in_cib.map(str::to_owned)).unwrap_or_default();
    let mut lines = vec![format!("Cluster Name: {name}").trim_end().to_owned()];
    let node = |node: &Section| node.get("name").or(node.get("ring0_addr")).unwrap_or_default().to_owned();
    let corosync: Vec<String> = conf
        .map(|conf| {
            conf.root()
                .sections("nodelist")
                .flat_map(|list| list.sections("node").map(node).collect::<Vec<_>>())
                .collect()
        })
        .unwrap_or_default();
    let pacemaker: Vec<String> =
        all.nodes.iter().flat_map(|found| &found.nodes).map(|node| node.uname.clone()).collect();
    for (title, names) in [("Corosync Nodes:", corosync), ("Pacemaker Nodes:", pacemaker)] {
        lines.push(title.to_owned());
        if !names.is_empty() {
            lines.push(format!(" {}", names.join(" ")));
        }
    }
    lines
}

fn quorum(conf: Option<&Conf>) -> Vec<String> {
    let Some(conf) = conf else { return Vec::new() };
    let options = conf.root().sections("quorum").flat_map(|section| {
        let known = section.pairs().filter(|(name, _)| QUORUM.contains(name));
        known.map(|(name, value)| format!("  {name}: {value}")).collect::<Vec<_>>()
    });
    let mut options: Vec<String> = options.collect();
    if options.is_empty() {
        return Vec::new();
    }
    options.sort();
    options.insert(0, "Options:".to_owned());
    titled("Quorum:", options)
}
