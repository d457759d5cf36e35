//! `quorum device`: adds, updates and removes the quorum device and its heuristics.

use super::update::WITHOUT_DEVICE;
use super::{config, has_device, update_two_node};
use crate::conf::ConfWork;
use crate::conf::tables::{DEVICE, DEVICE_NET, HEURISTICS};
use crate::options::{Check, Kind, Options};
use crate::reports::Reports;
use crate::work::{ForceFlags, Stop};
use rhapsody_api::messages;
use rhapsody_conf::{Conf, Section};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Add {
    pub model: String,
    #[serde(default)]
    pub model_options: Options,
    #[serde(default)]
    pub generic_options: Options,
    #[serde(default)]
    pub heuristics_options: Options,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Update {
    #[serde(default)]
    pub model_options: Options,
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
    for name in WITHOUT_DEVICE {
        work.conf.remove("quorum", name);
    }
    let mut device = Section::new("device");
    set_options(&mut device, &request.generic_options);
    device.set("model", &request.model);
    update_votes(&mut device, &request.model, &request.model_options);
    for (name, options) in
        [(request.model.as_str(), &request.model_options), ("heuristics", &request.heuristics_options)]
    {
        if !options.is_empty() {
            set_options(device.add_section(name), options);
        }
    }
    let exists = work.conf.root().sections("quorum").next().is_some();
    if !exists {
        work.conf.root_mut().add_section("quorum");
    }
    if let Some(quorum) = work.conf.root_mut().sections_mut("quorum").last() {
        quorum.push_section(device);
    }
    update_two_node(&mut work.conf);
    Ok(())
}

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
    let Some(device) =
        work.conf.root_mut().sections_mut("quorum").flat_map(|quorum| quorum.sections_mut("device")).last()
    else {
        return stop_as_not_defined(work);
    };
    set_options(device, &request.generic_options);
    for (name, options) in
        [(before.model.as_str(), &request.model_options), ("heuristics", &request.heuristics_options)]
    {
        if options.is_empty() {
            continue;
        }
        if device.sections(name).next().is_none() {
            device.add_section(name);
        }
        // Remove an option from all sections of this name, but set it only in the last, which takes effect.
        for section in device.sections_mut(name) {
            options.keys().filter(|key| options[*key].is_empty()).for_each(|key| {
                section.remove(key);
            });
        }
        if let Some(section) = device.sections_mut(name).last() {
            set_options(section, options);
        }
        device.remove_sections(name, |section| section.is_empty());
    }
    update_votes(device, &before.model, &request.model_options);
    Ok(())
}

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

/// The options of a request to add or update the device.
struct DeviceOptions<'a> {
    model: &'a str,
    model_options: &'a Options,
    generic_options: &'a Options,
    heuristics_options: &'a Options,
    /// The device exists, so no option is required and an empty value is a removal.
    update: bool,
    force: bool,
}

impl DeviceOptions<'_> {
    fn check(&self, conf: &Conf, reports: &mut Reports) {
        let force = Some(self.force);
        if self.model == "net" {
            let check = Check { kind: "quorum device model", table: DEVICE_NET, update: self.update, force };
            self.check_required(reports);
            check.run(self.model_options, reports);
            self.check_algorithm_and_tie_breaker(&check, conf, reports);
        }
        if self.generic_options.contains_key("model") {
            reports.error(messages::invalid_options_generic_model());
            return;
        }
        Check { kind: "quorum device", table: DEVICE, update: self.update, force }
            .run(self.generic_options, reports);
        self.check_heuristics(reports);
    }

    fn check_required(&self, reports: &mut Reports) {
        if self.update {
            return;
        }
        let missing: Vec<&str> = ["algorithm", "host"]
            .into_iter()
            .filter(|name| !self.model_options.contains_key(*name))
            .collect();
        if !missing.is_empty() {
            reports.error(messages::required_options_are_missing("quorum device model", &missing));
        }
    }

    /// Checks these two options against their known values. The errors can be forced, because corosync-qdevice may
    /// accept others.
    fn check_algorithm_and_tie_breaker(&self, check: &Check<'_>, conf: &Conf, reports: &mut Reports) {
        const ALGORITHMS: Kind = Kind::OneOf(&["ffsplit", "lms"]);
        let value = |name: &str| self.model_options.get(name).filter(|value| !value.is_empty());
        if let Some(algorithm) = value("algorithm") {
            check.value("algorithm", ALGORITHMS, algorithm, reports);
        }
        let ids: Vec<String> = conf.settings().nodes.iter().map(|node| node.id.to_string()).collect();
        let mut allowed: Vec<&str> = ids.iter().map(String::as_str).collect();
        allowed.extend(["highest", "lowest"]);
        if let Some(node) = value("tie_breaker")
            && !allowed.contains(&node.as_str())
        {
            check.tell(messages::invalid_option_value("tie_breaker", node, allowed.as_slice()), reports);
        }
    }

    fn check_heuristics(&self, reports: &mut Reports) {
        let is_exec = |name: &str| name.strip_prefix("exec_").is_some_and(|rest| !rest.is_empty());
        let (execs, others): (Options, Options) =
            self.heuristics_options.clone().into_iter().partition(|(name, _)| is_exec(name));
        let check =
            Check { kind: "heuristics", table: HEURISTICS, update: self.update, force: Some(self.force) };
        check.run_with_pattern(&others, Some("exec_NAME"), reports);
        // The commands are not validated beyond being non-empty.
        Check { table: &[], ..check }.user_defined(&execs, Kind::Text("a command to be run"), reports);
    }
}

fn check_model(model: &str, force: bool, reports: &mut Reports) {
    let invalid = |shown: &str| messages::invalid_option_value("model", shown, &["net"]);
    if !Section::can_hold(model) || model.is_empty() {
        reports.error(invalid(&model.escape_debug().to_string()));
    } else if model != "net" {
        reports.forceable(force, invalid(model));
    }
}

fn warn_if_heuristics_lack_exec(options: &Options, reports: &mut Reports) {
    let is_enabled = options.get("mode").is_some_and(|mode| mode == "on" || mode == "sync");
    if is_enabled && !options.keys().any(|name| name.starts_with("exec_")) {
        reports.warning(messages::corosync_quorum_heuristics_enabled_with_no_exec());
    }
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
        Some("ffsplit") if model == "net" => device.set("votes", "1"),
        Some("lms") if model == "net" => {
            device.remove("votes");
        }
        _ => {}
    }
}
