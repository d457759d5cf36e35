//! Older forms of constraints, their rules, and fencing levels.

use super::Change;
use super::line::Line;
use rhapsody_ops::values;

pub fn all(line: &mut Line) -> Option<Change> {
    line.after("constraint all")?;
    line.rename("constraint all", "constraint config");
    line.add("--full", None);
    Some(("constraint all", "constraint config --full"))
}

/// Inserts `with` into `colocation add A B [SCORE] [OPTIONS]`.
pub fn colocation_without_with(line: &mut Line) -> Option<Change> {
    let [resource, other, rest @ ..] = line.after("constraint colocation add")? else { return None };
    let is_id = |word: &String| word != "with" && !word.contains('=') && values::role(word).is_none();
    let is_option = |word: &String| word.contains('=') || values::is_score(word);
    if !is_id(resource) || !is_id(other) || !rest.iter().all(is_option) {
        return None;
    }
    // The first resource follows the three words of the command.
    line.words.insert(4, "with".to_owned());
    Some(("colocation add <resource> <resource>", "colocation add <resource> with <resource>"))
}

/// Moves the values of `rsc-role=` and `with-rsc-role=` before their resources, replacing any role there.
pub fn colocation_role_options(line: &mut Line) -> Option<Change> {
    let mut words = line.after("constraint colocation add")?.to_vec();
    let mut take = |prefix: &str| {
        let at = words.iter().position(|word| word.starts_with(prefix))?;
        Some(words.remove(at).split_off(prefix.len()))
    };
    let (role, with_role) = (take("rsc-role="), take("with-rsc-role="));
    role.as_ref().or(with_role.as_ref())?;
    let with = words.iter().position(|word| word == "with")?;
    let names =
        words[with + 1..].iter().take_while(|word| !word.contains('=') && !values::is_score(word)).count();
    // Edit the later position first, so that the earlier index stays valid.
    for (role, start, names) in [(with_role, with + 1, names), (role, 0, with)] {
        if let Some(role) = role {
            words.splice(start..start + usize::from(names == 2), [role]);
        }
    }
    line.set("constraint colocation add", words);
    Some(("with-rsc-role=<role>", "[<role>] <resource> with [<role>] <resource>"))
}

pub fn set_roles(line: &mut Line) -> Option<Change> {
    line.after_any(&["constraint order set", "constraint colocation set", "constraint ticket set"])?;
    let mut change = None;
    for word in &mut line.words {
        if let Some(role) = word.strip_prefix("role=").filter(|role| values::is_old_role(role)) {
            *word = format!("role={}", values::role(role)?);
            change = Some(("role=Master|Slave", "role=Promoted|Unpromoted"));
        }
    }
    change
}

/// Rewrites the keywords in `order A then B symmetrical|nonsymmetrical` as an option.
pub fn order_symmetry(line: &mut Line) -> Option<Change> {
    let then = line.after("constraint order")?.iter().position(|word| word == "then")? + 2;
    let has_action = ["start", "stop", "promote", "demote"].contains(&line.words.get(then + 1)?.as_str());
    let mut options = line.words.iter_mut().skip(then + 2 + usize::from(has_action));
    let word = options.find(|word| *word == "symmetrical" || *word == "nonsymmetrical")?;
    *word = format!("symmetrical={}", word == "symmetrical");
    Some(("symmetrical|nonsymmetrical", "symmetrical=true|false"))
}

/// Rewrites `location remove ID RESOURCE NODE SCORE`, in which pcs used only the id.
pub fn location_remove(line: &mut Line) -> Option<Change> {
    let [id, _, _, score] = line.after("constraint location remove")? else { return None };
    let id = values::is_score(score).then(|| id.clone())?;
    line.set("constraint delete", [id]);
    Some(("location remove <id> <resource> <node> <score>", "constraint delete <id>"))
}

/// Rewrites `constraint rule add`. pcs 0.12 has no such command, so the current form is our own.
pub fn rule_add(line: &mut Line) -> Option<Change> {
    let (id, rule) = line.after("constraint rule add")?.split_first()?;
    let arguments = [&[format!("constraint%{id}"), "rule".to_owned()], rule].concat();
    line.set("constraint location", arguments);
    Some(("constraint rule add <id>", "constraint location constraint%<id> rule"))
}

