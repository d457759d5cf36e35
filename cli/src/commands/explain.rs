//! `explain CODE`: prints what a report means and what to do about it.

use super::{Acts, Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use crate::explain::{self, Explanation};
use crate::failure::Failure;
use crate::output::json;
use crate::suggest;
use serde_json::{Value, json};

pub const NOUN: Noun =
    Noun { name: "explain", verbs: &[Verb::new("", Acts::Own, &["--list", "--output-format"], run)] };

/// The width of the column of codes in `--list`.
const CODE_WIDTH: usize = 58;

fn run(context: &mut Context, words: &[String]) -> Done {
    let is_list = context.options.has("--list");
    let mut explanations: Vec<Explanation> = match words {
        [] if is_list => explain::all().collect(),
        [_, ..] if !is_list => words.iter().map(|word| find(word)).collect::<Result<_, _>>()?,
        _ => return Err(usage()),
    };
    explanations.sort_by_key(|explanation| explanation.code);
    if context.format(&["json", "text"])? == "json" {
        let entries: Vec<Value> = explanations.iter().map(to_json).collect();
        context.line(json::pretty(&entries));
    } else if is_list {
        for Explanation { code, what, .. } in &explanations {
            context.line(format!("{code:<CODE_WIDTH$} {what}"));
        }
    } else {
        print_in_full(context, &explanations);
    }
    Ok(())
}

fn to_json(explanation: &Explanation) -> Value {
    let Explanation { code, what, why, remedy } = explanation;
    json!({"code": code, "what": what, "why": why, "do": remedy})
}

fn print_in_full(context: &mut Context, explanations: &[Explanation]) {
    for (index, Explanation { code, what, why, remedy }) in explanations.iter().enumerate() {
        if index > 0 {
            context.line("");
        }
        context.line(code);
        context.line(format!("  What  {what}"));
        context.line(format!("  Why   {why}"));
        context.line(format!("  Do    {remedy}"));
    }
}

/// Looks up a code in any spelling, or the id of a finding.
fn find(word: &str) -> Result<Explanation, Failure> {
    let code = word.to_ascii_uppercase().replace('-', "_");
    explain::find(word).ok_or_else(|| {
        let near = [word, &code]
            .into_iter()
            .find_map(|word| suggest::nearest(word, explain::all().map(|it| it.code)));
        let near = near.map(|near| format!(", did you mean '{near}'?")).unwrap_or_default();
        Failure::Message(format!(
            "there is no report code '{word}'{near}\nHint: 'rhapsody explain --list' shows all"
        ))
    })
}
