//! The `site` level, which manages the tickets of a multi-site cluster with `crm_ticket`.

use crate::levels::{Command, Level, command};
use crate::shell::{CommandResult, Shell, code};

pub static SITE: Level =
    Level { name: "site", about: "tickets of a multi-site cluster", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 1] = [command(
    "ticket",
    (2, 2),
    "{grant|revoke|standby|activate|show|time|delete} <ticket>",
    "manage a ticket at this site",
    ticket,
)];

fn ticket(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (action, ticket) = (words[1].as_str(), words[2].as_str());
    let action_option = match action {
        "grant" => "--grant",
        "revoke" => "--revoke",
        "standby" => "--standby",
        "activate" => "--activate",
        "show" | "time" => "--info",
        "delete" => "--cleanup",
        _ => {
            let expected = "grant, revoke, standby, activate, show or delete";
            return Err(format!("site.ticket: Expected {expected}, not {action}").into());
        }
    };
    let mut options = vec!["--ticket", ticket, action_option];
    if shell.settings.force {
        options.push("--force");
    }
    code(shell.host.tool("crm_ticket", &options))
}
