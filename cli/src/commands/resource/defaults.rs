//! `resource defaults` and `resource op defaults`: show and change the sets of default attributes.

use crate::Done;
use crate::commands::constraint::warn_if_unquoted;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups};
use crate::output::cmd::{pair, quote};
use crate::output::json;
use crate::output::nvset_text::{self, indent};
use crate::settings;
use rhapsody_ops::defaults::{ConfigRequest, CreateRequest, Defaults, RemoveRequest, UpdateRequest};
use rhapsody_ops::dto::nvset::Nvset;
use rhapsody_ops::{Call, table};

/// Selects resource defaults or operation defaults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Resources,
    Operations,
}

impl Kind {
    /// Returns the operation for this kind of defaults.
    fn pick<R, T>(self, resources: Call<R, T>, operations: Call<R, T>) -> Call<R, T> {
        match self {
            Kind::Resources => resources,
            Kind::Operations => operations,
        }
    }

    fn noun(self) -> &'static str {
        match self {
            Kind::Resources => "resource defaults",
            Kind::Operations => "resource op defaults",
        }
    }
}

pub fn config(context: &mut Context, words: &[String], kind: Kind) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let format = context.format(&["cmd", "json", "text"])?;
    let full = context.options.has("--full");
    if format != "text" && full {
        return Err(Failure::Message(format!(
            "option '--full' is not compatible with '{format}' output format."
        )));
    }
    let evaluate = !context.options.has("--no-expire-check") && settings::rules_are_evaluated();
    let operation =
        kind.pick(table::CIB_OPTIONS_RESOURCE_DEFAULTS_CONFIG, table::CIB_OPTIONS_OPERATION_DEFAULTS_CONFIG);
    let mut defaults = context.run_for_display(operation, &ConfigRequest { evaluate_expired: evaluate })?;
    if !context.options.has("--all") {
        let keep = |block: &Nvset| block.rule.as_ref().is_none_or(|rule| rule.in_effect != "EXPIRED");
        defaults.meta_attributes.retain(keep);
        defaults.instance_attributes.retain(keep);
    }
    match format {
        "json" => context.line(json::line(&defaults)),
        "cmd" => context.commands(&commands(&defaults, kind)),
        _ => lines(&defaults, full).iter().for_each(|line| context.line(line)),
    }
    Ok(())
}

/// Formats the sets as text.
pub fn lines(defaults: &Defaults, full: bool) -> Vec<String> {
    let instance = defaults.instance_attributes.iter().flat_map(|block| text("Attributes", block, full));
    let meta = defaults.meta_attributes.iter().flat_map(|block| text("Meta Attrs", block, full));
    instance.chain(meta).collect()
}

fn text(title: &str, block: &Nvset, full: bool) -> Vec<String> {
    let state = match block.rule.as_ref().map(|rule| rule.in_effect.as_str()) {
        Some("EXPIRED") => " (expired)",
        Some("NOT_YET_IN_EFFECT") => " (not yet in effect)",
        _ => "",
    };
    let mut head = format!("{title}{state}: {}", block.id);
    if !block.options.is_empty() {
        head.push_str(&format!(" {}", nvset_text::options_line(&block.options)));
    }
    let mut pairs: Vec<_> = block.nvpairs.iter().collect();
    pairs.sort_by(|left, right| left.name.cmp(&right.name));
    let mut inner: Vec<String> = pairs
        .into_iter()
        .map(|nvpair| {
            let id = if full { format!(" (id: {})", nvpair.id) } else { String::new() };
            format!("{}{id}", nvset_text::pair(&nvpair.name, &nvpair.value))
        })
        .collect();
    if let Some(rule) = &block.rule {
        inner.extend(nvset_text::rule(rule, full));
    }
    let mut lines = vec![head];
    lines.extend(indent(inner));
    lines
}

/// Returns the commands that create the sets. No command creates sets of instance attributes, so those are omitted.
pub fn commands(defaults: &Defaults, kind: Kind) -> Vec<Vec<String>> {
    defaults.meta_attributes.iter().map(|block| as_command(block, kind)).collect()
}

fn as_command(block: &Nvset, kind: Kind) -> Vec<String> {
    let mut head = format!("rhapsody -- {} set create {}", kind.noun(), pair("id", &block.id));
    for (name, value) in &block.options {
        head.push_str(&format!(" {}", pair(name, value)));
    }
    let mut lines = vec![head];
    if !block.nvpairs.is_empty() {
        let mut pairs: Vec<_> = block.nvpairs.iter().collect();
        pairs.sort_by(|left, right| left.name.cmp(&right.name));
        let pairs: Vec<String> = pairs.iter().map(|nvpair| pair(&nvpair.name, &nvpair.value)).collect();
        lines.push(format!("  meta {}", pairs.join(" ")));
    }
    if let Some(rule) = &block.rule {
        lines.push(format!("  rule {}", quote(&rule.as_string)));
    }
    lines
}

pub fn create(context: &mut Context, words: &[String], kind: Kind) -> Done {
    let parts = Groups::split(words, &["meta", "rule"]);
    parts.once(&["meta", "rule"])?;
    let rule = parts.flat("rule");
    warn_if_unquoted(&rule);
    let request = CreateRequest {
        nvpairs: grammar::pairs(&parts.flat("meta"))?,
        nvset_options: grammar::pairs(&parts.head)?,
        nvset_rule: Some(rule.join(" ")).filter(|rule| !rule.is_empty()),
        force_flags: context.force_flags(),
    };
    let operation = kind.pick(table::DEFAULTS_RESOURCE_CREATE, table::DEFAULTS_OPERATION_CREATE);
    context.change(operation, &request)
}

pub fn remove(context: &mut Context, words: &[String], kind: Kind) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let request = RemoveRequest { nvset_id_list: words.to_vec() };
    let operation = kind.pick(table::DEFAULTS_RESOURCE_REMOVE, table::DEFAULTS_OPERATION_REMOVE);
    context.change(operation, &request)
}

pub fn set_update(context: &mut Context, words: &[String], kind: Kind) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let parts = Groups::split(rest, &["meta"]);
    if !parts.head.is_empty() {
        return Err(usage());
    }
    send(context, Some(id.clone()), &parts.flat("meta"), kind)
}

pub fn update(context: &mut Context, words: &[String], kind: Kind) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    send(context, None, words, kind)
}

fn send(context: &mut Context, nvset_id: Option<String>, words: &[String], kind: Kind) -> Done {
    let request = UpdateRequest { nvset_id, nvpairs: grammar::pairs(words)? };
    let operation = kind.pick(table::DEFAULTS_RESOURCE_UPDATE, table::DEFAULTS_OPERATION_UPDATE);
    context.change(operation, &request)
}
