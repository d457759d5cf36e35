//! Blocks of name-value pairs and rules as text.

use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_ops::dto::nvset::{Nvpair, Nvset};
use rhapsody_ops::dto::rule::{DatePart, Expression, Options};
use rhapsody_ops::values::quoted_word;

/// Indents the non-empty lines by two spaces.
pub fn indent(lines: Vec<String>) -> Vec<String> {
    lines.into_iter().map(|line| if line.is_empty() { line } else { format!("  {line}") }).collect()
}

/// Formats `name=value`, with quotes where it would otherwise be ambiguous.
pub fn pair(name: &str, value: &str) -> String {
    format!("{}={}", quoted_word(name), quoted_word(value))
}

/// Options on one line, in their order.
pub fn options_line(options: &Options) -> String {
    options.iter().map(|(name, value)| pair(name, value)).collect::<Vec<_>>().join(" ")
}

/// One block below a title.
pub fn block(title: &str, block: &Nvset) -> Vec<String> {
    let mut head = format!("{title}: {}", block.id).trim_end().to_owned();
    if !block.options.is_empty() {
        head.push(' ');
        head.push_str(&options_line(&block.options));
    }
    let mut lines = vec![head];
    let (secret, mut plain): (Vec<_>, Vec<_>) =
        block.nvpairs.iter().partition(|pair| pair.value == PLACEHOLDER);

    plain.sort_by(|left, right| left.name.cmp(&right.name));
    lines.extend(indent(plain.iter().map(|item| pair(&item.name, &item.value)).collect()));
    if !secret.is_empty() {
        let mut names: Vec<String> = secret.iter().map(|item| quoted_word(&item.name)).collect();
        names.sort();
        lines.push(format!("  Secret {title}:"));
        lines.extend(indent(indent(names)));
    }
    if let Some(item) = &block.rule {
        lines.extend(indent(rule(item, true)));
    }
    lines
}

/// Formats each block that has attributes or a rule below a title.
pub fn blocks(title: &str, sets: &[Nvset]) -> Vec<String> {
    let shown = |set: &&Nvset| !set.nvpairs.is_empty() || set.rule.is_some();
    sets.iter().filter(shown).flat_map(|set| block(title, set)).collect()
}

/// Returns the pairs sorted by name.
pub fn sorted_by_name<'a>(pairs: impl IntoIterator<Item = &'a Nvpair>) -> Vec<&'a Nvpair> {
    let mut pairs: Vec<&Nvpair> = pairs.into_iter().collect();
    pairs.sort_by(|left, right| left.name.cmp(&right.name));
    pairs
}

/// Returns the remark that a heading gets if the rule is not in effect.
pub fn effect_suffix(rule: &Expression) -> &'static str {
    match rule.in_effect.as_str() {
        "EXPIRED" => " (expired)",
        "NOT_YET_IN_EFFECT" => " (not yet in effect)",
        _ => "",
    }
}

/// Formats a rule, with its ids if `ids` is true.
pub fn rule(rule: &Expression, ids: bool) -> Vec<String> {
    let mut head = format!("Rule{}:", effect_suffix(rule));
    let mut options: Vec<_> = rule.options.iter().collect();
    options.sort();
    for (name, value) in options {
        head.push_str(&format!(" {}", pair(name, value)));
    }
    if ids {
        head.push_str(&format!(" (id: {})", rule.id));
    }
    let mut lines = vec![head];
    for part in &rule.expressions {
        lines.extend(indent(if part.kind == "RULE" { self::rule(part, ids) } else { expression(part, ids) }));
    }
    lines
}

fn expression(part: &Expression, ids: bool) -> Vec<String> {
    let id = if ids { format!(" (id: {})", part.id) } else { String::new() };
    let date_part = |title: &str, date: &DatePart| {
        let mut options: Vec<_> = date.options.iter().collect();
        options.sort();
        let options: Vec<String> = options.iter().map(|(name, value)| pair(name, value)).collect();
        let id = if ids { format!(" (id: {})", date.id) } else { String::new() };
        format!("  {title}: {}{id}", options.join(" "))
    };
    if let Some(spec) = &part.date_spec {
        return vec![format!("Expression:{id}"), date_part("Date Spec", spec)];
    }
    let text = match &part.duration {
        Some(_) => part.as_string.split(" duration").next().unwrap_or("").to_owned() + " duration",
        None => part.as_string.clone(),
    };
    let mut lines = vec![format!("Expression: {text}{id}")];
    if let Some(duration) = &part.duration {
        lines.push(date_part("Duration", duration));
    }
    lines
}
