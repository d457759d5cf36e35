//! Converts keepalived's `notify` scripts to the parameters of `ocf:rhapsody:Hook` resources.

use super::Omissions;
use super::model::Parameters;
use std::collections::BTreeMap;

/// The keywords for the ways in which a node loses the addresses. A hook has only `on_stop`, which gets the first of
/// these that is set.
const LEAVING_KEYWORDS: [&str; 3] = ["notify_backup", "notify_fault", "notify_stop"];

#[derive(PartialEq)]
pub struct Script {
    pub command: String,
    pub user: Option<String>,
}

/// The scripts of one section, by their keyword.
pub type Scripts<'a> = BTreeMap<&'a str, Script>;

/// The kind of section that has the scripts.
#[derive(Clone, Copy)]
pub enum SectionKind {
    Instance,
    SyncGroup,
}

pub fn is_keyword(keyword: &str) -> bool {
    matches!(keyword, "notify" | "notify_master") || LEAVING_KEYWORDS.contains(&keyword)
}

/// Returns the hooks of the section `name`, in the order in which they start.
pub fn hooks(
    scripts: &Scripts<'_>,
    kind: SectionKind,
    name: &str,
    omissions: &mut Omissions,
) -> Vec<Parameters> {
    let leaving = leaving_script(scripts, name, omissions);
    let notify = scripts.get("notify");
    if notify.is_some() {
        omissions.warnings.insert(format!(
            "{name}: notify gets BACKUP whenever the addresses leave a node, and never FAULT or STOP."
        ));
    }
    // The `notify` script must run after the more specific scripts, both on start and on stop. A group starts its members
    // in order and stops them in reverse, so `notify` gets two hooks: the first for the stop, and the last for the start.
    let hooks = [
        notify.map(|script| script.hook("on_stop", &notify_arguments(kind, name, "BACKUP"))),
        leaving.map(|script| script.hook("on_stop", "")),
        scripts.get("notify_master").map(|script| script.hook("on_start", "")),
        notify.map(|script| script.hook("on_start", &notify_arguments(kind, name, "MASTER"))),
    ];
    hooks.into_iter().flatten().collect()
}

/// Returns the hooks for a node that starts as a backup, in the order in which they start. Sites demote a former master's
/// database with these scripts.
pub fn backup_hooks(scripts: &Scripts<'_>, kind: SectionKind, name: &str) -> Vec<Parameters> {
    let hooks = [
        scripts.get("notify_backup").map(|script| script.hook("on_backup", "")),
        scripts.get("notify").map(|script| script.hook("on_backup", &notify_arguments(kind, name, "BACKUP"))),
    ];
    hooks.into_iter().flatten().collect()
}

/// Selects the script that runs when the addresses leave a node, and warns of each different one that is dropped.
fn leaving_script<'a>(scripts: &'a Scripts<'_>, name: &str, omissions: &mut Omissions) -> Option<&'a Script> {
    let mut candidates =
        LEAVING_KEYWORDS.into_iter().filter_map(|keyword| Some((keyword, scripts.get(keyword)?)));
    let (used, script) = candidates.next()?;
    if used != "notify_backup" {
        omissions
            .warnings
            .insert(format!("{name}: {used} runs whenever the addresses leave a node, and only then."));
    }
    for (unused, _) in candidates.filter(|(_, other)| *other != script) {
        let warning = format!("{name}: {used} runs whenever the addresses leave a node, and {unused} never.");
        omissions.warnings.insert(warning);
    }
    Some(script)
}

/// Formats the arguments that keepalived appends to a `notify` script. The last one, the priority, is always 0 here.
fn notify_arguments(kind: SectionKind, name: &str, state: &str) -> String {
    let kind = match kind {
        SectionKind::Instance => "INSTANCE",
        SectionKind::SyncGroup => "GROUP",
    };
    format!(" {kind} {} {state} 0", shlex::try_quote(name).unwrap_or_default())
}

impl Script {
    /// Returns a hook that runs this script on `event`, which is the parameter `on_start`, `on_stop` or `on_backup`.
    fn hook(&self, event: &'static str, arguments: &str) -> Parameters {
        let mut parameters = Parameters::from([(event, format!("{}{arguments}", self.command))]);
        parameters.extend(self.user.clone().map(|user| ("user", user)));
        parameters
    }
}