/// Index of the first word of a rule's options and expression.
fn rule_start(line: &Line) -> Option<usize> {
    line.after("constraint location")?.get(1).filter(|word| *word == "rule").map(|_| 4)
}

/// Rewrites `score=pingd`. Older versions of pcs read every non-numeric score as the attribute `pingd`, so no other
/// value is translated.
pub fn rule_score(line: &mut Line) -> Option<Change> {
    let start = rule_start(line)?;
    let word =
        line.words[start..].iter_mut().take_while(|word| word.contains('=')).find(|w| *w == "score=pingd")?;
    "score-attribute=pingd".clone_into(word);
    Some(("score=pingd", "score-attribute=pingd"))
}

/// Rewrites dates that are written like the attributes of `<date_expression>`.
pub fn rule_dates(line: &mut Line) -> Option<Change> {
    let start = rule_start(line)?;
    let mut rewritten: Vec<String> = line.words[..start].to_vec();
    let mut rest = &line.words[start..];
    while let Some(first) = rest.first() {
        let word = |at: usize| rest.get(at).map_or("", String::as_str);
        let value = |at: usize, prefix: &str| word(at).strip_prefix(prefix).filter(|_| first == "date");
        let (used, words) = match (value(1, "start="), value(1, "end="), value(2, "end=")) {
            (Some(from), _, Some(to)) if word(3) == "in_range" => {
                (4, vec!["date", "in_range", from, "to", to])
            }
            (Some(from), ..) if word(2) == "gt" => (3, vec!["date", "gt", from]),
            (_, Some(to), _) if word(2) == "lt" => (3, vec!["date", "lt", to]),
            _ if first == "operation=date_spec" && rewritten.iter().any(|word| word == "date-spec") => {
                (1, vec![])
            }
            _ => (1, vec![first.as_str()]),
        };
        rewritten.extend(words.into_iter().map(str::to_owned));
        rest = &rest[used..];
    }
    (rewritten != line.words).then(|| {
        line.words = rewritten;
        ("date start=<date> end=<date> <operation>", "date gt|lt <date>, date in_range <date> to <date>")
    })
}

/// Adds the keywords to `level delete LEVEL [TARGET] [DEVICE]...`. A single word after `level clear` may be a target or
/// a device, so the command itself resolves it.
pub fn level_keywords(line: &mut Line) -> Option<Change> {
    let (command, mut words) =
        line.after_any(&["stonith level delete", "stonith level remove", "stonith level clear"])?;
    let is_clear = command.ends_with("clear");
    let first = usize::from(!is_clear);
    let is_list = is_device_list(words.get(first)?);
    if words.iter().any(|word| word == "target" || word == "stonith") || (is_clear && !is_list) {
        return None;
    }
    if !is_list && words.len() > first + 1 {
        words.insert(first + 1, "stonith".to_owned());
    }
    words.insert(first, if is_list { "stonith" } else { "target" }.to_owned());
    line.set(command, words);
    Some(("<target> <stonith id>", "target <target> stonith <stonith id>"))
}

/// A target such as `regexp%n{1,2}` may have a comma too.
fn is_device_list(word: &str) -> bool {
    word.contains(',') && !word.contains(['%', '='])
}

pub fn level_commas(line: &mut Line) -> Option<Change> {
    let words = line.after("stonith level")?;
    let first_device = match words.first()?.as_str() {
        "add" => 3,
        _ => words.iter().position(|word| word == "stonith")? + 1,
    };
    let (head, devices) = words.split_at_checked(first_device)?;
    devices.iter().find(|word| is_device_list(word))?;
    let split = devices.iter().flat_map(|word| match is_device_list(word) {
        true => word.split(',').collect(),
        false => vec![word.as_str()],
    });
    let arguments: Vec<String> = head.iter().cloned().chain(split.map(str::to_owned)).collect();
    line.set("stonith level", arguments);
    Some(("<stonith id>,<stonith id>", "<stonith id> <stonith id>"))
}
