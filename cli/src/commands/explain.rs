//! `explain CODE`: prints what a report means and what to do about it.

use super::{Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use crate::explain::{self, Explanation};
use crate::failure::Failure;
use crate::output::json;
use crate::suggest;
use serde_json::json;

pub const NOUN: Noun =
    Noun { name: "explain", verbs: &[Verb { words: "", options: &["--list", "--output-format"], run }] };

fn run(context: &mut Context, words: &[String]) -> Done {
    let list = context.options.has("--list");
    if list != words.is_empty() {
        return Err(usage());
    }
    let mut shown: Vec<Explanation> = explain::all().collect();
    if !list {
        shown = words.iter().map(|word| find(word)).collect::<Result<_, _>>()?;
    }
    shown.sort_by_key(|explanation| explanation.code);
    if context.format(&["json", "text"])? == "json" {
        let entries: Vec<_> = shown
            .iter()
            .map(|Explanation { code, what, why, todo }| json!({"code": code, "what": what, "why": why, "do": todo}))
            .collect();
        context.line(json::pretty(&entries));
        return Ok(());
    }
    for (index, explanation) in shown.iter().enumerate() {
        if list {
            context.line(format!("{:<58} {}", explanation.code, explanation.what));
            continue;
        }
        if index > 0 {
            context.line("");
        }
        context.line(explanation.code);
        for (title, text) in [("What", explanation.what), ("Why", explanation.why), ("Do", explanation.todo)]
        {
            context.line(format!("  {title:<5} {text}"));
        }
    }
    Ok(())
}

fn find(word: &str) -> Result<Explanation, Failure> {
    let code = word.to_ascii_uppercase().replace('-', "_");
    explain::find(&code).ok_or_else(|| {
        let near = suggest::nearest(&code, explain::all().map(|explanation| explanation.code));
        let near = near.map(|near| format!(", did you mean '{near}'?")).unwrap_or_default();
        Failure::Message(format!(
            "there is no report code '{word}'{near}\nHint: 'rhapsody explain --list' shows all"
        ))
    })
}
