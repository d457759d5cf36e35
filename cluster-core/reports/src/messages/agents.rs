//! Messages about agents: their names, their metadata, and their validation of options.

use super::quoted_in_order;
use crate::Message;
use crate::code;

/// The user gave only the type, and exactly one agent has it.
pub fn agent_name_guessed(entered: &str, guessed: &str) -> Message {
    let text = format!("Assumed agent name '{guessed}' (deduced from '{entered}')");
    Message::new(code::AGENT_NAME_GUESSED, text).with("entered_name", entered).with("guessed_name", guessed)
}

pub fn agent_name_guess_found_none(agent: &str) -> Message {
    let text = format!("Unable to find agent '{agent}', try specifying its full name");
    Message::new(code::AGENT_NAME_GUESS_FOUND_NONE, text).with("agent", agent)
}

/// The user gave only the type, and all agents in `possible` have it.
pub fn agent_name_guess_found_more_than_one(agent: &str, possible: &[String]) -> Message {
    let names = match possible {
        [] | [_] => quoted_in_order(possible),
        [others @ .., last] => format!("{} or '{last}'", quoted_in_order(others)),
    };
    let text = format!("Multiple agents match '{agent}', please specify full name: {names}");
    Message::new(code::AGENT_NAME_GUESS_FOUND_MORE_THAN_ONE, text)
        .with("agent", agent)
        .with("possible_agents", possible)
}

/// The name is that of a systemd template unit, without an instance.
pub fn agent_name_is_template(agent: &str) -> Message {
    let text = format!("'{agent}' is a template unit: name an instance, as in '{agent}NAME'");
    Message::new(code::AGENT_NAME_IS_TEMPLATE, text).with("agent", agent)
}

pub fn invalid_resource_agent_name(name: &str) -> Message {
    let text = format!(
        "Invalid resource agent name '{name}': an 'ocf' agent is named ocf:<provider>:<type>, any other \
         <standard>:<type>"
    );
    Message::new(code::INVALID_RESOURCE_AGENT_NAME, text).with("name", name)
}

pub fn invalid_stonith_agent_name(name: &str) -> Message {
    let text = format!(
        "Invalid stonith agent name '{name}': give the type alone, without 'stonith:' or any other ':'"
    );
    Message::new(code::INVALID_STONITH_AGENT_NAME, text).with("name", name)
}

pub fn unable_to_get_agent_metadata(agent: &str, reason: &str) -> Message {
    let text = format!("Agent '{agent}' is not installed or does not provide valid metadata: {reason}");
    Message::new(code::UNABLE_TO_GET_AGENT_METADATA, text).with("agent", agent).with("reason", reason)
}

/// `output` is the output of the agent's `validate-all` action.
pub fn agent_self_validation_result(output: &str) -> Message {
    let lines: Vec<String> = output.lines().map(|line| format!("  {line}")).collect();
    let text = format!("Validation result from agent:\n{}", lines.join("\n"));
    Message::new(code::AGENT_SELF_VALIDATION_RESULT, text).with("result", output)
}

/// The agent has validated the options although the user did not request that, so its errors count as warnings.
pub fn agent_self_validation_auto_on_with_warnings() -> Message {
    let text = "The agent has checked these options. Its findings are only warnings; \
                --agent-validation makes them errors.";
    Message::new(code::AGENT_SELF_VALIDATION_AUTO_ON_WITH_WARNINGS, text)
}

/// `output` is the agent's validation output for the options before the change.
pub fn agent_self_validation_skipped_updated_resource_misconfigured(output: &str) -> Message {
    let text = format!(
        "The agent does not check the new options, because it already rejects the current ones:\n  {}",
        output.trim_end().replace('\n', "\n  ")
    );
    Message::new(code::AGENT_SELF_VALIDATION_SKIPPED_UPDATED_RESOURCE_MISCONFIGURED, text)
        .with("result", output)
}

/// A batch has reached its limit of automatic validations.
pub fn agent_self_validation_limit_reached(limit: usize) -> Message {
    let message = format!(
        "Agents validated the options of the first {limit} resources only; a command with \
         --agent-validation is always validated"
    );
    Message { message, ..agent_self_validation_auto_on_with_warnings() }
}

/// A fence agent reads one option per line. The value is omitted, because it may be a password.
pub fn fence_option_has_line_break(name: &str) -> Message {
    let text = format!("the value of '{name}' has a line break, which a fence agent cannot be given");
    Message::new(code::INVALID_OPTION_VALUE, text).with("option_name", name)
}
