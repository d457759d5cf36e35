//! `quorum device`: adds, updates, removes and shows the quorum device and its heuristics.

use crate::Done;
use crate::commands::host::forward;
use crate::commands::{no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use crate::target::conf_file;
use rhapsody_ops::conf;
use rhapsody_ops::quorum::device::{Add, Remove, Update};
use rhapsody_requests::QUORUM_DEVICE_STATUS;
use rhapsody_requests::daemons::ClientStatus;

/// The keywords that introduce the options of the model and of the heuristics.
const KEYWORDS: &[&str] = &["model", "heuristics"];

pub fn add(context: &mut Context, words: &[String]) -> Done {
    let groups = split_keywords(words)?;
    let generic_options = generic_options(&groups)?;
    let model_words = words_after(&groups, "model")?;
    let (Some(model), model_options) = grammar::leading_name(&model_words) else { return Err(usage()) };
    let request = Add {
        model: model.clone(),
        model_options: grammar::pairs(model_options)?,
        heuristics_options: grammar::pairs(&words_after(&groups, "heuristics")?)?,
        generic_options,
        force_flags: context.force_flags(),
    };
    if let Some(host) = request.model_options.get("host") {
        forward::for_addition(context, host)?;
    }
    conf_file::run(context, conf::QUORUM_DEVICE_ADD, &request)
}

pub fn update(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let groups = split_keywords(words)?;
    let request = Update {
        generic_options: generic_options(&groups)?,
        model_options: grammar::pairs(&words_after(&groups, "model")?)?,
        heuristics_options: grammar::pairs(&words_after(&groups, "heuristics")?)?,
        force_flags: context.force_flags(),
    };
    conf_file::run(context, conf::QUORUM_DEVICE_UPDATE, &request)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    conf_file::run(context, conf::QUORUM_DEVICE_REMOVE, &Remove {})
}

pub fn heuristics_remove(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    conf_file::run(context, conf::QUORUM_DEVICE_HEURISTICS_REMOVE, &Remove {})
}

pub fn status(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let text = context.run(QUORUM_DEVICE_STATUS, &ClientStatus { verbose: context.options.has("--full") })?;
    context.text(text.trim_end())
}

fn split_keywords(words: &[String]) -> Result<Groups, Failure> {
    let groups = Groups::split(words, KEYWORDS);
    groups.once(KEYWORDS)?;
    Ok(groups)
}

/// Parses the options before the first keyword, which do not depend on the model.
fn generic_options(groups: &Groups) -> Result<Pairs, Failure> {
    let options = grammar::pairs(&groups.head)?;
    if options.contains_key("model") {
        return Err(Failure::message("Model cannot be specified in generic options"));
    }
    Ok(options)
}

/// Returns the words after `keyword`. The keyword may be absent, but must not stand alone.
fn words_after(groups: &Groups, keyword: &str) -> Result<Vec<String>, Failure> {
    let words = groups.flat(keyword);
    if groups.has(keyword) && words.is_empty() {
        return Err(Failure::Message(format!("No {keyword} options specified")));
    }
    Ok(words)
}
