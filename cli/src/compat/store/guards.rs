//! Runs the guards for the changes of the low-level tools and of crm, which do not pass through pcsd.

use crate::compat::now;
use crate::live::Live;
use crate::output::reports;
use rhapsody_api::{Message, Report};
use rhapsody_cib::Cib;
use rhapsody_engine::link_addresses::ServiceAddresses;
use rhapsody_engine::{Capabilities, migration};
use rhapsody_host::Paths;
use rhapsody_ops::cluster::cib_push;
use rhapsody_ops::resource::check::{NODE_CHECK, SERVICE_CHECK};
use rhapsody_ops::resource::tree;
use rhapsody_ops::{guards, table};
use std::time::Duration;

/// Longer than pcsd's trial of a health check can take.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(90);

/// The findings that only pcsd can make.
const PCSD_CODES: [&str; 4] = [
    "CHECK_AGENT_MISSING",
    "CHECK_FAILS_NOW",
    "STONITH_WATCHDOG_TIMEOUT_CANNOT_BE_SET",
    "STONITH_WATCHDOG_TIMEOUT_TOO_SMALL",
];

/// Prints the warnings about a stored change. Each is printed every time, because one crm session may make many
/// changes.
pub(super) fn warn(old: &Cib, new: &Cib, is_live: bool) {
    let is_empty = |section: Option<_>| section.is_none_or(|section| new.children(section).next().is_none());
    // A configuration without nodes and resources has nothing to lose, and scripts expect Pacemaker's silence there.
    let mut warnings = if is_empty(new.nodes()) && is_empty(new.resources()) {
        rhapsody_ops::misread_since(old, new)
    } else {
        guards::warnings(old, new, now())
    };
    // DRBD names its resource to the handlers, whose job these changes are.
    if std::env::var_os("DRBD_RESOURCE").is_some() {
        warnings.retain(|warning| warning.message.code != "DRBD_CONSTRAINT_CHANGED");
    }
    if is_live {
        let engine = Capabilities::of(rhapsody_engine::detect(&Paths::from_env()));
        warnings.extend(migration::newly_unsupported(engine, old, new).into_iter().map(Report::warning));
    }
    warnings.iter().for_each(|warning| eprintln!("{}", reports::line(warning)));
}

/// The reasons for which pcsd would refuse this change of the live cluster. It must not have been stored yet.
pub fn objections(old: &Cib, new: &Cib) -> Vec<Message> {
    let mut objections = ServiceAddresses::only_in(new, old).conflicts(&Paths::from_env());
    if needs_pcsd(old, new) {
        objections.extend(ask_pcsd(old, new).into_iter().flatten());
    }
    objections
}

/// Has pcsd send remote nodes the secrets that they need after this change. A failure does not keep a tool from working.
pub(super) fn send_secrets(old: &Cib, new: &Cib) {
    let nodes = rhapsody_readiness::remote::secrets::new_needs(old, new, now());
    if nodes.is_empty() {
        return;
    }
    let (command, params) = (rhapsody_rest::SECRET_PREPARE.name, serde_json::json!({"json": new.to_xml()}));
    match Live::local()
        .ok()
        .and_then(|pcsd| pcsd.run_named(command, params, Default::default(), TRIAL_TIMEOUT).ok())
    {
        Some(task) => task.reports.iter().for_each(|report| eprintln!("{}", reports::line(report))),
        None => {
            let nodes = Vec::from_iter(nodes.into_keys()).join(", ");
            eprintln!(
                "Warning: {nodes} may lack a secret after this change, because rhapsody-pcsd does not answer"
            );
        }
    }
}

/// Whether the change sets the watchdog's timeout, or adds or alters a health check. Most do not, and need no pcsd.
fn needs_pcsd(old: &Cib, new: &Cib) -> bool {
    let is_set = |name| new.property(name).is_some_and(|value| old.property(name) != Some(value));
    let checks = |cib: &Cib| -> Vec<String> {
        let is_check = |e| [SERVICE_CHECK, NODE_CHECK].contains(&tree::agent_of(cib, e).as_str());
        let checks =
            cib.resources().into_iter().flat_map(|all| cib.with_attr(all, "provider", "rhapsody", is_check));
        checks
            .flat_map(|check| cib.children_named(check, "instance_attributes"))
            .map(|set| cib.compact(set))
            .collect()
    };
    let after = checks(new);
    let before = if after.is_empty() { Vec::new() } else { checks(old) };
    ["stonith-watchdog-timeout", "fencing-watchdog-timeout"].into_iter().any(is_set)
        || after.iter().any(|check| !before.contains(check))
}

/// Lets pcsd try the change. `None` if it cannot, which must not keep a tool from working.
fn ask_pcsd(old: &Cib, new: &Cib) -> Option<Vec<Message>> {
    let push = table::CLUSTER_CIB_PUSH;
    let force_flags = vec!["FORCE"].into();
    let request =
        cib_push::Request { cib: new.to_xml(), scope: None, diff_against: Some(old.to_xml()), force_flags };
    let mut params = push.params(&request);
    params["dry_run"] = true.into();
    params["try_checks"] = true.into();
    let task = Live::local().ok()?.run_named(push.name, params, Default::default(), TRIAL_TIMEOUT).ok()?;
    let messages = task.reports.into_iter().map(|report| report.message);
    Some(messages.filter(|message| PCSD_CODES.contains(&message.code.as_str())).collect())
}
