//! Blocks of name-value pairs and rules as text.

use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_ops::dto::nvset::{Nvpair, Nvset};
use rhapsody_ops::dto::rule::{DatePart, Expression, Options};
use rhapsody_ops::values::quoted_word;

/// Whether the ids of elements are shown, as with `--full`.
#[derive(Clone, Copy)]
pub enum Ids {
    Shown,
    Hidden,
}

impl Ids {
    pub fn shown_if(condition: bool) -> Ids {
        if condition { Ids::Shown } else { Ids::Hidden }
    }

    /// Returns ` (id: ID)` for the end of a line, or an empty string.
    pub fn suffix(self, id: &str) -> String {
        match self {
            Ids::Shown => format!(" (id: {id})"),
            Ids::Hidden => String::new(),
        }
    }

    /// Returns `TITLE: ID`, or only `TITLE:`.
    pub fn heading(self, title: &str, id: &str) -> String {
        match self {
            Ids::Shown => format!("{title}: {id}"),
            Ids::Hidden => format!("{title}:"),
        }
    }
}

/// Indents the non-empty lines by two spaces.
pub fn indent(lines: Vec<String>) -> Vec<String> {
    lines.into_iter().map(|line| if line.is_empty() { line } else { format!("  {line}") }).collect()
}

/// Indents the lines below a title. Without lines there is no title either.
pub fn titled(title: &str, lines: Vec<String>) -> Vec<String> {
    if lines.is_empty() {
        return lines;
    }
    std::iter::once(title.to_owned()).chain(indent(lines)).collect()
}

/// Formats `name=value`, with quotes where it would otherwise be ambiguous.
pub fn pair(name: &str, value: &str) -> String {
    format!("{}={}", quoted_word(name), quoted_word(value))
}

/// Options on one line, in their order.
pub fn options_line(options: &Options) -> String {
    options.iter().map(|(name, value)| pair(name, value)).collect::<Vec<_>>().join(" ")
}

/// Formats one block below a title. Secrets are listed separately, by their names alone.
pub fn block(title: &str, set: &Nvset) -> Vec<String> {
    // A block may have no id.
    let mut heading = format!("{title}: {}", set.id).trim_end().to_owned();
    if !set.options.is_empty() {
        heading.push(' ');
        heading.push_str(&options_line(&set.options));
    }
    let (secrets, plain): (Vec<&Nvpair>, Vec<&Nvpair>) =
        set.nvpairs.iter().partition(|nvpair| nvpair.value == PLACEHOLDER);
    let mut secret_names: Vec<String> = secrets.iter().map(|nvpair| quoted_word(&nvpair.name)).collect();
    secret_names.sort();

    let mut body: Vec<String> =
        sorted_by_name(plain).iter().map(|nvpair| pair(&nvpair.name, &nvpair.value)).collect();
    body.extend(titled(&format!("Secret {title}:"), secret_names));
    if let Some(condition) = &set.rule {
        body.extend(rule(condition, Ids::Shown));
    }
    std::iter::once(heading).chain(indent(body)).collect()
}

/// Formats each block that has attributes or a rule below a title.
pub fn blocks(title: &str, sets: &[Nvset]) -> Vec<String> {
    let has_content = |set: &&Nvset| !set.nvpairs.is_empty() || set.rule.is_some();
    sets.iter().filter(has_content).flat_map(|set| block(title, set)).collect()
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

/// Formats a rule, with its expressions and nested rules below it.
pub fn rule(element: &Expression, ids: Ids) -> Vec<String> {
    let mut heading = vec![format!("Rule{}:", effect_suffix(element))];
    heading.extend(sorted_pairs(&element.options));
    let mut lines = vec![heading.join(" ") + &ids.suffix(&element.id)];
    for child in &element.expressions {
        lines.extend(indent(if child.kind == "RULE" { rule(child, ids) } else { expression(child, ids) }));
    }
    lines
}

fn expression(element: &Expression, ids: Ids) -> Vec<String> {
    let id = ids.suffix(&element.id);
    match (&element.date_spec, &element.duration) {
        (Some(spec), _) => vec![format!("Expression:{id}"), date_line("Date Spec", spec, ids)],
        (None, Some(duration)) => {
            // The values of the duration move from the expression's text to a line of their own.
            let range = element.as_string.split(" duration").next().unwrap_or("");
            vec![format!("Expression: {range} duration{id}"), date_line("Duration", duration, ids)]
        }
        (None, None) => vec![format!("Expression: {}{id}", element.as_string)],
    }
}

fn date_line(title: &str, date: &DatePart, ids: Ids) -> String {
    format!("  {title}: {}{}", sorted_pairs(&date.options).join(" "), ids.suffix(&date.id))
}

/// Formats each option as `name=value`, in the order of the names.
fn sorted_pairs(options: &Options) -> Vec<String> {
    let mut options: Vec<_> = options.iter().collect();
    options.sort();
    options.into_iter().map(|(name, value)| pair(name, value)).collect()
}
