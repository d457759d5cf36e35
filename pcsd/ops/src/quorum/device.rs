//! `quorum device`: adds, updates and removes the quorum device and its heuristics.

use super::device_check::{DeviceOptions, NET_MODEL, check_model, warn_if_heuristics_lack_exec};
use super::{INCOMPATIBLE_WITH_DEVICE, config, has_device, update_two_node};
use crate::conf::ConfWork;
use crate::options::Options;
use crate::work::{ForceFlags, Stop};
use rhapsody_conf::{Conf, Section};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The settings of a new quorum device.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Add {
    /// The type of the device. Any other than `net` must be forced.
    pub model: String,
    /// The options that are specific to the model, such as `host` and `algorithm`.
    #[serde(default)]
    pub model_options: Options,
    /// The options that every model has, such as `timeout`.
    #[serde(default)]
    pub generic_options: Options,
    #[serde(default)]
    pub heuristics_options: Options,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// The options of the quorum device to change. An empty value removes the option.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Update {
    /// The options that are specific to the model, such as `host` and `algorithm`.
    #[serde(default)]
    pub model_options: Options,
    /// The options that every model has, such as `timeout`.
    #[serde(default)]
    pub generic_options: Options,
    #[serde(default)]
    pub heuristics_options: Options,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Remove {}

/// Adds the quorum device, and removes the quorum options that are incompatible with it.
pub fn add(work: &mut ConfWork<'_>, request: Add) -> Result<(), Stop> {
    if has_device(&work.conf) {
        return work.reports.stop(messages::qdevice_already_defined());
    }
    let force = request.force_flags.force();
    let given = DeviceOptions {
        model: &request.model,
        model_options: &request.model_options,
        generic_options: &request.generic_options,
        heuristics_options: &request.heuristics_options,
        update: false,
        force,
    };
    check_model(&request.model, force, &mut work.reports);
    given.check(&work.conf, &mut work.reports);
    warn_if_heuristics_lack_exec(&request.heuristics_options, &mut work.reports);
    work.reports.check()?;
    for name in INCOMPATIBLE_WITH_DEVICE {
        work.conf.remove("quorum", name);
    }
    append_to_quorum(&mut work.conf, new_device_section(&request));
    update_two_node(&mut work.conf);
    Ok(())
}

fn new_device_section(request: &Add) -> Section {
    let mut device = Section::new("device");
    set_options(&mut device, &request.generic_options);
    device.set("model", &request.model);
    update_votes(&mut device, &request.model, &request.model_options);
    if !request.model_options.is_empty() {
        set_options(device.add_section(&request.model), &request.model_options);
    }
    if !request.heuristics_options.is_empty() {
        set_options(device.add_section("heuristics"), &request.heuristics_options);
    }
    device
}

/// Appends a subsection to the last `quorum` section, which is created if there is none.
fn append_to_quorum(conf: &mut Conf, subsection: Section) {
    if conf.root().sections("quorum").next().is_none() {
        conf.root_mut().add_section("quorum");
    }
    if let Some(quorum) = conf.root_mut().sections_mut("quorum").last() {
        quorum.push_section(subsection);
    }
}

/// Changes options of the quorum device. Its model stays.
pub fn update(work: &mut ConfWork<'_>, request: Update) -> Result<(), Stop> {
    let Some(before) = config::device(&work.conf) else { return stop_as_not_defined(work) };
    let given = DeviceOptions {
        model: &before.model,
        model_options: &request.model_options,
        generic_options: &request.generic_options,
        heuristics_options: &request.heuristics_options,
        update: true,
        force: request.force_flags.force(),
    };
    given.check(&work.conf, &mut work.reports);
    if !request.heuristics_options.is_empty() {
        let after = merged(&before.heuristics_options, &request.heuristics_options);
        warn_if_heuristics_lack_exec(&after, &mut work.reports);
    }
    work.reports.check()?;
    let Some(device) = device_section_mut(&mut work.conf) else { return stop_as_not_defined(work) };
    set_options(device, &request.generic_options);
    update_subsections(device, &before.model, &request.model_options);
    update_subsections(device, "heuristics", &request.heuristics_options);
    update_votes(device, &before.model, &request.model_options);
    Ok(())
}

/// The last `device` section, which is the one that takes effect.
fn device_section_mut(conf: &mut Conf) -> Option<&mut Section> {
    conf.root_mut().sections_mut("quorum").flat_map(|quorum| quorum.sections_mut("device")).last()
}

/// Changes the options in the device's subsections called `name`. An option is removed from all of them, but set only
/// in the last, which takes effect. Subsections that end up empty are removed.
fn update_subsections(device: &mut Section, name: &str, options: &Options) {
    if options.is_empty() {
        return;
    }
    if device.sections(name).next().is_none() {
        device.add_section(name);
    }
    for section in device.sections_mut(name) {
        for (option, _) in options.iter().filter(|(_, value)| value.is_empty()) {
            section.remove(option);
        }
    }
    if let Some(section) = device.sections_mut(name).last() {
        set_options(section, options);
    }
    device.remove_sections(name, |section| section.is_empty());
}

/// Removes the quorum device.
pub fn remove(work: &mut ConfWork<'_>, _: Remove) -> Result<(), Stop> {
    let mut removed = 0;
    for quorum in work.conf.root_mut().sections_mut("quorum") {
        removed += quorum.remove_sections("device", |_| true);
    }
    if removed == 0 {
        return stop_as_not_defined(work);
    }
    update_two_node(&mut work.conf);
    Ok(())
}

/// Removes the heuristics of the quorum device.
pub fn heuristics_remove(work: &mut ConfWork<'_>, _: Remove) -> Result<(), Stop> {
    if !has_device(&work.conf) {
        return stop_as_not_defined(work);
    }
    for quorum in work.conf.root_mut().sections_mut("quorum") {
        for device in quorum.sections_mut("device") {
            device.remove_sections("heuristics", |_| true);
        }
    }
    Ok(())
}

fn stop_as_not_defined<T>(work: &mut ConfWork<'_>) -> Result<T, Stop> {
    work.reports.stop(messages::qdevice_not_defined())
}

/// The options after an update, in which an empty value removes the option.
fn merged(before: &Options, change: &Options) -> Options {
    let mut after = before.clone();
    after.extend(change.iter().map(|(name, value)| (name.clone(), value.clone())));
    after.retain(|_, value| !value.is_empty());
    after
}

/// Sets options in the order of their names. An empty value removes the option.
fn set_options(section: &mut Section, options: &Options) {
    let mut options: Vec<(&String, &String)> = options.iter().collect();
    options.sort();
    for (name, value) in options {
        if value.is_empty() {
            section.remove(name);
        } else {
            section.set(name, value);
        }
    }
}

/// Sets the device's votes for its algorithm: one for `ffsplit`, and none for `lms`, whose votes follow from the
/// number of nodes.
fn update_votes(device: &mut Section, model: &str, model_options: &Options) {
    match model_options.get("algorithm").map(String::as_str) {
        Some("ffsplit") if model == NET_MODEL => device.set("votes", "1"),
        Some("lms") if model == NET_MODEL => {
            device.remove("votes");
        }
        _ => {}
    }
}
