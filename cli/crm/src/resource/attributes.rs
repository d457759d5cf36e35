//! Sets, deletes and shows one parameter, meta attribute, utilization value or secret of a resource.

use crate::shell::{CommandResult, Shell, code};
use crate::work::find;

pub fn param(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_delete_or_show(shell, words, None)
}

pub fn meta(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_delete_or_show(shell, words, Some("--meta"))
}

pub fn utilization(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_delete_or_show(shell, words, Some("--utilization"))
}

/// Runs `<rsc> {set|delete|show} <name> [<value>]`. `list_option` selects the attribute list for `crm_resource`, whose
/// default is the parameters.
fn set_delete_or_show(shell: &mut Shell, words: &[String], list_option: Option<&str>) -> CommandResult {
    let (command, id, verb, name) = (&words[0], &words[1], &words[2], &words[3]);
    let mut options: Vec<&str> = list_option.into_iter().collect();
    options.extend(["--resource", id]);
    match (verb.as_str(), words.get(4)) {
        ("set", Some(value)) => options.extend(["--set-parameter", name, "--parameter-value", value]),
        ("delete", None) => options.extend(["--delete-parameter", name]),
        ("show", None) => options.extend(["--get-parameter", name]),
        _ => {
            let usage = "<rsc> set <name> <value>, delete <name> or show <name>";
            return Err(format!("resource.{command}: Expected {usage}").into());
        }
    }
    let exit_code = shell.host.tool("crm_resource", &options);
    // For `show`, a missing attribute is not an error, but a missing resource is.
    if verb == "show" && find(&shell.host.read()?, id).is_some() {
        return Ok(());
    }
    code(exit_code)
}

/// `secret <rsc> <verb> <name> [<value>]`. `cibsecret` has the same verbs, except that `show` is called `get`.
pub fn secret(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (id, verb) = (words[1].as_str(), words[2].as_str());
    let mut arguments = vec![if verb == "show" { "get" } else { verb }, id];
    arguments.extend(words[3..].iter().map(String::as_str));
    code(shell.host.tool("cibsecret", &arguments))
}
