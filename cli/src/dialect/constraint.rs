//! Older forms of constraints and their rules.

use super::Change;
use super::line::Line;
use rhapsody_ops::values;
use std::ops::Range;

/// Rewrites `constraint all`.
pub fn show_all(line: &mut Line) -> Option<Change> {
    line.after("constraint all")?;
    line.rename("constraint all", "constraint config");
    line.add_flag("--full");
    Some(Change { old: "constraint all", new: "constraint config --full" })
}

/// Inserts `with` into `colocation add A B [SCORE] [OPTIONS]`.
pub fn colocation_without_with(line: &mut Line) -> Option<Change> {
    let [resource, other, rest @ ..] = line.after("constraint colocation add")? else { return None };
    let is_id = |word: &String| word != "with" && !word.contains('=') && values::role(word).is_none();
    if !is_id(resource) || !is_id(other) || !rest.iter().all(|word| is_score_or_option(word)) {
        return None;
    }
    let arguments = [&[resource.clone(), "with".to_owned(), other.clone()], rest].concat();
    line.set("constraint colocation add", arguments);
    Some(Change {
        old: "colocation add <resource> <resource>",
        new: "colocation add <resource> with <resource>",
    })
}

fn is_score_or_option(word: &str) -> bool {
    word.contains('=') || values::is_score(word)
}

/// Moves the values of `rsc-role=` and `with-rsc-role=` before their resources, replacing any role there.
pub fn colocation_role_options(line: &mut Line) -> Option<Change> {
    let mut words = line.after("constraint colocation add")?.to_vec();
    let role = take_prefixed(&mut words, "rsc-role=");
    let with_role = take_prefixed(&mut words, "with-rsc-role=");
    if role.is_none() && with_role.is_none() {
        return None;
    }
    let with_index = words.iter().position(|word| word == "with")?;
    // Edit the side after `with` first, so that the indices of the other side stay valid.
    if let Some(with_role) = with_role {
        let start = with_index + 1;
        let length = words[start..].iter().take_while(|word| !is_score_or_option(word)).count();
        put_role(&mut words, start..start + length, with_role);
    }
    if let Some(role) = role {
        put_role(&mut words, 0..with_index, role);
    }
    line.set("constraint colocation add", words);
    Some(Change { old: "with-rsc-role=<role>", new: "[<role>] <resource> with [<role>] <resource>" })
}

/// Removes the first word that begins with `prefix`, and returns the rest of that word.
fn take_prefixed(words: &mut Vec<String>, prefix: &str) -> Option<String> {
    let index = words.iter().position(|word| word.starts_with(prefix))?;
    Some(words.remove(index).split_off(prefix.len()))
}

/// Sets the role of one side of a colocation. `side` is the range of its words, `[ROLE] RESOURCE`.
fn put_role(words: &mut Vec<String>, side: Range<usize>, role: String) {
    let has_role = side.len() == 2;
    if has_role {
        words[side.start] = role;
    } else {
        words.insert(side.start, role);
    }
}

/// Replaces the old role names in resource sets.
pub fn set_roles(line: &mut Line) -> Option<Change> {
    line.after_any(&["constraint order set", "constraint colocation set", "constraint ticket set"])?;
    let mut change = None;
    for word in &mut line.words {
        if let Some(role) = word.strip_prefix("role=").filter(|role| values::is_old_role(role)) {
            *word = format!("role={}", values::role(role)?);
            change = Some(Change { old: "role=Master|Slave", new: "role=Promoted|Unpromoted" });
        }
    }
    change
}

