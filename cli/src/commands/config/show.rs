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
    let conf = read_corosync_conf(context)?;
    let mut config = super::export::get(context)?;
    if let Some(resources) = config.resources.as_mut().filter(|_| context.options.has("--show-secrets")) {
        *resources = resource::config::with_secrets(context, "text", resources)?;
    }
    let mut sections = vec![header_lines(conf.as_ref(), &config)];
    sections.extend(cib_sections(context, config)?);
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
pub fn cib_sections(context: &mut Context, config: Configuration) -> Result<Vec<Vec<String>>, Failure> {
    let config = context.for_display(config);
    let mut sections = Vec::new();
    let resources = config.resources.clone().unwrap_or_default();
    let devices = resource::config::top_level_fence_devices(&resources);
    let (mut services, mut fencing) = (resources.clone(), Resources::default());
    (fencing.primitives, services.primitives) =
        services.primitives.into_iter().partition(|item| devices.contains(&item.id));
    sections.push(titled("Resources:", resource::config::text(&services, &resources, &[])));
    sections.push(titled("Stonith Devices:", resource::config::text(&fencing, &resources, &[])));
    sections
        .push(titled("Fencing Levels:", stonith::level::text(&config.fencing_levels.unwrap_or_default())));
    sections.push(constraints_text::all(&config.constraints.unwrap_or_default(), Full(true)));
    sections.push(titled("Alerts:", alert::config::lines(&config.alerts.unwrap_or_default())));
    let lines = |item: Option<_>| defaults::lines(&item.unwrap_or_default(), false);
    let mut defaults_section = titled("Resources Defaults:", lines(config.resource_defaults));
    defaults_section.extend(titled("Operations Defaults:", lines(config.operation_defaults)));
    sections.push(defaults_section);
    sections.push(context.captured(|context| property::config::run(context, &[]))?);
    let mut tags: Vec<String> =
        tag::lines(&config.tags.unwrap_or_default()).iter().map(|line| format!(" {line}")).collect();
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
fn read_corosync_conf(context: &mut Context) -> Result<Option<Conf>, Failure> {
    let named = context.options.value("--corosync_conf").map(str::to_owned);
    if !context.options.has("-f") && named.is_none() {
        let response = context.run(rest::CLUSTER_GET_COROSYNC_CONF, &Nothing {})?;
        return Ok(Conf::parse(&response).ok());
    }
    match named {
        Some(path) => target_conf::read(&path).map(Some),
        None => target_conf::of_this_host(),
    }
}

fn header_lines(conf: Option<&Conf>, config: &Configuration) -> Vec<String> {
    let in_cib =
        config.properties.iter().flat_map(|entry| &entry.nvsets).find_map(|set| set.get("cluster-name"));
    let value = |section: &str, name: &str| {
        let entry = conf?.root().sections(section).find_map(|entry| entry.get(name).map(str::to_owned));
        entry.filter(|value| !value.is_empty())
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
        config.nodes.iter().flat_map(|entry| &entry.nodes).map(|node| node.uname.clone()).collect();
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
        let configured = section.pairs().filter(|(name, _)| QUORUM.contains(name));
        configured.map(|(name, value)| format!("  {name}: {value}")).collect::<Vec<_>>()
    });
    let mut options: Vec<String> = options.collect();
    if options.is_empty() {
        return Vec::new();
    }
    options.sort();
    options.insert(0, "Options:".to_owned());
    titled("Quorum:", options)
}
