//! The effect of each setting in a site's drop-ins for the originals' units.

use super::{Effect, LIMITS_APPLY, LIMITS_FIX, List, clients, units};
use crate::local::pcs_defaults::PcsDefaults;
use clients::Clients;
use rhapsody_engine::unit_files::{self, Setting};
use rhapsody_host::Paths;

/// The keys of `[Service]` that take effect in a placeholder. Our unit starts after that, so its dependencies and hooks
/// count, but not the settings of its process.
const HOOKS: &[&str] = &[
    "ExecCondition",
    "ExecStartPre",
    "ExecStartPost",
    "ExecStop",
    "ExecStopPost",
    "TimeoutSec",
    "TimeoutStartSec",
];

/// The keys of `[Unit]` in systemd.unit(5), apart from conditions and assertions. systemd skips any other.
const UNIT_KEYS: &str = "After AllowIsolate Before BindTo BindsTo CollectMode Conflicts DefaultDependencies Description \
    Documentation FailureAction FailureActionExitStatus IgnoreOnIsolate JobRunningTimeoutSec JobTimeoutAction \
    JobTimeoutRebootArgument JobTimeoutSec JoinsNamespaceOf OnFailure OnFailureIsolate OnFailureJobMode OnSuccess \
    OnSuccessJobMode PartOf PropagatesReloadTo PropagatesStopTo RebootArgument RefuseManualStart RefuseManualStop \
    ReloadPropagatedFrom Requires RequiresMountsFor Requisite SourcePath StartLimitAction StartLimitBurst \
    StartLimitInterval StartLimitIntervalSec StopPropagatedFrom StopWhenUnneeded SuccessAction \
    SuccessActionExitStatus SurviveFinalKillSignal Upholds Wants WantsMountsFor";
const INSTALL_KEYS: &str = "Alias Also DefaultInstance RequiredBy UpheldBy WantedBy";

pub(super) fn add(list: &mut List, paths: &Paths, daemon: &str) {
    // An error has an item of its own, among the variables.
    let clients = (daemon == "pcsd").then(|| PcsDefaults::load(paths).ok()).flatten().map(|it| it.clients);
    for file in unit_files::drop_ins(paths, daemon).iter().filter(|file| !is_ours(file)) {
        let text = list.text_of(paths, file);
        let settings = unit_files::parse(&text);
        let effects =
            settings.iter().filter_map(|it| Some((it.key, effect(paths, daemon, it, clients.as_ref())?)));
        list.add_settings(file, effects);
    }
}

/// Whether `packaging/build/commands/install` has written the drop-in.
fn is_ours(file: &str) -> bool {
    file.starts_with("/usr/lib/") && (file.ends_with("/order.conf") || file.ends_with("/rhapsody.conf"))
}

/// Whether the setting is below a heading where systemd may know it.
fn is_in_place(Setting { section, key, .. }: &Setting) -> bool {
    let is_among = |keys: &str| keys.split(' ').any(|it| it == *key);
    match *section {
        "[Unit]" => is_among(UNIT_KEYS) || key.starts_with("Condition") || key.starts_with("Assert"),
        "[Install]" => is_among(INSTALL_KEYS),
        other => other == "[Service]",
    }
}

/// It is `None` for pcsd's variables, which are judged one by one. `clients` is the result of all drop-ins.
fn effect(paths: &Paths, daemon: &str, setting: &Setting, clients: Option<&Clients>) -> Option<Effect> {
    if !is_in_place(setting) {
        return Some(Effect::Ignored("check the spelling, and the heading above it, such as [Service]"));
    }
    let is_service = setting.section == "[Service]";
    if daemon == "pcsd" && is_service {
        match setting.key {
            "Environment" => return None,
            // Patterns and specifiers are not expanded.
            "EnvironmentFile" if !setting.value.contains(['*', '?', '[', '%']) => return None,
            "EnvironmentFile" => return Some(Effect::Ignored("give the plain path of each file")),
            clients::ALLOW | clients::DENY => return Some(limit_effect(paths, setting, clients?)),
            _ => {}
        }
    }
    let is_required =
        units::has_placeholder(paths, daemon) && !(daemon == "pcsd" && units::is_masked(paths, daemon));
    Some(if is_required && (!is_service || HOOKS.contains(&setting.key)) {
        Effect::Applies
    } else if daemon.starts_with("pcsd") {
        Effect::Ignored("use a drop-in for rhapsody-pcsd.service")
    } else {
        Effect::Ignored("use a drop-in for rhapsody-core.service")
    })
}

fn limit_effect(paths: &Paths, Setting { key, value, .. }: &Setting, clients: &Clients) -> Effect {
    if !paths.at(LIMITS_APPLY).exists() {
        Effect::Ignored(LIMITS_FIX)
    } else if !clients::is_valid(value) {
        Effect::Ignored("this concerns only the words that are not addresses, so correct those")
    } else if !clients.has(key, value) {
        Effect::Ignored("a later line without a value resets it, so remove one of the two")
    } else if clients.admit_all() && !value.is_empty() {
        Effect::Ignored("pcsd admits everyone, so deny more than you allow, as with IPAddressDeny=any")
    } else {
        Effect::Applies
    }
}