/// Rewrites the keywords in `order A then B symmetrical|nonsymmetrical` as an option.
pub fn order_symmetry(line: &mut Line) -> Option<Change> {
    let words = line.after_mut("constraint order")?;
    let after_then = words.iter().position(|word| word == "then")? + 1;
    let has_action = matches!(words.get(after_then)?.as_str(), "start" | "stop" | "promote" | "demote");
    // The second resource is skipped, because it may have the name of a keyword.
    let second_resource = after_then + usize::from(has_action);
    let mut options = words.iter_mut().skip(second_resource + 1);
    let keyword = options.find(|word| matches!(word.as_str(), "symmetrical" | "nonsymmetrical"))?;
    *keyword = format!("symmetrical={}", keyword == "symmetrical");
    Some(Change { old: "symmetrical|nonsymmetrical", new: "symmetrical=true|false" })
}

/// Rewrites `location remove ID RESOURCE NODE SCORE`, in which pcs used only the id.
pub fn location_remove(line: &mut Line) -> Option<Change> {
    let [id, _resource, _node, score] = line.after("constraint location remove")? else { return None };
    let id = values::is_score(score).then(|| id.clone())?;
    line.set("constraint delete", [id]);
    Some(Change { old: "location remove <id> <resource> <node> <score>", new: "constraint delete <id>" })
}

/// Rewrites `constraint rule add`. pcs 0.12 has no such command, so the current form is our own.
pub fn rule_add(line: &mut Line) -> Option<Change> {
    let (id, rule) = line.after("constraint rule add")?.split_first()?;
    let arguments = [&[format!("constraint%{id}"), "rule".to_owned()], rule].concat();
    line.set("constraint location", arguments);
    Some(Change { old: "constraint rule add <id>", new: "constraint location constraint%<id> rule" })
}

/// Returns the index of the first word after `constraint location RESOURCE rule`.
fn rule_start(line: &Line) -> Option<usize> {
    match line.after("constraint location")? {
        [_resource, keyword, rule @ ..] if keyword == "rule" => Some(line.words.len() - rule.len()),
        _ => None,
    }
}

/// Rewrites `score=pingd`. Older versions of pcs read every non-numeric score as the attribute `pingd`, so no other
/// value is translated.
pub fn rule_score(line: &mut Line) -> Option<Change> {
    let start = rule_start(line)?;
    let mut options = line.words[start..].iter_mut().take_while(|word| word.contains('='));
    let score = options.find(|option| *option == "score=pingd")?;
    "score-attribute=pingd".clone_into(score);
    Some(Change { old: "score=pingd", new: "score-attribute=pingd" })
}

/// Rewrites dates that are written like the attributes of `<date_expression>`.
pub fn rule_dates(line: &mut Line) -> Option<Change> {
    let words: Vec<&str> = line.words.iter().map(String::as_str).collect();
    let (command, mut rest) = words.split_at(rule_start(line)?);
    let mut rewritten = command.to_vec();
    while let Some((&word, after_word)) = rest.split_first() {
        if let Some((comparison, after_comparison)) = rewrite_date_comparison(rest) {
            rewritten.extend(comparison);
            rest = after_comparison;
            continue;
        }
        let is_implied = word == "operation=date_spec" && rewritten.contains(&"date-spec");
        if !is_implied {
            rewritten.push(word);
        }
        rest = after_word;
    }
    if rewritten == words {
        return None;
    }
    line.words = rewritten.into_iter().map(str::to_owned).collect();
    Some(Change {
        old: "date start=<date> end=<date> <operation>",
        new: "date gt|lt <date>, date in_range <date> to <date>",
    })
}

/// If `words` begin with a date comparison in the old form, returns its current form and the words after it.
fn rewrite_date_comparison<'a>(words: &'a [&'a str]) -> Option<(Vec<&'a str>, &'a [&'a str])> {
    match words {
        ["date", start, "gt", rest @ ..] => Some((vec!["date", "gt", start.strip_prefix("start=")?], rest)),
        ["date", end, "lt", rest @ ..] => Some((vec!["date", "lt", end.strip_prefix("end=")?], rest)),
        ["date", start, end, "in_range", rest @ ..] => {
            let (start, end) = (start.strip_prefix("start=")?, end.strip_prefix("end=")?);
            Some((vec!["date", "in_range", start, "to", end], rest))
        }
        _ => None,
    }
}
