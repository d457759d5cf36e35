//! The `maintenance` level: maintenance mode, and running the actions of a resource manually.

use super::run;
use crate::language::{self, ParseContext};
use crate::levels::{Command, Level, command};
use crate::resource;
use crate::shell::{CommandResult, Shell};

pub static MAINTENANCE: Level =
    Level { name: "maintenance", about: "suspend resource management", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 3] = [
    command("on", (0, 1), "[<rsc>]", "put the cluster or a resource into maintenance", on_or_off),
    command("off", (0, 1), "[<rsc>]", "end the maintenance", on_or_off),
    command("action", (2, 3), "<rsc> <action>", "run an action of a resource manually", action),
];

/// `on|off [RSC]`: sets `maintenance` on one resource, or else the cluster's `maintenance-mode`.
fn on_or_off(shell: &mut Shell, words: &[String]) -> CommandResult {
    let state = &words[0];
    match words.get(1) {
        Some(id) => resource::maintenance(shell, &["maintenance".to_owned(), id.clone(), state.clone()]),
        None => set_maintenance_mode(shell, state == "on"),
    }
}

fn set_maintenance_mode(shell: &mut Shell, enabled: bool) -> CommandResult {
    resource::change_live_cib(shell, |work| {
        let definition = ["property".to_owned(), format!("maintenance-mode={enabled}")];
        // A property refers to no node and no agent.
        let context = ParseContext { nodes: &[], agent: &|text| Err(text.to_owned()) };
        let fragment = language::read(&definition, &context).map_err(|problem| problem.to_string())?;
        work.define(fragment)
    })
}

/// `action RSC ACTION`: runs the agent on this node, outside the cluster's control. crmsh's third argument,
/// `ssh`, is accepted and ignored: the action never runs on other nodes.
fn action(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (id, action) = (&words[1], &words[2]);
    let is_forced = shell.settings.force || words.get(3).is_some_and(|word| word == "--force");
    let force = (is_forced && matches!(action.as_str(), "start" | "promote")).then(|| "--force".to_owned());
    run(shell, &["resource", &format!("debug-{action}"), id], force.as_slice())
}
