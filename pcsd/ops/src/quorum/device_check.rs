//! Checks the model and the options of a quorum device.

use crate::conf::tables::{DEVICE, DEVICE_NET, HEURISTICS};
use crate::options::{Check, Kind, Options, Table};
use crate::reports::Reports;
use rhapsody_conf::{Conf, Section};
use rhapsody_reports::messages;

/// The only known model, which connects to corosync-qnetd.
pub(super) const NET_MODEL: &str = "net";
/// Names the model's options in messages.
const MODEL_OPTION_KIND: &str = "quorum device model";
const ALGORITHMS: Kind = Kind::OneOf(&["ffsplit", "lms"]);
/// Begins the name of each heuristics option that holds a command.
const EXEC_PREFIX: &str = "exec_";

/// The options of a request to add or update the device.
pub(super) struct DeviceOptions<'a> {
    pub model: &'a str,
    pub model_options: &'a Options,
    pub generic_options: &'a Options,
    pub heuristics_options: &'a Options,
    /// The device exists, so no option is required and an empty value is a removal.
    pub update: bool,
    pub force: bool,
}

impl DeviceOptions<'_> {
    /// Reports missing, unknown and invalid options. The options of an unknown model are not checked. `model` among the
    /// generic options is an error that ends the check, before the other generic options and the heuristics.
    pub fn check(&self, conf: &Conf, reports: &mut Reports) {
        if self.model == NET_MODEL {
            self.check_net_options(conf, reports);
        }
        if self.generic_options.contains_key("model") {
            reports.error(messages::invalid_options_generic_model());
            return;
        }
        self.table_check("quorum device", DEVICE).run(self.generic_options, reports);
        self.check_heuristics(reports);
    }

    fn table_check(&self, kind: &'static str, table: &'static Table) -> Check<'static> {
        Check { kind, table, update: self.update, force: Some(self.force) }
    }

    fn check_net_options(&self, conf: &Conf, reports: &mut Reports) {
        if !self.update {
            self.check_required_net_options(reports);
        }
        let check = self.table_check(MODEL_OPTION_KIND, DEVICE_NET);
        check.run(self.model_options, reports);
        // The next errors can be forced, because corosync-qdevice may accept other values than the known ones.
        if let Some(algorithm) = self.model_option("algorithm") {
            check.value("algorithm", ALGORITHMS, algorithm, reports);
        }
        if let Some(tie_breaker) = self.model_option("tie_breaker") {
            check_tie_breaker(&check, tie_breaker, conf, reports);
        }
    }

    /// The value of a model option, unless it is empty.
    fn model_option(&self, name: &str) -> Option<&str> {
        self.model_options.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    fn check_required_net_options(&self, reports: &mut Reports) {
        let missing: Vec<&str> = ["algorithm", "host"]
            .into_iter()
            .filter(|name| !self.model_options.contains_key(*name))
            .collect();
        if !missing.is_empty() {
            reports.error(messages::required_options_are_missing(MODEL_OPTION_KIND, &missing));
        }
    }

    fn check_heuristics(&self, reports: &mut Reports) {
        let is_command = |name: &str| name.strip_prefix(EXEC_PREFIX).is_some_and(|rest| !rest.is_empty());
        let (commands, settings): (Options, Options) =
            self.heuristics_options.clone().into_iter().partition(|(name, _)| is_command(name));
        let check = self.table_check("heuristics", HEURISTICS);
        check.run_with_pattern(&settings, Some("exec_NAME"), reports);
        // The commands are not validated beyond being non-empty.
        Check { table: &[], ..check }.user_defined(&commands, Kind::Text("a command to be run"), reports);
    }
}

/// Reports a tie breaker that is neither the id of a node, `highest` nor `lowest`.
fn check_tie_breaker(check: &Check<'_>, tie_breaker: &str, conf: &Conf, reports: &mut Reports) {
    let node_ids: Vec<String> = conf.settings().nodes.iter().map(|node| node.id.to_string()).collect();
    let mut allowed: Vec<&str> = node_ids.iter().map(String::as_str).collect();
    allowed.extend(["highest", "lowest"]);
    if !allowed.contains(&tie_breaker) {
        check.tell(messages::invalid_option_value("tie_breaker", tie_breaker, allowed.as_slice()), reports);
    }
}

/// Reports an unknown model. That can be forced, unless corosync.conf cannot hold the model's name.
pub(super) fn check_model(model: &str, force: bool, reports: &mut Reports) {
    let invalid = |shown: &str| messages::invalid_option_value("model", shown, &[NET_MODEL]);
    if !Section::can_hold(model) || model.is_empty() {
        reports.error(invalid(&model.escape_debug().to_string()));
    } else if model != NET_MODEL {
        reports.forceable(force, invalid(model));
    }
}

/// Warns of heuristics that are enabled, but have no command to run.
pub(super) fn warn_if_heuristics_lack_exec(options: &Options, reports: &mut Reports) {
    let is_enabled = options.get("mode").is_some_and(|mode| mode == "on" || mode == "sync");
    if is_enabled && !options.keys().any(|name| name.starts_with(EXEC_PREFIX)) {
        reports.warning(messages::corosync_quorum_heuristics_enabled_with_no_exec());
    }
}
