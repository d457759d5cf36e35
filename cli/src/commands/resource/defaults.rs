//! `resource defaults` and `resource op defaults`: show and change the sets of default attributes.

use crate::Done;
use crate::commands::config::omissions::{self, Scope};
use crate::commands::constraint::warn_if_unquoted;
use crate::commands::{no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups};
use crate::output::cmd::{pair, quote};
use crate::output::json;
use crate::output::nvset_text::{self, Ids, indent, sorted_by_name};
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
    /// Returns the first call for resource defaults, and the second for operation defaults.
    fn pick<R, T>(self, resources: Call<R, T>, operations: Call<R, T>) -> Call<R, T> {
        match self {
            Kind::Resources => resources,
            Kind::Operations => operations,
        }
    }

    fn section(self) -> &'static str {
        match self {
            Kind::Resources => "rsc_defaults",
            Kind::Operations => "op_defaults",
        }
    }

    /// Returns the words with which this kind's commands begin.
    fn command_prefix(self) -> &'static str {
        match self {
            Kind::Resources => "resource defaults",
            Kind::Operations => "resource op defaults",
        }
    }
}

pub fn config(context: &mut Context, words: &[String], kind: Kind) -> Done {
    no_arguments(words)?;
    let format = context.format(&["cmd", "json", "text"])?;
    let full = context.options.has("--full");
    if format != "text" && !context.wants_own_json() && full {
        return Err(Failure::Message(format!(
            "option '--full' is not compatible with '{format}' output format."
        )));
    }
    let evaluate_expired =
        !context.options.has("--no-expire-check") && settings::can_evaluate_rules_or_warn();
    let operation =
        kind.pick(table::CIB_OPTIONS_RESOURCE_DEFAULTS_CONFIG, table::CIB_OPTIONS_OPERATION_DEFAULTS_CONFIG);
    let mut defaults = context.run_for_display(operation, &ConfigRequest { evaluate_expired })?;
    if !context.options.has("--all") {
        defaults.meta_attributes.retain(|set| !is_expired(set));
        defaults.instance_attributes.retain(|set| !is_expired(set));
    }
    match format {
        "json" => context.line(json::line(&defaults)),
        "cmd" => {
            omissions::warn(context, &Scope::Section(kind.section()), &[])?;
            context.commands(&commands(&defaults, kind));
        }
        _ => lines(&defaults, Ids::shown_if(full)).iter().for_each(|line| context.line(line)),
    }
    Ok(())
}

fn is_expired(set: &Nvset) -> bool {
    set.rule.as_ref().is_some_and(|rule| rule.in_effect == "EXPIRED")
}

/// Formats the sets as text. `ids` applies to the pairs and rules; a set's own id is always shown.
pub fn lines(defaults: &Defaults, ids: Ids) -> Vec<String> {
    let instance = defaults.instance_attributes.iter().flat_map(|set| set_lines("Attributes", set, ids));
    let meta = defaults.meta_attributes.iter().flat_map(|set| set_lines("Meta Attrs", set, ids));
    instance.chain(meta).collect()
}

fn set_lines(title: &str, set: &Nvset, ids: Ids) -> Vec<String> {
    let effect = set.rule.as_ref().map_or("", nvset_text::effect_suffix);
    let mut heading = format!("{title}{effect}: {}", set.id);
    if !set.options.is_empty() {
        heading.push_str(&format!(" {}", nvset_text::options_line(&set.options)));
    }
    let mut body = Vec::new();
    for nvpair in sorted_by_name(&set.nvpairs) {
        let id = ids.suffix(&nvpair.id);
        body.push(format!("{}{id}", nvset_text::pair(&nvpair.name, &nvpair.value)));
    }
    if let Some(rule) = &set.rule {
        body.extend(nvset_text::rule(rule, ids));
    }
    [vec![heading], indent(body)].concat()
}

/// Returns the commands that create the sets. No command creates sets of instance attributes, so those are omitted.
pub fn commands(defaults: &Defaults, kind: Kind) -> Vec<Vec<String>> {
    defaults.meta_attributes.iter().map(|set| create_command(set, kind)).collect()
}

fn create_command(set: &Nvset, kind: Kind) -> Vec<String> {
    let mut first_line = format!("rhapsody -- {} set create {}", kind.command_prefix(), pair("id", &set.id));
    for (name, value) in &set.options {
        first_line.push_str(&format!(" {}", pair(name, value)));
    }
    let mut lines = vec![first_line];
    if !set.nvpairs.is_empty() {
        let pairs: Vec<String> =
            sorted_by_name(&set.nvpairs).iter().map(|nvpair| pair(&nvpair.name, &nvpair.value)).collect();
        lines.push(format!("  meta {}", pairs.join(" ")));
    }
    if let Some(rule) = &set.rule {
        lines.push(format!("  rule {}", quote(&rule.as_string)));
    }
    lines
}

pub fn create(context: &mut Context, words: &[String], kind: Kind) -> Done {
    let groups = Groups::split(words, &["meta", "rule"]);
    groups.once(&["meta", "rule"])?;
    let rule = groups.flat("rule");
    warn_if_unquoted(&rule);
    let request = CreateRequest {
        nvpairs: grammar::pairs(&groups.flat("meta"))?,
        nvset_options: grammar::pairs(&groups.head)?,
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

/// Runs `defaults set update`, which changes the set with the given id.
pub fn set_update(context: &mut Context, words: &[String], kind: Kind) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let groups = Groups::split(rest, &["meta"]);
    if !groups.head.is_empty() {
        return Err(usage());
    }
    update_pairs(context, Some(id.clone()), &groups.flat("meta"), kind)
}

/// Runs `defaults update`, which takes no id and leaves the choice of the set to the operation.
pub fn update(context: &mut Context, words: &[String], kind: Kind) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    update_pairs(context, None, words, kind)
}

fn update_pairs(context: &mut Context, nvset_id: Option<String>, words: &[String], kind: Kind) -> Done {
    let request = UpdateRequest { nvset_id, nvpairs: grammar::pairs(words)? };
    let operation = kind.pick(table::DEFAULTS_RESOURCE_UPDATE, table::DEFAULTS_OPERATION_UPDATE);
    context.change(operation, &request)
}
