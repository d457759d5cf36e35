//! `quorum device`: adds, updates, removes and shows the quorum device and its heuristics.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use crate::target_conf;
use rhapsody_ops::quorum::device::{Add, Remove, Update};
use rhapsody_ops::{Call, conf};
use rhapsody_rest::QUORUM_DEVICE_STATUS;
use rhapsody_rest::daemons::ClientStatus;

pub fn add(context: &mut Context, words: &[String]) -> Done {
    let device = Device::parse(words)?;
    let model = match device.groups.flat("model").first() {
        Some(model) if !model.contains('=') => model.clone(),
        None if device.groups.has("model") => return Err(Failure::message("No model options specified")),
        _ => return Err(usage()),
    };
    let request = Add {
        model,
        model_options: grammar::pairs(&device.groups.flat("model")[1..])?,
        heuristics_options: device.heuristics()?,
        generic_options: device.generic,
        force_flags: context.force_flags(),
    };
    target_conf::run(context, conf::QUORUM_DEVICE_ADD, &request)
}

pub fn update(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let device = Device::parse(words)?;
    if device.groups.has("model") && device.groups.flat("model").is_empty() {
        return Err(Failure::message("No model options specified"));
    }
    let request = Update {
        model_options: grammar::pairs(&device.groups.flat("model"))?,
        heuristics_options: device.heuristics()?,
        generic_options: device.generic,
        force_flags: context.force_flags(),
    };
    target_conf::run(context, conf::QUORUM_DEVICE_UPDATE, &request)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    without_words(context, words, conf::QUORUM_DEVICE_REMOVE)
}

pub fn heuristics_remove(context: &mut Context, words: &[String]) -> Done {
    without_words(context, words, conf::QUORUM_DEVICE_HEURISTICS_REMOVE)
}

pub fn status(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let text = context.run(QUORUM_DEVICE_STATUS, &ClientStatus { verbose: context.options.has("--full") })?;
    context.line(text.trim_end());
    Ok(())
}

fn without_words(context: &mut Context, words: &[String], call: Call<Remove, ()>) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    target_conf::run(context, call, &Remove {})
}

struct Device {
    generic: Pairs,
    groups: Groups,
}

impl Device {
    fn parse(words: &[String]) -> Result<Device, Failure> {
        let groups = Groups::split(words, &["model", "heuristics"]);
        groups.once(&["model", "heuristics"])?;
        let generic = grammar::pairs(&groups.head)?;
        if generic.contains_key("model") {
            return Err(Failure::message("Model cannot be specified in generic options"));
        }
        Ok(Device { generic, groups })
    }

    fn heuristics(&self) -> Result<Pairs, Failure> {
        let words = self.groups.flat("heuristics");
        if self.groups.has("heuristics") && words.is_empty() {
            return Err(Failure::message("No heuristics options specified"));
        }
        grammar::pairs(&words)
    }
}
