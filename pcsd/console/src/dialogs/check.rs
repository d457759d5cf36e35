//! The dialog that adds a health check to a resource. The check is itself a resource, so the usual dialogs edit and
//! delete it.

use super::field::Field;
use super::form::{Form, force_flags};
use crate::Input;
use rhapsody_ops::resource::check::CheckRequest;
use rhapsody_ops::table;

// The choices of the field `reaction`. Each is both the label and the submitted value.
const REACTION_RESTART: &str = "Restart this resource";
const REACTION_STEER: &str = "Check every node, and keep this resource on one that passes";

/// Builds the form for the resource that the input's `id` names.
pub fn form(input: &Input) -> Form {
    let id = input.text("id");
    let option_fields = option_fields();
    let options = option_fields
        .iter()
        .map(|field| (field.name.clone(), field.value(input).trim().to_owned()))
        .filter(|(_, value)| !value.is_empty())
        .collect();
    let request = CheckRequest::new(id, options, force_flags(input));
    let call = match input.text("reaction") {
        REACTION_STEER => table::RESOURCE_CHECK_STEER,
        _ => table::RESOURCE_CHECK_ADD,
    };
    let reaction = Field::new("reaction", "When it fails", "")
        .select(&[REACTION_RESTART, REACTION_STEER])
        .initially(REACTION_RESTART)
        .required();
    let fields = [reaction].into_iter().chain(option_fields).collect();
    Form { fields, ..Form::new(format!("Add a check to {id}"), "Add", call, &request).forceable() }
}

/// One field for each option of a check, under the option's name.
fn option_fields() -> Vec<Field> {
    let folded = |name, label, help| Field::new(name, label, help).folded("More options");
    vec![
        Field::new("url", "URL", "Such as http://127.0.0.1:8080/health. Give a URL, a port or a command."),
        Field::new("port", "TCP port", "On 127.0.0.1."),
        Field::new("command", "Command", "It must exit with 0. No shell is used."),
        folded("status", "HTTP status", "").default_is("200 to 399"),
        folded("text", "Text", "The response must contain it."),
        folded("interval", "Interval", "").default_is("10s, or 2s on every node"),
        folded("timeout", "Timeout", "For each attempt.").default_is("5s"),
        folded("fall", "Failures in a row", "Fewer are tolerated.").default_is("3"),
        folded("rise", "Passes in a row", "Only for a check on every node.").default_is("2"),
        folded("weight", "Weight", "Only for a check on every node: a score for passing, instead of a ban."),
    ]
}
